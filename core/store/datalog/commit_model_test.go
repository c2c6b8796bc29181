package datalog

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// modelStep is what has happened to the writes of one step.
type modelStep struct {
	keys []string
	// first and last are the positions of its records, and entry the number of its entry.
	first, last, entry uint64
	// afterGap is set if a restart would ignore the step.
	accepted, synced, acked, afterGap bool
}

// commitModel drives a Log as the store does. It keeps four facts about each step, where the Log
// keeps a few positions.
type commitModel struct {
	log                       Log
	always, needsAcks, failed bool
	steps                     []*modelStep
	// given is the last record that the disk was given, and entries the number of the last entry.
	given, entries uint64
}

// awaits is the commit predicate as the package comment states it.
func (m *commitModel) awaits(s *modelStep) bool {
	stored := s.synced || (!m.always && (s.accepted || !m.failed))
	replicated := s.acked || !m.needsAcks
	return !stored || !replicated || s.afterGap
}

func (m *commitModel) handOut() {
	for position, _, ok := m.log.Next(); ok; position, _, ok = m.log.Next() {
		m.given = position
	}
}

// accept begins any step but the one that reports a failure.
func (m *commitModel) accept(*rapid.T) {
	m.log.Accepted()
	for _, s := range m.steps {
		s.accepted = s.accepted || !m.failed
	}
}

// addStep writes some keys. The step also stands for the earlier writes of the inherited keys.
func (m *commitModel) addStep(t *rapid.T, inherited []string) {
	keys := rapid.SliceOfN(rapid.StringMatching("[a-h]"), 1, 4).Draw(t, "keys")
	s := &modelStep{keys: append(inherited, keys...), first: m.log.Last() + 1, afterGap: m.log.Repairing()}
	for _, key := range keys {
		write(&m.log, key)
	}
	m.log.Unsent()
	m.entries++
	m.log.Sent(m.entries)
	s.last, s.entry = m.log.Last(), m.entries
	m.steps = append(m.steps, s)
	m.handOut()
}

func (m *commitModel) write(t *rapid.T) {
	m.accept(t)
	m.addStep(t, nil)
}

func (m *commitModel) persist(position uint64) {
	m.log.Persisted(position)
	for _, s := range m.steps {
		s.synced = s.last <= position
	}
}

func (m *commitModel) sync(t *rapid.T) {
	if !m.failed {
		m.persist(rapid.Uint64Range(m.log.LastPersisted(), m.given).Draw(t, "position"))
	}
}

func (m *commitModel) ack(t *rapid.T) {
	entry := m.entries - rapid.Uint64Range(0, m.entries).Draw(t, "entries behind")
	m.log.Acked(entry)
	for _, s := range m.steps {
		s.acked = s.acked || s.entry <= entry
	}
}

// failOrReopen makes a working disk fail, and a failed one recover with all persisted records.
func (m *commitModel) failOrReopen(t *rapid.T) {
	if m.failed = !m.failed; m.failed {
		m.log.Fail("no space")
		return
	}
	m.given = rapid.Uint64Range(m.log.LastPersisted(), m.given).Draw(t, "last")
	m.log.Reopen(m.given)
	m.persist(m.given)
	m.handOut()
}

// loseRecords makes a failed disk recover without some records that were written but not synced.
// The store gives the uncommitted steps the position at which the log goes on.
func (m *commitModel) loseRecords(t *rapid.T) {
	if !m.failed || m.always {
		return
	}
	var uncommitted []string
	for _, s := range m.steps {
		if m.awaits(s) {
			uncommitted = append(uncommitted, s.keys...)
		}
	}
	m.given = rapid.Uint64Range(0, m.log.LastPersisted()).Draw(t, "last")
	m.log.BeginRepair(m.given)
	m.failed = false
	m.steps = nil
	m.addStep(t, uncommitted)
}

func (m *commitModel) endRepair(*rapid.T) {
	if m.failed || !m.log.Repairing() {
		return
	}
	m.persist(m.given)
	m.log.EndRepair()
	for _, s := range m.steps {
		s.afterGap = false
	}
}

func (m *commitModel) check(t *rapid.T) {
	if err := m.log.Check(); err != nil {
		t.Fatal(err)
	}
	for _, s := range m.steps {
		want := m.awaits(s)
		for position := s.first; position <= s.last; position++ {
			if m.log.Awaits(position) != want || (position > m.log.Committed()) != want {
				t.Fatalf("record %d of %+v must wait: %t, but %v", position, s, want, &m.log)
			}
		}
		for _, key := range s.keys {
			if until := m.log.LastWrite([]byte(key)); want && until < s.first {
				t.Fatalf("a read of %q waits only for record %d, and shows %+v", key, until, s)
			}
		}
	}
	if waits := slices.ContainsFunc(m.steps, m.awaits); waits != (m.log.Written() > 0) {
		t.Fatalf("a read of all keys waits for record %d, but must wait: %t", m.log.Written(), waits)
	}
}

func TestCommitPredicateAgreesWithItsModel(t *testing.T) {
	for _, always := range []bool{false, true} {
		for _, needsAcks := range []bool{false, true} {
			rapid.Check(t, func(t *rapid.T) {
				m := &commitModel{always: always, needsAcks: needsAcks}
				m.log.SetPartSize(rapid.SampledFrom([]int{1, defaultPartSize}).Draw(t, "part size"))
				m.log.SetAlways(always)
				m.log.Open(0, Numbers{})
				m.log.Replicate(true)
				m.log.SetNeedsAcks(needsAcks)
				t.Repeat(map[string]func(*rapid.T){
					"write": m.write, "accept": m.accept, "sync": m.sync, "ack": m.ack, "fail or reopen": m.failOrReopen,
					"lose records": m.loseRecords, "end repair": m.endRepair, "": m.check,
				})
			})
		}
	}
}
