package keyspace

import "github.com/ember-cluster/ember/core/wire"

// manyTimesFrom is the size of an ExpireFields from which setTimes is faster than setTime.
const manyTimesFrom = 64

// setTimes is a fast path for the many fields of a RESTORE or a copy. It takes fields up to the
// first whose time is cleared, and adds them to the expiring fields as an Add would.
func (e *editor) setTimes(fields *wire.Reader) {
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
