package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
)

// primaryPhase says whether a primary serves, and otherwise what it lacks. doc.go draws the phases.
// Each epoch begins with a new primaryState.
type primaryPhase uint8

const (
	// primaryComparing has restarted in an earlier boot's epoch. Replicas may have entries of that epoch
	// which it has lost, so it sends none. It must not serve even if it seems to be alone, because that
	// boot's proposal to add a member may still commit. It asks the members for their logs (restart.go).
	primaryComparing primaryPhase = iota
	// primaryChoosing is the same, after an operator has told it not to wait for further answers.
	primaryChoosing
	// primaryWaiting waits until its grace period is over and its inherited tail is committed. (R6)
	primaryWaiting
	primaryServing
)

// primaryTransitions lists the phases that may follow each phase within an epoch. firstPhase chooses
// the one with which an epoch begins.
var primaryTransitions = [...][]primaryPhase{
	primaryComparing: {primaryChoosing},
	primaryChoosing:  {primaryChoosing}, // the operator may repeat the command
	primaryWaiting:   {primaryServing},
	primaryServing:   {},
}

var primaryPhaseNames = [...]string{
	primaryComparing: "comparing logs", primaryChoosing: "choosing a log", primaryWaiting: "waiting", primaryServing: "serving",
}

func (p primaryPhase) String() string { return primaryPhaseNames[p] }

// setPrimaryPhase changes the primary's phase.
func (m *Machine) setPrimaryPhase(to primaryPhase) {
	p := m.primary
	m.assert(slices.Contains(primaryTransitions[p.phase], to), "a primary's phase %d may follow %d", uint64(to), uint64(p.phase))
	p.phase = to
}

// firstPhase returns the phase in which this node begins an epoch as the primary. A shard that was
// never replicated has no logs to compare.
func (m *Machine) firstPhase() primaryPhase {
	own, _ := m.shard.InSyncReplica(m.start.Self)
	if m.shard.Revision == 0 || (own.Boot == m.start.Boot && !m.Incomplete()) {
		return primaryWaiting
	}
	return primaryComparing
}

// serveIfReady ends the primary's wait once nothing is left to wait for. (R6)
func (m *Machine) serveIfReady() {
	if p := m.primary; p.phase == primaryWaiting && m.now >= p.from && m.committed >= p.tail {
		m.setPrimaryPhase(primaryServing)
	}
}

// Serves reports whether the node may execute commands. Reads also need the lease: see Leased.
func (m *Machine) Serves() bool { return m.primary != nil && m.primary.phase == primaryServing }

// entitled reports whether this boot may act as the primary of the epoch.
func (p *primaryState) entitled() bool { return p.phase >= primaryWaiting }

// ownsEpoch reports whether the primary's entries get the shard's epoch, and so can be replicated. They
// do not until the shard has had a replica.
func (m *Machine) ownsEpoch() bool { return m.ownsEpochOf(&m.shard) }

// ownsEpochOf is ownsEpoch for Follow, where the primary's state is still that of the previous shard.
func (m *Machine) ownsEpochOf(shard *topology.Shard) bool {
	return m.primary != nil && m.primary.entitled() && shard.Revision > 0
}
