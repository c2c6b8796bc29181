package core

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
)

// eventless are the write commands that the script omits, because they are refused in a cluster or
// need another server.
var eventless = []string{"migrate", "move", "swapdb", "pfdebug", "flushdb", "function|delete", "function|flush", "function|load", "function|restore"}

// The test sends every write command to a node and to Redis, and compares what a subscriber
// receives.
func TestKeyspaceEventsMatchRedis(t *testing.T) {
	r := newServerPair(t)
	content, err := os.ReadFile("testdata/events.txt")
	if err != nil {
		t.Fatal(err)
	}
	const speaker, listener = 1, 2
	r.both(speaker, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
	r.both(speaker, "CONFIG", "SET", "notify-keyspace-events", "KEAmn")
	r.both(listener, "PSUBSCRIBE", "__key*__:*")
	seen := map[*command.Spec]bool{}
	for i, line := range strings.Split(string(content), "\n") {
		switch {
		case line == "" || line[0] == '#':
			continue
		case line == "sleep":
			time.Sleep(5 * time.Millisecond) //nolint:forbidigo // Redis's clock is real
			continue
		}
		words := splitWords(t, line)
		seen[r.node.node.batch.Resolve(bytesOf(words))] = true
		if node, redis := r.both(speaker, words...); node[0] != redis[0] {
			t.Errorf("line %d: %s\n node %q\nredis %q", i+1, line, node, redis)
		}
		r.node.send(listener, request("PING", "end"))
		r.sendRedis(listener, request("PING", "end"))
		redis := ""
		for !strings.Contains(redis, "pong") {
			redis += r.readRedis(listener, 1)
		}
		if node := r.node.received(listener); node != redis {
			t.Errorf("line %d: %s\n node %q\nredis %q", i+1, line, eventsIn(node), eventsIn(redis))
		}
	}
	for _, container := range command.Specs() {
		for _, row := range append([]*command.Spec{container}, container.Subcommands...) {
			if row.Flags.Has(command.Write) && !seen[row] && !slices.Contains(eventless, row.Name) && !sinceRedis74(row) {
				t.Errorf("%s is not tried", row.Name)
			}
		}
	}
}

func sinceRedis74(row *command.Spec) bool { return row.Since >= "7.4" }

func bytesOf(words []string) (args [][]byte) {
	for _, word := range words {
		args = append(args, []byte(word))
	}
	return args
}

// eventsIn returns the events in a subscriber's messages, without the common prefix.
func eventsIn(messages string) (events []string) {
	lines := strings.Split(messages, "\r\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "__keyevent") {
			events = append(events, strings.TrimPrefix(line, "__keyevent@0__:")+" "+lines[i+2])
		}
	}
	return events
}
