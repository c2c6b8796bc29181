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
	last := m.log.last()
	if at, ok := m.log.at(m.applied.Number); !ok || at != m.applied {
		return fmt.Errorf("replication: the data are at %v, which the log does not have: %v", m.applied, m)
	}
	if m.committed > last.Number || m.durable > last.Number {
		return fmt.Errorf("replication: the log ends at %v, %d is committed and %d durable", last, m.committed, m.durable)
	}
	o := m.office
	if o == nil {
		return nil
	}
	switch {
	case m.shard.Primary != m.start.Self:
		return fmt.Errorf("replication: %v serves, the primary is %v", m.start.Self, m.shard.Primary)
	case m.applied != last || m.void && m.entitled():
		return fmt.Errorf("replication: the primary has applied %v of %v, void %t", m.applied, last, m.void)
	}
	for _, f := range o.others {
		if f.agrees && (f.kept > f.has || f.has > f.sent || f.sent > last.Number) {
			return fmt.Errorf("replication: member %v keeps %d and has %d, it was sent %d of %v", f.id, f.kept, f.has, f.sent, last)
		}
	}
	return nil
}

// CommittedAt returns the position up to which all effects survive any failover, as far as the node knows. Its epoch is 0 if only this node has been there.
func (m *Machine) CommittedAt() Position {
	at, _ := m.log.at(m.committed)
	return at
}

// Passed reports whether the node has all effects up to a position, and has them from there. Of a position from before the log begins only the number is known.
func (m *Machine) Passed(p Position) bool {
	base := m.log.base
	return !m.void && (p.Number < base.Number || p.Number == base.Number && base.Epoch == 0 || m.log.has(p))
}

// Vouches reports whether this start of the node has what a copy of an earlier one had. (R8)
func (m *Machine) Vouches(copied topology.Copy) bool { return copied.Boot >= m.start.Since }

// String returns the state on one page.
func (m *Machine) String() string {
	var b strings.Builder
	last := m.log.last()
	fmt.Fprintf(&b, "member %s boot %d, whole since %d: epoch %d revision %d, log %v to %v, applied %v, committed %d, kept %d, void %t\n", short(m.start.Self), m.start.Boot,
		m.start.Since, m.shard.Epoch, m.shard.Revision, m.log.base, last, m.applied, m.committed, m.kept(last.Number), m.void)
	o := m.office
	if o == nil {
		r := &m.replica
		fmt.Fprintf(&b, "  replica of %s: aligned %t up to %d, copy %d page %d, quiet for %d beats, yielded %t, proposing itself %t\n", short(m.shard.Primary), r.aligned, r.agreed,
			r.copy, r.pages, r.quiet, r.yielded, r.proposing)
		return b.String()
	}
	fmt.Fprintf(&b, "  primary: serves %t, owns its epoch %t, in sync %s, joining %s, proposing %t, held %t\n", m.Serves(), o.owned, copyNames(m.copies()), copyNames(o.adding),
		o.proposing, m.Held())
	for _, f := range o.others {
		fmt.Fprintf(&b, "  member %s boot %d: located %t, agrees %t, has %d, keeps %d, sent %d, copying %t, lost %t, missed %d\n", short(f.id), f.boot, f.located, f.agrees,
			f.has, f.kept, f.sent, f.out != nil, f.lost, f.missed)
	}
	return b.String()
}

func short(id topology.NodeID) string { return id.String()[:8] }

func copyNames(all []topology.Copy) string {
	words := make([]string, len(all))
	for i, copied := range all {
		words[i] = fmt.Sprintf("%s/%d", short(copied.Node), copied.Boot)
	}
	return "[" + strings.Join(words, " ") + "]"
}
