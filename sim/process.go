package sim

import (
	"time"

	"github.com/ember-cluster/ember/transport"
)

// A Program is the software on a host. Boot is called each time the host starts, including after a
// crash, and returns a new process. The process must learn about earlier boots only from h.Disk():
// state kept in the Program would survive a crash that should have destroyed it.
type Program interface {
	Boot(h *Host) Process
}

// ProgramFunc adapts a function to the [Program] interface.
type ProgramFunc func(h *Host) Process

// Boot calls f.
func (f ProgramFunc) Boot(h *Host) Process { return f(h) }

// A Describer is a [Program] that can format its datagrams and stream data for traces. Describe is
// called only when a trace line is printed, possibly long after the event and possibly with
// corrupted bytes. If it returns "", the trace shows the start of the payload.
type Describer interface {
	Describe(kind EventKind, port uint16, data []byte) string
}

// A Process is one run of a program, from a boot of its host until it goes down. It is a step
// function: it acts only inside Handle, and it takes time and randomness only from its host. It
// must not block or start goroutines.
type Process interface {
	// Handle processes one event. Messages are sent in the order of the calls that send them.
	Handle(e Event)
	// NextDeadline returns the time on the host's monotonic clock at which the process wants an
	// EventDeadline, or Never. It is called after Boot and after each Handle. A deadline in the
	// past is due immediately.
	NextDeadline() time.Duration
}

// EventKind is the type of an [Event].
type EventKind uint8

// The kinds of event, with the fields of Event that each one sets.
const (
	EventDatagram     EventKind = iota + 1 // Data arrived from From
	EventStreamOpened                      // Stream is open, to or from From; see Inbound
	EventStreamData                        // Data arrived on Stream
	EventStreamClosed                      // Stream was closed, for Reason
	EventDeadline                          // the process's deadline has been reached
	EventTimer                             // the timer with Token has fired
	EventInput                             // an Input of the plan, with Args
)

var eventNames = [...]string{"none", "datagram", "opened", "data", "closed", "deadline", "timer", "input"}

func (k EventKind) String() string {
	if int(k) < len(eventNames) {
		return eventNames[k]
	}
	return "unknown"
}

// An Event is one input to a process. Fields that do not apply to its Kind are zero.
type Event struct {
	Kind    EventKind
	Inbound bool               // StreamOpened: the peer opened it
	Port    uint16             // the local listening port
	From    transport.Address  // Datagram: the sender; StreamOpened: the peer
	Stream  transport.StreamID // unique among the streams of Port
	Data    []byte             // valid only until Handle returns
	Token   uint64             // Timer: the token passed to Host.After; Input: one for Host.Reply
	Reason  error              // StreamClosed: the cause, or nil for an orderly close
	Args    []string           // Input: the arguments, which must not be modified
}
