package batch

import (
	"fmt"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// WindowSize is how many commands are parsed before the first is executed.
const WindowSize = 64

// Batch owns the commands between parsing and execution.
type Batch struct {
	// Inputs are the clients' inputs in this batch. It is empty between steps.
	Inputs []Input
	// Window holds the parsed commands, and has a capacity of WindowSize. The function that fills
	// it also executes it, and the elements past its length are zero.
	Window []clients.Request
	// arguments backs the Args of the window's commands.
	arguments [][]byte
	// requestEnds is scratch space for ParseAlike.
	requestEnds   [WindowSize]int
	slotFinder    slots.Finder
	knownRequests knownRequests

	names   *command.Names
	owned   *slots.Set
	clients *clients.Table
	at      *step.Current
	space   *keyspace.Space
}

// New returns an empty batch. It prefetches the keys of the owned slots. names may be nil.
func New(e *env.Env, table *clients.Table, owned *slots.Set, names *command.Names) Batch {
	return Batch{Window: make([]clients.Request, 0, WindowSize), names: names, owned: owned, clients: table, at: e.At, space: e.Space}
}

// Input is one client's input in a batch.
type Input struct {
	Client *clients.Client
	Buf    []byte
	// Executed <= parsed <= len(Buf), both at the start of a command.
	Executed, parsed int
	// Stopped is set once the client is held or closed, even if more of its commands are parsed.
	Stopped bool
}

// Add adds a client's input, after what the client has buffered, and sets Client.Input. It returns
// false if the client is held, so that the input was only buffered, or was closed.
func (b *Batch) Add(c *clients.Client, input []byte) bool {
	if c.Waits() || len(c.Pending) > 0 {
		if !b.clients.BufferInput(c, input) || c.Waits() {
			return false
		}
		input = c.Pending
	}
	c.Input = len(b.Inputs)
	b.Inputs = append(b.Inputs, Input{Client: c, Buf: input})
	return true
}

// EndWindow empties the window once its commands have been executed.
func (b *Batch) EndWindow() {
	b.space.EndWindow()
	clear(b.Window)
	b.Window = b.Window[:0]
	clear(b.arguments)
	b.arguments = b.arguments[:0]
	if cap(b.arguments) > maxKeptArguments {
		b.arguments = nil
	}
}

// maxKeptArguments bounds the room for arguments that is kept for the next window.
const maxKeptArguments = 16 << 10

// End buffers the rest of each input. The window must be empty.
func (b *Batch) End() {
	for i := range b.Inputs {
		r := &b.Inputs[i]
		r.Client.Input = -1
		if r.Client.Closed {
			continue
		}
		rest := r.Buf[r.parsed:]
		if r.Stopped {
			// The parser has seen commands that will be parsed again.
			r.Client.Parser = resp.Parser{Limits: r.Client.Parser.Limits}
			rest = r.Buf[r.Executed:]
		}
		if b.clients.ExceedsQueryBuffer(r.Client, len(rest)) {
			b.clients.CloseOverrun(r.Client)
			continue
		}
		b.clients.SetPending(r.Client, rest)
	}
	clear(b.Inputs)
	b.Inputs = b.Inputs[:0]
}

// DroppedInput returns the size of the buffer that holds the command that a client is executing, if
// that buffer is not reused afterwards (see clients.Table.SetPending). Otherwise it returns 0.
func (b *Batch) DroppedInput(c *clients.Client) int {
	large := cap(c.Pending) >= b.at.Scale.Of(clients.LargeInput) && len(c.Pending) > 0
	if large && c.Input >= 0 && &b.Inputs[c.Input].Buf[0] == &c.Pending[0] {
		return cap(c.Pending)
	}
	return 0
}

// Check verifies that the batch is empty, as it must be between steps.
func (b *Batch) Check() error {
	if len(b.Inputs) != 0 || len(b.Window) != 0 {
		return fmt.Errorf("core: %d inputs and %d commands are left over between steps", len(b.Inputs), len(b.Window))
	}
	return nil
}
