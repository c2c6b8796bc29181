package core

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/shard"
)

// A node that has its keys on disk must not begin without them, as if it had never had any, nor with those of another node. So its two logs know
// each other: that of the data has an identity, which its ties name, and the records about the node name it too, with a position that it has
// reached:
//
// The position is written once in each life of the node and after each round of the log, and whenever there is something else to write.
//
//	log of the node   node, 7f3a… ──persisted──►                          node, 7f3a…, record 2 …   node, 7f3a…, record 812
//	log of the data                              tie 7f3a… ──persisted──►
//
// Whoever puts a log together on purpose, as to save what is left of a damaged one, ends it with shard.Untied.

// ErrDataLost is the cause of a Stop: the log of the data is not the one that the node has written, or lacks records that were on the disk. Test
// with errors.Is.
var ErrDataLost = errors.New("the node's keys are not there")

// recognize compares the log that was loaded, and ends at a position, with the one that the node knows.
func recognize(d *membership.DataLogID, tie *shard.Tie, last uint64) error {
	switch unnamed := tie.Log == [16]byte{}; {
	case d.ID == [16]byte{}, unnamed && (last > 0 || d.Position == 0):
		return nil
	case last == 0:
		return fmt.Errorf("%w: their log is empty, and record %d was on the disk: its files were deleted, or are in another place", ErrDataLost, d.Position)
	case tie.Log != d.ID:
		return fmt.Errorf("%w: their log is that of another node", ErrDataLost)
	case last < d.Position:
		return fmt.Errorf("%w: their log ends at record %d, and record %d was on the disk: its last files were deleted, or it is an older copy",
			ErrDataLost, last, d.Position)
	}
	return nil
}

// HasHadDataLog reports whether the node has kept its keys on disk when it last ran. It must not begin with others then.
func (n *Node) HasHadDataLog() bool { return n.cluster.DataLog.ID != [16]byte{} }

// nameDataLog sees to it that the two logs know each other. The log of the node comes first, so that a crash in between leaves one that may be
// empty or name nobody.
func (n *Node) nameDataLog() {
	if n.replay != nil || !n.options.DataLog || n.cluster.LogFailure() != nil || n.standsStill() {
		return
	}
	none := [16]byte{}
	switch d := &n.cluster.DataLog; {
	case !n.journal.IsOpen():
		if d.ID != none {
			*d = membership.DataLogID{Cut: d.Cut}
			n.cluster.WriteRecord()
		}
	case d.ID == none:
		if d.ID = n.tie.Log; d.ID == none {
			n.options.Random.Fill(d.ID[:])
		}
		n.cluster.WriteRecord()
	case n.tie.Log != d.ID:
		if n.cluster.Recorded() {
			n.tie.Log = d.ID
			n.writeTie()
		}
	case n.tieAt > n.synced:
	default:
		if d.Position = n.synced; !n.placed {
			n.placed = true
			n.cluster.WriteRecord()
		}
	}
}

// nodePersisted follows the log of the node, which has more records on the disk.
func (n *Node) nodePersisted(position uint64) {
	if n.cluster.Persisted(position) {
		n.nameDataLog()
		n.releaseReplies()
	}
}
