package spec

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// A Command is what the rules of routing need to know about a client's command.
type Command struct {
	// Name is in lower case.
	Name string
	// Keys also has shard channels, and the cursor of CLUSTERSCAN.
	Keys []string
	Kind CommandKind
	// MayGiveUp is set if the command may reply TRYAGAIN after it was routed: a script that meets a
	// failover, a FLUSHALL at the target of an atomic migration, and the snapshot of a backup.
	MayGiveUp bool
}

// A CommandKind says what a command does with its keys.
type CommandKind uint8

// The kinds of commands. Whether a replica runs one that MayRead, such as a script or WATCH, is up
// to that replica.
const (
	MayRead CommandKind = iota
	Reads
	Writes
	UsesChannels
	MovesKeys
	ScansSlot
)

// A Request is a command, or all commands that an EXEC would run, with the state of its connection.
type Request struct {
	Command
	// Asking and ReadOnly are set after the commands of those names.
	Asking, ReadOnly bool
}

// Slot returns the slot of the first key.
func (r *Request) Slot() slots.Slot { return slots.Of([]byte(r.Keys[0])) }

func (r *Request) hasSeveralKeys() bool {
	return slices.ContainsFunc(r.Keys, func(key string) bool { return key != r.Keys[0] })
}

// A Session follows the commands of one connection, in the order in which the node handles them.
type Session struct {
	asking, readOnly, watching, inTransaction bool
	// failed is set once a command of the transaction was refused. As in Redis, a transaction that
	// is bound to abort queues nothing more.
	failed bool
	queue  []Command
}

// Request returns what the node has to route for the next command.
func (s *Session) Request(c Command) Request { return s.requestWith(c, s.queue) }

// Alternatives returns what else the node may have to route for it. It stops queuing when a watched
// key changes, which the client cannot see, so EXEC may stand for only the first commands.
func (s *Session) Alternatives(c Command) (requests []Request) {
	if c.Name == "exec" && s.watching {
		for n := range s.queue {
			requests = append(requests, s.requestWith(c, s.queue[:n]))
		}
	}
	return requests
}

func (s *Session) requestWith(c Command, queue []Command) Request {
	r := Request{Command: c, Asking: s.asking || c.Name == "restore-asking", ReadOnly: s.readOnly}
	if c.Name != "exec" {
		return r
	}
	r.Command = Command{Name: c.Name, Kind: UsesChannels}
	for _, queued := range queue {
		if queued.Kind != ScansSlot {
			r.Keys = append(r.Keys, queued.Keys...)
		}
		r.MayGiveUp = r.MayGiveUp || queued.MayGiveUp
		switch {
		case queued.Kind == Writes || queued.Kind == MovesKeys:
			r.Kind = Writes
		case queued.Kind != UsesChannels && r.Kind == UsesChannels:
			r.Kind = MayRead
		}
	}
	return r
}

// Queued returns the commands that EXEC would run. The next call of another method changes them.
func (s *Session) Queued() []Command { return s.queue }

// Queue records a command that the node has answered with QUEUED.
func (s *Session) Queue(c Command) {
	if !s.failed {
		s.queue = append(s.queue, c)
	}
}

// Refuse records a command that the node has refused.
func (s *Session) Refuse(c Command) {
	if c.Name == "exec" {
		s.endTransaction()
	}
	s.failed = s.inTransaction
	s.asking = s.asking && (s.inTransaction || c.Name == "asking")
}

// Execute records a command that the node has executed. ASKING holds for the next command, or for a
// whole transaction if that is MULTI.
func (s *Session) Execute(c Command) {
	switch c.Name {
	case "watch":
		s.watching = true
	case "unwatch":
		s.watching = false
	case "multi":
		s.inTransaction = true
	case "exec":
		for _, queued := range s.queue {
			s.setReadOnly(queued.Name)
		}
		s.endTransaction()
	case "discard", "reset":
		s.endTransaction()
	}
	s.setReadOnly(c.Name)
	s.asking = c.Name == "asking" || (s.asking && s.inTransaction)
}

func (s *Session) setReadOnly(command string) {
	switch command {
	case "readonly":
		s.readOnly = true
	case "readwrite", "reset":
		s.readOnly = false
	}
}

func (s *Session) endTransaction() {
	s.watching = s.watching && !s.inTransaction
	s.inTransaction = false
	s.failed = false
	s.queue = s.queue[:0]
}
