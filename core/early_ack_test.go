package core

import "testing"

func TestMigrationWaitsUntilItsTailIsSynced(t *testing.T) {
	const target = 3
	g := newUnreplicatedGroupOf(t, 4, everySecondSync)
	g.must(0, "SET a 1", replyOK)
	g.pass(1)
	g.prompt, g.slow = false, true
	h := g.nodes[target]
	h.syncRequested = false
	g.must(0, migrateA+nodeName(target), replyOK)
	g.waitFor("the target syncs the pages", func() bool { return h.syncRequested })
	pages := len(h.data)
	g.must(0, "SET a 2", replyOK)
	g.nodes[0].persistData()
	h.syncRequested = false
	h.step(&Persisted{Log: DataLog, Position: uint64(pages)})
	if g.pass(1); h.node.slots.Owned.Contains(slotOfA) {
		t.Fatal("the slot has moved, and the target's disk lacks the last write")
	}
	g.slow = false // the disk syncs only what the node asks for
	g.awaitReply(target, "GET a", "$1\r\n2\r\n")
}
