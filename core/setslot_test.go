package core

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

const replyOK = "+OK\r\n"

// nodeName returns the ID of a node of a group.
func nodeName(i int) string { return wire.NodeID{byte(i + 1)}.String() }

// owners returns a slot's owner according to each node.
func (g *testGroup) owners(slot int) string {
	text := ""
	for _, h := range g.nodes {
		owner, _ := h.node.State().Owner(slots.Slot(slot))
		text += fmt.Sprint(owner.ID[0] - 1)
	}
	return text
}

// slotTags has the smallest number whose decimal form hashes to each slot.
var slotTags = func() (tags [slots.Count]string) {
	for i, missing := 0, slots.Count; missing > 0; i++ {
		tag := strconv.Itoa(i)
		if slot := slots.Of([]byte(tag)); tags[slot] == "" {
			tags[slot] = tag
			missing--
		}
	}
	return tags
}()

// slotKey returns a key in a slot. Longer keys that begin with it are in the same slot.
func slotKey(slot int) string { return "{" + slotTags[slot] + "}" }

// Two nodes get conflicting commands at once, and agree on one of them.
func TestCompetingAssignments(t *testing.T) {
	g := newTestGroup(t, 3)
	g.nodes[1].send(0, request("CLUSTER", "SETSLOT", "5", "NODE", nodeName(1)))
	g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "5", "NODE", nodeName(2)))
	g.settle()
	one, two := g.nodes[1].take(0), g.nodes[2].take(0)
	if (one == replyOK) == (two == replyOK) {
		t.Errorf("got %q and %q", one, two)
	}
	winner := "111"
	if two == replyOK {
		winner = "222"
	}
	if got := g.owners(5); got != winner {
		t.Errorf("owners %s, want %s", got, winner)
	}
}

// Damaged requests and answers are counted and change nothing.
func FuzzSlotMessages(f *testing.F) {
	f.Add([]byte{1, 1, 0, 5, 1, 2, 3})
	f.Add([]byte{1, 0, 3, 0})
	f.Add([]byte{0, 3})
	f.Fuzz(func(t *testing.T, payload []byte) {
		h := bootTwoNodes(t, testOptions())
		before := h.node.State()
		envelope := wire.Envelope{Kind: wire.KindSlot, Cluster: before.Cluster, Sender: wire.NodeID{2}, Boot: 1, Payload: payload}
		h.step(&StreamOpened{Stream: InboundStream | 1, Peer: peerAddress})
		h.step(&StreamData{Stream: InboundStream | 1, Bytes: envelope.Append(nil)})
		if h.node.State() != before {
			t.Fatal("the state has changed")
		}
	})
}

// Whichever SETSLOT commands go to whichever nodes at whatever time, clients see the keys as if
// they had never moved.
func TestKeysSurviveAnySetSlot(test *testing.T) { keysSurvive(test, 3) }

// The same holds with MIGRATE.
func TestKeysSurviveMigrate(test *testing.T) { keysSurvive(test, 4) }

// keysSurvive draws its steps from the first kinds.
func keysSurvive(test *testing.T, kinds int) {
	key := slotKey(5)
	rapid.Check(test, func(t *rapid.T) {
		g, alone := newTestGroup(test, 3), openHarness(test, testOptions())
		addresses := map[string]*harness{}
		for i, h := range g.nodes {
			h.open(1)
			addresses[fmt.Sprintf("127.0.0.1:%d", 7001+i)] = h
		}
		waiting := map[int]bool{}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			node := rapid.IntRange(0, 2).Draw(t, "node")
			h := g.nodes[node]
			switch rapid.IntRange(0, kinds).Draw(t, "what") {
			case 4:
				if waiting[node] = waiting[node] && h.take(0) == ""; !waiting[node] {
					waiting[node] = h.do(0, fmt.Sprintf("MIGRATE 127.0.0.1 %d %s 0 1000", 7001+rapid.IntRange(0, 2).Draw(t, "target"), key)) == ""
				}
			case 0:
				if waiting[node] = waiting[node] && h.take(0) == ""; waiting[node] {
					continue
				}
				words := "CLUSTER SETSLOT 5 " + rapid.SampledFrom([]string{"IMPORTING", "MIGRATING", "NODE", "NODE", "STABLE"}).Draw(t, "action")
				if !strings.HasSuffix(words, "STABLE") {
					words += " " + nodeName(rapid.IntRange(0, 2).Draw(t, "other"))
				}
				waiting[node] = h.do(0, words) == ""
			case 1:
				for range rapid.IntRange(1, 8).Draw(t, "rounds") {
					g.round()
				}
			default:
				words := fmt.Sprintf(rapid.SampledFrom([]string{"GET %s", "INCR %s", "DEL %s", "SET %s 1"}).Draw(t, "command"), key)
				first := fmt.Sprintf("127.0.0.1:%d", 7001+node)
				got := followRedirects(addresses, first, words)
				for tries := 1; (got == "redirected for ever" || got == "") && tries < 1000; tries++ {
					if g.round(); tries%50 == 0 { // messages that came too early are sent again
						g.advance(50 * time.Millisecond)
					}
					if got != "" {
						got = followRedirects(addresses, first, words)
					} else {
						for _, h := range g.nodes { // the node that held the command answers it
							got += h.take(1)
						}
						if strings.HasPrefix(got, "-MOVED") || strings.HasPrefix(got, "-ASK") {
							got = "redirected for ever"
						}
					}
				}
				if want := alone.do(0, words); got != want {
					t.Fatalf("%s: %q, want %q\n%v", words, got, want, g.nodes[node].node.State())
				}
			}
		}
	})
}
