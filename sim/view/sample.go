package view

import (
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// stateFact is the name of the fact that shows whether a host is up.
const stateFact = "state"

// sample collects the facts that the latest event may have changed: those of its host, or of all
// hosts for an event of the world.
func (r *Recorder) sample() {
	switch {
	case r.world == nil:
	case r.host == nil:
		r.sampleAll()
	default:
		r.sampleHost(r.host)
	}
}

func (r *Recorder) sampleAll() {
	for _, h := range r.world.Hosts() {
		r.sampleHost(h)
	}
}

// sampleHost collects a host's facts and records those that have changed.
func (r *Recorder) sampleHost(h *sim.Host) {
	f, index := &r.facts, r.index(h)
	f.reset()
	f.facts = append(f.facts, fact{name: stateFact, value: stateOf(h)})
	if subject, ok := h.Process().(Subject); ok {
		subject.Facts(f)
	}
	known := &r.states[index]
	for i, fact := range f.facts {
		if i >= len(known.facts) || known.facts[i] != fact {
			r.addFact(index, fact)
		}
	}
	for i := len(f.facts); i < len(known.facts); i++ { // the host is down, so clear its other facts
		r.addFact(index, fact{name: known.facts[i].name, detail: known.facts[i].detail})
	}
	known.facts = append(known.facts[:0], f.facts...)
	if !slices.Equal(known.share, f.share) {
		known.share = f.share
		r.chunk.Shares = append(r.chunk.Shares, share{Time: int64(r.time), Host: index, Ranges: append([]int{}, f.share...)})
	}
	if f.group != "" && f.group != known.group {
		known.group = f.group
		r.chunk.Groups = append(r.chunk.Groups, group{Time: int64(r.time), Host: index, Name: f.group})
	}
	if len(f.milestones) > r.milestones {
		r.chunk.Milestones = append(r.chunk.Milestones, f.milestones[r.milestones:]...)
		r.milestones = len(f.milestones)
	}
}

// stateOf returns the value of stateFact for h.
func stateOf(h *sim.Host) string {
	switch {
	case !h.Up():
		return "down"
	case h.Paused():
		return "paused"
	}
	return "up"
}

func (r *Recorder) addFact(host int, f fact) {
	columns := &r.chunk.Facts
	columns.Time = append(columns.Time, int64(r.time))
	columns.Host = append(columns.Host, host)
	columns.Name = append(columns.Name, r.text(f.name))
	columns.Value = append(columns.Value, r.text(f.value))
	columns.Tone = append(columns.Tone, int(f.tone))
	columns.Detail = append(columns.Detail, f.detail)
}

// takeOperations records the operations that are new or were still pending at the last call.
func (r *Recorder) takeOperations() {
	for _, h := range r.world.Hosts() {
		requester, ok := h.Process().(Requester)
		if !ok {
			continue
		}
		index := r.index(h)
		known := &r.states[index]
		for ; known.operations < requester.Operations(); known.operations++ {
			known.open = append(known.open, known.operations)
		}
		known.open = slices.DeleteFunc(known.open, func(number int) bool {
			op := requester.Operation(number)
			r.addOperation(index, &op)
			return op.Outcome != Pending
		})
	}
}

func (r *Recorder) addOperation(host int, op *Operation) {
	columns := &r.chunk.Operations
	columns.ID = append(columns.ID, op.ID)
	columns.Host = append(columns.Host, host)
	columns.Call = append(columns.Call, int64(op.Call))
	end := int64(-1)
	if op.Outcome != Pending {
		end = int64(op.Return)
	}
	columns.Return = append(columns.Return, end)
	columns.Outcome = append(columns.Outcome, int(op.Outcome))
	columns.Request = append(columns.Request, r.text(op.Request))
	columns.Reply = append(columns.Reply, r.text(op.Reply))
	attempts := make([]int64, 0, 3*len(op.Attempts))
	for _, attempt := range op.Attempts {
		to := -1
		if h := r.world.Host(attempt.To); h != nil {
			to = r.index(h)
		}
		attempts = append(attempts, int64(attempt.At), int64(to), int64(r.text(attempt.Answer)))
	}
	columns.Attempts = append(columns.Attempts, attempts)
}
