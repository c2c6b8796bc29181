package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// openSlot boots node 1 of twoNodes with the slot of "foo" open: from node 1 if migrating is set,
// and otherwise to it.
func openSlot(t testing.TB, self byte, migrating bool, boot uint64) *harness {
	t.Helper()
	record := twoNodesAt(t, 0)
	record.Node = wire.NodeID{self}
	var set slots.Set
	set.Add(slots.Of([]byte("foo")))
	commands := []topology.Command{
		topology.AddSlots{Shard: topology.ShardID{1}, Epoch: 1, Slots: set0()},
		topology.SetBoot{Node: record.Node, Epoch: 1, Boot: boot},
	}
	if migrating {
		commands = append(commands, topology.MarkMigrating{Source: topology.ShardID{2}, Target: topology.ShardID{1}, Epoch: 1, Slots: set})
	}
	for _, change := range commands {
		next, result := record.State.Apply(change)
		if result.Err != nil {
			t.Fatal(result.Err)
		}
		record.State = next
	}
	h := bootHarness(t, testOptions(), Recovered{Position: 7, Records: [][]byte{record.Append(nil)}})
	h.persist()
	h.open(0)
	h.open(1)
	return h
}

func set0() (set slots.Set) {
	set.Add(0)
	return set
}

const (
	moved1   = "-MOVED 12182 127.0.0.1:7001\r\n"
	moved2   = "-MOVED 12182 127.0.0.1:7002\r\n"
	ask1     = "-ASK 12182 127.0.0.1:7001\r\n"
	tryAgain = "-TRYAGAIN Multiple keys request during rehashing of slot\r\n"
	aborted  = "-EXECABORT Transaction discarded because of previous errors.\r\n"
)

func expectAll(t *testing.T, h *harness, script string) {
	t.Helper()
	for _, line := range strings.Split(strings.TrimSpace(script), "\n") {
		words, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		want = strings.NewReplacer("MOVED2", moved2, "ASK1", ask1, "TRYAGAIN", tryAgain, "ABORTED", aborted, "OK", "+OK\r\n",
			"QUEUED", "+QUEUED\r\n", "NIL", "$-1\r\n", ";", "\r\n").Replace(want)
		h.expect(0, words, want)
	}
}

func TestMigratingSlot(t *testing.T) {
	h := openSlot(t, 2, true, 1)
	expectAll(t, h, `
		GET foo => ASK1
		SET foo 1 => ASK1
		DEL {foo}1 {foo}2 => ASK1
		ASKING => OK
		SET foo 1 => ASK1
		MGET foo bar => -CROSSSLOT Keys in request don't hash to the same slot;
		SSUBSCRIBE foo => *3;$10;ssubscribe;$3;foo;:1;
		SUNSUBSCRIBE foo => *3;$12;sunsubscribe;$3;foo;:0;
		SPUBLISH foo x => :0;
		PING => +PONG;`)
	// Existing keys are still served.
	intent := openSlot(t, 2, false, 1)
	expectAll(t, intent, `
		SET foo 1 => OK
		SET {foo}gone 1 PX 10 => OK
		GET {foo}2 => NIL`)
	mark(t, intent)
	expectAll(t, intent, `
		GET foo => $1;1;
		INCR foo => :2;
		GET {foo}2 => ASK1
		SET {foo}2 1 => ASK1
		MGET foo {foo}2 => TRYAGAIN
		MGET foo foo => *2;$1;2;$1;2;
		MSET {foo}2 1 {foo}3 1 => ASK1
		MULTI => OK
		GET foo => QUEUED
		INCR foo => QUEUED
		EXEC => *2;$1;2;:3;
		MULTI => OK
		GET foo => QUEUED
		GET {foo}2 => ASK1
		EXEC => ABORTED
		WATCH {foo}2 => ASK1`)
	// An expired key is absent, and stays absent if the clock goes back.
	intent.clock.Wall += 20
	intent.expect(0, "SET {foo}gone 2", ask1)
	intent.clock.Wall -= 20
	intent.expect(0, "GET {foo}gone", ask1)
	expectAll(t, intent, `
		DEL foo => :1;
		GET foo => ASK1
		SET foo 1 => ASK1
		CLUSTER COUNTKEYSINSLOT 12182 => :0;`)
}

