package datalog

import (
	"bytes"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"pgregory.net/rapid"
)

// logMachine is a node's data, log and disk. A crash truncates the log at any position from the
// last persisted one on.
type logMachine struct {
	seed    uint64
	space   *keyspace.Space
	log     *Log
	rewrite *Rewrite
	now     time.Duration
	// commands counts the executed commands.
	commands uint64
	// disk has the records by position, from first to last.
	disk        map[uint64][]byte
	first, last uint64
	// answers holds the digest that recovery must yield for each end position.
	answers map[uint64]uint64
	// beforeGap is the expected digest while a rewrite with a gap is unfinished, if gap is set.
	gap       bool
	beforeGap uint64
}

func newJournalMachine(seed uint64) *logMachine {
	m := &logMachine{seed: seed, log: &Log{}, disk: map[uint64][]byte{}, first: 1, answers: map[uint64]uint64{0: 0}}
	m.space = keyspace.New(seed)
	m.rewrite = NewRewrite(m.log, m.space)
	m.rewrite.pageBytes = 100
	m.log.SetPartSize(200)
	m.log.Open(0, Numbers{})
	return m
}

// change executes a command in the current step.
func (m *logMachine) change(e keyspace.Mutation) {
	if e.Kind != keyspace.FlushAll {
		e.Slot = slots.Of(e.Key)
	}
	m.space.Apply(e)
	if m.log.IsOpen() {
		m.log.Write(&e)
	}
	m.commands++
}

// endStep ends the current step and advances the clock.
func (m *logMachine) endStep() {
	m.now += 100 * time.Millisecond // a page is always due
	if !m.log.IsOpen() {
		return
	}
	m.log.Seal()
	m.rewrite.Step(m.now, m.commands)
	m.write()
}

// write writes the appended records to the disk.
func (m *logMachine) write() {
	for {
		position, data, ok := m.log.Next()
		if !ok {
			return
		}
		record, _ := DecodeRecord(data)
		m.disk[position], m.last = bytes.Clone(data), position
		if record.Kind == KindRewriteEnd {
			m.gap = false
		}
		switch {
		case m.gap:
			m.answers[position] = m.beforeGap
		case record.GoesOn:
			m.answers[position] = m.answers[position-1]
		default: // a step's other records follow all its mutations
			m.answers[position] = m.space.Digest()
		}
	}
}

// persist makes the records up to a position durable. It releases only some of those that the
// rewrite allows, because storage deletes whole files.
func (m *logMachine) persist(position, stays uint64) {
	if position <= m.log.LastPersisted() {
		return
	}
	m.log.Persisted(position)
	if release, ok := m.rewrite.Persisted(); ok {
		for ; m.first+stays < release; m.first++ {
			delete(m.disk, m.first)
		}
	}
}

// restart crashes the node so that its log ends at a position, and recovers the data.
func (m *logMachine) restart(t rapid.TB, last uint64) {
	m.seed++
	m.space, m.last = keyspace.New(m.seed), last
	maps.DeleteFunc(m.disk, func(position uint64, _ []byte) bool { return position > last })
	replay := NewReplay(m.space)
	for position := m.first; position <= last; position++ {
		if err := replay.Read(position, m.disk[position]); err != nil {
			t.Fatal(err)
		}
	}
	numbers, err := replay.End(last)
	if err != nil {
		t.Fatalf("records %d to %d: %v", m.first, last, err)
	}
	if got := m.space.Digest(); got != m.answers[last] {
		t.Fatalf("records %d to %d give the digest %x, want %x", m.first, last, got, m.answers[last])
	}
	if err := m.space.Check(); err != nil {
		t.Fatal(err)
	}
	m.gap = false
	m.log = &Log{}
	m.log.SetPartSize(200)
	m.log.Open(last, numbers)
	m.rewrite = NewRewrite(m.log, m.space)
	m.rewrite.pageBytes = 100
	m.rewrite.Resume(replay)
	m.write()
}

var journalKeys = rapid.Custom(func(t *rapid.T) []byte {
	return fmt.Appendf(nil, "{%c}%d", 'a'+rapid.IntRange(0, 2).Draw(t, "slot"), rapid.IntRange(0, 9).Draw(t, "name"))
})

// drawMutation draws a mutation that is not idempotent or that recovery could otherwise get wrong.
func (m *logMachine) drawMutation(t *rapid.T) keyspace.Mutation {
	e := keyspace.Mutation{Key: journalKeys.Draw(t, "key")}
	value, found := m.space.Peek(slots.Of(e.Key), e.Key)
	element := fmt.Appendf(nil, "%d", rapid.IntRange(0, 1000).Draw(t, "element"))
	switch rapid.IntRange(0, 8).Draw(t, "effect") {
	case 0:
		e.Kind, e.Value = keyspace.Set, bytes.Repeat(element, rapid.IntRange(0, 50).Draw(t, "times"))
	case 1:
		e.Kind = keyspace.Delete
		if rapid.IntRange(0, 9).Draw(t, "all") == 0 {
			return keyspace.Mutation{Kind: keyspace.FlushAll}
		}
	case 2:
		e.Kind, e.ExpireAt = keyspace.ExpireAt, rapid.Int64Range(1, 1<<40).Draw(t, "expiry")
	case 3:
		e.Kind, e.Value = keyspace.Rename, append(e.Key[:3:3], element[0])
	default:
		switch {
		case !found && rapid.Bool().Draw(t, "string") || value.Type() == keyspace.String:
			e.Kind, e.Value = keyspace.Append, element
		default:
			e.Kind, e.Value = keyspace.Insert, keyspace.AppendElement(nil, element)
			e.Offset = uint32(rapid.IntRange(0, value.Count()).Draw(t, "at"))
		}
	}
	return e
}

