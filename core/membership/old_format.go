package membership

import (
	"fmt"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// Below Options.LowestFormat a node loads its logs and runs gossip and raft, but proposes nothing except
// topology.LeaveOldFormat. It registers no boot, and so it neither serves, replicates nor deletes stale keys.

// awaitsFormat reports whether the cluster has yet to leave an old format level.
func (n *Node) awaitsFormat() bool { return n.state.Format() < n.options.LowestFormat }

func (n *Node) oldFormatReason() string {
	return fmt.Sprintf("the cluster has format level %d, and this release serves only from level %d on. "+
		"The level rises once a majority of the voters is up and no node runs an earlier release",
		n.state.Format(), n.options.LowestFormat)
}

// logOldFormat says at the start of a boot, or after a join, why the node does not serve yet.
func (n *Node) logOldFormat() {
	if n.awaitsFormat() {
		reason := step.LogField{Name: "reason", Value: n.oldFormatReason()}
		n.at.Log(step.LogEvent{Event: step.OldFormat, Details: []step.LogField{reason}})
	}
}

// proposeAtOldFormat is Propose while the node awaits its format.
func (n *Node) proposeAtOldFormat(change topology.Command, done func(topology.Result, error)) error {
	if _, leaves := change.(topology.LeaveOldFormat); !leaves {
		return errorreply.Error("ERR The configuration cannot change yet: " + n.oldFormatReason())
	}
	// A failed member has not confirmed the change, and may return with its old program.
	var id consensus.ProposalID
	n.options.Random.Fill(id[:])
	return n.submit(id.Unskippable(), change, done)
}
