package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/view"
)

// consensusFact shows the node's raft role.
func (n *Node) consensusFact(f *view.Facts) {
	status := n.Node.Consensus().Status()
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
		f.Detail("raft", text+n.following(status.Leader), view.Plain)
	}
}

// votersFact shows the raft voters: from the node's raft state if it is a member of the group, and
// otherwise from its configuration.
func (n *Node) votersFact(f *view.Facts) {
	status := n.Node.Consensus().Status()
	voters, tone := status.Voters, view.Plain
	if len(voters) == 0 {
		voters = n.Node.State().Voters()
	}
	text := n.namesOf(voters)
	if len(status.Outgoing) > 0 {
		text += ", replacing " + n.namesOf(status.Outgoing)
		tone = view.Worried
	}
	if len(status.Learners) > 0 {
		text += ", learners: " + n.namesOf(status.Learners)
	}
	f.Detail("voters", text, tone)
}

func (n *Node) following(leader wire.NodeID) string {
	if leader == (wire.NodeID{}) {
		return ", no leader"
	}
	return ", follows " + n.Milestones.Run.NameOf(leader)
}

func (n *Node) namesOf(ids []wire.NodeID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = n.Milestones.Run.NameOf(id)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}