// TestRestartsAgree crashes a node at any position from the last persisted one on, also during
// rewrites, and compares the recovered data with the data at that position.
func TestRestartsAgree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newJournalMachine(rapid.Uint64Range(0, 1<<32).Draw(t, "seed"))
		step := func(t *rapid.T) {
			for range rapid.IntRange(1, 5).Draw(t, "steps") {
				for range rapid.IntRange(0, 6).Draw(t, "effects") {
					m.change(m.drawMutation(t))
				}
				m.endStep()
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"step": step, "step 2": step, "step 3": step,
			"rewrite": func(*rapid.T) {
				if m.log.IsOpen() {
					m.rewrite.Begin(m.gap)
					m.write()
				}
			},
			"persist": func(t *rapid.T) {
				if m.log.IsOpen() {
					m.persist(rapid.Uint64Range(m.log.LastPersisted(), m.last).Draw(t, "position"), rapid.Uint64Range(0, 30).Draw(t, "stays"))
				}
			},
			"restart": func(t *rapid.T) {
				if m.log.IsOpen() {
					m.restart(t, rapid.Uint64Range(m.log.LastPersisted(), m.last).Draw(t, "last"))
				}
			},
			"off": func(t *rapid.T) {
				if !m.log.IsOpen() {
					return
				}
				m.rewrite.Abandon()
				m.log.Close()
				if !m.gap {
					m.gap, m.beforeGap = true, m.answers[m.last]
				}
			},
			"on": func(*rapid.T) {
				if !m.log.IsOpen() {
					m.log.Begin(m.last)
					m.rewrite.Begin(true)
					m.write()
				}
			},
		})
	})
}

func TestNothingIsReleasedBeforeARewriteIsPersisted(t *testing.T) {
	m := newJournalMachine(1)
	for i := range 20 {
		m.change(keyspace.Mutation{Kind: keyspace.Set, Key: fmt.Appendf(nil, "%d", i), Value: make([]byte, 50)})
	}
	m.endStep()
	m.rewrite.Begin(false)
	begun := m.log.Last()
	for m.rewrite.cursor != nil {
		m.endStep()
	}
	if m.last < begun+5 {
		t.Fatalf("the rewrite has %d records", m.last-begun+1)
	}
	for position := uint64(1); position <= m.last; position++ {
		m.persist(position, 0)
		if released := m.first > 1; released != (position == m.last) || released && m.first != begun {
			t.Errorf("with records up to %d of %d on the disk, the log begins at %d; the rewrite begins at %d", position, m.last, m.first, begun)
		}
	}
}

// A keyspace of many pages is written as one rewrite and recovered unchanged.
func TestWriteSnapshot(t *testing.T) {
	space, again := keyspace.New(1), keyspace.New(2)
	for i := range 5000 {
		key := fmt.Appendf(nil, "key %d", i)
		space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: make([]byte, 100)})
	}
	replay, last := NewReplay(again), uint64(0)
	if err := WriteSnapshot(space, func(position uint64, record []byte) error {
		last = position
		return replay.Read(position, record)
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := replay.End(last); err != nil || again.Digest() != space.Digest() || last < 10 {
		t.Errorf("%d records recover %d keys: %v", last, again.Len(), err)
	}
}

// Storage deletes whole files, so a log may begin anywhere before its last finished rewrite, even
// inside an aborted rewrite with a gap.
func TestALogMayBeginAnywhereBeforeAFinishedRewrite(t *testing.T) {
	m := newJournalMachine(1)
	for i := range 5 {
		m.change(keyspace.Mutation{Kind: keyspace.Set, Key: fmt.Appendf(nil, "%d", i), Value: make([]byte, 80)})
	}
	m.endStep()
	m.gap, m.beforeGap = true, m.answers[m.last]
	m.log.Begin(m.last)
	m.rewrite.Begin(true)
	m.endStep()
	m.restart(t, m.last)
	m.rewrite.Begin(false)
	begun := m.log.Last()
	for m.rewrite.cursor != nil {
		m.endStep()
	}
	for m.first = 1; m.first <= begun; m.first++ {
		replay := NewReplay(keyspace.New(2))
		for position := m.first; position <= m.last; position++ {
			if err := replay.Read(position, m.disk[position]); err != nil {
				t.Fatalf("from record %d on: %v", m.first, err)
			}
		}
		if _, err := replay.End(m.last); err != nil || replay.space.Digest() != m.space.Digest() {
			t.Errorf("records %d to %d recover %d keys: %v", m.first, m.last, replay.space.Len(), err)
		}
	}
}

// Each mutation of a page repeats the key. With the default sizes, this is a key of 512 MiB.
func TestPageWithALongKeyIsSplitIntoRecords(t *testing.T) {
	m := newJournalMachine(1)
	key := bytes.Repeat([]byte("k"), m.log.partSize*maxEntryParts/2)
	m.change(keyspace.Mutation{Kind: keyspace.Set, Key: key, Value: bytes.Repeat([]byte("v"), 1000), ExpireAt: 1 << 50})
	m.endStep()
	m.rewrite.Begin(false)
	for m.rewrite.cursor != nil {
		m.endStep()
	}
	replay := NewReplay(keyspace.New(2))
	for position := m.rewrite.begun; position <= m.last; position++ {
		if size := len(m.disk[position]); size > m.log.partSize*maxEntryParts {
			t.Errorf("record %d has %d bytes", position, size)
		}
		if err := replay.Read(position, m.disk[position]); err != nil {
			t.Fatal(err)
		}
	}
	if value, _ := replay.space.Peek(slots.Of(key), key); value.Len() != 1000 || value.ExpireAt() != 1<<50 {
		t.Errorf("the replay has a value of %d bytes that expires at %d", value.Len(), value.ExpireAt())
	}
}
