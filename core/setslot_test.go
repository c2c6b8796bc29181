package core

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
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

// The commands of redis-cli --cluster reshard move an empty slot. Repeating them changes nothing.
func TestReshardEmptySlot(t *testing.T) {
	g := newTestGroup(t, 3)
	for range 2 {
		version := g.nodes[0].node.State().Version
		if version == 0 || g.owners(5) == "000" {
			g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
			g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
		}
		g.expect(0, "CLUSTER GETKEYSINSLOT 5 10", "*0\r\n")
		g.expect(2, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
		if got := g.owners(5); got != "222" {
			t.Fatalf("owners %s", got)
		}
		g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
		g.expect(1, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
		if got := g.nodes[1].node.State().Version - version; got != 2 && got != 0 {
			t.Errorf("%d versions", got)
		}
	}
	for i := range g.nodes {
		if got := g.do(i, "CLUSTER NODES"); strings.Contains(got, "[") {
			t.Errorf("node %d: %s", i, got)
		}
	}
}

// The first SETSLOT NODE takes effect, whichever node gets it and whether or not the slot was open.
func TestAnyNodeAssignsASlot(t *testing.T) {
	for _, marked := range []bool{true, false} {
		for node := range 3 {
			g := newTestGroup(t, 3)
			if marked {
				g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
			}
			g.expect(node, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
			if got := g.owners(5); got != "222" {
				t.Errorf("sent to node %d, open %t: owners %s", node, marked, got)
			}
		}
	}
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

// A slot with keys at its source stays there.
func TestSlotWithKeysIsNotAssigned(t *testing.T) {
	g := newTestGroup(t, 3)
	key := slotKey(5)
	g.expect(0, "SET "+key+" 1", replyOK)
	const refusal = "-ERR Can't assign hashslot 5 to a different node while I still hold keys for this hash slot.\r\n"
	for node := range 3 {
		g.expect(node, "CLUSTER SETSLOT 5 NODE "+nodeName(2), refusal)
	}
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	for node := range 3 {
		g.expect(node, "CLUSTER SETSLOT 5 NODE "+nodeName(2), refusal)
	}
	g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(1), refusal)
	g.expect(0, "CLUSTER DELSLOTS 5", "-ERR Slot 5 is already migrating to another node\r\n")
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(1), "-ERR Slot 5 is already migrating to another node\r\n")
	g.expect(0, "DEL "+key, ":1\r\n")
	g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(1), replyOK)
	g.expect(1, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
}

// The target aborts a migration, after it has returned its keys.
func TestStableAbortsAMigration(t *testing.T) {
	for node := range 3 {
		g := newTestGroup(t, 3)
		key := slotKey(5)
		g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
		g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
		g.expect(0, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "SET "+key+" 1", replyOK)
		if node == 1 { // neither source nor target
			g.expect(1, "CLUSTER SETSLOT 5 STABLE", replyOK)
			if _, marked := g.nodes[0].node.State().OpenSlotOf(5); !marked {
				t.Error("an uninvolved node aborted the migration")
			}
			continue
		}
		for range 2 {
			g.expect(node, "CLUSTER SETSLOT 5 STABLE", replyOK)
			if _, marked := g.nodes[node].node.State().OpenSlotOf(5); marked {
				t.Error("the slot is still open")
			}
			g.expect(0, "GET "+key, "$1\r\n1\r\n")
			g.expect(2, "ASKING", replyOK)
			g.expect(2, "GET "+key, "-MOVED 5 127.0.0.1:7001\r\n")
			g.expect(2, "DBSIZE", ":0\r\n")
		}
	}
}

// While its abort is uncommitted, the target accepts no keys.
func TestAbortingImportAcceptsNoKeys(t *testing.T) {
	g := newTestGroup(t, 3)
	key := slotKey(5)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	h := g.nodes[2]
	h.open(1)
	h.send(0, request("CLUSTER", "SETSLOT", "5", "STABLE"))
	h.expect(1, "ASKING", replyOK)
	h.expect(1, "SET "+key+" 1", "-MOVED 5 127.0.0.1:7001\r\n")
	g.settle()
	if got := h.take(0); got != replyOK {
		t.Errorf("got %q", got)
	}
	// If the abort is refused because the shard's epoch has changed, the import continues.
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	g.expect(0, "CLUSTER BUMPEPOCH", "+BUMPED 4\r\n")
	h.send(1, request("CLUSTER", "BUMPEPOCH"))
	h.send(0, request("CLUSTER", "SETSLOT", "5", "STABLE"))
	g.settle()
	if got := h.take(0); !strings.Contains(got, "is at epoch 5, the command was made for epoch 3") {
		t.Errorf("got %q", got)
	}
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "SET "+key+" 1", replyOK)
}

// Some of five nodes do not vote. They learn at once of slots that concern them, and no node
// answers from an older configuration.
func TestNonVotersLearnAtOnce(t *testing.T) {
	g := newTestGroup(t, 6)
	var observer int
	for i, h := range g.nodes {
		if !slices.Contains(h.node.State().Voters(), h.node.ID()) {
			observer = i
		}
	}
	source := (observer + 1) % 6
	slot := source*slots.Count/6 + 5
	key := slotKey(slot)
	g.expect(source, fmt.Sprintf("CLUSTER SETSLOT %d MIGRATING %s", slot, nodeName(observer)), replyOK)
	g.expect(observer, "ASKING", replyOK)
	g.expect(observer, "GET "+key, "$-1\r\n")
	g.expect(source, fmt.Sprintf("CLUSTER SETSLOT %d STABLE", slot), replyOK)
	g.expect(source, "GET "+key, "$-1\r\n")
	g.expect(observer, fmt.Sprintf("CLUSTER SETSLOT %d NODE %s", slot, nodeName(observer)), replyOK)
	g.expect(observer, "GET "+key, "$-1\r\n")
	// The source has opened the slot, and the target is asked to abort before it knows that.
	back := fmt.Sprintf("CLUSTER SETSLOT %d ", slot)
	h := g.nodes[observer]
	h.send(0, request(strings.Fields(back+"MIGRATING "+nodeName(source))...))
	for h.take(0) == "" {
		g.round()
	}
	g.expect(observer, back+"STABLE", replyOK)
	if _, marked := h.node.State().OpenSlotOf(slots.Slot(slot)); marked {
		t.Error("the slot is still open")
	}
}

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

// The node that must agree is silent, so the client learns that the outcome is unknown.
func TestSilentSourceMakesOutcomeUnknown(t *testing.T) {
	g := newTestGroup(t, 3)
	g.mute[0] = true
	h := g.nodes[1]
	h.send(0, request("CLUSTER", "SETSLOT", "5", "NODE", nodeName(2))+request("PING"))
	g.settle()
	if got := h.take(0); got != "" {
		t.Errorf("got %q at once", got)
	}
	g.advance(testOptions().Consensus.ProposalTimeout)
	if got := h.take(0); got != "-"+string(membership.ErrUnanswered)+"\r\n+PONG\r\n" {
		t.Errorf("got %q", got)
	}
}

// A command that follows a forwarded one sees its result.
func TestCommandWaitsForForwardedSetSlot(t *testing.T) {
	g := newTestGroup(t, 3)
	h := g.nodes[1]
	h.send(0, request("CLUSTER", "SETSLOT", "5", "NODE", nodeName(2))+request("GET", slotKey(5)))
	g.settle()
	if got := h.take(0); got != replyOK+"-MOVED 5 127.0.0.1:7003\r\n" {
		t.Errorf("got %q", got)
	}
}

func TestSetSlotInATransaction(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "MULTI", replyOK)
	for _, words := range []string{"SETSLOT 5 MIGRATING " + nodeName(2), "SETSLOT 5 NODE " + nodeName(2), "SETSLOT 6 STABLE", "SETSLOT 5 STABLE"} {
		g.expect(0, "CLUSTER "+words, "+QUEUED\r\n")
	}
	const refusal = "-" + string(errSetSlotInTransaction) + "\r\n"
	g.expect(0, "EXEC", "*4\r\n"+replyOK+refusal+replyOK+refusal)
	if mark, marked := g.nodes[1].node.State().OpenSlotOf(5); !marked || mark.Target != (topology.ShardID{3}) {
		t.Errorf("the open slot is %v", mark)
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

// A target that still took an earlier node for the owner would redirect clients there, and that
// node would redirect them back.
func TestSlotIsAssignedOnlyOnceItsTargetKnowsTheOwner(t *testing.T) {
	g := newTestGroup(t, 3)
	g.mute[2] = true
	g.do(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2))
	if got := g.owners(5); got != "000" {
		t.Errorf("while the target is cut off, the owners are %s", got)
	}
	g.unmute(2)
	g.waitFor("the target owns the slot", func() bool { return g.owners(5) == "222" })
}
