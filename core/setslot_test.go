package core

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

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

// Until the configuration has its boot, a target accepts no keys and agrees to no abort, because it
// could not learn the outcome.
func TestTargetWithUnregisteredBootRefusesAbort(t *testing.T) {
	g := newTestGroup(t, 6) // one does not vote, and keeps its configuration in a node record
	target := slices.IndexFunc(g.nodes, func(h *harness) bool { return !slices.Contains(h.node.State().Voters(), h.node.ID()) })
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(target), replyOK)
	g.advance(time.Second)
	options := testOptions()
	options.Announce.ClientPort, options.Announce.BusPort = uint16(7001+target), uint16(17001+target)
	h := g.nodes[target].restart(options)
	h.persist()
	h.open(0)
	h.step(&LogFailed{Reason: "the disk is gone"})
	h.send(0, request("CLUSTER", "SETSLOT", "5", "STABLE"))
	if got := h.take(0); !strings.Contains(got, "boot") || h.node.Assigns(5) {
		t.Errorf("got %q; the slot is being closed: %v", got, h.node.Assigns(5))
	}
}

// The refusal of one abort does not reopen the import while a later one can still commit.
func TestRefusedAbortLeavesALaterOnePending(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(1), replyOK)
	h := g.nodes[1]
	abort := func(client ClientID) (proposal []Effect) {
		h.open(client)
		h.send(client, request("CLUSTER", "SETSLOT", "5", "STABLE"))
		proposal, h.streams = h.streams, nil
		return proposal
	}
	first := abort(1)
	g.expect(1, "CLUSTER BUMPEPOCH", "+BUMPED 4\r\n")
	abort(2)
	h.streams = first
	g.settle()
	if got := h.take(1); !strings.Contains(got, "epoch") {
		t.Fatalf("the first abort got %q", got)
	}
	if h.node.Imports(5) {
		t.Error("the target accepts keys again")
	}
}

