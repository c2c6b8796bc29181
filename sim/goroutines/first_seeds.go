package goroutines

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// firstSeeds is the number of seeds, at the start of each search.SeedBlock, that together have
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
	position := (seed - 1) % search.SeedBlock
	if position >= firstSeeds {
		return nil
	}
	var mixes [firstSeeds]sim.FaultMix
	for i := range mixes {
		mixes[i] = test.mix(seed - position + uint64(i))
	}
	for n, sort := range sortsOf(test.wholeMix()) {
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
		if turn == int(position) {
			due = append(due, class)
		}
	}
	return due
}

// isCalm reports whether a seed has nothing but power losses, which the very first does if the test's
// faults derive from DefaultFaults. Amid other faults, a host may be down for most of a run, and have
// nothing to lose.
func (test *Test) isCalm(seed uint64) bool {
	isAimed := func(c sim.FaultClass) bool { return c.Stream == aimedStream }
	isPowerLoss := func(c sim.FaultClass) bool { return c.Kind == sim.FaultCrash && c.Stream == "" && c.On > 0 }
	mix := test.wholeMix()
	return seed%search.SeedBlock == 1 && slices.ContainsFunc(mix, isAimed) && slices.ContainsFunc(mix, isPowerLoss)
}

// drawPowerLosses returns the faults of a calm seed. It has several, because a power loss may happen
// to destroy nothing. Every other strikes all hosts, so that replicas cannot make up for a loss.
func (test *Test) drawPowerLosses(seed uint64) (faults []sim.Fault) {
	const rounds = 8
	r := random.Derive(seed, "power losses")
	hosts, part := test.targets(sim.FaultClass{Kind: sim.FaultCrash}), test.Duration/(rounds+1)
	for round := 1; round <= rounds && len(hosts) > 0; round++ {
		at, struck := time.Duration(round)*part+r.Duration(0, part/2), hosts
		if round%2 == 1 {
			struck = []string{hosts[r.IntN(len(hosts))]}
		}
		for _, name := range struck {
			faults = append(faults, sim.Fault{At: at, For: 1 + part/20, Kind: sim.FaultCrash, Hosts: []string{name}})
		}
	}
	return faults
}

// drawDue returns faults of a due class in random order, of which the seed needs one. It returns none
// if the seed has one already. Only those after the first quarter of the run count, when the system
// has something to lose.
func (test *Test) drawDue(seed uint64, class sim.FaultClass, present []sim.Fault) []sim.Fault {
	from, until := test.Duration/4, test.Duration*3/4
	point := strings.Join(class.Points, "")
	isAlike := func(f sim.Fault) bool { return f.At >= from && f.Kind == class.Kind && f.Point == point }
	if slices.ContainsFunc(present, isAlike) {
		return nil
	}
	class.On, class.Every = random.Million, test.Duration/256
	class.Stream += " due " + class.Kind.String() + point
	faults := test.drawClass(seed, class, from, until)
	random.Derive(seed, class.Stream).Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return faults
}
