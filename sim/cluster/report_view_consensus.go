package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/view"
)

// consensusFact shows the node's raft role.
func (d *driver) consensusFact(f *view.Facts) {
	status := d.node.Consensus().Status()
	// an observer looks for the leader only when it needs one
	if status.Role == consensus.Observer {
		f.Detail("raft", "observer", view.Plain)
		return
	}
	text := fmt.Sprintf("term %d, %s", status.Term, strings.ToLower(status.Role.String()))
	switch status.Role {
	case consensus.Leader:
		f.Detail("raft", text, view.Leading)
	case consensus.PreCandidate, consensus.Candidate:
		f.Detail("raft", text, view.Worried)
	default:
		f.Detail("raft", text+d.following(status.Leader), view.Plain)
	}
}

// votersFact shows the raft voters: from the node's raft state if it is a member of the group, and
// otherwise from its configuration.
func (d *driver) votersFact(f *view.Facts) {
	status := d.node.Consensus().Status()
	voters, tone := status.Voters, view.Plain
	if len(voters) == 0 {
		voters = d.node.State().Voters()
	}
	text := d.namesOf(voters)
	if len(status.Outgoing) > 0 {
		text += ", replacing " + d.namesOf(status.Outgoing)
		tone = view.Worried
	}
	if len(status.Learners) > 0 {
		text += ", learners: " + d.namesOf(status.Learners)
	}
	f.Detail("voters", text, tone)
}

func (d *driver) following(leader wire.NodeID) string {
	if leader == (wire.NodeID{}) {
		return ", no leader"
	}
	return ", follows " + d.cluster.hostName(leader)
}

func (d *driver) namesOf(ids []wire.NodeID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = d.cluster.hostName(id)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// hostName returns the name of a node's host.
func (c *Cluster) hostName(id wire.NodeID) string {
	for i, known := range c.env.IDs {
		if known == id {
			return c.env.Hosts[i].Name()
		}
	}
	return id.String()
}
