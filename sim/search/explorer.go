package search

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/random"
)

// An Explorer chooses the fault mix of each run in a coverage-guided sweep. It mutates mixes that
// produced new coverage: a mark that no run had hit, or a hit count in a new power-of-two bucket.
//
// One run in three uses the seed's own mix and one in three a fresh random mix, so the sweep still
// reaches everything that a plain sweep would.
type Explorer struct {
	kinds  []Kind
	source *random.Stream
	// finds holds the runs that produced new coverage, in order.
	finds []Find
	seen  map[feature]bool
	turn  int
}

// Kind is a kind of fault.
type Kind struct {
	Name string
	// Switchable is set if the kind can be made frequent as well as switched off.
	Switchable bool
}

// A Mix is a list of fault switches in the syntax of --faults, such as "crash=off" or "loss=1s".
// The seed decides for the kinds that it omits.
type Mix []string

// Find is a run that produced new coverage. Marks lists the marks that it was the first to hit.
type Find struct {
	Mix   Mix
	Seed  uint64
	Marks []string
}

// feature is a mark and the bit length of its hit count. Size 0 stands for any count.
type feature struct {
	mark string
	size int
}

// frequencies are the mean intervals with which a kind is switched on.
var frequencies = []string{"300ms", "2s"}

// newExplorer returns an explorer for the given kinds. The seed determines its choices.
func newExplorer(kinds []Kind, seed uint64) *Explorer {
	return &Explorer{kinds: kinds, source: random.Derive(seed, "mixes"), seen: map[feature]bool{}}
}

// Next returns the mix for the next run.
func (e *Explorer) Next() Mix {
	e.turn++
	switch {
	case e.turn%3 == 1 || len(e.kinds) == 0:
		return nil
	case e.turn%3 == 2 || len(e.finds) == 0:
		var mix Mix
		for _, kind := range e.kinds {
			mix = e.decide(mix, kind)
		}
		return mix
	}
	at := len(e.finds) - 1 // prefer recent finds, which are the hardest to reach
	for at > 0 && e.source.IntN(3) == 0 {
		at--
	}
	mix := slices.Clone(e.finds[at].Mix)
	kind := e.kinds[e.source.IntN(len(e.kinds))]
	mix = slices.DeleteFunc(mix, func(choice string) bool { return strings.HasPrefix(choice, kind.Name+"=") })
	return e.decide(mix, kind)
}

// decide adds a random choice for kind to mix: off, frequent, or left to the seed.
func (e *Explorer) decide(mix Mix, kind Kind) Mix {
	switch e.source.IntN(4) {
	case 0, 1:
		return append(mix, kind.Name+"=off")
	case 2:
		if kind.Switchable {
			return append(mix, kind.Name+"="+frequencies[e.source.IntN(len(frequencies))])
		}
	}
	return mix
}

// Learn records the coverage of a run.
func (e *Explorer) Learn(mix Mix, run *Run) {
	found := Find{Mix: mix, Seed: run.Seed}
	isNew := false
	//unordered: each mark counts by itself, and the new ones are sorted
	for mark, hits := range run.Marks {
		size := bits.Len64(hits)
		if !e.seen[feature{mark, 0}] {
			found.Marks = append(found.Marks, mark)
		}
		isNew = isNew || !e.seen[feature{mark, size}]
		e.seen[feature{mark, 0}], e.seen[feature{mark, size}] = true, true
	}
	if isNew {
		slices.Sort(found.Marks)
		e.finds = append(e.finds, found)
	}
}

// Finds returns the runs that were the first to hit some mark, in order.
func (e *Explorer) Finds() []Find {
	return slices.DeleteFunc(slices.Clone(e.finds), func(f Find) bool { return len(f.Marks) == 0 })
}
