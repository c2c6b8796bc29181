package shrink

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// A long run is costly, and a change early in it alters all that follows, so removing single items
// mostly wastes runs. The search first looks for a stretch of time that fails on its own, because
// short runs are cheap enough to try many.

// longPlan is the number of faults and inputs from which a plan is first cut by time.
const longPlan = 100

func isLong(script *sim.Script) bool {
	return len(script.Plan.Faults)+len(script.Plan.Inputs) >= longPlan
}

// cutDown removes large parts of a long plan, until it is short or none of them can go. Each removal
// changes the run, so one that has failed before gets another chance.
func (s *search) cutDown() {
	const parts = 8 // a run is too costly for a smaller gain
	passes := []Reduction{{"episodes", episodes}, {"faults", s.faults}, {"hosts", hosts}, {"inputs", inputs}}
	for found := true; found; {
		found = isLong(&s.best) && s.cutStretches()
		for _, pass := range passes {
			if !isLong(&s.best) || s.stopped() {
				return
			}
			s.begin(pass.Name)
			edits := pass.Edits(&s.best, &s.report)
			found = s.reduce(edits, max(len(edits)/parts, 1)) || found
		}
	}
}

// episodes returns an edit for the inputs of each host, because one of them is often pointless without
// the others.
func episodes(script *sim.Script, _ *sim.Report) []Edit {
	return Groups(script, func(in sim.Input) []string { return []string{in.Host} })
}

// A stretch is the time from one instant up to another.
type stretch struct{ from, to time.Duration }

// hasManyFaults reports whether the best run is still too hard to read.
func (s *search) hasManyFaults() bool {
	const many = 10
	return len(s.faults(&s.best, nil)) >= many
}

// cutStretches removes stretches of time from a large plan, and reports whether it has removed any.
func (s *search) cutStretches() (found bool) {
	for isLong(&s.best) || s.hasManyFaults() {
		s.begin("stretches of time")
		base, cuts := s.best, candidateCuts(&s.best.Plan, s.report.VirtualTime)
		if s.first(len(cuts), func(i int) sim.Script { return s.without(&base, cuts[i]) }) < 0 {
			break
		}
		found = true
	}
	return found
}

// candidateCuts returns lists of stretches to remove, each latest first. Of each kind, the lists
// that leave the least come first.
func candidateCuts(plan *sim.Plan, failure time.Duration) (cuts [][]stretch) {
	var end time.Duration
	for _, f := range plan.Faults {
		end = max(end, f.At)
	}
	for _, in := range plan.Inputs {
		end = max(end, in.At)
	}
	const finest = 16
	part := (min(end, failure) / finest).Truncate(time.Millisecond)
	if part < minGap {
		return nil
	}
	// A smaller run may fail a little later.
	tail := stretch{sim.Never, sim.Never}
	if end > failure+2*part {
		tail.from = failure + part
	}
	// If the failure shows only after the plan, its cause can be anywhere. A beginning of the plan
	// needs no luck to fail again, because its run is the same up to the cut.
	showsLate := failure > end
	for width := part; width <= 8*part && showsLate; width *= 2 {
		cuts = append(cuts, []stretch{{width, sim.Never}})
	}
	end = min(end, failure)
	// The length of the start-up shifts the rest against the hosts' timers, so each gives the failure
	// another chance.
	for _, width := range []time.Duration{part, 2 * part, 4 * part, 8 * part} {
		for _, startUp := range []time.Duration{part / 2, part} {
			cuts = append(cuts, []stretch{tail, {startUp, end - width}})
		}
	}
	for width := 2 * part; width <= 8*part && showsLate; width *= 2 {
		for from := finest*part - width - width/2; from > 0; from -= width / 2 {
			cuts = append(cuts, []stretch{{from + width, sim.Never}, {min(part/2, from), from}})
		}
	}
	for from := time.Duration(0); from < 12*part; from += 4 * part {
		cuts = append(cuts, []stretch{tail, {from, from + 4*part}})
	}
	return append(cuts, []stretch{tail})
}

// without returns a copy of a Script in which some stretches take no time. A fault that reaches into
// one becomes shorter.
func (s *search) without(base *sim.Script, cuts []stretch) sim.Script {
	script := base.Clone()
	plan := &script.Plan
	for _, cut := range cuts {
		contains := func(at time.Duration) bool { return cut.from <= at && at < cut.to }
		move := func(at time.Duration) time.Duration { return at - (min(max(at, cut.from), cut.to) - cut.from) }
		plan.Inputs = slices.DeleteFunc(plan.Inputs, func(in sim.Input) bool { return contains(in.At) })
		plan.Faults = slices.DeleteFunc(plan.Faults, func(f sim.Fault) bool { return contains(f.At) && f.At+f.For <= cut.to })
		for i, in := range plan.Inputs {
			plan.Inputs[i].At = move(in.At)
		}
		for i, f := range plan.Faults {
			plan.Faults[i].At, plan.Faults[i].For = move(f.At), move(f.At+f.For)-move(f.At)
		}
		if s.options.Retime != nil {
			s.options.Retime(&script, move)
		}
	}
	return script
}
