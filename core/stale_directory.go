package core

import "errors"

// ErrBootReused is the cause of a Stop: the node is in a replicated shard, and the cluster has
// already seen its boot number, so the directory is an older copy. The node has logged a boot
// number that was never used. The driver should sync the node log and start the node again, which
// then counts its data as possibly incomplete. Test with errors.Is.
var ErrBootReused = errors.New("the directory is an older copy: this node has run since it was made")

// skippedBoots is more boots than a node can have had that the configuration does not show.
const skippedBoots = 1000

// stopForNewBoot logs a boot number that was never used, and stops the node.
func (h copiesHost) stopForNewBoot() {
	n := h.node
	if n.cluster.SkipToBoot > 0 {
		return
	}
	known, _ := n.State().Node(n.ID())
	n.cluster.SkipToBoot = max(known.Boot, n.Boot()) + skippedBoots
	if n.cluster.LogFailure() == nil {
		n.cluster.WriteRecord()
	}
	n.at.Emit(Effect{Kind: Stop, Err: ErrBootReused})
}
