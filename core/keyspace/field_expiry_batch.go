package keyspace

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// manyTimesFrom is the size of a mutation from which the functions of this file are faster than
// setTime.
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

// removeTimedFields is a fast path for the many fields that expire together, in a hash whose times
// have a member index. Those fields are adjacent among the times, so it edits each leaf of these
// once. In the other two trees they are scattered, so it overlaps their cache misses. It stops when
// no field has a time any more.
func (e *editor) removeTimedFields(fields *wire.Reader) {
	s := &e.space.store
	s.lastLookup.ref = noReference
	var expiring editor
	e.openTimes(&expiring)
	var window [windowKeys]cell
	var hashes [windowKeys]uint64
	var at elementPos
	for fields.Len() > 0 && expiring.meta.members != 0 {
		count := 0
		for ; count < len(window) && fields.Len() > 0; count++ {
			window[count].set(fields.Prefixed(maxText))
			hashes[count] = s.hashCell(&window[count])
		}
		s.fetchFields(hashes[:count], e.meta.root, expiring.meta.members)
		for i := 0; i < count && e.meta.count > 0; i++ {
			field := &window[i]
			if at.search(s, Hash, e.meta.root, field, hashes[i]); !at.found {
				continue
			}
			e.removeRow(&at)
			if expiring.meta.members != 0 {
				at.search(s, SortedSet, expiring.meta.members, field, hashes[i])
				expiring.removeMember(&at, field, true)
			}
		}
	}
	e.closeTimes(&expiring)
}
