package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// An Action is the type of a [Record]. Values up to Action(EventInput) correspond to the kinds of
// event. The others are effects of processes and changes in the world.
type Action uint8

// The actions other than events.
const (
	ActionSend      Action = iota + Action(EventInput) + 1 // the process sends a datagram
	ActionOpen                                             // it opens a stream
	ActionWrite                                            // it sends bytes on a stream
	ActionClose                                            // it closes a stream
	ActionUnlisten                                         // it closes a bus
	ActionSetTimer                                         // it sets a timer
	ActionDisk                                             // it modifies its disk
	ActionExit                                             // it exits
	ActionBoot                                             // a host boots
	ActionDown                                             // a host goes down
	ActionPause                                            // a host is paused
	ActionResume                                           // a host resumes
	ActionFault                                            // a fault begins
	ActionFaultEnd                                         // a fault ends
	ActionHeal                                             // the world is healed
	ActionLostInput                                        // an input finds its host down
	ActionNote                                             // a line from Tracef
	ActionFail                                             // the run fails
	actions
)

var actionNames = [actions]string{
	"", "datagram from", "opened", "data", "closed", "deadline", "timer", "input",
	"send to", "open to", "write", "close", "unlisten", "set timer", "disk", "exit", "boot", "down", "pause", "resume",
	"fault", "fault ends", "heal", "lost input", "note", "FAIL",
}

func (a Action) String() string {
	if a < actions {
		return actionNames[a]
	}
	return "unknown"
}

// IsEvent reports whether the action is an event that a process receives.
func (a Action) IsEvent() bool { return a > 0 && a <= Action(EventInput) }

// A Record describes one event or effect in a trace. Fields that do not apply to its Action are
// zero.
type Record struct {
	Time   time.Duration // virtual time
	Event  uint64        // number of the current event; 0 before the first
	Host   *Host         // nil for a record about the whole world
	Action Action
	Port   uint16
	Peer   transport.Address
	Stream transport.StreamID
	Token  uint64
	Due    time.Duration // ActionSetTimer: the due time on the host's clock
	Length int           // length of the whole payload
	Data   []byte        // the payload, possibly truncated
	Args   []string      // arguments of an input
	Text   string        // description
	Reason error         // why a stream was closed
}

// append appends the record's trace line: virtual time, host, action, peer and details.
func (r *Record) append(line []byte) []byte {
	seconds, rest := r.Time/time.Second, r.Time%time.Second
	line = fmt.Appendf(line, "%5d.%09d ", seconds, rest)
	name := "-"
	if r.Host != nil {
		name = r.Host.name
	}
	line = fmt.Appendf(line, "%-8s ", name)
	line = append(line, r.Action.String()...)
	if r.Peer.IsValid() {
		line = append(line, ' ')
		line = r.appendPeer(line)
	}
	if r.Stream != 0 {
		line = fmt.Appendf(line, " stream %x", uint64(r.Stream))
	}
	line = r.appendDetail(line)
	return append(line, '\n')
}

// appendPeer appends the peer's address, using its host name if it has one.
func (r *Record) appendPeer(line []byte) []byte {
	if r.Host != nil {
		if h := r.Host.world.hostAt(r.Peer.Addr()); h != nil {
			return strconv.AppendUint(append(append(line, h.name...), ':'), uint64(r.Peer.Port()), 10)
		}
	}
	return r.Peer.AppendTo(line)
}

// Detail returns the part of the record's trace line after the action, peer and stream.
func (r *Record) Detail() string { return strings.TrimPrefix(string(r.appendDetail(nil)), " ") }

func (r *Record) appendDetail(line []byte) []byte {
	switch r.Action {
	case Action(EventTimer):
		line = fmt.Appendf(line, " %d", r.Token)
	case ActionSetTimer:
		line = fmt.Appendf(line, " %d for %v", r.Token, r.Due)
	case Action(EventInput):
		line = fmt.Appendf(line, " %q", r.Args)
	case Action(EventStreamClosed):
		if r.Reason != nil {
			line = fmt.Appendf(line, " %v", r.Reason)
		}
	}
	if r.Text != "" {
		line = append(append(line, ' '), strings.ReplaceAll(r.Text, "\n", " ")...)
	}
	if r.Length > 0 {
		line = fmt.Appendf(line, " %d bytes", r.Length)
		line = append(append(line, ' '), r.describe()...)
	}
	return line
}

// shownPayload is the number of bytes shown of a payload that has no description.
const shownPayload = 32

// describe formats the payload, using the program's Describer if it has one.
func (r *Record) describe() string {
	if d, ok := r.Host.program.(Describer); ok && r.Action != ActionDisk && len(r.Data) == r.Length {
		kind := EventDatagram
		if r.Stream != 0 {
			kind = EventStreamData
		}
		if text := d.Describe(kind, r.Port, r.Data); text != "" {
			return text
		}
	}
	return fmt.Sprintf("%.*q", shownPayload, r.Data)
}

// String returns the record's trace line, without a newline.
func (r *Record) String() string { return strings.TrimSuffix(string(r.append(nil)), "\n") }
