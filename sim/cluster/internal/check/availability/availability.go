// Package availability checks that a cluster serves as well as its timeouts promise: no primary
// changes without a cause, and the first fault stops no shard for longer than it must.
package availability

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Watch subscribes the checks to a run. They do not apply if its settings are a fault themselves.
func Watch(run *facts.Run) {
	if !run.Replicated || hasStandingFault(run) {
		return
	}
	watchPrimaries(run)
	watchFirstFault(run)
}

// hasStandingFault reports whether the network or the disks hinder the nodes throughout a run.
func hasStandingFault(run *facts.Run) bool {
	network := &run.Network
	return run.Hindered || network.Loss > 0 || network.Corrupt > 0 || network.Reorder > 0 || network.Bandwidth > 0
}

// exchangeTime returns how long it takes to send a message, sync it and get the answer. Jitter has
// no upper bound, so it allows three times the mean, and a limit adds up at least six exchanges. A
// sync may have to wait for the running one, at either end.
func exchangeTime(run *facts.Run) time.Duration {
	var slowest time.Duration
	for _, member := range run.Members {
		slowest = max(slowest, member.DiskLatency)
	}
	return 2*(run.Network.Latency+run.Distance+3*run.Network.Jitter) + 4*slowest
}

// isPrompt reports whether a node's timeouts suit the network and the disks. Otherwise the members
// of a shard may rightly find each other too slow.
func isPrompt(n *facts.Node) bool {
	return exchangeTime(n.Run) <= min(n.Options.Replication.Lease, n.Options.Consensus.ElectionTimeout)/3
}

// firstInput returns the time of the first input that matches, or sim.Never.
func firstInput(run *facts.Run, matches func(*sim.Input) bool) time.Duration {
	first := sim.Never
	for i := range run.Plan.Inputs {
		if in := &run.Plan.Inputs[i]; in.At < first && matches(in) {
			first = in.At
		}
	}
	return first
}

// firstFault returns when the first fault begins, or sim.Never. It ignores the one at the index
// except.
func firstFault(run *facts.Run, except int) time.Duration {
	first := sim.Never
	for i := range run.Plan.Faults {
		if i != except {
			first = min(first, run.Plan.Faults[i].At)
		}
	}
	return first
}

// noFault is the index of no fault.
const noFault = -1

func isClient(in *sim.Input) bool   { return strings.HasPrefix(in.Host, "client-") }
func isOperator(in *sim.Input) bool { return strings.HasPrefix(in.Host, "operator-") }

// hasWord reports whether an input has one of some words, in any case.
func hasWord(in *sim.Input, words ...string) bool {
	return slices.ContainsFunc(in.Args, func(arg string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(arg, word) })
	})
}
