package core

import (
	"strings"
	"testing"
)

// reject executes a command whose records the data log rejects. Like a driver, it drops the replies
// of that step and reports their client.
func (h *harness) reject(client ClientID, input string) {
	onDisk := len(h.data)
	h.send(client, input)
	h.data = h.data[:onDisk]
	var dropped []ClientID
	if h.take(client) != "" {
		dropped = append(dropped, client)
	}
	h.step(&LogFailed{Log: DataLog, Reason: diskFull, Unanswered: &dropped})
}

// writeUncommitted cuts the primary off, and gives it a library and a key that cannot commit.
func (g *testGroup) writeUncommitted() {
	g.mute[0] = true
	library := "#!lua name=lib\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}"
	g.nodes[0].send(0, request("FUNCTION", "LOAD", library)+request("SET", "a", "uncommitted"))
}

// The argument by which CLUSTERSCAN is routed is not a key that it reads.
func TestClusterScanWaitsForTheCommit(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	cursor := strings.Split(g.do(0, "CLUSTERSCAN 0 SLOT 15495"), "\r\n")[2]
	g.mute[0] = true
	h := g.nodes[0]
	h.send(0, request("SET", "a", "uncommitted"))
	h.open(1)
	if got := h.do(1, "CLUSTERSCAN "+cursor+" SLOT 15495"); got != "" {
		t.Errorf("CLUSTERSCAN is answered %q before the commit", got)
	}
}
