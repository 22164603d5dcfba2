// Fails in the way that its argument names.
package main

import (
	"encoding/binary"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime/debug"
	"sync"
)

type Log struct {
	entries []int
	last    *int
}

func (l *Log) Append(how string, index int) {
	switch how {
	case "panic":
		panic(fmt.Sprintf("entry %d is out of order", index))
	case "index":
		l.entries[index] = 1
	case "nil":
		*l.last = index
	case "fatal":
		new(sync.Mutex).Unlock()
	case "race":
		done := make(chan bool)
		go func() { l.entries = nil; done <- true }()
		l.entries = nil
		<-done
	case "unfinished":
		fmt.Fprint(os.Stderr, "...")
		*l.last = index
	case "library":
		binary.BigEndian.Uint64(make([]byte, index))
	case "http":
		server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { l.Append("nil", index) }))
		http.Get(server.URL)
	case "exit":
		log.Printf("failed to contact peer %d", index)
		log.Fatalf("entry %d does not fit on the disk", index)
	case "logged":
		defer func() { log.Printf("panic: %v\n%s", recover(), debug.Stack()) }()
		panic("the peer did not answer")
	}
}

func main() {
	new(Log).Append(os.Args[1], len(os.Args))
}
