package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// The transaction that redis-cli --cluster fix sends for an unassigned slot is one change, and each
// command has its own reply.
func TestTransactionIsOneChange(t *testing.T) {
	h := openHarness(t, testOptions())
	h.expect(0, "CLUSTER SHARDS x", "-ERR wrong number of arguments for 'cluster|shards' command\r\n")
	h.send(0, request("CLUSTER", "DELSLOTS", "5"))
	h.persist()
	h.take(0)
	records := len(h.records)
	version := h.node.State().Version
	for _, words := range []string{
		"MULTI", "CLUSTER DELSLOTS 5", "CLUSTER ADDSLOTS 5", "CLUSTER KEYSLOT foo", "CLUSTER SETSLOT 5 STABLE", "CLUSTER BUMPEPOCH", "EXEC",
	} {
		h.send(0, request(strings.Fields(words)...))
	}
	if got := len(h.records) - records; got != 1 {
		t.Errorf("%d records", got)
	}
	if owned := h.node.Owned(); owned.Contains(5) {
		t.Error("applied before it was durable")
	}
	h.persist()
	want := "+OK\r\n" + strings.Repeat("+QUEUED\r\n", 5) +
		"*5\r\n-ERR Slot 5 is already unassigned\r\n+OK\r\n:12182\r\n+OK\r\n+BUMPED 1\r\n"
	if got := h.take(0); got != want {
		t.Errorf("got %q", got)
	}
	if got := h.node.State().Version - version; got != 2 {
		t.Errorf("%d versions, want 2: the slot and the epoch", got)
	}
}

const errTransactionTooLarge command.Error = "ERR The transaction makes too many configuration changes"

func TestTransactionWithTooManyChangesIsRefused(t *testing.T) {
	h := openHarness(t, testOptions())
	h.send(0, request("MULTI"))
	for slot := range topology.MaxBatch + 1 {
		h.send(0, request("CLUSTER", "DELSLOTS", fmt.Sprint(slot)))
	}
	h.send(0, request("EXEC"))
	h.persist()
	if got := h.take(0); !strings.HasSuffix(got, strings.Repeat("+OK\r\n", topology.MaxBatch)+"-"+string(errTransactionTooLarge)+"\r\n") {
		t.Errorf("got %q", got)
	}
}

// Pipelined changes are committed together, and commands that depend on them wait.
func TestPipelinedChangesAreCommittedTogether(t *testing.T) {
	h := openHarness(t, testOptions())
	records := len(h.records)
	h.send(0, request("CLUSTER", "DELSLOTS", "5")+request("CLUSTER", "DELSLOTS", "5")+request("CLUSTER", "DELSLOTS", "6")+
		request("CLUSTER", "BUMPEPOCH")+request("CLUSTER", "ADDSLOTS", "6")+request("GET", "foo")+request("PING"))
	if got := len(h.records) - records; got != 1 {
		t.Errorf("%d records", got)
	}
	if got := h.take(0); got != "" {
		t.Errorf("answered %q before anything was durable", got)
	}
	h.persist()
	want := "+OK\r\n-ERR Slot 5 is already unassigned\r\n+OK\r\n+BUMPED 1\r\n+OK\r\n-CLUSTERDOWN The cluster is down\r\n+PONG\r\n"
	if got := h.take(0); got != want {
		t.Errorf("got %q", got)
	}
}

func TestPipelinedChangesAreBounded(t *testing.T) {
	h := openHarness(t, testOptions())
	var all strings.Builder
	for range clients.MaxProposals + 10 {
		all.WriteString(request("CLUSTER", "BUMPEPOCH"))
		all.WriteString(request("CLUSTER", "SAVECONFIG"))
	}
	records := len(h.records)
	h.send(0, all.String())
	if got := len(h.records) - records; got > clients.MaxProposals {
		t.Errorf("%d records", got)
	}
	for range 4 {
		h.persist()
	}
	if got := strings.Count(h.take(0), "\r\n"); got != 2*(clients.MaxProposals+10) {
		t.Errorf("%d replies", got)
	}
}

