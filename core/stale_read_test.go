package core

import (
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

func alwaysSync() Options      { return dataOptions(settings.FsyncAlways) }
func everySecondSync() Options { return dataOptions(settings.FsyncEverySecond) }

// migrateA begins the command that migrates the slot of the key a.
const migrateA = "CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "

// must is expect for a step without which the rest of the test means nothing.
func (g *testGroup) must(node int, words, want string) {
	g.t.Helper()
	if got := g.do(node, words); got != want {
		g.t.Fatalf("node %d: %s: got %q, want %q", node, words, got, want)
	}
}

// waitFor advances time in steps of 10 ms until cond holds.
func (g *testGroup) waitFor(what string, cond func() bool) {
	g.t.Helper()
	for range 4000 {
		if cond() {
			return
		}
		g.advance(10 * time.Millisecond)
	}
	g.t.Fatalf("timed out waiting until %s", what)
}

// stepUntil delivers one round of messages, or advances one millisecond, until cond holds.
func (g *testGroup) stepUntil(what string, cond func() bool) {
	g.t.Helper()
	for range 100_000 {
		if cond() {
			return
		}
		if !g.round() {
			for _, h := range g.nodes {
				h.clock.Now += time.Millisecond
				h.clock.Wall++
			}
		}
	}
	g.t.Fatalf("timed out waiting until %s", what)
}

// ask sends a command on a new connection and waits for the reply.
func (g *testGroup) ask(node int, client ClientID, words string) (reply string) {
	g.t.Helper()
	g.nodes[node].open(client)
	g.nodes[node].send(client, request(strings.Fields(words)...))
	g.waitFor(words+" is answered", func() bool {
		reply += g.nodes[node].take(client)
		return reply != ""
	})
	return reply
}
