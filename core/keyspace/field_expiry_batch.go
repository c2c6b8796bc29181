package keyspace

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// manyTimesFrom is the size of an ExpireFields from which setTimes is faster than setTime.
const manyTimesFrom = 64

// setTimes is a fast path for the many fields of a RESTORE or a copy. It takes fields up to the
// first whose time is cleared, and adds them to the expiring fields as an Add would. It saves a
// fifth to a quarter of the time to load hashes whose fields all expire.
func (e *editor) setTimes(fields *wire.Reader) {
	if !e.large && e.setFirstTimes(fields) {
		return
	}
	s := &e.space.store
	var expiring editor
	batches, begun := fields.Len() >= s.leafBytes, false
	for fields.Len() > 0 {
		before := *fields
		at := int64(fields.Uint64())
		if at == 0 {
			*fields = before
			break
		}
		var field, score cell
		score.code, score.number = encodeScore(timeScore(at))
		field.set(fields.Prefixed(maxText))
		if !e.has(&field) {
			continue
		}
		if !begun {
			begun = true
			e.openTimes(&expiring)
		}
		if batches && expiring.large {
			expiring.setLater(&field, &score)
		} else {
			expiring.setScore(&field, &score)
		}
	}
	if begun {
		expiring.flush()
		e.closeTimes(&expiring)
	}
}

// setFirstTimes is setTimes for a small hash, which has no times yet. It sorts the fields once,
// instead of searching for the place of each. It returns false, and does nothing, unless they are
// few, short, distinct and in the hash, and each gets a time.
func (e *editor) setFirstTimes(fields *wire.Reader) bool {
	s, rest := &e.space.store, *fields
	var seen elementFilter
	var room [fewTimes]keyedRow
	all, rows := run{store: s, kind: SortedSet, data: s.batch.data}, room[:0]
	for rest.Len() > 0 {
		var field, score cell
		score.number = rest.Uint64()
		score.code = integerCode(int64(score.number))
		field.set(rest.Prefixed(maxText))
		fits := len(rows) < len(room) && field.code < codeLongText
		if !fits || score.number == 0 || !seen.add(&field) || !e.has(&field) {
			return false
		}
		from := len(all.data)
		all.data = appendRow(all.data, SortedSet, &field, &score)
		rows = append(rows, keyedRow{key: score.number, from: uint32(from), to: uint32(len(all.data))})
		s.batch.data = all.data[:0]
	}
	slices.SortFunc(rows, func(a, b keyedRow) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return all.compareMembers(a, b)
	})
	var expiring editor
	e.openTimes(&expiring)
	for _, w := range rows {
		expiring.run.data = append(expiring.run.data, all.data[w.from:w.to]...)
	}
	expiring.run.setHead(expiring.run.head() + uint16(len(rows)))
	e.closeTimes(&expiring)
	*fields = rest
	return true
}
