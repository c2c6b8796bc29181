package view

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// A Recorder records one world. Pass its Observe method as sim.Config.Observe.
type Recorder struct {
	world *sim.World
	hosts map[netip.Addr]int // host index by current or former address
	// indexes maps each host to its index, and addresses holds the current address of each.
	indexes   map[*sim.Host]int
	addresses []netip.Addr
	states    []hostState // what has been recorded for each host

	chunk Chunk
	texts map[string]int
	count int // records so far
	pairs pairing
	// streams numbers the connections. Both ends of one have the same number.
	streams map[uint64]int
	// faults holds the active faults, in the order in which they began.
	faults      []activeFault
	faultsBegun int
	milestones  int // recorded so far

	time  time.Duration // of the latest record
	event uint64        // of the latest record
	host  *sim.Host     // of the latest event; nil for the world
	facts Facts
}

type activeFault struct {
	number int
	text   string
}

// hostState is what has been recorded for a host so far.
type hostState struct {
	facts      []fact
	share      []int
	group      string
	operations int   // number of operations seen
	open       []int // the pending ones among them
}

// NewRecorder returns an empty recorder.
func NewRecorder() *Recorder {
	return &Recorder{
		hosts: map[netip.Addr]int{}, indexes: map[*sim.Host]int{}, texts: map[string]int{"": 0}, streams: map[uint64]int{}, pairs: newPairing(),
		chunk: Chunk{Texts: []string{""}},
	}
}

// World returns the recorded world, or nil before its first event.
func (r *Recorder) World() *sim.World { return r.world }

// Observe records an event or effect. The recorder collects a process's facts when the following
// event begins.
func (r *Recorder) Observe(record *sim.Record) {
	if r.world == nil && record.Host != nil {
		r.world = record.Host.World()
	}
	r.addHosts()
	if record.Event != r.event {
		r.sample()
		r.event, r.host = record.Event, record.Host
	}
	r.add(record)
	switch record.Action {
	case sim.ActionFault:
		r.beginFault(record)
	case sim.ActionFaultEnd:
		r.endFault(record)
	}
	r.time = record.Time
}

// addHosts registers the hosts that were added to the world since the last call.
func (r *Recorder) addHosts() {
	if r.world == nil {
		return
	}
	for _, h := range r.world.Hosts()[len(r.states):] {
		r.hosts[h.Address()], r.indexes[h] = len(r.states), len(r.states)
		r.states, r.addresses = append(r.states, hostState{}), append(r.addresses, h.Address())
		r.chunk.Hosts = append(r.chunk.Hosts, h.Name())
	}
}

// add adds a record to the columns.
func (r *Recorder) add(record *sim.Record) {
	columns := &r.chunk.Records
	previous := r.chunk.Events
	columns.Time = append(columns.Time, int64(record.Time-r.time))
	columns.Event = append(columns.Event, record.Event-previous)
	columns.Host = append(columns.Host, r.index(record.Host))
	columns.Action = append(columns.Action, int(record.Action))
	columns.Peer = append(columns.Peer, r.peer(record))
	columns.Stream = append(columns.Stream, r.stream(record))
	columns.Text = append(columns.Text, r.text(record.Detail()))
	r.chunk.Events = record.Event
	r.pairs.add(r, r.count, record)
	r.count++
}

func (r *Recorder) index(h *sim.Host) int {
	if h == nil {
		return -1
	}
	i := r.indexes[h]
	if h.Address() != r.addresses[i] { // it has moved
		r.addresses[i] = h.Address()
		r.hosts[h.Address()] = i
	}
	return i
}

// peer returns the index of the record's peer, or -1 if there is no peer or no host at its address.
func (r *Recorder) peer(record *sim.Record) int {
	if i, ok := r.hosts[record.Peer.Addr()]; ok {
		return i
	}
	return -1
}

func (r *Recorder) stream(record *sim.Record) int {
	if record.Stream == 0 {
		return 0
	}
	key := uint64(record.Stream &^ 1)
	number, ok := r.streams[key]
	if !ok {
		number = len(r.streams) + 1
		r.streams[key] = number
	}
	return number
}

func (r *Recorder) text(text string) int {
	number, ok := r.texts[text]
	if !ok {
		number = len(r.texts)
		r.texts[text] = number
		r.chunk.Texts = append(r.chunk.Texts, text)
	}
	return number
}

func (r *Recorder) beginFault(record *sim.Record) {
	f, err := sim.ParseFault(record.Text)
	if err != nil {
		panic(fmt.Sprintf("view: cannot parse the fault in a record: %v", err))
	}
	if !f.Kind.Instant() {
		r.faults = append(r.faults, activeFault{r.faultsBegun, record.Text})
	}
	r.faultsBegun++
	r.chunk.Faults = append(r.chunk.Faults, fault{
		Time: int64(record.Time), Kind: f.Kind.String(), Family: family(f.Kind), Text: record.Text, Instant: f.Kind.Instant(),
		Hosts: r.named(f.Hosts), Peers: r.named(f.Peers),
	})
}

// family returns the group under which the page shows a kind of fault.
func family(kind sim.FaultKind) string {
	switch {
	case kind.Network():
		return "network"
	case strings.HasPrefix(kind.String(), "disk-"):
		return "disks"
	case kind == sim.FaultPoint:
		return "points"
	}
	return "hosts"
}

// endFault ends the oldest active fault with the record's text.
func (r *Recorder) endFault(record *sim.Record) {
	i := slices.IndexFunc(r.faults, func(f activeFault) bool { return f.text == record.Text })
	if i < 0 {
		panic(fmt.Sprintf("view: fault %q ended without having begun", record.Text))
	}
	r.chunk.FaultEnds = append(r.chunk.FaultEnds, faultEnd{r.faults[i].number, int64(record.Time)})
	r.faults = slices.Delete(r.faults, i, i+1)
}

// named returns the indexes of the named hosts.
func (r *Recorder) named(names []string) []int {
	indexes := make([]int, 0, len(names))
	for _, name := range names {
		if r.world != nil {
			indexes = append(indexes, r.index(r.world.Host(name)))
		}
	}
	return indexes
}

// Take returns everything recorded since the previous call.
func (r *Recorder) Take() Chunk {
	if r.world != nil {
		r.sampleAll()
		r.takeOperations()
		r.chunk.Now, r.chunk.Hash = int64(r.world.Now()), fmt.Sprintf("%016x", r.world.Hash())
	}
	taken := r.chunk
	r.chunk = Chunk{Events: taken.Events}
	return taken
}
