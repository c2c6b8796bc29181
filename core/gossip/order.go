package gossip

import "github.com/ember-cluster/ember/core/random"

// probeOrder is SWIM's round-robin target selection (section 4.3): a list that is walked to the end
// and then reshuffled. Two probes of one member are at most 2n-1 periods apart (first in one pass,
// last in the next), so the detection time has a worst-case bound, not just an expected value.
type probeOrder struct {
	// Invariant: list has each member except self once, whatever its health, so a member that
	// recovers keeps its position.
	list []slot
	// at is the index of the next member to probe. Invariant: 0 <= at <= len(list).
	at int
}

// insert adds a new member at a random position. If that is before the cursor, the member waits for
// the next pass and the cursor moves up, so that no member is skipped or probed twice.
func (o *probeOrder) insert(s slot, source *random.Stream) {
	position := source.IntN(len(o.list) + 1)
	o.list = append(o.list, 0)
	copy(o.list[position+1:], o.list[position:])
	o.list[position] = s
	if position < o.at {
		o.at++
	}
}

// filter removes the members for which keep returns false.
func (o *probeOrder) filter(keep func(slot) bool) {
	kept, at := o.list[:0], o.at
	for i, s := range o.list {
		if keep(s) {
			kept = append(kept, s)
		} else if i < o.at {
			at--
		}
	}
	o.list = kept
	o.at = at
}

// next returns the next member for which wanted returns true, or none. It visits each member at
// most twice, and visits n members in one period only if nearly all are dead.
func (o *probeOrder) next(wanted func(slot) bool, source *random.Stream) slot {
	for looked := 0; looked < 2*len(o.list); looked++ {
		if o.at == len(o.list) {
			source.Shuffle(len(o.list), func(i, j int) { o.list[i], o.list[j] = o.list[j], o.list[i] })
			o.at = 0
		}
		s := o.list[o.at]
		o.at++
		if wanted(s) {
			return s
		}
	}
	return none
}
