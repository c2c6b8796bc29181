package search

import "math/bits"

// featureRuns has the runs that produced each feature, as a bit for each run in the order of Add.
type featureRuns struct {
	runs   int
	byName map[string][]uint64
}

func (f *featureRuns) add(features []string) {
	if f.byName == nil {
		f.byName = map[string][]uint64{}
	}
	for _, name := range features {
		set := f.byName[name]
		for len(set) <= f.runs/64 {
			set = append(set, 0)
		}
		set[f.runs/64] |= 1 << (f.runs % 64)
		f.byName[name] = set
	}
	f.runs++
}

// RunsWith returns the number of runs that produced a feature.
func (t *Tally) RunsWith(feature string) (runs int) {
	for _, word := range t.features.byName[feature] {
		runs += bits.OnesCount64(word)
	}
	return runs
}

// NeverMet returns the pairs of the plan's features that no run produced together, although at
// least the expected number of runs would have if the two were independent. Such a pair usually
// shows that a scenario rules the combination out. The pairs are in the order of Plan.Features.
func (t *Tally) NeverMet(expected int) (pairs [][2]string) {
	names := t.Plan.Features
	runs := make([]int64, len(names))
	for i, name := range names {
		runs[i] = int64(t.RunsWith(name))
	}
	least := max(int64(expected)*int64(t.features.runs), 1)
	for i, first := range names {
		for j := i + 1; j < len(names); j++ {
			if runs[i]*runs[j] >= least && !intersect(t.features.byName[first], t.features.byName[names[j]]) {
				pairs = append(pairs, [2]string{first, names[j]})
			}
		}
	}
	return pairs
}

func intersect(a, b []uint64) bool {
	for i := range min(len(a), len(b)) {
		if a[i]&b[i] != 0 {
			return true
		}
	}
	return false
}
