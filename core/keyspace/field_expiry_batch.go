package keyspace

import "github.com/ember-cluster/ember/core/wire"

// manyTimesFrom is the size of an ExpireFields from which setTimes is faster than setTime.
const manyTimesFrom = 64

// setTimes is a fast path for the many fields of a RESTORE or a copy. It takes fields up to the
// first whose time is cleared, and adds them to the expiring fields as an Add would.
func (e *editor) setTimes(fields *wire.Reader) {
	s := &e.space.store
	expiring := editor{space: e.space, kind: SortedSet, large: e.times != 0, meta: meta{root: e.times, members: e.meta.members}}
	batches, begun := fields.Len() >= s.leafBytes, expiring.large
	for fields.Len() > 0 {
		if ahead := *fields; ahead.Uint64() == 0 {
			break
		}
		score := scoreCell(timeScore(int64(fields.Uint64())))
		field := cellOf(fields.Prefixed(maxText))
		if !e.has(&field) {
			continue
		}
		if !begun {
			begun = true
			if !e.large {
				e.enlarge()
			}
			expiring.run = run{store: s, kind: SortedSet, data: make([]byte, 0, 4*manyTimesFrom)}
			expiring.run.clear()
		}
		if batches && expiring.large {
			expiring.setLater(&field, &score)
		} else {
			expiring.setScore(&field, &score)
		}
	}
	expiring.flush()
	if begun && !expiring.large {
		expiring.enlarge()
	}
	e.times, e.meta.members = expiring.meta.root, expiring.meta.members
}
