// A durable store on a single node. system.ts describes its arguments, its requests and its troubles.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
)

type entry struct{ value, older string }

var (
	lock    sync.Mutex
	entries = map[string]entry{}
	counts  = map[string]int{}
	journal *os.File
	nothing *entry
)

func has(trouble string) bool { return strings.Contains(os.Args[3], ","+trouble+",") }

func check(err error) {
	if err != nil {
		log.Fatal("fatal: ", err)
	}
}

func apply(verb, key, value string) {
	older := entries[key].value
	if verb == "push" {
		value = older + " " + value
	} else if verb == "add" {
		a, _ := strconv.Atoi(older)
		b, _ := strconv.Atoi(value)
		value = strconv.Itoa(a + b)
	}
	entries[key] = entry{value, older}
}

func save(verb, key, value string) {
	_, err := fmt.Fprintln(journal, verb, key, value)
	check(err)
	check(journal.Sync())
}

func compact() { nothing.value = "" }

func serve(verb, key, value string) string {
	lock.Lock()
	counts[""]++
	counts[verb]++
	if has("assert") && counts[""] >= 400 {
		panic(fmt.Sprintf("request %d for %q is one too many", counts[""], key))
	}
	if has("null") && verb == "put" && counts[""] > 150 {
		compact()
	}
	defer lock.Unlock()
	if verb == "get" {
		if has("stale") && counts[verb]%20 == 0 {
			return entries[key].older
		}
		return entries[key].value
	}
	if !(has("lost") && verb == "push" && counts[verb]%25 == 0) {
		save(verb, key, value)
	}
	apply(verb, key, value)
	if has("twice") && verb == "add" && counts[verb]%40 == 0 {
		save(verb, key, value)
		apply(verb, key, value)
	}
	return ""
}

func main() {
	var err error
	journal, err = os.OpenFile("journal", os.O_RDWR|os.O_CREATE|os.O_APPEND, 0600)
	check(err)
	folder, err := os.Open(".")
	check(err)
	check(folder.Sync())
	saved, err := os.ReadFile("journal")
	check(err)
	end := 0
	for _, line := range strings.SplitAfter(string(saved), "\n") {
		words := strings.Fields(line)
		if len(words) != 3 || !strings.HasSuffix(line, "\n") || strings.Contains(line, "\x00") {
			break
		}
		apply(words[0], words[1], words[2])
		end += len(line)
	}
	check(journal.Truncate(int64(end)))
	check(journal.Sync())
	server, err := net.Listen("tcp", os.Args[1]+":"+os.Args[2])
	check(err)
	for {
		client, err := server.Accept()
		check(err)
		go func() {
			line, _ := bufio.NewReader(client).ReadString('\n')
			if words := strings.Fields(line); len(words) == 3 {
				fmt.Fprintln(client, serve(words[0], words[1], words[2]))
			}
			client.Close()
		}()
	}
}