// mark opens the slot of "foo" on its owner.
func mark(t *testing.T, h *harness) {
	t.Helper()
	var set slots.Set
	set.Add(slots.Of([]byte("foo")))
	state, result := h.node.State().Apply(topology.MarkMigrating{Source: topology.ShardID{2}, Target: topology.ShardID{1}, Epoch: 1, Slots: set})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	h.learn(state)
}

// The target creates the keys that the source lacks, without the source noticing. A transaction on
// the source therefore cannot rely on a key's absence.
func TestWatchOfAbsentKeyFailsWhenTheSlotOpens(t *testing.T) {
	for _, test := range []struct{ watched, outcome string }{
		{"foo", "*1\r\n:2\r\n"}, {"{foo}2", "*-1\r\n"}, {"foo {foo}2", "*-1\r\n"}, {"s0", "*1\r\n:2\r\n"},
	} {
		h := openSlot(t, 2, false, 1)
		h.expect(0, "SET foo 1", replyOK)
		h.expect(0, "WATCH "+test.watched, replyOK)
		mark(t, h)
		h.expect(0, "MULTI", replyOK)
		h.expect(0, "INCR foo", "+QUEUED\r\n")
		if got := h.do(0, "EXEC"); got != test.outcome {
			t.Errorf("WATCH %s: EXEC answers %q, want %q", test.watched, got, test.outcome)
		}
	}
}

// sourceIsEmpty answers the node's key lookup: the source has no key of the slot.
func (h *harness) sourceIsEmpty(source wire.NodeID) {
	h.t.Helper()
	const finding, vacant = 6, 3 // the messages of package migration
	stream := InboundStream | 1<<20
	h.step(&StreamOpened{Stream: stream, Peer: peerAddress})
	envelope := wire.Envelope{Kind: wire.KindMigration, Cluster: h.node.State().Cluster, Sender: source, Payload: []byte{finding, 1, byte(h.node.Boot()), vacant}}
	h.step(&StreamData{Stream: stream, Bytes: envelope.Append(nil)})
}

// A restarted node's configuration may lack an open slot whose target has copies of its keys.
func TestFlushWaitsForTheBoot(t *testing.T) {
	h := openSlot(t, 1, false, 0)
	h.node.space.Apply(keyspace.Mutation{Kind: keyspace.Set, Key: []byte("k596"), Value: []byte("1")})
	if h.expect(0, "FLUSHALL", ""); h.node.space.Len() == 0 {
		t.Error("the node has flushed its keys")
	}
}

// The target does not send a client back without asking the source, even while a script runs.
func TestAskingWaitsForAScript(t *testing.T) {
	h := openSlot(t, 1, true, 1)
	h.expect(0, "ASKING", replyOK)
	h.send(1, eval(counting))
	h.expect(0, "GET foo", "")
	h.runScript(1)
	h.sourceIsEmpty(wire.NodeID{2})
	if got := h.take(0); got != "$-1\r\n" {
		t.Errorf("got %q", got)
	}
}

func TestImportingSlot(t *testing.T) {
	h := openSlot(t, 1, true, 1)
	h.expect(0, "ASKING", replyOK)
	h.expect(0, "GET foo", "") // the source may have it
	h.sourceIsEmpty(wire.NodeID{2})
	if got := h.take(0); got != "$-1\r\n" {
		t.Errorf("got %q", got)
	}
	expectAll(t, h, `
		GET foo => MOVED2
		ASKING => OK
		GET foo => NIL
		GET foo => MOVED2
		ASKING => OK
		SET foo 1 => OK
		ASKING => OK
		MGET foo {foo}2 => TRYAGAIN
		ASKING => OK
		MGET foo foo => *2;$1;1;$1;1;
		ASKING => OK
		MSET {foo}2 1 {foo}3 1 => TRYAGAIN
		ASKING => OK
		MULTI => OK
		GET foo => QUEUED
		SET foo 2 => QUEUED
		EXEC => *2;$1;1;OK
		MULTI => OK
		ASKING => QUEUED
		GET foo => MOVED2
		EXEC => ABORTED
		ASKING => OK
		MULTI => OK
		SET {foo}2 1 => QUEUED
		SET {foo}3 1 => QUEUED
		EXEC => TRYAGAIN
		ASKING => OK
		PING => +PONG;
		GET foo => MOVED2
		RESTORE-ASKING {foo}9 0 x => -ERR DUMP payload version or checksum are wrong;
		RESTORE {foo}9 0 x => MOVED2
		SSUBSCRIBE foo => MOVED2
		CLUSTER COUNTKEYSINSLOT 12182 => :1;`)
}

