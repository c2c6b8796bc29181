package goroutines

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/harness"
)

// firstSeeds is the number of seeds, at the start of each harness.SeedBlock, that together have
// every kind of fault of a test. By chance alone, a short sweep would miss several.
const firstSeeds = 8

// A faultSort is a class of the mix, by its index, with one of its points.
type faultSort struct {
	class int
	point string
}

func sortsOf(mix sim.FaultMix) (sorts []faultSort) {
	for i, class := range mix {
		if len(class.Points) == 0 {
			sorts = append(sorts, faultSort{class: i})
		}
		for _, point := range class.Points {
			sorts = append(sorts, faultSort{i, point})
		}
	}
	return sorts
}

func (s faultSort) isIn(mix sim.FaultMix) bool {
	class := mix[s.class]
	return class.On > 0 && class.Every > 0 && (s.point == "" || slices.Contains(class.Points, s.point))
}

// dueClasses returns the classes of which a seed must have a fault, each with at most one point.
// The first seeds take turns, as far as their focus allows.
func (test *Test) dueClasses(seed uint64) (due []sim.FaultClass) {
	position := (seed - 1) % harness.SeedBlock
	if position >= firstSeeds {
		return nil
	}
	var mixes [firstSeeds]sim.FaultMix
	for i := range mixes {
		mixes[i] = test.mix(seed - position + uint64(i))
	}
	whole := test.Faults
	if whole == nil {
		whole = DefaultFaults()
	}
	for n, sort := range sortsOf(whole) {
		if !sort.isIn(mixes[position]) {
			continue
		}
		turn := n % firstSeeds
		for !sort.isIn(mixes[turn]) {
			turn = (turn + 1) % firstSeeds
		}
		class := mixes[position][sort.class]
		if sort.point != "" {
			class.Points = []string{sort.point}
		}
		switch {
		case isPowerLoss(class):
			due = append(due, powerLosses(class)...)
		case turn == int(position):
			due = append(due, class)
		}
	}
	return due
}

func isPowerLoss(class sim.FaultClass) bool {
	return class.Kind == sim.FaultCrash && len(class.Points) == 0
}

// powerLosses returns two classes that are due in each of the first seeds, because a third of all
// power losses undo no change of a directory. They are as plain as the class allows: one that waits
// for a call never strikes if a kill comes first, and a long one keeps the clients from writing.
func powerLosses(class sim.FaultClass) []sim.FaultClass {
	class.Most, class.Longest = class.Least, min(class.Longest, class.Shortest+time.Second)
	second := class
	second.Stream += " second"
	return []sim.FaultClass{class, second}
}

// drawDue returns faults of a due class in random order, of which the seed needs one. It returns
// none if the seed has one already, except for power losses. Only those after the first quarter of
// the run count, when the system has something to lose.
func (test *Test) drawDue(seed uint64, class sim.FaultClass, present []sim.Fault) []sim.Fault {
	from, until := test.Duration/4, test.Duration*3/4
	point := strings.Join(class.Points, "")
	isAlike := func(f sim.Fault) bool { return f.At >= from && f.Kind == class.Kind && f.Point == point }
	if !isPowerLoss(class) && slices.ContainsFunc(present, isAlike) {
		return nil
	}
	class.On, class.Every = random.Million, test.Duration/256
	class.Stream += " due " + class.Kind.String() + point
	faults := test.drawClass(seed, class, from, until)
	random.Derive(seed, class.Stream).Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return faults
}
