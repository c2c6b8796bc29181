package migration

import "github.com/ember-cluster/ember/core/topology"

// primaries identifies the terms of the primaries at both ends of an open slot. A transfer from an
// earlier term may have been repeated by or to another primary, and clients may have changed its
// keys since. A delayed message of it must not be accepted, even if the same nodes are the
// primaries again.
type primaries struct {
	sourceEpoch, targetEpoch uint64
	// since is the configuration version in which this node first saw both epochs, or 0.
	since uint64
}

// update records the current epochs.
func (p *primaries) update(state *topology.State, openSlot topology.OpenSlot) {
	source, _ := state.Shard(openSlot.Source)
	target, _ := state.Shard(openSlot.Target)
	if p.since == 0 || p.sourceEpoch != source.Epoch || p.targetEpoch != target.Epoch {
		*p = primaries{source.Epoch, target.Epoch, state.Version}
	}
	p.since = min(p.since, state.Version)
}

// predatesPrimaries reports whether a message may have been sent in an earlier term of either end.
func (m *Machine) predatesPrimaries(keys *keysMessage) bool {
	if keys.kind == returning {
		return keys.version < m.sourceOf(keys.slot).primaries.since
	}
	return keys.version < m.targetOf(keys.slot).primaries.since
}
