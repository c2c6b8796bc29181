package placement

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/planner"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// repair is the raft leader's state. None of it matters for safety.
type repair struct {
	// enabled is set if the cluster has a replica count, and leads if this node also is the leader.
	enabled, leads bool
	// busy is set while a change waits for consent or for raft.
	busy bool
	// planAt is when to plan again, and probeAt when to ask for sick replicas.
	planAt, probeAt time.Duration
	// joinPauseEnd is joinPause after the latest node has joined.
	joinPauseEnd time.Duration
	// pins has the nodes that were left alone since the last time that nothing was left to do.
	pins map[topology.NodeID]pin
	// sick are the replicas that are out of sync and have reported that they cannot catch up.
	sick []topology.NodeID
	// migrations are the changes that began a migration, until that has ended.
	migrations []*planner.Change
}

// pin keeps the planner from choosing a node.
type pin struct {
	until, length time.Duration
	reason        string
}

const (
	// shortestPin doubles with each further objection or failed migration, up to longestPin.
	shortestPin, longestPin = time.Second, 5 * time.Minute
	// probeInterval is the time between two questions to a replica that is not in sync.
	probeInterval = 5 * time.Second
	// joinPause is the time after a node has joined in which some changes wait; see awaitsJoins.
	joinPause = time.Second
)

func (m *Manager) repairDeadline() time.Duration {
	if r := &m.repair; r.leads && !r.busy {
		return r.planAt
	}
	return step.Never
}

// advanceRepair plans and begins the next change, if this node is the leader.
func (m *Manager) advanceRepair() {
	r := &m.repair
	if leads := r.enabled && m.cluster.Consensus().Leader() == m.cluster.ID(); leads != r.leads {
		*r = repair{enabled: r.enabled, leads: leads, busy: r.busy, planAt: m.at.Now}
	}
	if m.repairDeadline() > m.at.Now {
		return
	}
	r.migrations = slices.DeleteFunc(r.migrations, m.checkMigration)
	m.probe()
	l := m.layout()
	r.planAt = m.at.Now + retryInterval
	if change := l.Next(); change != nil {
		if m.awaitsJoins(change) {
			r.planAt = m.at.Now + joinPause/10
			return
		}
		m.begin(l.State(), change)
	} else if !l.Waits() && len(r.sick) == 0 && len(r.migrations) == 0 {
		// No timeout can make a change due, so wait for a new configuration or change of health.
		r.planAt = step.Never
		r.pins = nil
	}
}

// awaitsJoins reports whether a change must wait because a node has just joined. More nodes usually
// follow, so a migration would move slots twice and cut their ranges. And a node drops questions
// until it knows that it has joined, which would stop self-repair until they time out.
func (m *Manager) awaitsJoins(change *planner.Change) bool {
	_, migrates := change.Command.(topology.BeginMigration)
	unheard := func(id topology.NodeID) bool { return !m.cluster.HasHeard(id) }
	return m.at.Now < m.repair.joinPauseEnd && (migrates || slices.ContainsFunc(change.Ask, unheard))
}

// begin asks for consent to a change, and then proposes it.
func (m *Manager) begin(state *topology.State, change *planner.Change) {
	r, guarded := &m.repair, state.Guard(change.Command)
	done := func(result topology.Result, err error) {
		r.busy = false
		if err != nil || !result.Changed {
			return
		}
		m.at.Log(step.LogEvent{
			Event: step.RepairCommitted, Details: []step.LogField{{Name: "change", Value: change.Text}},
		})
		if _, migrates := change.Command.(topology.BeginMigration); migrates {
			r.migrations = append(r.migrations, change)
		}
	}
	missing, objected := len(change.Ask)+1, false
	answered := func(id topology.NodeID, objection error) {
		if objection != nil {
			// A primary objects on behalf of its replica.
			if own, _ := state.ShardOf(change.Subject); own.Primary == id {
				id = change.Subject
			}
			objected = true
			r.planAt = m.at.Now
			m.pin(id, change, strings.TrimPrefix(objection.Error(), "ERR "))
		}
		missing--
		if missing > 0 {
			return
		}
		if objected || m.cluster.State() != state || m.cluster.Propose(guarded, done) != nil {
			r.busy = false
		}
	}
	r.busy = true
	for _, id := range change.Ask {
		m.ask(id, guarded, func(objection error) { answered(id, objection) })
	}
	answered(topology.NodeID{}, nil)
}

// ask passes a node's objection to a change, or nil, to done.
func (m *Manager) ask(id topology.NodeID, guarded topology.Batch, done func(error)) {
	if id == m.cluster.ID() {
		done(m.Objection(guarded))
		return
	}
	question := topology.AppendCommand(wire.AppendUvarint(nil, m.cluster.State().Version), guarded)
	m.cluster.SendRequest(id, membership.ObjectionCheck, question, func(_ uint64, err error) { done(err) })
}

// pin makes the planner leave a node alone, for longer each time. It logs an obstacle once it has
// lasted for two attempts, because most end at once.
func (m *Manager) pin(id topology.NodeID, change *planner.Change, reason string) {
	r := &m.repair
	if r.pins == nil {
		r.pins = map[topology.NodeID]pin{}
	}
	p := r.pins[id]
	if p.length > 0 && p.reason != reason {
		p.reason = reason
		m.at.Log(step.LogEvent{
			Event: step.RepairRefused, Node: id,
			Details: []step.LogField{{Name: "change", Value: change.Text}, {Name: "reason", Value: reason}},
		})
	}
	// A cluster with a short replacement delay is meant to react fast, so its pins stay short too.
	p.length = min(max(2*p.length, shortestPin), longestPin, 5*m.settings.ReplacementDelay)
	p.until = m.at.Now + p.length
	r.pins[id] = p
}

// checkMigration reports whether a migration has ended. It delays the next attempt after one that
// has not moved its slots, for example because the target has too little memory.
func (m *Manager) checkMigration(change *planner.Change) (ended bool) {
	move, state := change.Command.(topology.BeginMigration), m.cluster.State()
	if _, running := state.MigrationNamed(move.Name); running {
		return false
	}
	if !move.Slots.Overlaps(state.SlotsOf(move.Target)) {
		m.pin(change.Subject, change, "the migration has failed or was cancelled; see CLUSTER GETSLOTMIGRATIONS at the source")
	}
	return true
}

// probe asks the live replicas that are not in sync whether their disks work. The failure detector
// cannot tell one that never catches up from one that has a lot to copy.
func (m *Manager) probe() {
	r, state := &m.repair, m.cluster.State()
	behind := func(id topology.NodeID) bool {
		shard, member := state.ShardOf(id)
		return member && !slices.Contains(shard.InSync, id) && m.cluster.Health(id) == topology.Alive
	}
	if len(r.sick) > 0 {
		r.sick = slices.DeleteFunc(r.sick, func(id topology.NodeID) bool { return !behind(id) })
		m.recordHealth()
	}
	if m.at.Now < r.probeAt {
		return
	}
	r.probeAt = m.at.Now + probeInterval
	for _, id := range m.cluster.MemberIDs() {
		if !behind(id) {
			continue
		}
		m.ask(id, state.Guard(), func(objection error) {
			was := slices.Contains(r.sick, id)
			r.sick = slices.DeleteFunc(r.sick, func(other topology.NodeID) bool { return other == id })
			if objection == errDiskFailed && r.leads {
				r.sick = append(r.sick, id)
			}
			m.healthChanged = m.healthChanged || was != slices.Contains(r.sick, id)
		})
	}
}
