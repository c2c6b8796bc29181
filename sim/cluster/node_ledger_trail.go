package cluster

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// trail is how far a node's data log had come at each change of its data. So the last record that a restart finds tells which changes the
// node must have, and which none that came later may have left.
//
//	record                       41        42        43
//	ledger  ├────────────────────┼─────────┼─────────┤
//	        base                 stops: ends of Steps
type trail struct {
	// stops are in order. The first one is where the life began: with that record, and without an effect. None: the node had no life.
	stops []waypoint
	// parts are the records, in order, behind which more was to come of what a Step or a script did. A restart leaves them out if the log ends with them.
	parts []uint64
	// before is the trail's ledger of the life before, for disks that lose what they had kept for that long.
	before *ledger
	// committed is how much of the ledger clients may have seen. Deeds are those that nobody has seen yet, while the node makes
	// its clients wait for the log.
	committed int
	deeds     []deed
	// gaps are where the log lacks changes: while it was off, or because a disk has lost what was not durable.
	gaps []gap
	// offAt is the length of the ledger at which the log was turned off last, if hasBeenOff is set.
	offAt      int
	hasBeenOff bool
}

// gap is one behind a record, which the node closes by writing all keys anew. That is done by another record at the latest. If it has not been done, a
// restart finds the data as they were before the gap.
type gap struct{ from, to uint64 }

// waypoint is the end of a Step: the last record that the log was given, and the length of the ledger.
type waypoint struct {
	record  uint64
	effects int
}

// deed is an effect that nobody may have seen the result of: who has done it, and where it ends in the ledger.
type deed struct {
	effects int
	log     *connectionLog // nil: the node itself
	ordinal uint64         // the command's, or the number of the node's own operation
	slot    slots.Slot     // that the command has changed
}

// pass notes the end of a Step.
func (t *trail) pass(record uint64, effects int) {
	if at := len(t.stops) - 1; at < 0 || t.stops[at] != (waypoint{record, effects}) {
		t.stops = append(t.stops, waypoint{record, effects})
	}
}

// wrote notes that the log has a record, and no other one behind it, and whether that ends what a Step or a script has done.
func (t *trail) wrote(record uint64, ends bool) {
	at, _ := slices.BinarySearch(t.parts, record)
	t.parts = t.parts[:at]
	if !ends {
		t.parts = append(t.parts, record)
	}
}

// lastWhole returns the record that a restart goes by which finds a log that ends with this one.
func (t *trail) lastWhole(record uint64) uint64 {
	for {
		if _, isPart := slices.BinarySearch(t.parts, record); !isPart {
			return record
		}
		record--
	}
}

// begin notes that the log goes on behind a record, and that changes are missing there.
func (t *trail) begin(record uint64) { t.gaps = append(t.gaps, gap{record, math.MaxUint64}) }

// off notes that nothing is written from now on.
func (t *trail) off(effects int) { t.offAt, t.hasBeenOff = effects, true }

// wasOff reports whether the log was off at some time since the ledger had this length.
func (t *trail) wasOff(effects int) bool { return t.hasBeenOff && t.offAt >= effects }

// whole notes that the log has all keys by a record.
func (t *trail) whole(record uint64) {
	for i := range t.gaps {
		t.gaps[i].to = min(t.gaps[i].to, record)
	}
}

// found returns the lengths that the ledger may have had when the data were what a restart finds in a log that ends with a record.
func (t *trail) found(record uint64) []waypoint {
	all := slices.Clone(t.ends(record))
	for _, g := range t.gaps {
		if g.from <= record && record <= g.to {
			all = append(all, t.ends(g.from)...)
		}
	}
	return all
}

// ends returns the lengths that the ledger can have had when a record was the last of the log: one, unless a Step has written several
// records. None: the log never came to that record.
func (t *trail) ends(record uint64) []waypoint {
	record = t.lastWhole(record)
	first, found := slices.BinarySearchFunc(t.stops, record, compareRecord)
	switch {
	case found: // what came later without a record is in a later one, if in any
		return t.stops[first : first+1]
	case first == 0 || first == len(t.stops):
		return nil
	}
	from, _ := slices.BinarySearchFunc(t.stops, t.stops[first-1].record, compareRecord)
	return t.stops[from : first+1]
}

func compareRecord(s waypoint, record uint64) int {
	switch {
	case s.record < record:
		return -1
	case s.record > record:
		return 1
	}
	return 0
}

// commit notes that clients may see what the records up to one have changed.
func (t *trail) commit(record uint64) {
	after, _ := slices.BinarySearchFunc(t.stops, t.lastWhole(record)+1, compareRecord)
	if after == 0 {
		return
	}
	first, _ := slices.BinarySearchFunc(t.stops, t.stops[after-1].record, compareRecord)
	t.commitEffects(t.stops[first].effects)
}

// commitEffects notes that clients may see what the first so many bytes of effects have changed.
func (t *trail) commitEffects(effects int) {
	t.committed = max(t.committed, effects)
	seen := 0
	for seen < len(t.deeds) && t.deeds[seen].effects <= t.committed {
		seen++
	}
	t.deeds = t.deeds[seen:]
}

// of returns the ledger of the life in which a record was written, or with which that life began.
func (l *ledger) of(record uint64) *ledger {
	for l != nil && record < l.stops[0].record {
		l = l.before
	}
	return l
}

// did notes an operation of the node itself that nobody may have seen the result of.
func (d *driver) did(number uint64) { d.deed(deed{effects: len(d.ledger.bytes), ordinal: number}) }

// deed notes by whom the effect was that ends there in the ledger, as long as the node has clients wait for the log.
func (d *driver) deed(done deed) {
	if d.data.policy == FsyncAlways {
		d.ledger.deeds = append(d.ledger.deeds, done)
	}
}

// noteData notes how far the node's data log has come with its data.
func (d *driver) noteData() {
	d.ledger.pass(d.data.asked, len(d.ledger.bytes))
	if d.data.policy != FsyncAlways { // nobody waits for the log
		d.ledger.commitEffects(len(d.ledger.bytes))
	}
}

// noteRecord notes before an effect if a record has ended in the midst of the Step: a restart may find the data as they are now.
func (d *driver) noteRecord() {
	if !keepsData(d.data.policy) || d.data.loading || d.data.failure != nil {
		return
	}
	position, ok := d.node.Journal().Whole()
	if stops := d.ledger.stops; ok && position > d.data.asked && (len(stops) == 0 || stops[len(stops)-1].record < position) {
		d.ledger.pass(position, len(d.ledger.bytes))
	}
}
