package membership

import (
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// retiredID is the highest raft ID that the node had in one generation of a cluster that it has
// left. If it rejoins, it must not use that ID again, because it has discarded the votes and
// entries that it promised under it.
type retiredID struct {
	cluster    wire.ClusterID
	generation uint64
	id         uint64
}

// maxRetired bounds the number of retired IDs. The oldest is dropped first.
const maxRetired = 16

// retire records a raft ID, replacing any earlier one for the same cluster.
func (n *Node) retire(s retiredID) {
	n.retired = slices.DeleteFunc(slices.Clone(n.retired), func(other retiredID) bool { return other.cluster == s.cluster })
	n.retired = append(n.retired, s)
	n.retired = n.retired[max(0, len(n.retired)-maxRetired):]
}

// retiredIn returns the highest raft ID that the node had in a generation of a cluster, or 0.
func (n *Node) retiredIn(cluster wire.ClusterID, generation uint64) uint64 {
	for _, s := range n.retired {
		if s.cluster == cluster && s.generation == generation {
			return s.id
		}
	}
	return 0
}

// appendRetired appends a count, and for each ID: cluster (16), generation (8), raft ID (8).
func appendRetired(dst []byte, all []retiredID) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(all)))
	for _, s := range all {
		dst = append(dst, s.cluster[:]...)
		dst = wire.AppendUint64(wire.AppendUint64(dst, s.generation), s.id)
	}
	return dst
}

func readRetired(r *wire.Reader) []retiredID {
	var all []retiredID
	for range r.Count(maxRetired, 32) {
		all = append(all, retiredID{cluster: r.ClusterID(), generation: r.Uint64(), id: r.Uint64()})
	}
	return all
}

// hasLeft reports whether the node remembers having voted in a cluster that it has since left.
func (n *Node) hasLeft(cluster wire.ClusterID) bool {
	return slices.ContainsFunc(n.retired, func(s retiredID) bool { return s.cluster == cluster })
}
