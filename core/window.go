package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// windowSize is how many commands are parsed before the first is executed. Their keys are hashed
// and prefetched together, so that the cache misses overlap.
const windowSize = 64

// batch owns the commands between parsing and execution:
//
//	inputs ─parse─► window (up to windowSize commands of several clients) ─execute─► replies
type batch struct {
	// inputs are the clients' inputs in this batch. It is empty between steps.
	inputs []batchInput
	// window has a capacity of windowSize. The function that fills it also executes it, and the
	// elements past its length are zero.
	window []parsed
	// arguments backs the args of the window's commands.
	arguments [][]byte
	// requestEnds is scratch space for parseAlike.
	requestEnds   [windowSize]int
	slotFinder    slots.Finder
	knownRequests knownRequests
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
	// end is the offset just past the command in the input's buf.
	end  int
	args [][]byte
	err  error
	spec *command.Spec
	slot slots.Slot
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
	malformed                 // unknown command, wrong arity, or no key positions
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
		n.bufferInput(c, input)
		return
	}
	buf := input
	if len(c.pending) > 0 {
		if !n.bufferInput(c, input) {
			return
		}
		buf = c.pending
	}
	c.input = len(n.batch.inputs)
	n.batch.inputs = append(n.batch.inputs, batchInput{client: c, buf: buf})
	n.parse(c.input)
}

// parse adds a client's commands to the window, and executes the window whenever it or the
// keyspace's prefetch window is full.
func (n *Node) parse(index int) {
	c := n.batch.inputs[index].client
	known, most := n.authenticated(c), windowSize
	if n.options.Points.Take(points.ShortWindow) {
		most = 3
	}
	for !n.batch.inputs[index].stopped {
		var err error
		if !n.parseAlike(index, most) {
			var taken bool
			if taken, err = n.parseNext(index); !taken {
				return
			}
		}
		// Before AUTH each command runs at once, because it may raise the parser's limits.
		full := len(n.batch.window) == windowSize || n.space.WindowFull()
		if full {
			n.options.Marks.Hit(marks.WindowFull)
		}
		if full || !known || len(n.batch.window) >= most {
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
	r := &n.batch.inputs[index]
	for {
		start := len(n.batch.arguments)
		arguments, size, err := r.client.parser.AppendNext(n.batch.arguments, r.buf[r.parsed:])
		if err == nil && size == 0 {
			return false, nil
		}
		request := r.buf[r.parsed : r.parsed+size]
		r.parsed += size
		if err == nil {
			n.batch.arguments = arguments
		}
		args := n.batch.arguments[start:len(n.batch.arguments):len(n.batch.arguments)]
		if err == nil && len(args) == 0 {
			continue // a blank line
		}
		n.batch.window = n.batch.window[:len(n.batch.window)+1]
		p := &n.batch.window[len(n.batch.window)-1]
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
	r := &n.batch.inputs[index]
	input := r.buf[r.parsed:]
	k := n.batch.knownRequests.find(input)
	if k == nil {
		return false
	}
	room := min(max(1, most-len(n.batch.window)), n.space.WindowRoom()/k.keys.Count+1)
	start := len(n.batch.arguments)
	arguments, count := r.client.parser.AppendAlike(&k.Opening, n.batch.arguments, input, n.batch.requestEnds[:room])
	if count == 0 {
		return false
	}
	n.batch.arguments = arguments
	first := len(n.batch.window)
	n.batch.window = n.batch.window[:first+count]
	window := n.batch.window[first:]
	fill(window, parsed{input: index, end: r.parsed, spec: k.spec, keys: oneSlot}, n.batch.requestEnds[:count], arguments[start:])
	r.parsed += n.batch.requestEnds[count-1]
	if k.keys.Count > 1 {
		for i := range window {
			n.prepareKeys(&window[i], k.keys)
		}
		return true
	}
	if element := k.spec.ElementAmong(len(window[0].args)); element > 0 && n.space.ExpectsElements() {
		n.prepareElements(window, element)
		return true
	}
	for i := range window {
		p := &window[i]
		p.slot = n.batch.slotFinder.Of(p.args[1]) // the only key
		if n.slots.owned.Contains(p.slot) {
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
		p.input, p.spec, p.keys = like.input, like.spec, like.keys
		p.end = like.end + ends[i]
		p.args = arguments[i*size : i*size+size : i*size+size]
	}
}

// authenticated reports whether a client has authenticated, and sets its parser's limits to match.
func (n *Node) authenticated(c *client) bool {
	known := c.session.Admitted(n.access.users)
	c.parser.SetAuthenticated(known)
	return known
}

// finishInputs executes the parsed commands and buffers the rest of each input.
func (n *Node) finishInputs() {
	n.executeWindow()
	for i := range n.batch.inputs {
		r := &n.batch.inputs[i]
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
		if n.clients.exceedsQueryBuffer(r.client, len(rest)) {
			n.closeOverrun(r.client)
			continue
		}
		n.clients.setPending(r.client, rest)
	}
	clear(n.batch.inputs)
	n.batch.inputs = n.batch.inputs[:0]
}

// executeWindow executes the parsed commands in order, skipping those of held clients.
func (n *Node) executeWindow() {
	n.stopwatch.endGroup() // start timing here
	n.space.Prefetch()
	for i := 0; i < len(n.batch.window); i++ {
		p := &n.batch.window[i]
		r := &n.batch.inputs[p.input]
		// Another client's command may have closed or held this client.
		r.stopped = r.stopped || r.client.waits() || r.client.closed
		if r.stopped || n.mayPostpone(r.client) && n.postpone(r.client, p) {
			r.stopped = true
			continue
		}
		if p.allowsFastPath() && n.allowsFastPath(r.client) {
			if executed := n.executeFast(r, i); executed > 0 {
				i += executed - 1
				continue
			}
		}
		n.execute(r.client, p)
		r.executed = p.end
		r.stopped = r.client.waits() || r.client.closed
	}
	n.stopwatch.endGroup()
	n.space.EndWindow()
	clear(n.batch.window)
	n.batch.window = n.batch.window[:0]
	clear(n.batch.arguments)
	n.batch.arguments = n.batch.arguments[:0]
	if cap(n.batch.arguments) > maxKeptArguments {
		n.batch.arguments = nil
	}
}

// maxKeptArguments bounds the room for arguments that is kept for the next window.
const maxKeptArguments = 16 << 10

// prepare finds a request's command and keys.
func (n *Node) prepare(p *parsed, request []byte) {
	p.spec = n.options.resolve(p.args)
	if p.spec == nil || !p.spec.ArityFits(len(p.args)) {
		p.keys = malformed
		return
	}
	keys, ok := p.spec.KeyPositions(p.args)
	if !ok {
		p.keys = malformed
		return
	}
	n.batch.knownRequests.learn(request, p.spec, keys)
	n.prepareKeys(p, keys)
}

// resolve finds a command's spec, taking rename-command into account.
func (o *Options) resolve(args [][]byte) *command.Spec {
	if names := o.Names; names != nil {
		return names.Resolve(args)
	}
	return command.Resolve(args)
}

// findSlot sets the slot of a command's keys.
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
	if p.keys == oneSlot && n.slots.owned.Contains(p.slot) {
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
		if p.slot = n.batch.slotFinder.Of(p.args[1]); n.slots.owned.Contains(p.slot) {
			n.space.ExpectElement(p.slot, p.args[1], p.args[element])
		}
	}
}
