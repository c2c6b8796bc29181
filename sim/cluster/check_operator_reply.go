package cluster

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

// Invariant: in a run without faults, a node answers every operator command, and knows its outcome.

// checkAnswered checks that a node answers what it is asked, whatever comes of it, where nothing
// keeps it from that.
func (o *operator) checkAnswered() {
	if c := o.cluster; o.asked && c.faultless() {
		next := o.queue[0]
		c.World.Fail(sim.Violation, "unanswered command", fmt.Sprintf("%s has not answered %q for %v, and nothing has disturbed it",
			c.hosts[next.node].Name(), strings.Join(next.args, " "), operatorTimeout))
	}
}

// checkCertain checks that a change is carried through, or refused for a reason, where nothing
// disturbs that. A node that is to leave the cluster may not learn what became of its own wish.
func (o *operator) checkCertain(text string) {
	c, next := o.cluster, o.queue[0]
	if strings.Contains(text, "outcome is unknown") && c.faultless() && !c.apart[next.node] {
		c.World.Fail(sim.Violation, "unknown outcome", fmt.Sprintf("%s answers %q to %q, and nothing has disturbed it",
			c.hosts[next.node].Name(), text, strings.Join(next.args, " ")))
	}
}
