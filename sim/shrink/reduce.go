package shrink

import (
	"crypto/sha256"
	"math"
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// An Edit makes a Script smaller or simpler, in place. It may change items, or mark them as removed
// with [RemoveFault], [RemoveInput] or [RemoveHost]. It must not change their indexes, because
// other edits are applied to the same Script.
type Edit func(script *sim.Script)

// A Reduction is a pass: a set of edits, any subset of which can be applied. So that the search
// terminates, no sequence of edits may lead back to an earlier Script.
type Reduction struct {
	// Name is reported in Progress.Pass.
	Name string
	// Edits returns the possible edits of Script, given the report of its run. It must not retain
	// or modify its arguments.
	Edits func(script *sim.Script, report *sim.Report) []Edit
}

// RemoveFault marks a fault as removed.
func RemoveFault(script *sim.Script, index int) { script.Plan.Faults[index] = sim.Fault{} }

// RemoveInput marks an input as removed.
func RemoveInput(script *sim.Script, index int) { script.Plan.Inputs[index] = sim.Input{} }

// RemoveHost marks a host as removed, along with its inputs and the faults that cannot exist
// without it.
func RemoveHost(script *sim.Script, index int) {
	name := script.Hosts[index].Name
	script.Hosts[index] = sim.Setting{}
	is := func(other string) bool { return other == name }
	for i := range script.Plan.Inputs {
		if script.Plan.Inputs[i].Host == name {
			RemoveInput(script, i)
		}
	}
	for i := range script.Plan.Faults {
		f := &script.Plan.Faults[i]
		hadPeers := len(f.Peers) > 0
		f.Hosts = slices.DeleteFunc(slices.Clone(f.Hosts), is)
		f.Peers = slices.DeleteFunc(slices.Clone(f.Peers), is)
		if len(f.Hosts) == 0 || hadPeers && len(f.Peers) == 0 {
			RemoveFault(script, i)
		}
	}
}

// edited returns a copy of base with the edits applied and the removed items deleted.
func edited(base *sim.Script, edits []Edit) sim.Script {
	script := base.Clone()
	for _, edit := range edits {
		edit(&script)
	}
	plan := &script.Plan
	plan.Faults = slices.DeleteFunc(plan.Faults, func(f sim.Fault) bool { return f.Kind == 0 })
	plan.Inputs = slices.DeleteFunc(plan.Inputs, func(in sim.Input) bool { return in.Host == "" })
	script.Hosts = slices.DeleteFunc(script.Hosts, func(host sim.Setting) bool { return host.Name == "" })
	return script
}

// reduce applies as many of the edits as preserve the failure, and reports whether it applied any.
// It tries all of them at once, then chunks of half the size, and so on down to the smallest size.
func (s *search) reduce(edits []Edit, smallest int) bool {
	base := s.best
	var applied []Edit
	left := edits
	for size := len(edits); size >= smallest; size /= 2 {
		for at := 0; at < len(left) && !s.stopped(); {
			chunk := func(i int) (from, to int) { return at + i*size, min(at+(i+1)*size, len(left)) }
			found := s.first((len(left)-at+size-1)/size, func(i int) sim.Script {
				from, to := chunk(i)
				return edited(&base, append(slices.Clip(applied), left[from:to]...))
			})
			if found < 0 {
				break
			}
			from, to := chunk(found)
			applied = append(applied, left[from:to]...)
			left = slices.Delete(slices.Clone(left), from, to)
			at = from
		}
	}
	return len(applied) > 0
}

// trial is the result of running one candidate.
type trial struct {
	script sim.Script
	report sim.Report
	digest [sha256.Size]byte
	ran    bool
	same   bool // it fails in the same way as the original
}

// first runs n candidates and adopts the first that fails in the same way. It returns that
// candidate's index, or -1.
func (s *search) first(n int, candidate func(i int) sim.Script) int {
	for from := 0; from < n && !s.stopped(); {
		count := min(n-from, s.affordable())
		if found := s.firstOfBatch(count, func(i int) sim.Script { return candidate(from + i) }); found >= 0 {
			return from + found
		}
		from += count
	}
	return -1
}

// affordable returns the number of runs that the rest of the budget probably pays for. The budget
// is charged only between batches, because the order of runs within one depends on the scheduler.
func (s *search) affordable() int {
	if s.options.Budget <= 0 {
		return math.MaxInt
	}
	return 1 + int(min((s.options.Budget-s.spent)/max(s.options.Cost(&s.report), 1), math.MaxInt32-1))
}

// firstOfBatch is first for candidates that may run concurrently.
func (s *search) firstOfBatch(n int, candidate func(i int) sim.Script) int {
	trials := make([]*trial, n)
	found := s.options.First(n, func(i int) bool {
		t := s.try(candidate(i))
		t.same = t.ran && s.options.Same(&s.original, &t.report)
		if !t.same {
			t.script = sim.Script{}
		}
		trials[i] = t
		return t.same
	})
	if found >= 0 { // which of the later candidates have run depends on the scheduler
		trials = trials[:found+1]
	}
	for _, t := range trials {
		if t != nil && t.ran {
			s.runs++
			if s.options.Budget > 0 {
				s.spent += s.options.Cost(&t.report)
			}
			if !t.same {
				s.rejected[t.digest] = true
			}
		}
	}
	if found >= 0 {
		s.best, s.report, s.digest = trials[found].script, trials[found].report, trials[found].digest
		if s.options.Improved != nil {
			s.options.Improved(s.best, &s.report)
		}
	}
	s.progress()
	return found
}

// A candidate is abandoned after eventFactor times the events of the best run, plus minEvents. A
// run that does not fail can take long, and one that fails much later is no improvement.
const (
	eventFactor = 2
	// minEvents is a number of events that takes negligible time.
	minEvents = 10_000
)

// try runs a candidate, unless it equals the best Script or has already been rejected.
func (s *search) try(script sim.Script) *trial {
	t := &trial{script: script, digest: sha256.Sum256([]byte(script.String()))}
	if t.digest == s.digest || s.rejected[t.digest] || s.stopped() {
		return t
	}
	report, err := s.options.Run(script, eventFactor*s.report.Events+minEvents)
	t.ran = true
	if err == nil {
		t.report = report
	}
	return t
}
