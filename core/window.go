package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// windowSize is how many commands are parsed before the first is executed. Their keys are hashed
// and prefetched together, so that the cache misses overlap.
const windowSize = 64

// execution is the way from a batch's bytes to its replies:
//
//	inputs ──parse, prepare──► window (up to windowSize commands, of several clients) ──execute in order──► replies
type execution struct {
	// out takes the replies of a Step.
	out replies.Out
	// inputs are those of the batch being executed. Invariant: empty between Steps.
	inputs []batchInput
	// window has room for windowSize commands. Invariant: whoever fills it executes it, and what is behind its end is zero.
	window []parsed
	// arguments holds the argument slices of the window's commands.
	arguments [][]byte
	// requestEnds is for parseAlike alone.
	requestEnds [windowSize]int
	slotFinder  slots.Finder
	// knownRequests are the beginnings of requests that came lately.
	knownRequests knownRequests
	context       command.Context
	// draft is what the transaction of the moment wants to be changed of the configuration.
	draft draft
	// muted takes the replies that nobody wants (CLIENT REPLY).
	muted resp.Writer
	stopwatch
	// continued are the commands that are executed in pieces, in the order in which they began.
	continued []continued
	// owned are the slots that this node serves, settled those of them which are not on their way elsewhere.
	owned, settled slots.Set
}

// batchInput is one client's input in a batch.
type batchInput struct {
	client *client
	buf    []byte
	// Invariant: executed <= parsed <= len(buf), both at the start of a command.
	executed, parsed int
	// stopped is set once the client is held or closed, even if more of its commands are parsed.
	stopped bool
}

// parsed is one command, or the error in its framing.
type parsed struct {
	input int
	end   int // offset just past the command in the input's buf
	args  [][]byte
	err   error
	row   *command.Spec
	slot  slots.Slot
	// keys says what the command's keys are.
	keys keyState
	// refusal is set if postpone has already found that the command is refused.
	refusal error
}

// keyState classifies a command's keys.
type keyState uint8

const (
	keyless   keyState = iota // the command has no keys
	oneSlot                   // all keys are in one slot
	crossSlot                 // not all keys are in the slot of the first
	malformed                 // unknown command, wrong arity, or arguments in which keys cannot be found
)

// receive executes a client's input as far as it goes and keeps the rest.
func (n *Node) receive(c *client, input []byte) {
	if c.input >= 0 {
		n.finishInputs() // finish its earlier input in this batch first
		if c.closed {
			return
		}
	}
	if c.waits() {
		n.keep(c, input)
		return
	}
	buf := input
	if len(c.pending) > 0 {
		if !n.keep(c, input) {
			return
		}
		buf = c.pending
	}
	c.input = len(n.inputs)
	n.inputs = append(n.inputs, batchInput{client: c, buf: buf})
	n.parse(c.input)
}

// parse adds a client's commands to the window, and executes the window whenever it or the
// keyspace's prefetch window is full.
func (n *Node) parse(index int) {
	c := n.inputs[index].client
	known, most := n.authenticated(c), windowSize
	if n.options.Points.Take(points.ShortWindow) {
		most = 3
	}
	for !n.inputs[index].stopped {
		var err error
		if !n.parseAlike(index, most) {
			var taken bool
			if taken, err = n.parseNext(index); !taken {
				return
			}
		}
		// Before AUTH each command runs at once, because it may raise the parser's limits.
		full := len(n.window) == windowSize || n.space.WindowFull()
		if full {
			n.options.Marks.Hit(marks.WindowFull)
		}
		if full || !known || len(n.window) >= most {
			n.executeWindow()
			known = n.authenticated(c)
		}
		if err != nil {
			return
		}
	}
}

// parseNext adds the next request, or its protocol error, to the window. It returns false if there
// is no complete request.
func (n *Node) parseNext(index int) (taken bool, err error) {
	r := &n.inputs[index]
	for {
		start := len(n.arguments)
		arguments, size, err := r.client.parser.AppendNext(n.arguments, r.buf[r.parsed:])
		if err == nil && size == 0 {
			return false, nil
		}
		request := r.buf[r.parsed : r.parsed+size]
		r.parsed += size
		if err == nil {
			n.arguments = arguments
		}
		args := n.arguments[start:len(n.arguments):len(n.arguments)]
		if err == nil && len(args) == 0 {
			continue // a blank line
		}
		n.window = n.window[:len(n.window)+1]
		p := &n.window[len(n.window)-1]
		p.input, p.end, p.args, p.err = index, r.parsed, args, err
		if err == nil {
			n.prepare(p, request)
		}
		return true, err
	}
}

