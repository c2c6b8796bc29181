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

// retiredIDs holds the raft IDs that the node had in clusters that it has left, oldest first.
type retiredIDs []retiredID

// with returns a copy that has s in place of any earlier ID for the same cluster.
func (r retiredIDs) with(s retiredID) retiredIDs {
	r = slices.DeleteFunc(slices.Clone(r), func(other retiredID) bool { return other.cluster == s.cluster })
	r = append(r, s)
	return r[max(0, len(r)-maxRetired):]
}

// highest returns the highest raft ID that the node had in a generation of a cluster, or 0.
func (r retiredIDs) highest(cluster wire.ClusterID, generation uint64) uint64 {
	for _, s := range r {
		if s.cluster == cluster && s.generation == generation {
			return s.id
		}
	}
	return 0
}

// appendRetired appends a count, and for each ID: cluster (16), generation (8), raft ID (8).
func appendRetired(dst []byte, all retiredIDs) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(all)))
	for _, s := range all {
		dst = append(dst, s.cluster[:]...)
		dst = wire.AppendUint64(wire.AppendUint64(dst, s.generation), s.id)
	}
	return dst
}

func readRetired(r *wire.Reader) retiredIDs {
	var all retiredIDs
	for range r.Count(maxRetired, 32) {
		all = append(all, retiredID{cluster: r.ClusterID(), generation: r.Uint64(), id: r.Uint64()})
	}
	return all
}

// hasCluster reports whether the node remembers having voted in a cluster that it has since left.
func (r retiredIDs) hasCluster(cluster wire.ClusterID) bool {
	return slices.ContainsFunc(r, func(s retiredID) bool { return s.cluster == cluster })
}
