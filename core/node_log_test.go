package core

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// reopen truncates the node log after a position, as a failed disk may, and reports it as reopened.
func (h *harness) reopen(position uint64) {
	h.t.Helper()
	h.records = h.records[:position-h.base]
	h.step(&LogReopened{Position: position})
}

// The node log is reopened while the node runs. Whichever of the last records were lost, changes
// work again, and a restart from any prefix that a crash may leave finds everything that was
// durable.
func TestNodeLogIsReopened(t *testing.T) {
	for lost := range 3 {
		options := testOptions()
		options.RequireFullCoverage = false
		h := newHarness(t, options)
		h.persist()
		h.open(0)
		h.send(0, request("CLUSTER", "ADDSLOTSRANGE", "0", "16000"))
		h.persist()
		h.take(0)
		durable := h.base + uint64(len(h.records))
		h.send(0, request("CLUSTER", "ADDSLOTS", "16001"))
		last := h.base + uint64(len(h.records))
		h.step(&LogFailed{Reason: "No space left on device"})
		if got := h.take(0); !strings.HasSuffix(got, "may still be made\r\n") {
			t.Errorf("the client got %q", got)
		}
		h.expect(0, "CLUSTER ADDSLOTS 16002", "-MISCONF Errors writing to the AOF file: No space left on device\r\n")
		h.reopen(max(durable, last-min(uint64(lost), last)))
		start := len(h.records)
		h.send(0, request("CLUSTER", "ADDSLOTS", "16003"))
		h.persist()
		if got := h.take(0); got != "+OK\r\n" {
			t.Errorf("%d records lost: a change returned %q", lost, got)
		}
		if got := h.do(0, "INFO persistence"); !strings.Contains(got, "aof_last_write_status:ok\r\n") {
			t.Errorf("INFO: %q", got)
		}
		owned := h.node.Owned()
		if !owned.Contains(16003) || !owned.Contains(16001) {
			t.Errorf("%d records lost: the node owns %v", lost, owned)
		}
		for end := start; end <= len(h.records); end++ {
			checkStart(t, h, end, end == len(h.records))
		}
	}
}

// checkStart starts a node from a prefix of another one's log.
func checkStart(t *testing.T, h *harness, end int, whole bool) {
	t.Helper()
	var records [][]byte
	for _, record := range h.records[:end] {
		records = append(records, []byte(record))
	}
	again := bootHarness(t, testOptions(), Recovered{Position: h.base + uint64(end), Records: records})
	again.persist()
	owned := again.node.Owned()
	if again.node.ID() != h.node.ID() || again.node.Boot() != h.node.Boot()+1 || !owned.Contains(slots.Slot(16000)) || whole && !owned.Contains(16003) {
		t.Errorf("from %d of %d records, node %v starts boot %d with slots %v", end, len(h.records), again.node.ID(), again.node.Boot(), owned)
	}
}

// A node that has lost the records with its identity does not start as a new node.
func TestLostIdentityIsRefused(t *testing.T) {
	h := openHarness(t, testOptions())
	for _, log := range []Recovered{
		{Position: 11},
		{Position: 3, Records: [][]byte{[]byte(h.records[len(h.records)-1])}}, // a raft record
	} {
		if _, err := New(testOptions(), log); !errors.Is(err, ErrIdentityLost) {
			t.Errorf("position %d, %d records: error %v", log.Position, len(log.Records), err)
		}
	}
}

// A source that crashed before it logged an open slot serves none of its keys until it learns of
// it, because the target may have created keys.
func TestOpenSlotMissingFromTheLog(t *testing.T) {
	g := newTestGroup(t, 6)
	source := g.nonVoter()
	h := g.nodes[source]
	owned := h.node.Owned()
	slot, _ := owned.Next(0)
	key := slotKey(int(slot))
	g.expect(source, "SET "+key+" 1", replyOK)
	h.send(0, request("CLUSTER", "SETSLOT", strconv.Itoa(int(slot)), "MIGRATING", nodeName(0)))
	for h.node.clients.ByID[0].Asking > 0 && g.round() { // until the target has agreed
	}
	h.step(&LogFailed{Reason: "the disk is gone"})
	h.take(0)
	g.until("the slot is open", func() bool {
		_, marked := h.node.State().OpenSlotOf(slot)
		return marked
	})
	ask := "-ASK " + strconv.Itoa(int(slot)) + " 127.0.0.1:7001\r\n"
	g.expect(source, "GET "+key+"2", ask)
	h.records = h.records[:h.durable-h.base]
	g.mute[source] = true
	h = g.restart(source)
	if _, marked := h.node.State().OpenSlotOf(slot); marked {
		t.Fatal("the log has the open slot")
	}
	g.expect(source, "GET "+key+"2", "")
	g.unmute(source)
	for range 20 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0); got != ask {
		t.Errorf("it says %q", got)
	}
}