// An intent alone changes nothing, and a node whose boot is not registered imports nothing.
func TestSlotThatIsNotOpenYet(t *testing.T) {
	target := openSlot(t, 1, false, 1)
	target.expect(0, "CLUSTER SETSLOT 12182 IMPORTING 0200000000000000000000000000000000000000", "+OK\r\n")
	target.expect(0, "ASKING", "+OK\r\n")
	target.expect(0, "SET foo 1", "") // the node that redirected the client may know more
	target.clock.Now += configTimeout
	target.step(&DeadlineReached{})
	if got := target.take(0); got != moved2 {
		t.Errorf("got %q", got)
	}
	if got := target.do(0, "CLUSTER NODES"); !strings.Contains(got, " 0-8191 [12182-<-0200000000000000000000000000000000000000]\n") {
		t.Errorf("CLUSTER NODES: %q", got)
	}
	target.expect(0, "CLUSTER SETSLOT 12182 STABLE", "+OK\r\n")
	if got := target.do(0, "CLUSTER NODES"); strings.Contains(got, "[") {
		t.Errorf("CLUSTER NODES: %q", got)
	}
	source := openSlot(t, 2, false, 1)
	source.expect(0, "SET foo 1", "+OK\r\n")
	source.expect(0, "GET {foo}2", "$-1\r\n")
	again := openSlot(t, 1, true, 0)
	again.expect(0, "ASKING", "+OK\r\n")
	again.expect(0, "SET foo 1", "")
	again.clock.Now += bootTimeout
	again.step(&DeadlineReached{})
	if got := again.take(0); got != "-CLUSTERDOWN The cluster is down\r\n" {
		t.Errorf("got %q", got)
	}
}

// followRedirects sends a command like a client that follows ASK and MOVED but does not retry after
// TRYAGAIN.
func followRedirects(nodes map[string]*harness, first string, words string) string {
	at, asking := first, false
	for range 4 {
		h := nodes[at]
		if asking {
			h.do(1, "ASKING")
		}
		reply := h.do(1, words)
		if reply == "" { // it waits for the slot to open
			h.clock.Now += configTimeout
			h.step(&DeadlineReached{})
			reply = h.take(1)
		}
		fields := strings.Fields(reply)
		switch {
		case strings.HasPrefix(reply, "-ASK "):
			at, asking = fields[2], true
		case strings.HasPrefix(reply, "-MOVED "):
			at, asking = fields[2], false
		default:
			return reply
		}
	}
	return "redirected for ever"
}

// To single-key commands an open slot looks like one slot, whichever node the client asks first.
func TestOpenSlotLooksWhole(test *testing.T) {
	tag := slotKey(5)
	rapid.Check(test, func(t *rapid.T) {
		g, alone := newTestGroup(test, 2), openHarness(test, testOptions())
		nodes := map[string]*harness{"127.0.0.1:7001": g.nodes[0], "127.0.0.1:7002": g.nodes[1]}
		for _, h := range g.nodes {
			h.open(1)
		}
		opened := false
		for range rapid.IntRange(1, 30).Draw(t, "commands") {
			if !opened && rapid.IntRange(0, 5).Draw(t, "open") == 0 {
				opened = true
				g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(1), replyOK)
			}
			key := fmt.Sprintf("%s%d", tag, rapid.IntRange(0, 3).Draw(t, "key"))
			words := fmt.Sprintf(rapid.SampledFrom([]string{"GET %s", "INCR %s", "DEL %s", "SET %s 1", "EXISTS %s", "APPEND %s 1"}).Draw(t, "command"), key)
			got := followRedirects(nodes, rapid.SampledFrom([]string{"127.0.0.1:7001", "127.0.0.1:7002"}).Draw(t, "first"), words)
			if got == "" { // the target asks the source
				g.settle()
				got = g.nodes[1].take(1)
			}
			if want := alone.do(0, words); got != want {
				t.Fatalf("%s: %q, want %q", words, got, want)
			}
		}
	})
}

