package story

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
	"github.com/ember-cluster/ember/transport"
)

// A Trace records the events of step functions and the messages between them. Pass its Observe
// method as sim.Config.Observe.
type Trace struct {
	recorder *view.Recorder
	chunk    *view.Chunk // nil until the run has ended

	events   []*event
	messages []*message
	faults   []sim.Fault
	// eventOf and messageOf are indexed by record.
	eventOf   []*event
	messageOf map[int]*message
	timers    map[timer]*event
	// appends has what each host has appended to its files since it last lost power. attempted is the
	// append of the latest record, if that is one.
	appends   map[string][]*appended
	attempted *appended
	// requesters has the latest process of each host that is one.
	requesters map[*sim.Host]view.Requester
	marks      map[string]uint64 // their counts before the current event
}

type timer struct {
	host  string
	token uint64
}

// An event is what a host, or else the world, does in one step.
type event struct {
	at     time.Duration
	number uint64
	index  int // in Trace.events
	host   string
	action sim.Action // of its first record
	// cause is the event that has set the timer or opened the stream, if that is how this one began.
	cause          *event
	received, sent []*message
	// notes has what the host has traced and marked, and changes its facts that have new values.
	notes   []string
	changes []change
	// disk is the last operation on the disk, and syncs counts the syncs.
	disk  string
	syncs int
	// fate says how the host has booted or gone down, or which fault has ended.
	fate      string
	hasFailed bool
}

type change struct{ name, value string }

func (e *event) hasChanged(name string) bool {
	return slices.ContainsFunc(e.changes, func(c change) bool { return c.name == name })
}

// A message is a datagram, or one write to a stream.
type message struct {
	sender *event
	to     string // empty if no host has the address
	stream transport.StreamID
	data   []byte // may be cut short
	// description is that of the sender's sim.Describer.
	description string
	// afterSync is set if the sender has synced a file earlier in the same event.
	afterSync bool
	// receivers has the events in which it has arrived completely.
	receivers []*event
}

// NewTrace returns an empty trace.
func NewTrace() *Trace {
	return &Trace{
		recorder: view.NewRecorder(), messageOf: map[int]*message{}, timers: map[timer]*event{},
		appends: map[string][]*appended{}, requesters: map[*sim.Host]view.Requester{}, marks: map[string]uint64{},
	}
}

// Observe records an event or an effect.
func (t *Trace) Observe(r *sim.Record) {
	const longest = 8 << 10
	t.recorder.Observe(r)
	t.confirmAppend(r)
	e := t.eventFor(r)
	switch r.Action {
	case sim.ActionSend, sim.ActionWrite:
		m := &message{sender: e, stream: r.Stream, data: bytes.Clone(r.Data[:min(len(r.Data), longest)]), afterSync: e.syncs > 0}
		e.sent, t.messages = append(e.sent, m), append(t.messages, m)
		t.messageOf[len(t.eventOf)] = m
	case sim.ActionSetTimer:
		t.timers[timer{e.host, r.Token}] = e
	case sim.Action(sim.EventTimer):
		e.cause = t.timers[timer{e.host, r.Token}]
	case sim.ActionNote:
		e.notes = append(e.notes, r.Text)
	case sim.ActionFail:
		e.hasFailed = true
	case sim.ActionDisk:
		t.observeDisk(e, r)
	default:
		t.observeFate(e, r)
	}
	t.eventOf = append(t.eventOf, e)
}

// eventFor returns the event of a record. What a fault does to a host is an event of that host.
func (t *Trace) eventFor(r *sim.Record) *event {
	host := ""
	if r.Host != nil {
		host = r.Host.Name()
		if requester, ok := r.Host.Process().(view.Requester); ok {
			t.requesters[r.Host] = requester
		}
	}
	if len(t.events) > 0 {
		last := t.events[len(t.events)-1]
		if last.number == r.Event && last.at == r.Time && last.host == host && host != "" {
			return last
		}
		t.collectMarks(last)
	}
	t.events = append(t.events, &event{at: r.Time, number: r.Event, index: len(t.events), host: host, action: r.Action})
	return t.events[len(t.events)-1]
}

// collectMarks adds the marks that an event has hit, of which there are no records.
func (t *Trace) collectMarks(e *event) {
	if e.host == "" {
		return
	}
	marks := t.recorder.World().Report("").Marks
	if maps.Equal(marks, t.marks) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(marks)) {
		if marks[name] != t.marks[name] {
			e.notes = append(e.notes, fmt.Sprintf("reaches the mark %q", name))
		}
	}
	t.marks = maps.Clone(marks)
}