// Whether they come alone, pipelined or in a transaction, changes have the same replies and the
// same effect.
func TestChangesAreTheSameInATransaction(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		alone, piped, together := openHarness(test, testOptions()), openHarness(test, testOptions()), openHarness(test, testOptions())
		commands := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) string {
			slot := rapid.IntRange(0, 4).Draw(t, "slot")
			return fmt.Sprintf(rapid.SampledFrom([]string{
				"CLUSTER ADDSLOTS %d", "CLUSTER DELSLOTS %d", "CLUSTER SETSLOT %d STABLE", "CLUSTER DELSLOTSRANGE 0 %d", "CLUSTER ADDSLOTSRANGE 0 %d",
			}).Draw(t, "command"), slot)
		}), 1, 10).Draw(t, "commands")
		replies, pipe, transaction := "", "", request("MULTI")
		for _, words := range commands {
			alone.send(0, request(strings.Fields(words)...))
			alone.persist()
			replies += alone.take(0)
			pipe += request(strings.Fields(words)...)
			transaction += request(strings.Fields(words)...)
		}
		piped.send(0, pipe)
		piped.persist()
		if got := piped.take(0); got != replies {
			t.Fatalf("pipelined: %q, alone: %q", got, replies)
		}
		together.send(0, transaction+request("EXEC"))
		together.persist()
		want := "+OK\r\n" + strings.Repeat("+QUEUED\r\n", len(commands)) + fmt.Sprintf("*%d\r\n", len(commands)) + replies
		if got := together.take(0); got != want {
			t.Fatalf("in a transaction: %q, alone: %q", got, replies)
		}
		if a, b, c := alone.node.State().Hash(), piped.node.State().Hash(), together.node.State().Hash(); a != b || a != c {
			t.Fatalf("the states differ: %v, %v, %v", alone.node.State(), piped.node.State(), together.node.State())
		}
	})
}

// A node replies OK only once it has applied the change. If it learns of the commit but not of the
// configuration, it does not claim more.
func TestOKImpliesApplied(t *testing.T) {
	var heard marks.Set
	g := newTestGroupOf(t, 7, func() Options {
		options := testOptions()
		options.Marks = &heard
		return options
	})
	before := heard.Hits(marks.DecidedElsewhere)
	asked := slices.IndexFunc(g.nodes, func(h *harness) bool { return !slices.Contains(h.node.State().Voters(), h.node.ID()) })
	h := g.nodes[asked]
	g.uninformed = true
	h.send(0, request("CLUSTER", "BUMPEPOCH"))
	for rounds := 0; heard.Hits(marks.DecidedElsewhere) == before; rounds++ {
		if rounds == 100 {
			t.Fatal("it did not learn of the commit")
		}
		g.round()
	}
	g.mute[asked] = true
	g.advance(testOptions().Consensus.ProposalTimeout)
	if got := h.take(0); got != "-"+"ERR The configuration change is committed, but this node has not applied it yet"+"\r\n" {
		t.Errorf("got %q", got)
	}
}

const errHoldersSilent command.Error = "ERR Not every node reported whether it holds keys of the slots: nothing was changed"

// A node that cannot reach the voters reports that the outcome of its change is unknown.
func TestChangeNeedsAMajority(t *testing.T) {
	options := testOptions()
	options.RequireFullCoverage = false
	h := bootTwoNodes(t, options)
	h.expect(0, "CLUSTER ADDSLOTS 0", "-"+errHoldersSilent.Error()+"\r\n")
	if got := h.do(0, "CLUSTER BUMPEPOCH"); got != "" {
		t.Errorf("got %q at once", got)
	}
	h.clock.Now += options.Consensus.ProposalTimeout
	h.step(&DeadlineReached{})
	if got := h.take(0); got != "-ERR The configuration change was not committed in time but still may be: its outcome is unknown\r\n" {
		t.Errorf("got %q", got)
	}
	if len(h.records) != 1 || h.node.State().AssignedSlots() != 16383 {
		t.Errorf("%d records", len(h.records))
	}
}