// Redirects name nodes as cluster-preferred-endpoint-type says.
func TestPreferredEndpoint(t *testing.T) {
	h := openSlot(t, 1, false, 1)
	for _, test := range []struct{ kind, moved, slots string }{
		{"hostname", "?", "$1\r\n?\r\n"}, {"unknown-endpoint", "", "$-1\r\n"}, {"ip", "127.0.0.1", "$9\r\n127.0.0.1\r\n"},
	} {
		h.expect(0, "CONFIG SET cluster-preferred-endpoint-type "+test.kind, "+OK\r\n")
		h.expect(0, "GET foo", "-MOVED 12182 "+test.moved+":7002\r\n")
		if got := h.do(0, "CLUSTER SLOTS"); !strings.Contains(got, ":16383\r\n*4\r\n"+test.slots+":7002\r\n") {
			t.Errorf("%s: CLUSTER SLOTS: %q", test.kind, got)
		}
	}
	h.expect(0, "CONFIG SET cluster-preferred-endpoint-type name",
		"-ERR CONFIG SET failed (possibly related to argument 'cluster-preferred-endpoint-type') - argument(s) must be one of the following: ip, hostname, unknown-endpoint\r\n")
}

// Members are probed under any node timeout, even one that changes at run time.
func TestNodeTimeoutChanges(t *testing.T) {
	h := bootTwoNodes(t, testOptions())
	for _, timeout := range []time.Duration{60, 300, 6000, 15000, 3_600_000} {
		h.expect(0, fmt.Sprintf("CONFIG SET cluster-node-timeout %d", timeout), "+OK\r\n")
		before := len(h.datagrams)
		for range 10 {
			h.clock.Now = max(h.clock.Now, h.node.NextDeadline())
			h.step(&DeadlineReached{})
		}
		if len(h.datagrams) == before {
			t.Errorf("%d ms: no probe", timeout)
		}
	}
	h.expect(0, "CONFIG SET cluster-node-timeout 59",
		"-ERR CONFIG SET failed (possibly related to argument 'cluster-node-timeout') - argument must be between 60 and 3600000 inclusive\r\n")
}

// A change of the announced addresses at run time reaches all nodes.
func TestAnnouncedAddressesChange(t *testing.T) {
	g := newTestGroup(t, 3)
	for _, set := range []string{"ip 10.0.0.9", "hostname one.example", "port 80", "bus-port 17001", "tls-port 443", "human-nodename one"} {
		g.expect(0, "CONFIG SET cluster-announce-"+set, replyOK)
	}
	g.advance(time.Second)
	for i := range g.nodes {
		if got := g.do(i, "CLUSTER NODES"); !strings.Contains(got, nodeName(0)+" 10.0.0.9:80@17001,one.example ") {
			t.Errorf("node %d: %s", i, got)
		}
		if got := g.do(i, "CLUSTER SHARDS"); !strings.Contains(got, "tls-port\r\n:443\r\n") {
			t.Errorf("node %d: %s", i, got)
		}
	}
	for _, name := range []string{"ip", "hostname", "human-nodename"} {
		g.nodes[0].send(0, request("CONFIG", "SET", "cluster-announce-"+name, ""))
		g.settle()
		if got := g.nodes[0].take(0); got != replyOK {
			t.Errorf("%s: %q", name, got)
		}
	}
	g.expect(0, "CONFIG SET cluster-announce-port 0", replyOK)
	g.advance(time.Second)
	if got := g.do(2, "CLUSTER NODES"); !strings.Contains(got, nodeName(0)+" 127.0.0.1:7001@17001 ") {
		t.Errorf("taken back: %s", got)
	}
	const failed = "-ERR CONFIG SET failed (possibly related to argument 'cluster-announce-"
	g.expect(0, "CONFIG SET cluster-announce-hostname a_b", failed+"hostname') - Hostnames may only contain alphanumeric characters, hyphens or dots\r\n")
	g.expect(0, "CONFIG SET cluster-announce-human-nodename a@b", failed+"human-nodename') - Announced human node name contained invalid character\r\n")
	g.expect(0, "CONFIG SET cluster-announce-port 65536", failed+"port') - argument must be between 0 and 65535 inclusive\r\n")
	g.expect(0, "CONFIG SET cluster-announce-ip 1.2.3", failed+"ip') - argument must be an IP address or a host name "+
		"at which others reach this node, not \"1.2.3\"\r\n")
}

