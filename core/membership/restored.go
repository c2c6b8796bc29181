package membership

import (
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/wire"
)

// A backup skips a thousand boot numbers. That gap shows that the node's raft log is old, through
// any number of restarts, until the cluster has committed a registration that this process has
// proposed. That commit readmits the node to raft; see consensus.Machine.SetRestored.
//
// A configuration with this boot number does not, because the same backup may have run before.

// restoredGap is less than a backup skips, because the node may have learned of later boots of its
// original. It is more than the failed starts of a node that merely reaches no majority.
const restoredGap = 500

const restoredReason = "this node is restored from a backup, and waits for a majority of the voters without itself, or else for all voters"

// skipBoots gives a plain copy the gap that marks a backup. It adds no second gap, because the server
// takes a thousand for an actual backup, and may then refuse to start.
func (n *Node) skipBoots() {
	if known, _ := n.state.Node(n.self); n.boot < known.Boot+restoredGap {
		n.boot += restoredGap
	}
}

// detectRestore is called once the node has applied the committed entries of its own raft log.
func (n *Node) detectRestore() {
	known, _ := n.state.Node(n.self)
	n.raft.restored = n.boot >= known.Boot+restoredGap
	n.raft.machine.SetRestored(n.raft.restored)
}

// awaitsConfigurationOf reports whether a restored node must drop a raft message, because its sender
// has a newer configuration. That may name new voters, and the node would otherwise end its
// abstention without them. It pulls the configuration, and raft repeats the message.
func (n *Node) awaitsConfigurationOf(from wire.NodeID, payload []byte) bool {
	if !n.raft.restored {
		return false
	}
	_, _, betweenMembers := consensus.RaftIDsOf(payload)
	i, known := n.peerVersions.find(from)
	return betweenMembers && known && n.peerVersions.members[i].has.Newer(n.stamp)
}

// keepGap raises the boot number in a restored node's record, if the configuration that the node
// has learned would hide the gap from the next boot.
func (r *Record) keepGap() {
	known, _ := r.State.Node(r.Node)
	r.Boot = max(r.Boot, known.Boot+restoredGap)
}

// readmit is called when a registration of a restored node is committed.
func (n *Node) readmit() {
	n.raft.restored = false
	n.raft.machine.SetRestored(false)
	if n.log.err == nil {
		n.WriteRecord() // raft does not record the commit, so the next boot would find the gap again
	}
}