func TestReplyWaitsForItsOwnRecordOnly(t *testing.T) {
	h := readyHarness(t, testOptions(), Recovered{})
	h.open(1)
	h.send(0, request("CLUSTER", "ADDSLOTS", "5"))
	h.send(1, request("CLUSTER", "ADDSLOTS", "6"))
	h.step(&Persisted{Position: uint64(len(h.records) - 1)})
	if first, second := h.take(0), h.take(1); first != "+OK\r\n" || second != "" {
		t.Errorf("with the first record durable, the clients got %q and %q", first, second)
	}
	if owned := h.node.Owned(); owned.Len() != 1 {
		t.Errorf("owns %v", owned)
	}
}

// After an OK, every node has applied the change, although most of them do not vote.
func TestChangeIsAnsweredAfterPropagation(t *testing.T) {
	t.Parallel()
	g := newTestGroup(t, 12)
	for node, h := range g.nodes {
		for _, words := range []string{
			"CLUSTER BUMPEPOCH", fmt.Sprintf("CLUSTER DELSLOTS %d", node*1366+5), fmt.Sprintf("CLUSTER ADDSLOTS %d", node*1366+5),
			fmt.Sprintf("CLUSTER SETSLOT %d NODE %s", node*1366+5, nodeName((node+1)%12)),
		} {
			version := h.node.State().Version
			reply := h.do(0, words)
			for rounds := 0; reply == "" && rounds < 1000; rounds++ {
				g.round()
				reply = h.take(0)
			}
			if reply == "" || reply[0] != '+' || h.node.State().Version == version {
				t.Fatalf("node %d: %s: got %q at version %d, was %d", node, words, reply, h.node.State().Version, version)
			}
			for i, other := range g.nodes {
				if got := other.node.State().Version; got <= version {
					t.Errorf("node %d replied %s, but node %d is at version %d, not after %d", node, words, i, got, version)
				}
			}
			g.settle()
		}
	}
}

// A committed configuration is durable on the voters, so a node that receives it does not wait for
// its own disk. If it crashes, it serves nothing until it has learned the configuration again.
func TestReceivedConfigurationAppliesAtOnce(t *testing.T) {
	g := newSeparateGroup(t, 4, hostOptions)
	for i := 1; i < 4; i++ {
		g.awaitOK(i, meetWords(0))
	}
	g.advance(10 * time.Second)
	observer := slices.IndexFunc(g.nodes, func(h *harness) bool { return h.node.Consensus().Role() == consensus.Observer })
	g.stuck = map[int]bool{observer: true}
	want := fmt.Sprintf("+BUMPED %d\r\n", g.nodes[0].node.State().Epoch()+1)
	if got := g.await((observer+1)%4, "CLUSTER BUMPEPOCH"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	g.advance(100 * time.Millisecond)
	decided := g.nodes[(observer+1)%4].node.State().Version
	if version := g.nodes[observer].node.State().Version; version != decided {
		t.Errorf("version %d is applied, %d is committed", version, decided)
	}
	clear(g.stuck)
	g.restart(observer)
	if g.nodes[observer].node.BootRegistered() {
		t.Error("a restarted node trusts its stored configuration")
	}
	g.converge(0, 1, 2, 3)
}

// Both clients are in one batch, which goes on after the first has been held.
func TestProposalHoldsOnlyItsClient(t *testing.T) {
	h := readyHarness(t, testOptions(), Recovered{})
	h.open(1)
	h.step(&ClientBatch{Inputs: []ClientInput{
		{Client: 0, Bytes: []byte(request("CLUSTER", "ADDSLOTSRANGE", "0", "16383") + request("SET", "k", "v"))},
		{Client: 1, Bytes: []byte(request("GET", "k") + request("PING"))},
	}})
	if got := h.take(0); got != "" {
		t.Fatalf("client 0 got %q before the change was durable", got)
	}
	if got, want := h.take(1), "-CLUSTERDOWN Hash slot not served\r\n+PONG\r\n"; got != want {
		t.Fatalf("client 1: got %q, want %q", got, want)
	}
	h.persist()
	if got, want := h.take(0), "+OK\r\n+OK\r\n"; got != want {
		t.Fatalf("client 0: got %q, want %q", got, want)
	}
	h.expect(1, "GET k", "$1\r\nv\r\n")
}
