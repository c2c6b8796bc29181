package shrink

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// faultHosts returns edits that remove a host or peer from a fault that has several.
func faultHosts(script *sim.Script, _ *sim.Report) []Edit {
	var edits []Edit
	remove := func(index int, name string, side func(f *sim.Fault) *[]string) Edit {
		return func(script *sim.Script) {
			names := side(&script.Plan.Faults[index])
			if left := slices.DeleteFunc(slices.Clone(*names), func(other string) bool { return other == name }); len(left) > 0 {
				*names = left
			}
		}
	}
	for i, f := range script.Plan.Faults {
		for _, side := range []func(f *sim.Fault) *[]string{
			func(f *sim.Fault) *[]string { return &f.Hosts }, func(f *sim.Fault) *[]string { return &f.Peers },
		} {
			names := *side(&f)
			if len(names) < 2 {
				continue
			}
			for _, name := range names {
				edits = append(edits, remove(i, name, side))
			}
		}
	}
	return edits
}

// minDuration is the shortest duration to which a fault is reduced.
const minDuration = time.Millisecond

// durations returns edits that shorten faults at either end.
func durations(script *sim.Script, _ *sim.Report) []Edit {
	var edits []Edit
	for i, f := range script.Plan.Faults {
		for part := f.For / 2; part >= minDuration; part /= 2 {
			edits = append(edits, func(script *sim.Script) {
				if f := &script.Plan.Faults[i]; f.For > part {
					f.At, f.For = f.At+f.For-part, part
				}
			})
		}
		for _, shorter := range smaller(int64(f.For)) {
			if time.Duration(shorter) < minDuration {
				continue
			}
			edits = append(edits, func(script *sim.Script) { lower(&script.Plan.Faults[i].For, time.Duration(shorter)) })
		}
	}
	return edits
}

// certain is a probability of 1, in parts per million.
const certain = 1_000_000

// amounts returns edits that weaken faults. A probability is raised to 1 instead, because a fault
// that always strikes is the simplest.
func amounts(script *sim.Script, _ *sim.Report) []Edit {
	var edits []Edit
	for i, f := range script.Plan.Faults {
		if f.Kind.Chance() {
			edits = append(edits, func(script *sim.Script) { script.Plan.Faults[i].Amount = certain })
			continue
		}
		for _, less := range smaller(f.Amount) {
			edits = append(edits, func(script *sim.Script) { lower(&script.Plan.Faults[i].Amount, less) })
		}
	}
	return edits
}

// lower moves *number to a value closer to 0, unless another edit has already moved it further.
func lower[T ~int64](number *T, to T) {
	if to >= 0 && to < *number || to < 0 && to > *number {
		*number = to
	}
}

// smaller returns simpler replacements for number, simplest last: with fewer significant digits,
// then about a half, a tenth, a hundredth and so on.
func smaller(number int64) []int64 {
	candidates := []int64{roundDown(number, 2), roundDown(number, 1), roundDown(number/2, 1)}
	for rest := number / 10; rest != 0; rest /= 10 {
		candidates = append(candidates, roundDown(rest, 1))
	}
	var all []int64
	for _, candidate := range candidates {
		if candidate != 0 && candidate != number && !slices.Contains(all, candidate) {
			all = append(all, candidate)
		}
	}
	return all
}

// roundDown rounds number toward 0 to the given number of significant digits.
func roundDown(number int64, digits int) int64 {
	unit := int64(1)
	for rest := number; rest >= 10 || rest <= -10; rest /= 10 {
		unit *= 10
	}
	for ; digits > 1 && unit > 1; digits-- {
		unit /= 10
	}
	return number / unit * unit
}

// timeUnits are the units to which times are rounded, coarsest last.
var timeUnits = []time.Duration{time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, time.Second}

// times returns edits that round the start times of faults and inputs.
func times(script *sim.Script, _ *sim.Report) []Edit {
	var edits []Edit
	for i, f := range script.Plan.Faults {
		for _, unit := range timeUnits {
			if rounded := f.At.Truncate(unit); rounded != f.At {
				edits = append(edits, func(script *sim.Script) { lower(&script.Plan.Faults[i].At, rounded) })
			}
		}
	}
	for i, in := range script.Plan.Inputs {
		for _, unit := range timeUnits {
			if rounded := in.At.Truncate(unit); rounded != in.At {
				edits = append(edits, func(script *sim.Script) { lower(&script.Plan.Inputs[i].At, rounded) })
			}
		}
	}
	return edits
}

const (
	// maxGapItems is the size of the largest plan whose gaps are shortened. Each such edit moves
	// all later items.
	maxGapItems = 100
	// minGap is the smallest amount by which a gap is shortened.
	minGap = 10 * time.Millisecond
)

// gaps returns edits that shorten the time between consecutive faults and inputs.
func gaps(script *sim.Script, _ *sim.Report) []Edit {
	plan := &script.Plan
	if len(plan.Faults)+len(plan.Inputs) > maxGapItems {
		return nil
	}
	instants := []time.Duration{0}
	for _, f := range plan.Faults {
		instants = append(instants, f.At)
	}
	for _, in := range plan.Inputs {
		instants = append(instants, in.At)
	}
	slices.Sort(instants)
	var edits []Edit
	for i := 1; i < len(instants); i++ {
		// Offer a half, a quarter and so on, so that the accepted edits add up to nearly the
		// largest possible reduction.
		for part := (instants[i] - instants[i-1]) / 2; part > minGap; part /= 2 {
			edits = append(edits, earlier(plan, instants[i], part))
		}
	}
	return edits
}

// earlier returns an edit that moves every item at or after from to an earlier time.
func earlier(plan *sim.Plan, from, by time.Duration) Edit {
	faults, inputs := startingAt(plan, func(at time.Duration) bool { return at >= from })
	return func(script *sim.Script) {
		for _, i := range faults {
			script.Plan.Faults[i].At -= by
		}
		for _, i := range inputs {
			script.Plan.Inputs[i].At -= by
		}
	}
}

// numbers returns edits that round the numbers and durations in settings and hosts. It skips
// default values, because the settings pass would restore them.
func (s *search) numbers(script *sim.Script, _ *sim.Report) []Edit {
	var edits []Edit
	eachValue(script, func(list func(*sim.Script) []sim.Setting, at, number int, name string, value sim.Value) {
		defaultText, _ := s.defaultOf(name, value.Key)
		if text := rounded(value.Text); text != value.Text && value.Text != defaultText {
			edits = append(edits, setValue(list, at, number, text))
		}
	})
	return edits
}

// rounded rounds a number or a duration to one significant digit. It returns other text unchanged.
func rounded(text string) string {
	if whole, err := strconv.ParseInt(text, 10, 64); err == nil {
		return strconv.FormatInt(roundDown(whole, 1), 10)
	}
	span, err := time.ParseDuration(text)
	if err != nil || span == 0 {
		return text
	}
	for _, unit := range []time.Duration{time.Hour, time.Minute, time.Second} {
		if span.Abs() >= unit {
			return (time.Duration(roundDown(int64(span/unit), 1)) * unit).String()
		}
	}
	return time.Duration(roundDown(int64(span), 1)).String()
}
