package cluster

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: in a run without faults, a node answers every operator command, and knows its outcome.

// checkAnswered is called on a timeout, which is a violation in a run without faults.
func (o *operator) checkAnswered() {
	if c := o.cluster; o.asked && c.faultless() {
		next := o.queue[0]
		c.World.Fail(sim.Violation, "unanswered command", fmt.Sprintf("%s did not answer %q within %v in a run without faults",
			c.hosts[next.node].Name(), strings.Join(next.args, " "), operatorTimeout))
	}
}

// checkOutcomeKnown checks that a change succeeds or is rejected in a run without faults. A node
// that is leaving the cluster may never learn the outcome of its proposal.
func (o *operator) checkOutcomeKnown(text string) {
	c, next := o.cluster, o.queue[0]
	if strings.Contains(text, "outcome is unknown") && c.faultless() && !c.Config.HastyProposals && !c.leaving[next.node] {
		c.World.Fail(sim.Violation, "unknown outcome", fmt.Sprintf("%s replied %q to %q in a run without faults",
			c.hosts[next.node].Name(), text, strings.Join(next.args, " ")))
	}
}
