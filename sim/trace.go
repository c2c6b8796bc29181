package sim

import (
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// windowPayload is the number of payload bytes that the window keeps: a whole datagram, or the
// start of stream data.
const windowPayload = transport.MaxDatagram

// trace passes each record to the writer and the observer, and keeps the latest records in the
// window. The window is a ring that is overwritten in place and formatted only on demand.
type trace struct {
	writer  io.Writer
	observe func(r *Record)
	line    []byte // reused buffer for writer

	// window has at least one slot, because every record is built in place.
	window []Record
	pos    int    // index of the next record
	idle   bool   // there is no writer, observer or window
	count  uint64 // records so far; record n is at window[n % len(window)] until overwritten
	latest latestEvent
}

// latestEvent is the last event delivered to a process. It is kept even without a window, but its
// payload only until the event ends.
type latestEvent struct {
	event  Event
	host   *Host // nil before the first event
	at     time.Duration
	number uint64
}

func newTrace(config Config) trace {
	t := trace{writer: config.Trace, observe: config.Observe, window: make([]Record, max(config.Window, 1))}
	t.idle = config.Window < 0 && !t.watched()
	return t
}

// watched reports whether there is a writer or an observer.
func (t *trace) watched() bool { return t.writer != nil || t.observe != nil }

// next returns the slot for the next record. The slot still holds an old record, so the caller must
// set every field but the payload and then call finish.
func (t *trace) next(action Action) *Record {
	r := &t.window[t.pos]
	if t.pos++; t.pos == len(t.window) {
		t.pos = 0
	}
	t.count++
	r.Action = action
	return r
}

// finish sets a record's payload and passes the record to the writer and the observer.
func (t *trace) finish(r *Record, data []byte) {
	r.Length, r.Data = len(data), r.Data[:0]
	if t.watched() {
		r.Data = append(r.Data, data...)
		t.show(r)
	} else if len(data) > 0 {
		r.Data = append(r.Data, data[:min(len(data), windowPayload)]...)
	}
}

func (t *trace) show(r *Record) {
	if t.observe != nil {
		t.observe(r)
	}
	if t.writer != nil {
		t.line = r.append(t.line[:0])
		// A write error must not change the run.
		_, _ = t.writer.Write(t.line)
	}
}

// since formats the records in the window, starting with the given number.
func (t *trace) since(number uint64) []string {
	if n := uint64(len(t.window)); t.count > n {
		number = max(number, t.count-n)
	}
	var lines []string
	for ; number < t.count; number++ {
		lines = append(lines, t.window[number%uint64(len(t.window))].String())
	}
	return lines
}

// lastEvent returns the trace line of the latest event, or "" if there is none.
func (t *trace) lastEvent() string {
	l := &t.latest
	if l.host == nil {
		return ""
	}
	r := Record{Action: Action(l.event.Kind), Data: l.event.Data, Length: len(l.event.Data)}
	l.fill(&r)
	return r.String()
}

// fill sets all fields of r except the action and the payload.
func (l *latestEvent) fill(r *Record) {
	e := &l.event
	r.Time, r.Event, r.Host = l.at, l.number, l.host
	r.Port, r.Peer, r.Stream, r.Token = e.Port, e.From, e.Stream, e.Token
	r.Args, r.Reason = e.Args, e.Reason
	r.Due, r.Text = 0, ""
}

// WriteWindow writes the most recent events and effects, one per line. Config.Window sets how many.
func (w *World) WriteWindow(to io.Writer) error {
	for _, line := range w.trace.since(0) {
		if _, err := fmt.Fprintln(to, line); err != nil {
			return err
		}
	}
	return nil
}

// Tracef adds a line that belongs to no host to the trace, if tracing is on. It does not affect the
// hash.
func (w *World) Tracef(format string, args ...any) { w.tracef(nil, format, args...) }

func (w *World) tracef(h *Host, format string, args ...any) {
	if w.trace.watched() {
		r := w.record(h, ActionNote)
		r.Text = fmt.Sprintf(format, args...)
		w.trace.finish(r, nil)
	}
}

// record starts a record at the current time, with its other fields zero.
func (w *World) record(h *Host, action Action) *Record {
	r := w.trace.next(action)
	*r = Record{Time: w.Now(), Event: w.events, Host: h, Action: action, Data: r.Data}
	return r
}

// received adds an event to the hash and the trace.
func (w *World) received(h *Host, e *Event) {
	w.hash.word(uint64(w.now))
	w.hash.word(uint64(h.index)<<32 | uint64(e.Port)<<8 | uint64(e.Kind))
	switch e.Kind {
	case EventDatagram:
		w.hash.address(e.From)
		w.hash.bytes(e.Data)
	case EventStreamOpened:
		w.hash.word(uint64(e.Stream))
		w.hash.address(e.From)
	case EventStreamData:
		w.hash.word(uint64(e.Stream))
		w.hash.bytes(e.Data)
	case EventStreamClosed:
		w.hash.word(uint64(e.Stream))
		if e.Reason != nil {
			w.hash.text(e.Reason.Error())
		}
	case EventTimer:
		w.hash.word(e.Token)
	case EventInput:
		for _, arg := range e.Args {
			w.hash.text(arg)
		}
	}
	w.trace.latest = latestEvent{event: *e, host: h, at: w.Now(), number: w.events}
	if w.trace.idle {
		return
	}
	r := w.trace.next(Action(e.Kind))
	w.trace.latest.fill(r)
	w.trace.finish(r, e.Data)
}

// effect is an action of a process. Fields that do not apply to the action are zero.
type effect struct {
	action Action
	port   uint16
	peer   transport.Address
	stream transport.StreamID
	token  uint64
	due    time.Duration
	text   string
	data   []byte
}

// effect adds an action of the process to the hash and the trace.
func (h *Host) effect(e *effect) {
	if h.fuse.lit {
		h.fuse.count(e.action)
	}
	w := h.world
	w.pulse.Effect()
	w.hash.word(uint64(e.port)<<8 | uint64(e.action))
	switch e.action {
	case ActionSend, ActionOpen:
		w.hash.address(e.peer)
	case ActionWrite, ActionClose:
		w.hash.word(uint64(e.stream))
	case ActionSetTimer:
		w.hash.word(e.token)
		w.hash.word(uint64(e.due))
	case ActionDisk:
		w.hash.text(e.text)
		w.hash.word(e.token)
	}
	w.hash.bytes(e.data)
	if w.trace.idle {
		return
	}
	r := w.trace.next(e.action)
	r.Time, r.Event, r.Host = w.Now(), w.events, h
	r.Port, r.Peer, r.Stream, r.Token = e.port, e.peer, e.stream, e.token
	r.Due, r.Text = e.due, e.text
	r.Args, r.Reason = nil, nil
	w.trace.finish(r, e.data)
}

// note adds a change in a host, or in the world if h is nil, to the hash and the trace. The text is
// hashed, so rewording it changes the hash of existing runs.
func (w *World) note(h *Host, action Action, text string) {
	index := uint64(0)
	if h != nil {
		index = uint64(h.index) + 1
	}
	w.hash.word(uint64(w.now))
	w.hash.word(index<<8 | uint64(action))
	w.hash.text(text)
	if !w.trace.idle {
		r := w.record(h, action)
		r.Text = text
		w.trace.finish(r, nil)
	}
}

// hostAt returns the host with the given address, or nil.
func (w *World) hostAt(address netip.Addr) *Host {
	for _, h := range w.hosts {
		if h.options.Address == address {
			return h
		}
	}
	return nil
}
