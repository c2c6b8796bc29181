package batch

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/command"
)

// errNoRoom ends the connection like a protocol error, because the rest of the request is not read.
const errNoRoom command.Error = "OOM the request does not fit in the memory of the container"

// ParseNext adds the next request, or its protocol error, to the window. It returns false if there
// is no complete request.
func (b *Batch) ParseNext(index int) (taken bool, err error) {
	r := &b.Inputs[index]
	for {
		start := len(b.arguments)
		arguments, size, err := r.Client.Parser.AppendNext(b.arguments, r.Buf[r.parsed:])
		if err == nil && size == 0 {
			if r.parsed == len(r.Buf) || b.clients.RequestFits(r.Client, r.Buf[r.parsed:]) {
				return false, nil
			}
			b.clients.LogOverrun(r.Client) // a client that is still sending may miss the error
			err = errNoRoom
		}
		request := r.Buf[r.parsed : r.parsed+size]
		r.parsed += size
		if err == nil {
			b.arguments = arguments
		}
		args := b.arguments[start:len(b.arguments):len(b.arguments)]
		if err == nil && len(args) == 0 {
			continue // a blank line
		}
		b.Window = b.Window[:len(b.Window)+1]
		p := &b.Window[len(b.Window)-1]
		p.Input = index
		p.End = r.parsed
		p.Args = args
		p.Err = err
		if err == nil {
			b.prepare(p, request)
		}
		return true, err
	}
}

// ParseAlike adds one or more requests that begin with the same known prefix to the window. It
// returns false if there is none.
func (b *Batch) ParseAlike(index, most int) bool {
	r := &b.Inputs[index]
	input := r.Buf[r.parsed:]
	k := b.knownRequests.find(input)
	if k == nil {
		return false
	}
	room := max(1, most-len(b.Window))
	if keys := b.space.WindowRoom(); room*k.keys.Count > keys { // saves most divisions
		room = int(uint32(keys)/uint32(k.keys.Count)) + 1
	}
	start := len(b.arguments)
	arguments, count := r.Client.Parser.AppendAlike(&k.Opening, b.arguments, input, b.requestEnds[:room])
	if count == 0 {
		return false
	}
	b.arguments = arguments
	first := len(b.Window)
	b.Window = b.Window[:first+count]
	window := b.Window[first:]
	fill(window, clients.Request{Input: index, End: r.parsed, Spec: k.spec, Keys: clients.OneSlot}, b.requestEnds[:count], arguments[start:])
	r.parsed += b.requestEnds[count-1]
	if b.space.Standalone() {
		element := k.spec.ElementAmong(len(window[0].Args))
		for i := range window {
			b.prepareInDatabase(&window[i], k.keys, element)
		}
		return true
	}
	if k.keys.Count > 1 {
		for i := range window {
			b.prepareKeys(&window[i], k.keys)
		}
		return true
	}
	if element := k.spec.ElementAmong(len(window[0].Args)); element > 0 && b.space.ExpectsElements() {
		b.prepareElements(window, element)
		return true
	}
	b.prepareOnlyKeys(window)
	return true
}

// fill initializes window from the template like. The offsets in ends are relative to like.End, and
// all commands have the same number of arguments.
func fill(window []clients.Request, like clients.Request, ends []int, arguments [][]byte) {
	size := len(arguments)
	if len(window) > 1 { // saves a division
		size /= len(window)
	}
	if size < 1 {
		return
	}
	ends = ends[:len(window)] // saves a bounds check per command
	start := 0
	for i := range window {
		p := &window[i]
		p.Input = like.Input
		p.Spec = like.Spec
		p.Keys = like.Keys
		p.End = like.End + ends[i]
		p.Args = arguments[start : start+size : start+size]
		start += size
	}
}

// prepare finds a request's command and keys.
func (b *Batch) prepare(p *clients.Request, request []byte) {
	p.Spec = b.Resolve(p.Args)
	if p.Spec == nil || !p.Spec.ArityFits(len(p.Args)) {
		p.Keys = clients.Malformed
		return
	}
	keys, ok := p.Spec.KeyPositions(p.Args)
	if !ok {
		p.Keys = clients.Malformed
		return
	}
	b.knownRequests.learn(request, p.Spec, keys)
	if b.space.Standalone() {
		b.prepareInDatabase(p, keys, 0)
		return
	}
	b.prepareKeys(p, keys)
}

// prepareKeys finds the slot of a command's keys, and prefetches them if this node owns it.
func (b *Batch) prepareKeys(p *clients.Request, keys command.KeyRange) {
	p.FindSlot(keys)
	if p.Keys == clients.OneSlot && b.owned.Contains(p.Slot) {
		b.space.Expect(p.Slot, p.Args[keys.First])
		for i := 1; i < keys.Count; i++ {
			b.space.Expect(p.Slot, p.Args[keys.At(i)])
		}
	}
}

// prepareOnlyKeys is prepareKeys for commands with a single key.
func (b *Batch) prepareOnlyKeys(window []clients.Request) {
	for i := range window {
		p := &window[i]
		slot := b.slotFinder.Of(p.Args[1])
		p.Slot = slot
		if b.owned.Contains(slot) {
			b.space.Expect(slot, p.Args[1])
		}
	}
}

// prepareElements is prepareKeys for single-key commands that also name a field or member.
func (b *Batch) prepareElements(window []clients.Request, element int) {
	for i := range window {
		p := &window[i]
		p.Slot = b.slotFinder.Of(p.Args[1])
		if b.owned.Contains(p.Slot) {
			b.space.ExpectElement(p.Slot, p.Args[1], p.Args[element])
		}
	}
}

// Resolve finds a command's spec, taking rename-command into account.
func (b *Batch) Resolve(args [][]byte) *command.Spec {
	if b.names != nil {
		return b.names.Resolve(args)
	}
	return command.Resolve(args)
}
