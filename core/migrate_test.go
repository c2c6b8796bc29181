package core

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// openGroup returns a cluster with data logs in which slot 5 is open from node 0 to node 2.
func openGroup(t *testing.T, keys ...string) *testGroup {
	t.Helper()
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	for _, words := range keys {
		if got := g.do(0, words); strings.HasPrefix(got, "-") {
			t.Fatalf("%s: %q", words, got)
		}
	}
	g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	return g
}

const toNode2 = "MIGRATE 127.0.0.1 7003 "

const errMigrateReading command.Error = "IOERR error or timeout reading to target instance"

// Nor is it sent the expiry of a key. It would wait forever for the rest of that key, and never
// return the slot.
func TestSilentTargetGetsNoDeletion(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1 PX 20")
	h, target := g.nodes[0], g.nodes[2]
	h.send(0, request(strings.Fields(toNode2+key+" 0 300")...))
	for range 11 {
		h.clock.Now, h.clock.Wall = h.clock.Now+30*time.Millisecond, h.clock.Wall+30
		h.step(&DeadlineReached{})
		g.deliver(0)
		target.streams = nil // the answer is lost
	}
	if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
		t.Errorf("it says %q", got)
	}
	if target.node.migration.Unresolved(5) {
		t.Error("the target waits for a key that the source reported as not sent")
	}
}

// A retransmission that arrives long after its transfer ended changes nothing.
func TestLateTransferIsIgnored(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // connects the two nodes
	source := g.nodes[0]
	source.send(0, request(strings.Fields(toNode2+key+" 0 100")...))
	late := slices.Clone(source.streams)
	for i := range late {
		late[i].Bytes = slices.Clone(late[i].Bytes)
	}
	g.persistData()
	if got := source.take(0); got != replyOK {
		t.Fatalf("it says %q", got)
	}
	g.expect(0, toNode2+key+"3 0 100", replyOK)
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "DEL "+key, ":1\r\n")
	for i := range late {
		g.stream(0, &late[i])
	}
	if got := g.nodes[2].node.space.Count(5); got != 2 {
		t.Errorf("the target has %d keys", got)
	}
}

// A restarted node sends a request that is lost. A late answer to its previous boot must not count
// as the answer.
func TestAnswerToAnEarlierBootIsIgnored(t *testing.T) {
	key := slotKey(5)
	for name, words := range map[string][2]string{
		"request":  {"CLUSTER SETSLOT 6 STABLE", "CLUSTER SETSLOT 7 STABLE"},
		"transfer": {toNode2 + key + "1 0 60000", toNode2 + key + "2 0 60000"},
	} {
		t.Run(name, func(t *testing.T) {
			g := openGroup(t, "SET "+key+"1 1", "SET "+key+"2 2")
			g.must(0, "CLUSTER SETSLOT 6 MIGRATING "+nodeName(2), replyOK)
			g.must(0, "CLUSTER SETSLOT 7 MIGRATING "+nodeName(2), replyOK)
			g.prompt = true
			startAgain := func() {
				g.kill(0)
				g.pass(3)
			}
			startAgain()
			var answers []byte
			g.heard = func(from, to int, bytes []byte) {
				if from == 2 && to == 0 {
					answers = append(answers, bytes...)
				}
			}
			g.nodes[0].send(0, request(strings.Fields(words[0])...))
			g.pass(1)
			if got := g.nodes[0].take(0); got != replyOK {
				t.Fatalf("in the earlier boot: %q", got)
			}
			late := slices.Clone(answers)
			startAgain()
			g.mute[2] = true
			g.expect(0, words[1], "")
			const stream = InboundStream | 1<<40
			g.nodes[0].step(&StreamOpened{Stream: stream, Peer: netip.MustParseAddrPort("127.0.0.1:17003")})
			g.nodes[0].step(&StreamData{Stream: stream, Bytes: late})
			g.pass(2)
			if got := g.nodes[0].take(0); got != "" {
				t.Errorf("it says %q", got)
			}
		})
	}
}

// Each step of the migration machine reconciles the lists. Allocations stand in for its time.
func TestReconcilingListsIsLinearInTheOpenSlots(t *testing.T) {
	const openSlots = 40
	g := newUnreplicatedGroup(t, withoutLog)
	for slot := range openSlots {
		g.must(0, fmt.Sprintf("CLUSTER SETSLOT %d MIGRATING %s", slot, nodeName(2)), replyOK)
		g.expectAsking(2, "SET "+slotKey(slot)+" new", replyOK)
	}
	target := g.nodes[2].node
	allocations := testing.AllocsPerRun(1, target.migration.ReconcileStaged)
	if lists := len(target.space.StagedNames()); lists != openSlots || allocations > 10*openSlots {
		t.Errorf("%v allocations for %d lists", allocations, lists)
	}
}
