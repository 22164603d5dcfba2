// A client of examples/replicas for the workload sessions. Its token is a position in the primary's log.
//
//	go build -o replicas examples/clients/replicas.go
//	npx labrys test examples/replicas/system.ts --client ./replicas --nemesis kill
//
// With --option tokens=off it sends no position, and Labrys finds a violation.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"syscall"
)

type request struct {
	Type      string
	MsgID     int      `json:"msg_id"`
	NodeID    string   `json:"node_id"`
	NodeIDs   []string `json:"node_ids"`
	Endpoints map[string]map[string]string
	Options   map[string]string
	Key       int
	Value     *int
	Token     int
}

type fields = map[string]any

func failure(code int, text string) fields {
	return fields{"type": "error", "code": code, "text": text}
}

// perform sends a read to the client's own node, and a write or a delete to the primary.
func perform(cluster, r request) fields {
	node, path := cluster.NodeID, "/read"
	if r.Type != "read" {
		node, path = cluster.NodeIDs[0], "/write"
	}
	if cluster.Options["tokens"] == "off" {
		r.Token = 0
	}
	body, _ := json.Marshal(fields{"key": r.Key, "value": r.Value, "position": r.Token})
	response, err := http.Post("http://"+cluster.Endpoints[node]["http"]+path, "application/json", bytes.NewReader(body))
	if errors.Is(err, syscall.ECONNREFUSED) {
		return failure(11, err.Error())
	}
	if err != nil {
		return failure(13, err.Error())
	}
	defer response.Body.Close()
	var answer struct {
		Value    *int
		Position int
		Error    string
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return failure(13, err.Error())
	}
	if answer.Error != "" {
		return failure(11, answer.Error)
	}
	return fields{"type": r.Type + "_ok", "value": answer.Value, "token": answer.Position, "answered_by": node}
}

func main() {
	var cluster request
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var message struct {
			Src, Dest string
			Body      request
		}
		if in.Decode(&message) != nil {
			return
		}
		reply := fields{"type": "init_ok"}
		if message.Body.Type == "init" {
			cluster = message.Body
		} else {
			reply = perform(cluster, message.Body)
		}
		reply["in_reply_to"] = message.Body.MsgID
		out.Encode(fields{"src": message.Dest, "dest": message.Src, "body": reply})
	}
}
