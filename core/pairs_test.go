package core

import (
	"flag"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Many bugs need one command and two states of a node, which random runs rarely bring together.
// TestPairsOfStates enumerates them:
//
//	pairs_states_test.go    the states, and the lines that begin and end each
//	pairs_commands_test.go  the cases: each command of the table, on each shape of its keys
//	pairs_run_test.go       builds a pair in a cluster, sends some cases, and ends the states
//	pairs_laws_test.go      judges the run, with pairs_work_test.go and pairs_replay_test.go
//
// At the small size each pair meets a different few of the cases. It meets all at the large size,
// and if -run names it:
//
//	go test ./core -run TestPairsOfStates/migrating/paused-writes
//
// It uses cluster mode and small values, and compares the replies and the keys with those of a
// single node.
//
// If a feature adds a condition under which commands wait, fail or take another path, add it to
// pairStates, whose lines are those of testdata/README.md. The states of a pair begin in the order
// of that table, so put yours before those that would keep it from beginning. The test fails for a
// pair that it cannot build, unless both states have one family, or one excludes the other.
//
// A new command joins without further code. If it takes no keys, it gets made-up arguments. Give it
// better ones in pairs_commands_test.go, and list it there if it disturbs other clients or the
// cluster.
func TestPairsOfStates(t *testing.T) {
	interval := checkInterval
	t.Cleanup(func() { checkInterval = interval })
	checkInterval = math.MaxInt // a run checks its nodes itself, once they are set up
	whole := longtest.Enabled() || strings.Contains(flag.Lookup("test.run").Value.String(), t.Name()+"/")
	names := newTestRunner(t) // resolves the names of nodes, which are the same in every run
	names.start([]string{"shards", "3"})
	cases, number := allCases(names), 0
	for i, first := range pairStates {
		for _, second := range pairStates[i:] {
			if !first.combinesWith(second) {
				continue
			}
			states := slices.Compact([]*pairState{first, second})
			number++
			own := number
			t.Run(first.name+"/"+second.name, func(t *testing.T) {
				t.Parallel()
				batches := batchesOf(cases, states)
				if !whole {
					batches = sampleOf(batches, own)
				}
				for _, batch := range batches {
					for len(batch) > 0 && !t.Failed() {
						batch = runPair(t, states, batch)
					}
				}
			})
		}
	}
}

// batchSize is how many cases share a cluster, which costs as much to build as they cost to run.
const batchSize = 64

// batchesOf groups the cases that can share a cluster. Their keys have the same shape, so that a
// command on all keys finds only expired ones, for example.
func batchesOf(cases []*pairCase, states []*pairState) (batches [][]*pairCase) {
	evictsAll := slices.ContainsFunc(states, func(s *pairState) bool { return s.evictsAll })
	var open []*pairCase
	for i, c := range cases {
		if c.disrupts || (evictsAll && c.needsLiveKey()) {
			batches = append(batches, []*pairCase{c})
		} else {
			open = append(open, c)
		}
		lastOfShape := i+1 == len(cases) || cases[i+1].shape != c.shape
		if len(open) == batchSize || (lastOfShape && len(open) > 0) {
			batches = append(batches, open)
			open = nil
		}
	}
	return batches
}

// sampleSize is how many cases a pair meets at the small size.
const sampleSize = 22

// sampleOf returns the batches for the pair with a number: a part of a shared one, and for every
// eighth pair one of a single case. Successive pairs get successive cases.
func sampleOf(batches [][]*pairCase, number int) [][]*pairCase {
	shared := slices.DeleteFunc(slices.Clone(batches), func(b []*pairCase) bool { return len(b) == 1 })
	single := slices.DeleteFunc(batches, func(b []*pairCase) bool { return len(b) > 1 })
	var parts [][]*pairCase
	for _, batch := range shared {
		parts = slices.AppendSeq(parts, slices.Chunk(batch, sampleSize))
	}
	sample := [][]*pairCase{parts[number%len(parts)]}
	if number%8 == 0 {
		sample = append(sample, single[number/8%len(single)])
	}
	return sample
}
