package slotmap

import (
	"iter"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Map gives each slot a value. The zero Map gives every slot the zero value.
type Map[V comparable] struct {
	// runs cover all slots in ascending order, and neighbours differ. It is nil if all values are
	// zero.
	runs []run[V]
}

// run ends at last, and begins after the previous run. Versions of a map share the values.
type run[V comparable] struct {
	last  slots.Slot
	value *V
}

// Patch is a list of new values, for disjoint ranges in ascending order.
type Patch[V comparable] []Change[V]

// Change gives a range of slots a value.
type Change[V comparable] struct {
	slots.Range
	Value V
}

// Add appends a change, or extends the last one. r must follow all ranges of the patch.
func Add[V comparable](p *Patch[V], r slots.Range, value V) {
	if i := len(*p) - 1; i >= 0 && (*p)[i].Last+1 == r.First && (*p)[i].Value == value {
		(*p)[i].Last = r.Last
		return
	}
	*p = append(*p, Change[V]{r, value})
}

// IsZero reports whether all values are zero.
func IsZero[V comparable](m Map[V]) bool { return m.runs == nil }

// Same reports, in constant time, whether m is a copy of other. Equal maps need not be the same.
func Same[V comparable](m, other Map[V]) bool {
	return len(m.runs) == len(other.runs) && (m.runs == nil || &m.runs[0] == &other.runs[0])
}

// At returns a slot's value.
func At[V comparable](m Map[V], slot slots.Slot) (value V) {
	if m.runs == nil {
		return value
	}
	return *m.runs[find(m, slot)].value
}

// find returns the index of the run that contains a slot.
func find[V comparable](m Map[V], slot slots.Slot) int {
	i, _ := slices.BinarySearchFunc(m.runs, slot, func(r run[V], slot slots.Slot) int { return int(r.last) - int(slot) })
	return i
}

// All yields the runs in ascending order.
func All[V comparable](m Map[V]) iter.Seq2[slots.Range, V] {
	return In(m, slots.Range{Last: slots.Count - 1})
}

// In yields the parts of the runs that lie in r, in ascending order.
func In[V comparable](m Map[V], r slots.Range) iter.Seq2[slots.Range, V] {
	return func(yield func(slots.Range, V) bool) {
		if m.runs == nil {
			var zero V
			yield(r, zero)
			return
		}
		for i, first := find(m, r.First), r.First; first <= r.Last; i++ {
			last := min(m.runs[i].last, r.Last)
			if !yield(slots.Range{First: first, Last: last}, *m.runs[i].value) {
				return
			}
			first = last + 1
		}
	}
}

// Update returns a map in which change has edited the values of the slots in set.
func Update[V comparable](m Map[V], set slots.Set, change func(*V)) Map[V] {
	var patch Patch[V]
	for _, r := range set.Ranges() {
		for part, before := range In(m, r) {
			value := before
			change(&value)
			if value != before {
				Add(&patch, part, value)
			}
		}
	}
	return With(m, patch)
}

// With returns a map with the patch applied.
func With[V comparable](m Map[V], patch Patch[V]) Map[V] {
	if len(patch) == 0 {
		return m
	}
	var zero V
	old := m.runs
	if old == nil {
		old = []run[V]{{slots.Count - 1, &zero}}
	}
	runs := make([]run[V], 0, len(old)+2*len(patch))
	for first := slots.Slot(0); first < slots.Count; first = runs[len(runs)-1].last + 1 {
		for old[0].last < first {
			old = old[1:]
		}
		next := old[0]
		switch {
		case len(patch) == 0:
		case patch[0].First == first:
			value := patch[0].Value
			next = run[V]{patch[0].Last, &value}
			patch = patch[1:]
		default:
			next.last = min(next.last, patch[0].First-1)
		}
		if i := len(runs) - 1; i >= 0 && *runs[i].value == *next.value {
			runs[i].last = next.last
		} else {
			runs = append(runs, next)
		}
	}
	if len(runs) == 1 && *runs[0].value == zero {
		return Map[V]{}
	}
	return Map[V]{runs}
}

// Diff returns the shortest patch that turns base into m.
func Diff[V comparable](m, base Map[V]) (patch Patch[V]) {
	if Same(m, base) {
		return nil
	}
	if IsZero(base) {
		patch = make(Patch[V], 0, len(m.runs))
	}
	for r, value := range All(m) {
		for part, before := range In(base, r) {
			if value != before {
				Add(&patch, part, value)
			}
		}
	}
	return patch
}

// AppendPatch appends the binary form: the number of changes, and for each the number of slots that
// it skips, its length minus one, and the value. Numbers are uvarints.
func AppendPatch[V comparable](p *Patch[V], dst []byte, appendValue func([]byte, V) []byte) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(*p)))
	next := slots.Slot(0)
	for _, c := range *p {
		dst = wire.AppendUvarint(wire.AppendUvarint(dst, uint64(c.First-next)), uint64(c.Last-c.First))
		dst = appendValue(dst, c.Value)
		next = c.Last + 1
	}
	return dst
}

// ReadPatch is the inverse of AppendPatch. It returns nil if the reader fails.
func ReadPatch[V comparable](r *wire.Reader, readValue func() V) (patch Patch[V]) {
	next := uint64(0)
	for range r.Count(slots.Count, 2) {
		skipped, more := r.Uvarint(), r.Uvarint()
		if max(skipped, more) >= slots.Count || next+skipped+more >= slots.Count {
			r.Fail(wire.Malformed)
		}
		change := Change[V]{slots.Range{First: slots.Slot(next + skipped), Last: slots.Slot(next + skipped + more)}, readValue()}
		if r.Err() != nil {
			return nil
		}
		patch = append(patch, change)
		next = uint64(change.Last) + 1
	}
	return patch
}

// AppendEpoch appends an epoch's generation and number as uvarints.
func AppendEpoch(dst []byte, e slots.Epoch) []byte {
	return wire.AppendUvarint(wire.AppendUvarint(dst, e.Generation), e.Number)
}

// ReadEpoch is the inverse of AppendEpoch.
func ReadEpoch(r *wire.Reader) slots.Epoch {
	return slots.Epoch{Generation: r.Uvarint(), Number: r.Uvarint()}
}