// A client that an earlier migration redirected to the target is sent back for keys that the source
// has, and cannot create them.
func TestLateClientIsRedirectedToTheSource(t *testing.T) {
	g := newTestGroup(t, 3)
	key := slotKey(5)
	migrating := "CLUSTER SETSLOT 5 MIGRATING " + nodeName(2)
	g.expect(0, migrating, replyOK)
	g.expect(0, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	g.expect(0, "CLUSTER SETSLOT 5 STABLE", replyOK)
	g.expect(0, "SET "+key+" 1", replyOK)
	g.expect(0, migrating, replyOK)
	const back = "-MOVED 5 127.0.0.1:7001\r\n"
	for _, words := range []string{"GET " + key, "SET " + key + " 2", "GET " + key} {
		g.expect(2, "ASKING", replyOK)
		g.expect(2, words, back)
	}
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "MULTI", replyOK)
	g.expect(2, "SET "+key+" 2", back)
	g.expect(2, "EXEC", aborted)
	g.expect(0, "DEL "+key, ":1\r\n")
	g.advance(time.Millisecond) // a lookup's result is valid only at that instant
	for _, words := range []string{"GET " + key, "GET " + key + "other"} {
		g.expect(2, "ASKING", replyOK)
		g.expect(2, words, "$-1\r\n")
	}
}

// A command that waits for a silent source continues when the source answers or the slot is closed.
func TestSilentSourceIsAwaited(t *testing.T) {
	g := newTestGroup(t, 3)
	key, h := slotKey(5), g.nodes[2]
	g.expect(0, "SET "+key+" 1", replyOK)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	g.mute[0] = true
	g.expect(2, "ASKING", replyOK)
	h.send(0, request("SET", key+"new", "1"))
	g.settle()
	for range 20 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0); got != "" {
		t.Fatalf("got %q although the source is silent", got)
	}
	g.unmute(0)
	for range 100 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0); got != replyOK {
		t.Errorf("got %q", got)
	}
}

// Commands do not wait for a failed source, because the cluster is down for its slots.
func TestFailedSourceIsNotAwaited(t *testing.T) {
	g := newTestGroup(t, 3)
	key, h := slotKey(5), g.nodes[2]
	g.expect(0, "SET "+key+" 1", replyOK)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	g.mute[0] = true
	g.expect(2, "ASKING", replyOK)
	h.send(0, request("GET", key))
	for range 600 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0); got != "-CLUSTERDOWN The cluster is down\r\n" {
		t.Errorf("got %q", got)
	}
}

// A source that is deposed never sends the reply to a lookup that waited for its disk, because the
// next primary may lack the deletion.
func TestDeposedSourceDropsOwedLookupReplies(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.must(0, "SET a 1", replyOK)
	g.must(2, "CLUSTER SETSLOT 15495 IMPORTING "+nodeName(0), replyOK)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.prompt, g.slow = false, true
	g.must(0, "DEL a", ":1\r\n")
	g.must(2, "ASKING", replyOK)
	g.expect(2, "GET a", "")
	g.must(1, "CLUSTER FAILOVER TAKEOVER", replyOK)
	g.waitFor("the source is deposed", func() bool { return !g.isPrimary(0) })
	g.heard = func(from, _ int, bytes []byte) {
		if from == 0 && wire.KindOf(bytes) == wire.KindMigration {
			t.Error("the former source has sent a migration message")
		}
	}
	g.prompt, g.slow = true, false
	g.pass(2)
}
