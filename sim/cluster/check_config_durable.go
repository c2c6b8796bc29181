package cluster

import (
	"fmt"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: a node sends nothing that a crash would make it forget. Its raft votes, the entries
// that it acknowledges and the identity of its cluster are in the synced part of its log at that
// moment. This treats every such moment as a crash point, without a crash. The node may forget a
// configuration that it only learned from others, because it can learn it again.
//
// Disks that have lost synced data and logs that have failed are exempt.

// recall checks that a node says nothing which a crash would make it forget. What it promises to
// its group (a vote, an entry) and in which cluster it is must be in the durable part of its log at
// that moment. So every such moment is a crash point, and no crash has to strike just then. A
// configuration that others have decided, and told it, is durable there: the node may forget it,
// and learn it again.
//
// Disks that were made to lose what they had promised to keep, and logs that have failed, are
// beyond this.
type recall struct {
	// memory is what the durable records say, pending are those that are not durable, oldest first.
	memory  core.Memory
	pending []pendingRecord
	// state is the configuration in force that was checked last. Applied is how much of the group's
	// log it comes from, or toldByOthers.
	state   *topology.State
	applied uint64
	// kept is the configuration that a start would begin with now.
	kept *topology.State
	// checked is state as long as what is durable has not changed since.
	checked *topology.State
	// unlogged is the configuration that came into force while there was no log, until the next
	// sync is to make it durable, or a later one of its group.
	unlogged *topology.State
}

// toldByOthers is more than a log can have.
const toldByOthers = math.MaxUint64

// sameGroup reports whether two configurations are decided by the same group.
func sameGroup(a, b *topology.State) bool {
	return a.Cluster == b.Cluster && a.Generation == b.Generation
}

type pendingRecord struct {
	position uint64
	bytes    []byte
}

// recovered takes the records that a life of the node begins with.
func (r *recall) recovered(records [][]byte) error {
	for _, record := range records {
		if err := r.memory.Add(record); err != nil {
			return err
		}
	}
	return nil
}

func (r *recall) appended(position uint64, record []byte) {
	r.pending = append(r.pending, pendingRecord{position, append([]byte(nil), record...)})
}

// synced takes the records up to a position, which have become durable.
func (r *recall) synced(position uint64) error {
	r.unlogged = nil
	for len(r.pending) > 0 && r.pending[0].position <= position {
		if err := r.memory.Add(r.pending[0].bytes); err != nil {
			return err
		}
		r.pending = r.pending[1:]
	}
	kept, err := r.memory.State()
	if kept != r.kept {
		r.kept, r.checked = kept, nil // a start would begin with another one: a crash may come now
	}
	return err
}

// wasEntering reports whether one of the records which have not been known to be durable, up to a
// position, has the node in a cluster.
func (r *recall) wasEntering(cluster topology.ClusterID, position uint64) bool {
	return slices.ContainsFunc(r.pending, func(p pendingRecord) bool {
		record, err := core.DecodeRecord(p.bytes)
		return err == nil && p.position <= position && record.State.Cluster == cluster
	})
}

// checkPromise checks the promise that a message of the node makes, if it makes one.
func (d *driver) checkPromise(message []byte) error {
	payload, ofGroup := core.GroupMessage(message)
	if !ofGroup || d.forgetful() {
		return nil
	}
	promise, ok := consensus.PromiseOf(payload)
	if !ok {
		return nil
	}
	group := d.recall.memory.Group(d.node.State().Cluster)
	if group == nil || !group.Keeps(promise) {
		return fmt.Errorf("%s promises %+v, of which its disk has only %v", d.host.Name(), promise, group)
	}
	return nil
}

// checkInForce checks that the configuration in force, once it has changed, is one that a crash
// does not take back. A member of the group may forget for a while that an entry of its log is
// committed, and not the entry.
func (d *driver) checkInForce() error {
	state := d.node.State()
	if state == d.recall.checked || !d.node.Open() || d.forgetful() || d.recall.unlogged != nil && sameGroup(d.recall.unlogged, state) {
		return nil
	}
	d.recall.checked = state
	if state != d.recall.state {
		d.recall.state, d.recall.applied = state, toldByOthers
		if d.node.Decided() {
			d.recall.applied = d.node.Consensus().Applied()
		}
	}
	if group := d.recall.memory.Group(state.Cluster); group != nil && group.Last() >= d.recall.applied {
		return nil
	}
	kept, err := d.recall.memory.State()
	switch {
	case err != nil:
		return err
	case kept == nil:
		return fmt.Errorf("%s speaks, and its disk is empty", d.host.Name())
	case !sameGroup(kept, state):
		return fmt.Errorf("%s has version %d.%d of cluster %v in force, and its disk %d.%d of %v", d.host.Name(),
			state.Generation, state.Version, state.Cluster, kept.Generation, kept.Version, kept.Cluster)
	}
	return nil
}

// forgetful reports whether nothing can be asked of the node's disk.
func (d *driver) forgetful() bool { return d.logFailure != nil || d.cluster.struck(d.index) }
