package cluster

import (
	"fmt"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a node sends nothing that a crash would make it forget. Its raft votes, the entries
// that it acknowledges and the identity of its cluster are in the synced part of its log at that
// moment. This treats every such moment as a crash point, without a crash. The node may forget a
// configuration that it only learned from others, because it can learn it again.
//
// Disks that have lost synced data and logs that have failed are exempt.

// durableState is what a node would recover from its node log after a crash.
type durableState struct {
	// memory is the state in the synced records.
	memory core.Memory
	// pending has the unsynced records, oldest first.
	pending []pendingRecord
	// state is the applied configuration that was checked last.
	state *topology.State
	// applied is its index in the raft log, or learnedFromPeers.
	applied uint64
	// onDisk is the configuration that a restart would find now.
	onDisk *topology.State
	// checked is the configuration that checkConfigDurable has last examined. It is reset to nil
	// when onDisk changes, so that the check runs again.
	checked *topology.State
	// unlogged is the configuration that the node applied while its log had failed. It and later
	// versions of its group are exempt until the next sync.
	unlogged *topology.State
}

// learnedFromPeers is higher than any log index.
const learnedFromPeers = math.MaxUint64

type pendingRecord struct {
	position uint64
	bytes    []byte
}

// recovered adds the records found on opening the log.
func (r *durableState) recovered(records [][]byte) error {
	for _, record := range records {
		if err := r.memory.Add(record); err != nil {
			return err
		}
	}
	return nil
}

func (r *durableState) appended(position uint64, record []byte) {
	r.pending = append(r.pending, pendingRecord{position, append([]byte(nil), record...)})
}

// synced adds the pending records up to position.
func (r *durableState) synced(position uint64) error {
	r.unlogged = nil
	for len(r.pending) > 0 && r.pending[0].position <= position {
		if err := r.memory.Add(r.pending[0].bytes); err != nil {
			return err
		}
		r.pending = r.pending[1:]
	}
	kept, err := r.memory.State()
	if kept != r.onDisk {
		// a restart would now find another configuration, so check again
		r.onDisk = kept
		r.checked = nil
	}
	return err
}

// wasEntering reports whether a pending record up to position puts the node in the given cluster.
func (r *durableState) wasEntering(cluster topology.ClusterID, position uint64) bool {
	return slices.ContainsFunc(r.pending, func(p pendingRecord) bool {
		record, err := core.DecodeRecord(p.bytes)
		return err == nil && p.position <= position && record.State.Cluster == cluster
	})
}

// checkPromise checks that the vote or acknowledgment in an outgoing raft message is durable.
func (d *driver) checkPromise(message []byte) error {
	payload, ofGroup := core.GroupMessage(message)
	if !ofGroup || d.diskUnreliable() {
		return nil
	}
	promise, ok := consensus.PromiseOf(payload)
	if !ok {
		return nil
	}
	group := d.durable.memory.Group(d.node.State().Cluster)
	if group == nil || !group.Keeps(promise) {
		return fmt.Errorf("%s sent the raft promise %+v, but its disk has only %v", d.host.Name(), promise, group)
	}
	return nil
}

// checkConfigDurable checks that a crash cannot revert a newly applied configuration. A raft member
// may forget that an entry is committed, but not the entry itself.
func (d *driver) checkConfigDurable() error {
	state := d.node.State()
	if state == d.durable.checked || !d.node.BootDurable() || d.diskUnreliable() {
		return nil
	}
	if d.durable.unlogged != nil && facts.SameGroup(d.durable.unlogged, state) {
		return nil
	}
	d.durable.checked = state
	if state != d.durable.state {
		d.durable.state = state
		d.durable.applied = learnedFromPeers
		if d.node.Decided() {
			d.durable.applied = d.node.Consensus().Applied()
		}
	}
	if group := d.durable.memory.Group(state.Cluster); group != nil && group.Last() >= d.durable.applied {
		return nil
	}
	kept, err := d.durable.memory.State()
	switch {
	case err != nil:
		return err
	case kept == nil:
		return fmt.Errorf("%s is active, but its disk has no configuration", d.host.Name())
	case kept.Cluster == state.Cluster && kept.Generation > state.Generation:
		// The node logs a new generation before it applies it, so a crash reverts nothing.
	case !facts.SameGroup(kept, state):
		return fmt.Errorf("%s has applied version %d.%d of cluster %v, but its disk has version %d.%d of %v",
			d.host.Name(), state.Generation, state.Version, state.Cluster, kept.Generation, kept.Version, kept.Cluster)
	}
	return nil
}

// diskUnreliable reports whether the node's log has failed or its disk has lost synced records.
func (d *driver) diskUnreliable() bool { return d.nodeLog.failure != nil || d.excuses(spec.NodeLog) }
