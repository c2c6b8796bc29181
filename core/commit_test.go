package core

import (
	"strings"
	"testing"
)

const replyLogFailed = "-MISCONF Errors writing to the AOF file: " + diskFull + "\r\n"

// reject executes a command whose records the data log rejects. Like a driver, it drops the replies
// of that step and reports their client.
func (h *harness) reject(client ClientID, words ...string) {
	onDisk := len(h.data)
	h.open(client)
	h.send(client, request(words...))
	h.data = h.data[:onDisk]
	var dropped []ClientID
	if h.take(client) != "" {
		dropped = append(dropped, client)
	}
	h.step(&LogFailed{Log: DataLog, Reason: diskFull, Unanswered: &dropped})
}

func TestWriteThatNoLogHasIsNotAcknowledged(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.nodes[0].reject(1, "SET", "a", "new")
	g.nodes[1].step(&LogFailed{Log: DataLog, Reason: diskFull})
	g.pass(20)
	if got := g.nodes[0].take(1); got != "" || !g.nodes[0].closed[1] {
		t.Errorf("SET is answered %q, and its connection is closed: %t", got, g.nodes[0].closed[1])
	}
}

func TestReplicaWithFailedLogLeavesTheInSyncSetUntilItRecovers(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.nodes[1].step(&LogFailed{Log: DataLog, Reason: diskFull})
	g.nodes[0].send(0, request("SET", "a", "new"))
	g.stepUntil("SET is acknowledged", func() bool { return g.nodes[0].replies[0] == replyOK })
	if len(g.ownShard(0).InSync) > 1 {
		t.Error("a write is acknowledged that the log of an in-sync replica lacks")
	}
	g.nodes[1].step(&LogReopened{Log: DataLog, Position: uint64(len(g.nodes[1].data))})
	g.awaitInSync(2)
}

// Under min-in-sync the member stays in the set, so nothing can commit. The primary stays too,
// because it can still serve reads.
func TestFailedLogCountsAgainstMinInSync(t *testing.T) {
	for failing, refusal := range []string{"-MISCONF ", "-NOREPLICAS "} {
		g := newReplicatedGroup(t, everySecondSync)
		g.must(0, "SET a old", replyOK)
		for node := range g.nodes {
			g.must(node, "CONFIG SET min-in-sync 2", replyOK)
		}
		g.nodes[failing].step(&LogFailed{Log: DataLog, Reason: diskFull})
		g.pass(3)
		g.expect(0, "GET a", "$3\r\nold\r\n")
		if got := g.do(0, "SET a new"); !strings.HasPrefix(got, refusal) {
			t.Errorf("with the log of node %d failed, SET is answered %q", failing, got)
		}
	}
}

func TestRejectedWriteIsShownOnlyOnceTheLogHasIt(t *testing.T) {
	g := newUnreplicatedGroup(t, everySecondSync)
	g.must(0, "MSET a old {a}other kept", replyOK)
	h := g.nodes[0]
	h.reject(1, "SET", "a", "new")
	for _, read := range []string{"GET a", "KEYS *", "DBSIZE", "RANDOMKEY", "CLUSTER COUNTKEYSINSLOT 15495"} {
		g.expect(0, read, replyLogFailed)
	}
	g.expect(0, "GET {a}other", "$4\r\nkept\r\n")
	h.step(&LogReopened{Log: DataLog, Position: uint64(len(h.data))})
	g.expect(0, "GET a", "$3\r\nnew\r\n")
	g.reload(0)
	g.awaitReply(0, "GET a", "$3\r\nnew\r\n")
}

// Under replication-ack async the reply waits only for the confirmation of its read, so the driver
// cannot drop it.
func TestParkedReplyWaitsForARejectedWrite(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.must(0, "CONFIG SET replication-ack async read-consistency quorum", replyOK)
	g.pass(1)
	g.nodes[0].reject(1, "INCR", "a")
	g.pass(1)
	if got := g.nodes[0].take(1); got != "" {
		t.Errorf("INCR is answered %q", got)
	}
}

func TestAcknowledgedWriteStaysReadableWhenASyncFails(t *testing.T) {
	g := newUnreplicatedGroup(t, everySecondSync)
	h := g.nodes[0]
	h.expect(0, "SET a 1", replyOK)
	h.step(&LogFailed{Log: DataLog, Reason: "Input/output error"})
	h.expect(0, "GET a", "$1\r\n1\r\n")
}

func TestReplicaOutOfSyncDoesNotShowARejectedWrite(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.must(0, "SET a old", replyOK)
	g.nodes[1].step(&LogFailed{Log: DataLog, Reason: diskFull}) // it follows, but cannot join
	g.awaitInSync(1)
	g.pass(1)
	g.nodes[0].reject(1, "SET", "a", "new")
	g.pass(1)
	g.must(1, "READONLY", replyOK)
	g.expect(1, "GET a", "$3\r\nold\r\n")
}

