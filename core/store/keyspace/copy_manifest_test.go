package keyspace

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
	"pgregory.net/rapid"
)

// resumeMachine repeatedly interrupts and resumes a copy. Manifest pages arrive with a delay.
type resumeMachine struct {
	copyMachine
	manifest *ManifestCursor
	underWay [][]byte
}

func (m *resumeMachine) resume(t *rapid.T) {
	if m.cursor != nil {
		m.cursor.Close()
		m.cursor = nil
	}
	for range rapid.IntRange(0, 6).Draw(t, "unheard") {
		m.change(t)
	}
	if rapid.IntRange(0, 3).Draw(t, "the source has lost changes") == 0 {
		m.source, m.needed = m.needed, m.source
	}
	m.cursor, m.manifest, m.underWay = m.source.Resume(m.slots), m.needed.Manifest(m.slots), nil
	m.cursor.maxWhole = m.whole
}

// step lists some keys, delivers a manifest page, or copies a page.
func (m *resumeMachine) step(t *rapid.T) {
	limit := rapid.SampledFrom([]int{1, 200, 20000}).Draw(t, "limit")
	switch turn := rapid.IntRange(0, 2).Draw(t, "turn"); {
	case turn == 0 && !m.manifest.Done():
		m.underWay = append(m.underWay, m.manifest.Page(nil, limit))
	case turn == 1:
		m.deliver(t)
	default:
		m.copy(t, limit)
	}
}

func (m *resumeMachine) deliver(t rapid.TB) {
	if len(m.underWay) > 0 {
		if err := m.cursor.Compare(m.underWay[0]); err != nil {
			t.Fatal(err)
		}
		m.underWay = m.underWay[1:]
	}
	if len(m.underWay) == 0 && m.manifest.Done() {
		m.cursor.EndManifest()
	}
}

// finish completes the copy, and compares both sides.
func (m *resumeMachine) finish(t rapid.TB) {
	for !m.cursor.Done() {
		if !m.manifest.Done() {
			m.underWay = append(m.underWay, m.manifest.Page(nil, 64<<10))
		}
		m.deliver(t)
		m.copy(t, 64<<10)
	}
	for slot, ok := m.slots.Next(0); ok; slot, ok = m.slots.Next(slot + 1) {
		if m.needed.DigestSlot(slot) != m.source.DigestSlot(slot) {
			t.Fatalf("slot %d:\n%s%s", slot, describeSlot(m.source, slot), describeSlot(m.needed, slot))
		}
	}
	if err := m.needed.Check(); err != nil {
		t.Fatal(err)
	}
}

func TestAResumedCopyAgreesWithItsSource(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &resumeMachine{copyMachine: copyMachine{source: New(rapid.Uint64().Draw(t, "seed")), needed: New(2)}}
		for _, tag := range []string{"a", "b", "c", "without keys"} {
			m.slots.Add(slots.Of([]byte(tag)))
		}
		m.whole = rapid.SampledFrom([]int64{0, 100, maxWhole}).Draw(t, "whole")
		m.resume(t)
		for range rapid.IntRange(1, 5).Draw(t, "attempts") {
			for range rapid.IntRange(0, 60).Draw(t, "steps") {
				switch turn := rapid.IntRange(0, 30).Draw(t, "what"); {
				case turn == 30:
					m.flush(t)
				case turn < 12:
					m.change(t)
				default:
					m.step(t)
				}
			}
			if rapid.Bool().Draw(t, "whole copy") {
				m.finish(t)
			}
			m.resume(t)
		}
		m.finish(t)
	})
}

