package cluster

import (
	"fmt"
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
		f.Set("consensus", "observer", view.Plain)
		return
	}
	text := fmt.Sprintf("term %d, %s", status.Term, strings.ToLower(status.Role.String()))
	switch status.Role {
	case consensus.Leader:
		f.Set("consensus", text, view.Leading)
	case consensus.PreCandidate, consensus.Candidate:
		f.Set("consensus", text, view.Worried)
	default:
		f.Set("consensus", text+d.following(status.Leader), view.Plain)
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
		text, tone = text+", replacing "+d.namesOf(status.Outgoing), view.Worried
	}
	if len(status.Learners) > 0 {
		text += ", learners: " + d.namesOf(status.Learners)
	}
	f.Set("voters", text, tone)
}

func (d *driver) following(leader wire.NodeID) string {
	if leader == (wire.NodeID{}) {
		return ", no leader"
	}
	return ", follows " + d.nameOf(leader)
}

func (d *driver) namesOf(ids []wire.NodeID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = d.nameOf(id)
	}
	return strings.Join(names, " ")
}

// nameOf returns the name of a node's host.
func (d *driver) nameOf(id wire.NodeID) string {
	for i, known := range d.cluster.ids {
		if known == id {
			return d.cluster.hosts[i].Name()
		}
	}
	return id.String()
}