// uncommittedReads name no key that has changed, and yet would show the writes of writeUncommitted.
var uncommittedReads = []string{
	"FCALL f 0", "FCALL_RO f 0", "FUNCTION LIST WITHCODE", "FUNCTION DUMP", "KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY",
	"CLUSTER GETKEYSINSLOT 15495 10", "CLUSTER COUNTKEYSINSLOT 15495",
}

// writeUncommitted cuts the primary off, and gives it a library and a key that cannot commit.
func (g *testGroup) writeUncommitted() {
	g.mute[0] = true
	library := "#!lua name=lib\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}"
	g.nodes[0].send(0, request("FUNCTION", "LOAD", library)+request("SET", "a", "uncommitted"))
}

func TestTransactionWaitsForTheCommitOfEveryKeyThatItReads(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.mute[0] = true
	h := g.nodes[0]
	h.open(1)
	// The reads are queued before the write, because their QUEUED replies would wait for it too.
	h.send(1, request("MULTI")+request("GET", "a")+request("GET", "{a}other"))
	h.send(0, request("SET", "a", "uncommitted")) // a library would make the read of any key wait
	h.send(1, request("EXEC"))
	if got := h.take(1); strings.Contains(got, "uncommitted") {
		t.Errorf("the client got %q before the commit", got)
	}
	g.unmute(0)
	g.pass(1)
	if got := h.take(1); !strings.Contains(got, "uncommitted") {
		t.Errorf("the client got %q after the commit", got)
	}
}

func TestReadsWithoutKeysWaitForTheCommit(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.writeUncommitted()
	h := g.nodes[0]
	for i, read := range uncommittedReads {
		h.open(ClientID(i + 1))
		if got := h.do(ClientID(i+1), read); got != "" {
			t.Errorf("%s is answered %q before the commit", read, got)
		}
	}
	g.unmute(0)
	g.pass(1)
	for i, read := range uncommittedReads {
		if got := h.take(ClientID(i + 1)); got == "" || got[0] == '-' {
			t.Errorf("%s is answered %q after the commit", read, got)
		}
	}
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

func TestDeposedPrimaryDoesNotShowItsUncommittedWrites(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.writeUncommitted()
	g.awaitReply(1, "SET b 1", replyOK)
	g.unmute(0)
	g.stepUntil("the old primary learns of its successor", func() bool { return !g.isPrimary(0) })
	h := g.nodes[0]
	h.open(1)
	for _, read := range uncommittedReads {
		if got := h.do(1, read); !strings.HasPrefix(got, "-MASTERDOWN Link with MASTER is down") || strings.Contains(got, "'no'") {
			t.Errorf("%s is answered %q", read, got)
		}
	}
	if h.send(1, eval("return redis.call('keys', '*')", "0")); !strings.HasPrefix(h.take(1), "-MASTERDOWN ") {
		t.Error("a script lists the keys")
	}
	g.awaitInSync(2)
	g.pass(1)
	h.expect(1, "KEYS a", "*0\r\n")
}

// CLUSTER FLUSHSLOT deletes keys although it lacks the write flag.
func TestFlushSlotIsRefusedLikeAWrite(t *testing.T) {
	for refusal, cause := range map[string]func(g *testGroup){
		"MISCONF": func(g *testGroup) {
			g.nodes[0].step(&LogFailed{Log: DataLog, Reason: diskFull})
		},
		"NOREPLICAS": func(g *testGroup) { g.must(0, "CONFIG SET min-in-sync 2", replyOK) },
	} {
		for form, commands := range map[string]string{
			"alone":       "CLUSTER FLUSHSLOT 15495\r\n",
			"transaction": "MULTI\r\nCLUSTER FLUSHSLOT 15495\r\nEXEC\r\n",
		} {
			t.Run(refusal+"/"+form, func(t *testing.T) {
				g := newUnreplicatedGroup(t, everySecondSync)
				g.must(0, "SET a 1", replyOK)
				cause(g)
				g.pass(1)
				g.nodes[0].send(0, commands)
				g.settle()
				if got := g.nodes[0].take(0); !strings.Contains(got, refusal) || g.digestOfA(0) == 0 {
					t.Errorf("the reply is %q, and the key remains: %t", got, g.digestOfA(0) != 0)
				}
			})
		}
	}
}

func TestPFCountIsAnsweredBelowMinInSync(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.must(0, "PFADD a x y", ":1\r\n")
	for node := range g.nodes {
		g.must(node, "CONFIG SET min-in-sync 2", replyOK)
	}
	g.nodes[1].step(&LogFailed{Log: DataLog, Reason: diskFull})
	g.pass(3)
	g.expect(0, "PFCOUNT a", ":2\r\n")
}
