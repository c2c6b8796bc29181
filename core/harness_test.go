package core

import (
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// harness drives one node. The test decides when records become durable.
type harness struct {
	// recalled are the clients of RecallClient effects, and returned the bytes of the last
	// ReturnClient.
	recalled []ClientID
	returned string
	// copied makes the next restart find that its directory is a copy.
	copied bool

	t       testing.TB
	node    *Node
	clock   Clock
	records []string // by position, from 1
	base    uint64   // position before the first of records
	// data are the data log's records, by position from 1.
	data []string
	// dataReleased is the position before which they were released.
	dataReleased uint64
	// syncs counts the requests to sync the data log.
	syncs int
	// replies holds the output for each client, and closed the clients that were closed.
	replies   map[ClientID]string
	closed    map[ClientID]bool
	drains    []ClientID
	datagrams []Effect
	streams   []Effect
	// durable is the last node log position reported as persisted.
	durable uint64
	// logLines are the node's log events.
	logLines []string
	// released is the position before which the node log was released.
	released uint64
	// address is where the node's group reaches its bus.
	address netip.AddrPort
	// apart is set if the node's address in the configuration does not lead to the node. By default
	// it does, whatever address the node announces.
	apart bool
	// calls are the CallServer effects.
	calls []Call
	// syncRequested is set when the node asks for a sync.
	syncRequested bool
	// refusal is the error with which the node stopped.
	refusal error
	// restartAsked is set once the node has called Options.Restart.
	restartAsked bool
	// reads are the unanswered calls of Options.ReadLog.
	reads []logRead
	// mostWork is the most that work has risen in one step.
	mostWork uint64
	// stopped is called for a Stop without an error.
	stopped func(command.StopOptions)
	// stepped, if set, is called after each step.
	stepped func()
	// wallStopped keeps the wall clock still while time passes, also after a restart.
	wallStopped bool

	invariants invariants
}

// identityClaim is the first byte of the message with which a node checks for duplicates of itself.
const identityClaim = 3

const wallStart = 1_767_225_600_000 // 2026-01-01

func testOptions() Options {
	options := DefaultOptions()
	options.Announce = Announce{Host: "127.0.0.1", ClientPort: 7000, BusPort: 17000}
	options.Random = random.New(1)
	options.News = true
	options.Marks = &marks.Set{}
	return options
}

// newHarness returns a new node whose boot record is not durable yet.
func newHarness(t testing.TB, options Options) *harness {
	return bootHarness(t, options, Recovered{})
}

func bootHarness(t testing.TB, options Options, log Recovered) *harness {
	t.Helper()
	var h *harness
	options.ReadLog = func(request, first uint64, bytes int) { h.reads = append(h.reads, logRead{request, first, bytes}) }
	options.Restart = func() { h.restartAsked = true }
	node, err := New(options, log)
	if err != nil {
		t.Fatal(err)
	}
	h = &harness{
		t: t, node: node, clock: Clock{Now: time.Second, Wall: wallStart}, base: log.Position, durable: log.Position,
		replies: map[ClientID]string{}, closed: map[ClientID]bool{},
	}
	h.step(&Start{})
	return h
}

// readyHarness returns a node whose boot is durable, with an empty data log and the client 0.
func readyHarness(t testing.TB, options Options, log Recovered) *harness {
	t.Helper()
	h := bootHarness(t, options, log)
	if options.DataLog {
		h.load(nil)
	}
	h.persist()
	h.open(0)
	return h
}

// openHarness returns a node that is ready for clients and owns all slots.
func openHarness(t testing.TB, options Options) *harness {
	t.Helper()
	h := readyHarness(t, options, Recovered{})
	h.send(0, "CLUSTER ADDSLOTSRANGE 0 16383\r\n")
	h.persist()
	if options.DataLog {
		h.persistData()
	}
	if got := h.take(0); got != "+OK\r\n" {
		t.Fatalf("adding all slots: %q", got)
	}
	return h
}

func (h *harness) step(event Event) {
	if h.invariants.steps == 0 {
		h.t.Helper() // one call is enough, and it costs as much as a short step
	}
	var back [][]byte
	if persisted, ok := event.(*Persisted); ok && persisted.Log == NodeLog {
		h.durable = persisted.Position
	}
	before := h.work()
	effects := h.node.Step(h.clock, event)
	h.mostWork = max(h.mostWork, h.work()-before)
	for _, effect := range effects {
		switch effect.Kind {
		case Reply, ReplyAndDrain:
			if h.closed[effect.Client] {
				h.t.Errorf("a reply for client %d, which is closed", effect.Client)
			}
			h.replies[effect.Client] += string(effect.Bytes)
			if effect.Kind == ReplyAndDrain {
				h.drains = append(h.drains, effect.Client)
			}
		case CloseClient:
			h.closed[effect.Client] = true
		case RecallClient:
			h.recalled = append(h.recalled, effect.Client)
		case ReturnClient:
			h.returned = string(effect.Bytes)
		case Stop:
			if effect.Err != nil {
				h.refusal = effect.Err
				continue
			}
			h.stopped(effect.Stop)
		case Log:
			h.logLines = append(h.logLines, effect.News.String())
		case Append:
			if effect.Log == DataLog {
				if want := uint64(len(h.data)) + 1; effect.Position != want {
					h.t.Errorf("data record at %d, want %d", effect.Position, want)
				}
				h.data = append(h.data, string(effect.Bytes))
				continue
			}
			if want := h.base + uint64(len(h.records)) + 1; effect.Position != want {
				h.t.Errorf("record at %d, want %d", effect.Position, want)
			}
			h.records = append(h.records, string(effect.Bytes))
		case CallServer:
			h.calls = append(h.calls, *effect.Call)
		case Sync:
			h.syncs++
			h.syncRequested = true
		case Release:
			if effect.Log == DataLog {
				h.dataReleased = effect.Position
				continue
			}
			h.released = effect.Position
		case SendDatagram:
			if most := h.node.options.MaxDatagram; len(effect.Bytes) > most {
				h.t.Errorf("a datagram has %d bytes, the maximum is %d", len(effect.Bytes), most)
			}
			effect.Bytes = append([]byte(nil), effect.Bytes...)
			if !h.apart && wire.KindOf(effect.Bytes) == wire.KindDiscovery && effect.Bytes[wire.Overhead] == identityClaim {
				back = append(back, effect.Bytes)
				continue
			}
			h.datagrams = append(h.datagrams, effect)
		case OpenStream, SendStream, CloseStream:
			effect.Bytes = append([]byte(nil), effect.Bytes...)
			h.streams = append(h.streams, effect)
		}
	}
	if err := h.checkStep(); err != nil {
		h.t.Errorf("after %T: %v", event, err)
	}
	if h.stepped != nil {
		h.stepped()
	}
	for _, claim := range back {
		h.step(&Datagram{From: netip.MustParseAddrPort("127.0.0.1:17000"), Bytes: claim})
	}
}

// work returns how many keys the node has visited with a cursor or changed.
func (h *harness) work() uint64 { return h.node.space.KeysWalked() + h.node.counters.Changes }

// persist makes the node log durable, including the records that this causes.
func (h *harness) persist() {
	h.t.Helper()
	for durable := -1; durable < len(h.records); {
		durable = len(h.records)
		h.step(&Persisted{Position: h.base + uint64(durable)})
	}
}

// logRead is a call of Options.ReadLog.
type logRead struct {
	request, first uint64
	bytes          int
}

// answerReads answers the calls of Options.ReadLog so far, and reports whether there were any.
func (h *harness) answerReads() bool {
	reads := h.reads
	h.reads = nil
	for _, read := range reads {
		event := &DataRead{Request: read.request}
		for at := read.first; at >= h.dataReleased && at <= uint64(len(h.data)) && read.bytes > 0; at++ {
			event.Records = append(event.Records, []byte(h.data[at-1]))
			read.bytes -= len(h.data[at-1])
		}
		h.step(event)
	}
	return len(reads) > 0
}

func (h *harness) open(client ClientID) {
	h.t.Helper()
	h.step(&ClientOpened{Client: client, Remote: netip.MustParseAddrPort("127.0.0.1:50000"), Local: netip.MustParseAddrPort("127.0.0.1:7000")})
}

func (h *harness) send(client ClientID, bytes string) {
	h.t.Helper()
	h.step(&ClientBatch{Inputs: []ClientInput{{Client: client, Bytes: []byte(bytes)}}})
}

// take returns what a client was sent since the last take.
func (h *harness) take(client ClientID) string {
	reply := h.replies[client]
	delete(h.replies, client)
	return reply
}

// do sends one command, split at spaces, and returns its reply.
func (h *harness) do(client ClientID, words string) string {
	h.t.Helper()
	h.send(client, request(strings.Fields(words)...))
	return h.take(client)
}

// expect sends one command and compares its reply.
func (h *harness) expect(client ClientID, words, want string) {
	h.t.Helper()
	if got := h.do(client, words); got != want {
		h.t.Errorf("%s: got %q, want %q", words, got, want)
	}
}

func request(words ...string) string {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	return string(resp.AppendCommand(nil, args...))
}

// restart starts a new node from this one's node log.
func (h *harness) restart(options Options) *harness {
	h.t.Helper()
	var records [][]byte
	for _, record := range h.records {
		records = append(records, []byte(record))
	}
	return bootHarness(h.t, options, Recovered{Position: h.base + uint64(len(records)), Records: records, Copied: h.copied})
}

const replyOK = "+OK\r\n"

const clusterDown = "-CLUSTERDOWN The cluster is down\r\n"

const diskFull = "No space left on device"

func alwaysSync() Options      { return dataOptions(settings.FsyncAlways) }
func everySecondSync() Options { return dataOptions(settings.FsyncEverySecond) }

// tick moves the clocks forward.
func (h *harness) tick(d time.Duration) {
	h.clock.Now += d
	if !h.wallStopped {
		h.clock.Wall += d.Milliseconds()
	}
}

// advance moves the clocks forward, and lets the node do what is due.
func (h *harness) advance(d time.Duration) {
	h.tick(d)
	h.step(&DeadlineReached{})
}

// inline sends commands in the inline format, which allows quotes, and returns their replies.
func (h *harness) inline(client ClientID, lines string) string {
	h.send(client, lines+"\r\n")
	return h.take(client)
}

// expectPart runs inline commands and checks that their replies contain a text.
func (h *harness) expectPart(client ClientID, words, part string) {
	h.t.Helper()
	if reply := h.inline(client, words); !strings.Contains(reply, part) {
		h.t.Errorf("%s: %.300q lacks %q", words, reply, part)
	}
}

// reject executes a command whose records the data log rejects. Like a driver, it drops the replies
// of that step and reports their client.
func (h *harness) reject(client ClientID, input string) {
	onDisk := len(h.data)
	h.send(client, input)
	h.data = h.data[:onDisk]
	var dropped []ClientID
	if h.take(client) != "" {
		dropped = append(dropped, client)
	}
	h.step(&LogFailed{Log: DataLog, Reason: diskFull, Unanswered: &dropped})
}

// twoNodes returns node 1's record of a cluster in which it owns the lower half of the slots and
// node 2 the upper half. Slot 0 is unassigned.
func twoNodes(t testing.TB) Record {
	t.Helper()
	return twoNodesAt(t, 1)
}

// twoNodesAt is twoNodes with the given boot of node 1 in the configuration. Its next boot is 1.
func twoNodesAt(t testing.TB, boot uint64) Record {
	t.Helper()
	spec := func(n byte, ranges slots.Range) topology.ShardSpec {
		spec := topology.ShardSpec{ID: topology.ShardID{n}, Epoch: 1, Nodes: []topology.Node{{
			ID: wire.NodeID{n}, Host: "127.0.0.1", ClientPort: 7000 + uint16(n), BusPort: 17000 + uint16(n),
		}}}
		spec.Slots.AddRange(ranges)
		return spec
	}
	state, err := topology.Build(wire.ClusterID{9}, spec(1, slots.Range{First: 1, Last: 8191}),
		spec(2, slots.Range{First: 8192, Last: 16383}))
	if err != nil {
		t.Fatal(err)
	}
	state, _ = state.Apply(topology.SetBoot{Node: wire.NodeID{1}, Epoch: 1, Boot: boot})
	return Record{Node: wire.NodeID{1}, State: state.WithFormat(topology.NewestFormat())}
}

func bootTwoNodes(t testing.TB, options Options) *harness {
	t.Helper()
	record := twoNodes(t)
	return readyHarness(t, options, Recovered{Position: 7, Records: [][]byte{record.Append(nil)}})
}

// slotOfA is the slot of the key a.
const slotOfA = 15495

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

func onlySlot(slot slots.Slot) (set slots.Set) {
	set.Add(slot)
	return set
}