// parseAlike adds one or more requests that begin with the same known prefix to the window. It
// returns false if there is none.
func (n *Node) parseAlike(index, most int) bool {
	r := &n.inputs[index]
	input := r.buf[r.parsed:]
	k := n.knownRequests.find(input)
	if k == nil {
		return false
	}
	room := min(max(1, most-len(n.window)), n.space.WindowRoom()/k.keys.Count+1)
	start := len(n.arguments)
	arguments, count := r.client.parser.AppendAlike(&k.Opening, n.arguments, input, n.requestEnds[:room])
	if count == 0 {
		return false
	}
	n.arguments = arguments
	first := len(n.window)
	n.window = n.window[:first+count]
	window := n.window[first:]
	fill(window, parsed{input: index, end: r.parsed, row: k.row, keys: oneSlot}, n.requestEnds[:count], arguments[start:])
	r.parsed += n.requestEnds[count-1]
	if k.keys.Count > 1 {
		for i := range window {
			n.prepareKeys(&window[i], k.keys)
		}
		return true
	}
	if element := k.row.ElementAmong(len(window[0].args)); element > 0 && n.space.ExpectsElements() {
		n.prepareElements(window, element)
		return true
	}
	for i := range window {
		p := &window[i]
		p.slot = n.slotFinder.Of(p.args[1]) // the only key
		if n.owned.Contains(p.slot) {
			n.space.Expect(p.slot, p.args[1])
		}
	}
	return true
}

// fill initializes window from the template like. The offsets in ends are relative to like.end, and
// all commands have the same number of arguments.
func fill(window []parsed, like parsed, ends []int, arguments [][]byte) {
	size := len(arguments) / len(window)
	if size < 1 {
		return
	}
	for i := range window {
		p := &window[i]
		p.input, p.row, p.keys = like.input, like.row, like.keys
		p.end = like.end + ends[i]
		p.args = arguments[i*size : i*size+size : i*size+size]
	}
}

// authenticated reports whether a client has authenticated, and sets its parser's limits to match.
func (n *Node) authenticated(c *client) bool {
	known := c.session.Admitted(n.users)
	c.parser.SetAuthenticated(known)
	return known
}

// finishInputs executes the parsed commands and buffers the rest of each input.
func (n *Node) finishInputs() {
	n.executeWindow()
	for i := range n.inputs {
		r := &n.inputs[i]
		r.client.input = -1
		if r.client.closed {
			continue
		}
		rest := r.buf[r.parsed:]
		if r.stopped {
			// The parser has seen commands that will be parsed again.
			r.client.parser = resp.Parser{Limits: r.client.parser.Limits}
			rest = r.buf[r.executed:]
		}
		if n.overruns(r.client, len(rest)) {
			n.overrun(r.client)
			continue
		}
		n.setPending(r.client, rest)
	}
	clear(n.inputs)
	n.inputs = n.inputs[:0]
}

// executeWindow executes the parsed commands in order, skipping those of held clients.
func (n *Node) executeWindow() {
	n.endStretch() // start timing here
	n.space.Prefetch()
	for i := 0; i < len(n.window); i++ {
		p := &n.window[i]
		r := &n.inputs[p.input]
		// Another client's command may have closed or held this client.
		r.stopped = r.stopped || r.client.waits() || r.client.closed
		if r.stopped || n.mayPostpone(r.client) && n.postpone(r.client, p) {
			r.stopped = true
			continue
		}
		if p.isPlain() && n.servesPlainly(r.client) {
			if executed := n.executePlainly(r, i); executed > 0 {
				i += executed - 1
				continue
			}
		}
		n.execute(r.client, p)
		r.executed = p.end
		r.stopped = r.client.waits() || r.client.closed
	}
	n.endStretch()
	n.space.EndWindow()
	clear(n.window)
	n.window = n.window[:0]
	clear(n.arguments)
	n.arguments = n.arguments[:0]
	if cap(n.arguments) > maxKeptArguments {
		n.arguments = nil
	}
}

// maxKeptArguments bounds the room for arguments that is kept for the next window.
const maxKeptArguments = 16 << 10

// prepare finds a request's command and keys.
func (n *Node) prepare(p *parsed, request []byte) {
	p.row = n.resolve(p.args)
	if p.row == nil || !p.row.ArityFits(len(p.args)) {
		p.keys = malformed
		return
	}
	keys, ok := p.row.KeyPositions(p.args)
	if !ok {
		p.keys = malformed
		return
	}
	n.knownRequests.learn(request, p.row, keys)
	n.prepareKeys(p, keys)
}

// resolve finds a command's spec, taking rename-command into account.
func (n *Node) resolve(args [][]byte) *command.Spec {
	if names := n.options.Names; names != nil {
		return names.Resolve(args)
	}
	return command.Resolve(args)
}

// findSlot notes the slot of a command's keys.
func (p *parsed) findSlot(keys command.KeyRange) {
	if keys.Count == 0 {
		return
	}
	p.slot, p.keys = slots.Of(p.args[keys.First]), oneSlot
	for i := 1; i < keys.Count; i++ {
		if slots.Of(p.args[keys.At(i)]) != p.slot {
			p.keys = crossSlot
			return
		}
	}
}

// prepareKeys finds the slot of a command's keys, and prefetches them if this node owns it.
func (n *Node) prepareKeys(p *parsed, keys command.KeyRange) {
	p.findSlot(keys)
	if p.keys == oneSlot && n.owned.Contains(p.slot) {
		n.space.Expect(p.slot, p.args[keys.First])
		for i := 1; i < keys.Count; i++ {
			n.space.Expect(p.slot, p.args[keys.At(i)])
		}
	}
}

// prepareElements is prepareKeys for single-key commands that also name a field or member.
func (n *Node) prepareElements(window []parsed, element int) {
	for i := range window {
		p := &window[i]
		if p.slot = n.slotFinder.Of(p.args[1]); n.owned.Contains(p.slot) {
			n.space.ExpectElement(p.slot, p.args[1], p.args[element])
		}
	}
}
