package membership

// A backup skips a thousand boot numbers. That gap shows that the node's raft log is old, through
// any number of restarts, until the cluster has committed one of the new numbers. That commit is
// also what readmits the node to raft; see consensus.Machine.SetRestored.

// restoredGap is less than a backup skips, because the node may have learned of later boots of its
// original. It is more than the failed starts of a node that merely reaches no majority.
const restoredGap = 500

const restoredReason = "this node is restored from a backup, and waits for a majority of the voters without itself, or else for all voters"

// detectRestore is called once the node has applied the committed entries of its own raft log.
func (n *Node) detectRestore() {
	known, _ := n.state.Node(n.self)
	n.raft.restored = n.boot >= known.Boot+restoredGap
	n.raft.machine.SetRestored(n.raft.restored)
}

// checkReadmitted is called for each new configuration, which may come with a new raft machine.
func (n *Node) checkReadmitted() {
	if n.raft.restored && n.BootRegistered() {
		n.raft.restored = false
		if n.log.err == nil {
			n.WriteRecord() // raft does not record the commit, so the next boot would find the gap again
		}
	}
	n.raft.machine.SetRestored(n.raft.restored)
}