// Unchanged keys are kept, even in a slot with changes. A value that is too large for a digest is
// copied again.
func TestResumedCopySendsOnlyDifferences(t *testing.T) {
	m := &resumeMachine{copyMachine: copyMachine{source: New(1), needed: New(2), whole: maxWhole}}
	m.slots.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	resume := func() {
		m.cursor, m.manifest = m.source.Resume(m.slots), m.needed.Manifest(m.slots)
		m.finish(t)
		m.cursor.Close()
	}
	for i := range 10_000 {
		m.apply(Mutation{Kind: Set, Key: fmt.Appendf(nil, "{%d}%d", i%100, i), Value: []byte("old")})
	}
	m.apply(Mutation{Kind: Set, Key: []byte("large"), Value: make([]byte, maxListed+1)})
	resume()
	if m.cursor.Kept() != 0 {
		t.Errorf("%d keys are kept of none", m.cursor.Kept())
	}
	m.cursor = nil
	m.apply(Mutation{Kind: Set, Key: []byte("{1}1"), Value: []byte("new")})
	m.apply(Mutation{Kind: ExpireAt, Key: []byte("{2}2"), ExpireAt: 5})
	m.apply(Mutation{Kind: Delete, Key: []byte("{3}3")})
	m.apply(Mutation{Kind: FlushSlot, Slot: slots.Of([]byte("4"))})
	resume()
	if want := 10_000 - 3 - 100; m.cursor.Kept() != want {
		t.Errorf("%d keys are kept, want %d", m.cursor.Kept(), want)
	}
}

// A key that is flushed and then recreated with the same value must be copied again.
func TestFlushInvalidatesManifest(t *testing.T) {
	set := Mutation{Kind: Set, Key: []byte("key"), Value: []byte("value")}
	for _, flush := range []Mutation{{Kind: FlushAll}, {Kind: FlushSlot, Slot: slots.Of(set.Key)}} {
		m := &resumeMachine{copyMachine: copyMachine{source: New(1), needed: New(2), whole: maxWhole}}
		m.slots.Add(slots.Of(set.Key))
		m.apply(set)
		m.needed.Apply(Mutation{Kind: Set, Slot: slots.Of(set.Key), Key: set.Key, Value: set.Value})
		m.cursor, m.manifest = m.source.Resume(m.slots), m.needed.Manifest(m.slots)
		m.underWay = [][]byte{m.manifest.Page(nil, 1000)}
		m.apply(flush)
		m.apply(set)
		m.finish(t)
	}
}

func TestInvalidManifestIsRejected(t *testing.T) {
	entry := func(slot uint16) []byte {
		return wire.AppendUint64(wire.AppendPrefixed(wire.AppendUint16(nil, slot), []byte("key")), 1)
	}
	for name, page := range map[string][]byte{
		"cut short":    entry(5)[:8],
		"another slot": entry(7),
		"no slot":      entry(slots.Count),
		"backwards":    append(entry(6), entry(5)...),
	} {
		var set slots.Set
		set.AddRange(slots.Range{First: 5, Last: 6})
		c := New(1).Resume(set)
		if _, typed := errors.AsType[*wire.Error](c.Compare(page)); !typed || c.Uncompared() > 0 {
			t.Errorf("%s: accepted, want an error", name)
		}
	}
}

// BenchmarkResume resumes a copy of a million keys that the reader already has. Its pages should
// take about as long as BenchmarkCopy's.
func BenchmarkResume(b *testing.B) {
	source, reader := New(1), New(2)
	for i := range 1_000_000 {
		key := fmt.Appendf(nil, "key:%d", i)
		set := Mutation{Kind: Set, Slot: slots.Of(key), Key: key, Value: make([]byte, 64)}
		source.Apply(set)
		reader.Apply(set)
	}
	var all slots.Set
	all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	var listing, comparing time.Duration
	var page []byte
	listed, compared := 0, 0
	for b.Loop() {
		manifest, c := reader.Manifest(all), source.Resume(all)
		for !c.Done() {
			start := time.Now()
			if !c.Starved() && (c.Uncompared() > 64<<10 || manifest.Done()) {
				page = c.Page(page[:0], 64<<10)
				comparing, compared = comparing+time.Since(start), compared+1
				continue
			}
			page = manifest.Page(page[:0], 64<<10)
			listing, listed = listing+time.Since(start), listed+1
			if err := c.Compare(page); err != nil {
				b.Fatal(err)
			}
			if manifest.Done() {
				c.EndManifest()
			}
		}
		c.Close()
	}
	b.ReportMetric(float64(listing.Microseconds())/float64(listed), "us/listed-page")
	b.ReportMetric(float64(comparing.Microseconds())/float64(compared), "us/page")
	b.ReportMetric(float64(compared)/float64(b.N), "pages")
}
