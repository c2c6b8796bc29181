// Package availability checks that a cluster serves as well as its timeouts promise: no primary
// changes without a cause, and the shards obey the laws of service.
//
// No check applies if the run's settings lose packets, limit the bandwidth or the disks' size,
// or make an exchange last more than a third of the lease or of the election timeout. Under
// appendfsync always, a sync that takes a third of the lease is a cause for another primary. The
// laws of one fault and of a failing machine cover crash, kill, pause, suspend, partition and clog,
// and the first also partition-one-way. The laws skip a run with maxmemory.
//
// Three checks judge the laws, until an operator's first command. Each has a scenario:
//
//	outage           one-fault        each fault that stops or cuts off nodes of a healthy cluster
//	                                  that can do without them
//	recovery         passing-faults   each time at which all faults have ended
//	failing machine  failing-machine  a machine that fails more than three times in a row
//
// The law of two faults compares runs, so TestPairs in sim/scenarios/record checks it.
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
	watchLaws(run)
}

// hasStandingFault reports whether the network or the disks hinder the nodes throughout a run.
func hasStandingFault(run *facts.Run) bool {
	network := &run.Network
	losesPackets := network.Loss > 0 || network.Corrupt > 0
	delaysPackets := network.Reorder > 0 || network.Bandwidth > 0
	return run.Hindered || losesPackets || delaysPackets
}

// isPrompt reports whether a node's timeouts suit the network and the disks. Otherwise the members
// of a shard may rightly find each other too slow.
func isPrompt(n *facts.Node) bool {
	return n.Run.Exchange() <= min(n.Options.Replication.Lease, n.Options.Consensus.ElectionTimeout)/3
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

// firstFault returns when the first fault begins, or sim.Never.
func firstFault(run *facts.Run) time.Duration {
	first := sim.Never
	for i := range run.Plan.Faults {
		first = min(first, run.Plan.Faults[i].At)
	}
	return first
}

// isCommand reports whether an input is a command of an operator or a step of a drill. A fault that
// an operator injects is none, because it joins the plan's faults when it strikes.
func isCommand(in *sim.Input) bool {
	return !strings.HasPrefix(in.Host, "client-") && !slices.Contains(in.Args, "FAULT")
}

// hasWord reports whether an input has one of some words, in any case.
func hasWord(in *sim.Input, words ...string) bool {
	return slices.ContainsFunc(in.Args, func(arg string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(arg, word) })
	})
}
