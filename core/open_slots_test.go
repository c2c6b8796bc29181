package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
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

const moved2 = "-MOVED 12182 127.0.0.1:7002\r\n"

// A restarted node's configuration may lack an open slot whose target has copies of its keys.
func TestFlushWaitsForTheBoot(t *testing.T) {
	h := openSlot(t, 1, false, 0)
	h.node.space.Apply(keyspace.Mutation{Kind: keyspace.Set, Key: []byte("k596"), Value: []byte("1")})
	if h.expect(0, "FLUSHALL", ""); h.node.space.Len() == 0 {
		t.Error("the node has flushed its keys")
	}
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

func (g *testGroup) marked(node int) bool {
	_, marked := g.nodes[node].node.State().OpenSlotOf(5)
	return marked
}

func (g *testGroup) owns(node int, shard byte) bool {
	owner, _ := g.nodes[node].node.State().Owner(5)
	return owner.ID == topology.ShardID{shard}
}

// However late the target learns of a change, it serves a client that the source redirected to it.
func TestHandoverDoesNotBounceClients(t *testing.T) {
	g := newTestGroup(t, 3)
	key, source, target := slotKey(5), g.nodes[0], g.nodes[2]
	target.open(1)
	g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)

	source.send(0, request("CLUSTER", "SETSLOT", "5", "MIGRATING", nodeName(2)))
	g.until("the source knows the mark", func() bool { return g.marked(0) })
	if g.marked(2) {
		t.Fatal("the target is not late")
	}
	source.open(1)
	source.expect(1, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	target.send(1, request("ASKING")+request("SET", key, "1")+request("GET", key))
	if got := target.take(1); got != replyOK {
		t.Errorf("the target replied %q", got)
	}
	g.settle()
	if got := target.take(1); got != replyOK+"-MOVED 5 127.0.0.1:7001\r\n" {
		t.Errorf("the target replied %q once it knew of the open slot", got)
	}
	g.nodes[0].take(0)

	target.send(0, request("CLUSTER", "SETSLOT", "5", "NODE", nodeName(2)))
	g.until("the source has given the slot away", func() bool { return g.owns(0, 3) })
	if g.owns(2, 3) {
		t.Fatal("the target is not late")
	}
	// A message that the target sends before it knows of the change does not end the handover.
	clusterHost{source.node}.Heard(target.node.cluster.ID(), target.node.State().Stamp())
	source.expect(1, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	source.expect(1, "SSUBSCRIBE "+key, "-MOVED 5 127.0.0.1:7003\r\n")
	target.expect(1, "ASKING", replyOK)
	target.expect(1, "GET "+key, "$1\r\n1\r\n")
	g.settle()
	target.expect(1, "GET "+key, "$1\r\n1\r\n")
	g.advance(2 * time.Second) // the target has announced its version by now
	source.expect(1, "GET "+key, "-MOVED 5 127.0.0.1:7003\r\n")
}