// The refusal of one abort does not reopen the import while a later one returns the keys. The later
// one does that because a purge has begun to arrive in between.
func TestRefusedAbortLeavesALaterOneReturningKeys(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	// The purge of this key takes several messages.
	g.expect(1, "SET "+slotKey(6000)+strings.Repeat("x", 200<<10)+" 1", replyOK)
	g.expect(1, "CLUSTER SETSLOT 6000 MIGRATING "+nodeName(2), replyOK)
	g.persistData()
	h := g.nodes[2]
	var first []Effect
	g.heard = func(from, _ int, bytes []byte) {
		if from == 1 && wire.KindOf(bytes) == wire.KindMigration && len(bytes) > 1<<10 {
			h.open(1)
			h.send(1, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
			first, h.streams = h.streams, nil
			g.mute[1] = true // after this first part of the purge
		}
	}
	g.kill(1)
	for i := 0; first == nil; i++ {
		if i == 1000 {
			t.Fatal("the source sends no purge")
		}
		g.advance(10 * time.Millisecond)
	}
	g.do(2, "CLUSTER BUMPEPOCH")
	h.open(2)
	h.send(2, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
	h.streams = append(h.streams, first...)
	g.settle()
	if got := h.take(1); !strings.Contains(got, "epoch") {
		t.Fatalf("the first abort got %q", got)
	}
	if h.node.Imports(6000) {
		t.Error("the target accepts keys again")
	}

	g.heard = nil
	g.unmute(1)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(2); got != replyOK {
		t.Errorf("the second abort got %q", got)
	}
}

// A partition can delay a forwarded SETSLOT STABLE until its receiver has left the target's shard.
func TestOnlyTheTargetConfirmsAForwardedStable(t *testing.T) {
	g, _ := importedKey(t)
	outsider := g.nodes[0].node
	open, _ := outsider.State().OpenSlotOf(6000)
	forwarded := membership.SlotRequest{Action: membership.Stabilization, Slot: 6000, Target: open.Target}
	var got error
	outsider.reshard.HandleRequest(forwarded, func(_ uint64, err error) { got = err })
	if refusal, ok := errors.AsType[*topology.Refusal](got); !ok || refusal.Reason != topology.NotMember {
		t.Errorf("got %v, want a refusal because the node is no member", got)
	}
}

// importedKey returns a cluster led by node 0 in which slot 6000 is open from node 1 to node 2,
// which has its only key.
func importedKey(t *testing.T) (g *testGroup, key string) {
	t.Helper()
	g, key = newTestGroup(t, 3), slotKey(6000)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	g.expect(2, "CLUSTER SETSLOT 6000 IMPORTING "+nodeName(1), replyOK)
	g.expect(1, "CLUSTER SETSLOT 6000 MIGRATING "+nodeName(2), replyOK)
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "SET "+key+" 1", replyOK)
	if got := g.nodes[1].node.Consensus().Leader(); got != g.nodes[0].node.ID() {
		t.Fatalf("%v leads", got)
	}
	return g, key
}

// An assignment proposed before a crash could be committed much later. By then the target may have
// returned the keys and treated its copies as stale, and it may learn of the assignment only
// together with the slot's unassignment.
func TestEarlierBootCannotAssignASlot(t *testing.T) {
	for _, bumped := range []int{1, 2} { // the node whose shard has the highest epoch
		g, key := importedKey(t)
		g.do(bumped, "CLUSTER BUMPEPOCH")
		now := g.nodes[1].node.State()
		source, target := now.Shards()[1], now.Shards()[2]
		late := topology.TransferSlots{
			Source: source.ID, SourceEpoch: source.Epoch, Target: target.ID, TargetEpoch: target.Epoch,
			Version: now.Version, Slots: onlySlot(6000),
		}
		g.restart(1)
		for range 10 {
			g.advance(100 * time.Millisecond)
		}
		g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
		for range 1000 {
			if g.nodes[1].node.space.Count(6000) > 0 {
				break
			}
			if !g.round() {
				for _, h := range g.nodes {
					h.clock.Now += time.Millisecond
				}
			}
		}
		g.mute[0] = true // so that the abort is not committed yet
		g.settle()
		if !g.nodes[2].node.reshard.Returned(6000) || g.nodes[0].node.Consensus().Leader() != g.nodes[0].node.ID() {
			t.Fatal("the target has not returned its keys, or the leader has changed")
		}
		if err := g.nodes[0].node.cluster.Propose(late, func(topology.Result, error) {}); err != nil {
			t.Fatal(err)
		}
		g.mute[2] = true
		g.unmute(0)
		for range 100 {
			g.advance(100 * time.Millisecond)
		}
		g.do(1, "CLUSTER DELSLOTS 6000") // refused while the slot is open
		g.unmute(2)
		for range 100 {
			g.advance(100 * time.Millisecond)
		}
		g.do(1, "CLUSTER ADDSLOTS 6000")
		g.expect(1, "GET "+key, "$1\r\n1\r\n")
	}
}

// slotTable lists what each slot command does in each state of the slot, on each of three nodes:
// the owner A, the target T, and the uninvolved B. Its columns are separated by "|":
//   - the state, the node and the command
//   - the reply of Redis 7.0.15
//   - the reply of Ember, or "same"
//   - the owner afterwards, the open slot that A, T and B show, and their keys Ember differs where
//     Redis would lose keys or leave its nodes in permanent disagreement.
const slotTable = "testdata/slots.txt"

// slotStates lists the commands that bring a slot of A into each state, each after the node that
// gets it. KEY is a key of the slot.
var slotStates = map[string][]string{
	"unassigned":     {"A CLUSTER DELSLOTS SLOT"},
	"owned":          {},
	"keys":           {"A SET KEY 1"},
	"migrating":      {"A CLUSTER SETSLOT SLOT MIGRATING T"},
	"migrating+keys": {"A SET KEY 1", "A CLUSTER SETSLOT SLOT MIGRATING T"},
	"importing":      {"T CLUSTER SETSLOT SLOT IMPORTING A"},
	"both":           {"T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T"},
	"both+keys at A": {"A SET KEY 1", "T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T"},
	"both+keys at T": {"T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T", "T ASKING", "T SET KEY 2"},
	"both+keys at AT": {"A SET KEY 1", "T CLUSTER SETSLOT SLOT IMPORTING A", "A CLUSTER SETSLOT SLOT MIGRATING T",
		"T ASKING", "T SET KEY2 2"},
}

func TestSlotCommandTable(t *testing.T) {
	t.Parallel()
	file, err := os.Open(slotTable)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	g := newTestGroup(t, 3)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	slot := 0
	for lines := bufio.NewScanner(file); lines.Scan(); slot++ {
		columns := strings.Split(lines.Text(), "|")
		if len(columns) != 4 {
			t.Fatalf("%q does not have four columns", lines.Text())
		}
		for i := range columns {
			columns[i] = strings.TrimSpace(columns[i])
		}
		what, redis, want := columns[0], columns[1], columns[2]
		if want == "same" {
			want = redis
		}
		if got := g.execute(what, slot); got != want {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
		if got := g.standing(slot); got != columns[3] {
			t.Errorf("%s: then %q, want %q", what, got, columns[3])
		}
	}
	if slot < 300 {
		t.Errorf("%d rows", slot)
	}
}

// execute sets up the state and sends the command of the table's first column, and returns the
// reply.
func (g *testGroup) execute(what string, slot int) string {
	g.t.Helper()
	state, rest, _ := strings.Cut(what, ", ")
	node, command, _ := strings.Cut(rest, ", ")
	steps, known := slotStates[state]
	if !known {
		g.t.Fatalf("there is no state %q", state)
	}
	for _, step := range steps {
		at, words, _ := strings.Cut(step, " ")
		if got := g.tell(at, words, slot); got != "OK" {
			g.t.Fatalf("%s: %s: %s", what, step, got)
		}
	}
	return g.tell(node, "CLUSTER "+command, slot)
}

// tell sends a command to A, T or B. The command and the returned reply use the table's names for
// the nodes, the slot and its keys.
func (g *testGroup) tell(node, words string, slot int) string {
	fields := strings.Fields(words)
	for i, word := range fields {
		switch word {
		case "A", "T", "B":
			fields[i] = nodeName(strings.Index("ATB", word))
		case "SLOT":
			fields[i] = fmt.Sprint(slot)
		case "KEY":
			fields[i] = slotKey(slot)
		case "KEY2":
			fields[i] = slotKey(slot) + "2"
		}
	}
	reply := strings.TrimSpace(g.do(strings.Index("ATB", node), strings.Join(fields, " ")))
	return strings.ReplaceAll(strings.TrimPrefix(strings.TrimPrefix(reply, "+"), "-ERR "), fmt.Sprint("lot ", slot), "lot SLOT")
}

// standing returns the slot's owner, on which all nodes must agree, and the open slot and number of
// keys on A, T and B.
func (g *testGroup) standing(slot int) string {
	owners, ways, keys := "", make([]string, 3), ""
	for i, h := range g.nodes {
		owner, assigned := h.node.State().Owner(slots.Slot(slot))
		if name := "-"; !assigned {
			owners += name
		} else {
			owners += string("ATB"[owner.ID[0]-1])
		}
		_, rest, open := strings.Cut(g.do(i, "CLUSTER NODES"), fmt.Sprintf(" [%d-", slot))
		for ; open; _, rest, open = strings.Cut(rest, fmt.Sprintf(" [%d-", slot)) {
			ways[i] += rest[:1] + string("ATB"[rest[3]-'1']) // as in >-0200…
		}
		keys += fmt.Sprint(h.node.space.Count(slots.Slot(slot)))
	}
	if strings.Trim(owners, owners[:1]) != "" {
		return "the nodes disagree: " + owners
	}
	return fmt.Sprintf("%s [%s] %s", owners[:1], strings.Join(ways, " "), keys)
}