func TestIdentityAndSlotsSurviveARestart(t *testing.T) {
	h := openHarness(t, testOptions())
	id := h.do(0, "CLUSTER MYID")
	shard := h.do(0, "CLUSTER MYSHARDID")
	options := testOptions()
	options.Random = random.New(2)
	options.Announce.Host, options.Announce.ClientPort = "127.0.0.2", 7001
	again := h.restart(options)
	again.persist()
	again.open(0)
	again.expect(0, "CLUSTER MYID", id)
	again.expect(0, "CLUSTER MYSHARDID", shard)
	again.expect(0, "SET k v", "+OK\r\n")
	if got := again.do(0, "CLUSTER NODES"); !strings.Contains(got, " 127.0.0.2:7001@17000 myself,master ") ||
		!strings.HasSuffix(got, " 0-16383\n\r\n") {
		t.Errorf("CLUSTER NODES: %q", got)
	}
	if h.node.Boot() != 1 || again.node.Boot() != 2 {
		t.Errorf("boots %d and %d", h.node.Boot(), again.node.Boot())
	}
}

func TestUndurableChangeIsForgotten(t *testing.T) {
	h := readyHarness(t, testOptions(), Recovered{})
	h.send(0, request("CLUSTER", "ADDSLOTS", "5"))
	h.records = h.records[:len(h.records)-1] // the crash
	again := h.restart(testOptions())
	if owned := again.node.Owned(); !owned.Empty() {
		t.Errorf("owns %v", owned)
	}
	if h.take(0) != "" {
		t.Error("the client got a reply for a change that a crash could undo")
	}
}

// The node log stays short however often the configuration changes, and the records that are kept
// suffice for a restart.
func TestOlderRecordsAreReleased(t *testing.T) {
	options := testOptions()
	options.Consensus.CheckpointEntries = 4
	h := newHarness(t, options)
	h.persist()
	h.open(0)
	for i := range 40 {
		h.send(0, request("CLUSTER", "ADDSLOTS", strconv.Itoa(i)))
		h.persist()
		h.take(0)
		if held := len(h.records) - int(h.released); held > 12 {
			t.Fatalf("%d records are held after %d changes", held, i+1)
		}
	}
	h.base, h.records = h.released-1, h.records[h.released-1:]
	again := h.restart(testOptions())
	if owned := again.node.Owned(); owned.Len() != 40 {
		t.Errorf("owns %v", owned)
	}
}

