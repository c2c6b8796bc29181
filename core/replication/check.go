package replication

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
)

// Check verifies the invariants.
func (m *Machine) Check() error {
	if err := m.log.check(); err != nil {
		return err
	}
	return m.CheckStep()
}

// CheckStep is the part of Check that is cheap enough to run after every step. The invariants of
// each follower are in assertFollower.
func (m *Machine) CheckStep() error {
	last := m.log.last()
	if at, ok := m.log.at(m.applied.Number); !ok || at != m.applied {
		return fmt.Errorf("replication: the applied position %v is not in the log: %v", m.applied, m)
	}
	if m.committed > last.Number || m.durable > last.Number {
		return fmt.Errorf("replication: the log ends at %v, %d is committed and %d durable",
			last, m.committed, m.durable)
	}
	p := m.primary
	if p == nil {
		return nil
	}
	switch {
	case m.shard.Primary != m.start.Self:
		return fmt.Errorf("replication: %v serves, the primary is %v", m.start.Self, m.shard.Primary)
	case m.applied != last || (m.Incomplete() && p.entitled()):
		return fmt.Errorf("replication: the primary has applied %v of %v, its data are %v", m.applied, last, m.data)
	}
	if len(p.others) != len(m.shard.Members)-1 {
		return fmt.Errorf("replication: the primary follows %d of %d other members",
			len(p.others), len(m.shard.Members)-1)
	}
	return nil
}

// panicf reports a broken invariant, with the machine's state. An invariant concerns the machine's
// own state alone: no message, file or clock may be able to break it.
func (m *Machine) panicf(format string, args ...any) {
	panic("replication: " + fmt.Sprintf(format, args...) + "\n" + m.String())
}

// Shard returns the node's shard in the last configuration given to Follow. The caller must not
// modify it.
func (m *Machine) Shard() *topology.Shard { return &m.shard }

// commitPosition returns the commit point as a position. Its epoch is 0 if the entry was not
// replicated.
func (m *Machine) commitPosition() Position {
	at, _ := m.log.at(m.committed)
	return at
}

// Passed reports whether the node's history includes a position. For a position before the start of
// the in-memory log, it can compare only the number.
func (m *Machine) Passed(p Position) bool {
	base := m.log.base
	beforeLog := p.Number < base.Number || (p.Number == base.Number && base.Epoch == 0)
	return !m.Incomplete() && (beforeLog || m.log.has(p))
}

// String describes the machine's state in a few lines.
func (m *Machine) String() string {
	var b strings.Builder
	last := m.log.last()
	fmt.Fprintf(&b, "member %s boot %d, intact since %d: epoch %d revision %d, log %v to %v, applied %v, "+
		"committed %d, durable %d, data %v\n", short(m.start.Self), m.start.Boot,
		m.start.Since, m.shard.Epoch, m.shard.Revision, m.log.base, last, m.applied, m.committed, m.stored(last.Number),
		m.data)
	p := m.primary
	if p == nil {
		r := &m.replica
		fmt.Fprintf(&b, "  replica of %s: matched %t up to %d, full sync %d page %d, quiet for %d beats, "+
			"yielded %t, proposing itself %t\n", short(m.shard.Primary), r.matched, r.match,
			r.syncID, r.pages, r.quiet, r.yield != notYielded, r.proposes())
		return b.String()
	}
	fmt.Fprintf(&b, "  primary: %v, handover %v, in sync %s, joining %s, proposing %t, writes paused %t\n",
		p.phase, p.handover.phase, inSyncNames(m.inSyncSet()), inSyncNames(p.adding),
		p.proposing, m.WritesPaused())
	for _, f := range p.others {
		fmt.Fprintf(&b, "  member %s boot %d: %v, matched %t, match %d, durable %d, sent %d, missed %d\n",
			short(f.id), f.boot, f.phase, f.matched, f.match, f.durable, f.sent, f.health.Missed())
	}
	return b.String()
}

func short(id topology.NodeID) string { return id.String()[:8] }

func inSyncNames(all []topology.InSyncReplica) string {
	words := make([]string, len(all))
	for i, listed := range all {
		words[i] = fmt.Sprintf("%s/%d", short(listed.Node), listed.Boot)
	}
	return "[" + strings.Join(words, " ") + "]"
}