// requestsOfDownHosts returns the operations that view.Requests lacks.
func (t *Trace) requestsOfDownHosts() (requests []view.Request) {
	if len(t.requesters) == 0 {
		return nil
	}
	for _, h := range t.recorder.World().Hosts() {
		if requester := t.requesters[h]; requester != nil && !h.Up() {
			for i := range requester.Operations() {
				requests = append(requests, view.Request{Host: h.Name(), Operation: requester.Operation(i)})
			}
		}
	}
	return requests
}

// Chunk ends the trace, and returns the run for its page.
func (t *Trace) Chunk() view.Chunk {
	if t.chunk == nil {
		t.chunk = new(t.recorder.Take())
		if i := slices.IndexFunc(t.events, func(e *event) bool { return e.hasFailed }); i >= 0 {
			t.events = t.events[:i+1] // a simulation may still heal its world
		}
		t.addressMessages()
		t.deliverMessages()
		t.addChanges()
	}
	return *t.chunk
}

// addressMessages gives each message its receiver's host and its description.
func (t *Trace) addressMessages() {
	records := &t.chunk.Records
	type end struct{ host, stream int }
	peers := map[end]int{}
	for i, peer := range records.Peer {
		own := end{records.Host[i], records.Stream[i]}
		if known, exists := peers[own]; exists && own.stream != 0 && peer < 0 {
			peer = known
		}
		peers[own] = peer
		m := t.messageOf[i]
		if m == nil {
			continue
		}
		if peer >= 0 {
			m.to = t.chunk.Hosts[peer]
		}
		if _, text, _ := strings.Cut(t.chunk.Texts[records.Text[i]], " bytes "); !isQuotedStart(text, m.data) {
			m.description = text
		}
	}
}

// deliverMessages links the events by the messages that the recorder has paired.
func (t *Trace) deliverMessages() {
	pairs := &t.chunk.Messages
	for i, from := range pairs.From {
		receiver := t.eventOf[pairs.To[i]]
		switch m := t.messageOf[from]; {
		case receiver.index >= len(t.events): // it follows the failure
		case m == nil:
			receiver.cause = t.eventOf[from]
		case m.stream != 0: // it may arrive in parts
			m.receivers = []*event{receiver}
		default:
			m.receivers = append(m.receivers, receiver)
		}
	}
	for _, m := range t.messages {
		for _, receiver := range m.receivers {
			receiver.received = append(receiver.received, m)
		}
	}
}

// addChanges adds each change of a fact to its host's last event until then. Of several at one
// instant, it prefers the boot for a first value, and then one with notes.
func (t *Trace) addChanges() {
	facts, texts := &t.chunk.Facts, t.chunk.Texts
	latest, boots := map[string]*event{}, map[string]*event{} // by host
	next := 0
	for i, at := range facts.Time {
		for ; next < len(t.events) && t.events[next].at <= time.Duration(at); next++ {
			e := t.events[next]
			if before := latest[e.host]; before == nil || before.at < e.at || len(before.notes) == 0 || len(e.notes) > 0 {
				latest[e.host] = e
			}
			if e.action == sim.ActionBoot {
				boots[e.host] = e
			}
		}
		host, c := t.chunk.Hosts[facts.Host[i]], change{texts[facts.Name[i]], texts[facts.Value[i]]}
		e, boot := latest[host], boots[host]
		if boot != nil && boot.at == time.Duration(at) && !boot.hasChanged(c.name) {
			e = boot
		}
		if e != nil && !facts.Detail[i] && c.value != "" && c.name != "state" { // the fate says whether it is up
			e.changes = append(e.changes, c)
		}
	}
}

var address = regexp.MustCompile(`\b\d+\.\d+\.\d+\.\d+\b`)

// nameAddresses replaces the hosts' addresses in a text with their names.
func (s *Story) nameAddresses(text string) string {
	if s.Trace == nil || s.Trace.recorder.World() == nil {
		return text
	}
	return address.ReplaceAllStringFunc(text, func(found string) string {
		for _, h := range s.Trace.recorder.World().Hosts() {
			if h.Address().String() == found {
				return h.Name()
			}
		}
		return found
	})
}