func TestInvalidRecordsAreRefused(t *testing.T) {
	good := twoNodes(t)
	encoded := good.Append(nil)
	foreign := good
	foreign.Node[0] = 77
	for name, record := range map[string][]byte{
		"empty":            {},
		"truncated":        encoded[:len(encoded)-1],
		"trailing":         append(append([]byte(nil), encoded...), 0),
		"another kind":     append([]byte{9}, encoded[1:]...),
		"another version":  append([]byte{1, 9}, encoded[2:]...),
		"the first format": append([]byte{1, 1}, encoded[2:]...),
		"no node":          append(append([]byte{2, 3}, good.State.Cluster[:]...), 1),
		"not its node":     foreign.Append(nil),
	} {
		if _, err := New(testOptions(), Recovered{Position: 1, Records: [][]byte{record}}); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	decoded, err := DecodeRecord(encoded)
	if err != nil || string(decoded.Append(nil)) != string(encoded) {
		t.Errorf("a valid record decodes as %v, %v", decoded, err)
	}
}

func FuzzDecodeRecord(f *testing.F) {
	f.Add([]byte{1, 3})
	f.Fuzz(func(t *testing.T, data []byte) {
		record, err := DecodeRecord(data)
		if err != nil {
			return
		}
		if again := record.Append(nil); string(again) != string(data) {
			t.Fatalf("%x decodes and encodes as %x", data, again)
		}
	})
}

// When the node log fails, pending and later changes are refused. Commands that need no log still
// work.
func TestNodeLogFailure(t *testing.T) {
	options := testOptions()
	options.RequireFullCoverage = false
	h := newHarness(t, options)
	h.persist()
	h.open(0)
	h.open(1)
	h.send(0, request("CLUSTER", "ADDSLOTSRANGE", "0", "16000"))
	h.persist()
	h.take(0)
	h.send(0, request("CLUSTER", "ADDSLOTS", "16001")+request("SET", "k", "v"))
	h.send(1, request("MULTI")+request("CLUSTER", "ADDSLOTS", "16002")+request("PING")+request("EXEC"))
	records := len(h.records)
	h.step(&LogFailed{Reason: "No space left on device"})
	const refusal = "-MISCONF Errors writing to the AOF file: No space left on device\r\n"
	const uncertain = "-MISCONF Errors writing to the AOF file: No space left on device. The change may still be made\r\n"
	if got := h.take(0); got != uncertain+"+OK\r\n" {
		t.Errorf("the client with a pending change got %q", got)
	}
	if got := h.take(1); got != "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n"+uncertain+"+PONG\r\n" {
		t.Errorf("the transaction with a pending change got %q", got)
	}
	h.expect(0, "CLUSTER DELSLOTS 5", refusal)
	h.expect(0, "GET k", "$1\r\nv\r\n")
	if got := h.do(0, "INFO persistence"); !strings.Contains(got, "aof_last_write_status:err\r\n") {
		t.Errorf("INFO: %q", got)
	}
	h.persist() // a late report of a sync from before the failure
	owned := h.node.Owned()
	if len(h.records) != records || owned.Len() != 16001 {
		t.Errorf("%d records, %d slots", len(h.records), owned.Len())
	}
}

// A node whose boot is not durable must send nothing.
func TestNodeLogFailureAtStart(t *testing.T) {
	h := newHarness(t, testOptions())
	stopped := false
	h.stopped = func(command.StopOptions) { stopped = true }
	h.open(0)
	h.send(0, request("PING"))
	h.step(&LogFailed{Reason: "Input/output error"})
	if !stopped || h.take(0) != "" {
		t.Errorf("stopped: %v", stopped)
	}
}

func TestMemoryHasTheLastRecord(t *testing.T) {
	self, cluster := wire.NodeID{1}, wire.ClusterID{2}
	state := topology.Solo(cluster, topology.Node{ID: self, Host: "10.0.0.1", ClientPort: 7000, BusPort: 17000}, topology.ShardID{3})
	state, _ = state.Apply(topology.SetVoters{Voters: []wire.NodeID{self}})
	var m Memory
	if known, err := m.State(); known != nil || err != nil || m.Group(cluster) != nil {
		t.Errorf("an empty log returned %v, %v, %v", known, err, m.Group(cluster))
	}
	for _, record := range FoundingLog(self, 1, state) {
		if err := m.Add(record); err != nil {
			t.Fatal(err)
		}
	}
	if group := m.Group(cluster); group == nil || group.Last() != 1 {
		t.Errorf("the raft state is %v", group)
	}
	newer, _ := state.Apply(topology.SetBoot{Node: self, Boot: 2})
	record := Record{Node: self, Boot: 2, State: newer}
	for _, want := range []*topology.State{state, newer} {
		if known, err := m.State(); err != nil || known.Stamp() != want.Stamp() {
			t.Errorf("the version is %v (%v), want %v", known.Stamp(), err, want.Stamp())
		}
		if err := m.Add(record.Append(nil)); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.Add([]byte{99, 99}); err == nil {
		t.Error("a record of an unknown kind was accepted")
	}
}

// A reset whose new configuration is not durable at its timeout goes on waiting, without spinning.
func TestResetWaitsForASlowDisk(t *testing.T) {
	g := newSeparateGroup(t, 1, hostOptions)
	g.advance(time.Second)
	h := g.nodes[0]
	h.send(0, "CLUSTER RESET\r\n")
	h.clock.Now += time.Minute
	h.step(&DeadlineReached{})
	if h.step(&DeadlineReached{}); h.node.NextDeadline() <= h.clock.Now {
		t.Error("the node's deadline stays in the past")
	}
	g.advance(time.Second)
	if got := h.take(0); got != replyOK {
		t.Errorf("got %q", got)
	}
}

func TestNodeRemembersThatItHadADataLog(t *testing.T) {
	for keepsLog, options := range map[bool]func() Options{true: everySecondSync, false: testOptions} {
		g := newTestGroupOf(t, 1, options)
		g.pass(1)
		if had := g.restart(0).node.HasHadDataLog(); had != keepsLog {
			t.Errorf("a node that kept a log (%t) has had one: %t", keepsLog, had)
		}
	}
}
