package slots

import (
	"fmt"
	"math/bits"
	"strings"
)

// Set is a set of slots, stored as a 2 KiB bitmap. The zero value is the empty set. Assignment
// copies a Set, and == compares contents. Methods that access one slot have pointer receivers, so
// that a loop does not copy the bitmap. Those that read every word have value receivers.
type Set struct {
	// words[s/64] has bit s%64 set if the slot s is in the set.
	words [Count / wordBits]uint64
	summary
}

// summary lets Empty answer without reading or copying the whole bitmap.
type summary struct {
	// used[i/64] has bit i%64 set if the word i is not 0.
	used [Count / wordBits / wordBits]uint64
}

const wordBits = 64

// All returns the set of all slots.
func All() (all Set) {
	all.AddRange(Range{First: 0, Last: Count - 1})
	return all
}

// Add adds slot to the set. Like all methods that modify the set, it panics on an invalid slot.
func (s *Set) Add(slot Slot) {
	i, bit := position(slot)
	s.put(i, s.words[i]|bit)
}

// Remove takes slot out of the set.
func (s *Set) Remove(slot Slot) {
	i, bit := position(slot)
	s.put(i, s.words[i]&^bit)
}

// put sets a word and updates the summary.
func (s *Set) put(i int, word uint64) {
	s.words[i] = word
	if bit := uint64(1) << (i % wordBits); word != 0 {
		s.used[i/wordBits] |= bit
	} else {
		s.used[i/wordBits] &^= bit
	}
}

// position returns the index of slot's word, and its bit in that word.
func position(slot Slot) (word int, bit uint64) {
	if !slot.Valid() {
		panic(fmt.Sprintf("slots: slot %d is not within 0-%d", slot, Count-1))
	}
	return int(slot / wordBits), 1 << (slot % wordBits)
}

// AddRange puts every slot of r into the set.
func (s *Set) AddRange(r Range) {
	s.eachWord(r, func(word, mask uint64) uint64 { return word | mask })
}

// RemoveRange takes every slot of r out of the set.
func (s *Set) RemoveRange(r Range) {
	s.eachWord(r, func(word, mask uint64) uint64 { return word &^ mask })
}

// eachWord replaces each word that r overlaps with change(word, mask), where mask has r's bits in
// that word.
func (s *Set) eachWord(r Range, change func(word, mask uint64) uint64) {
	if !r.Valid() {
		panic(fmt.Sprintf("slots: range %d-%d is not within 0-%d", r.First, r.Last, Count-1))
	}
	firstWord, lastWord := r.First/wordBits, r.Last/wordBits
	for i := firstWord; i <= lastWord; i++ {
		mask := ^uint64(0)
		if i == firstWord {
			mask &= ^uint64(0) << (r.First % wordBits)
		}
		if i == lastWord {
			mask &= ^uint64(0) >> (wordBits - 1 - r.Last%wordBits)
		}
		s.put(int(i), change(s.words[i], mask))
	}
}

// Contains reports whether slot is in the set. A slot that is not Valid is in no set.
func (s *Set) Contains(slot Slot) bool {
	return slot.Valid() && s.words[slot/wordBits]>>(slot%wordBits)&1 != 0
}

// Next returns the lowest slot in the set that is at least from, or false if there is none. To
// visit all slots in order:
//
//	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) { … }
func (s *Set) Next(from Slot) (Slot, bool) {
	return s.scan(from, 0)
}

// nextAbsent returns the lowest slot that is not in the set and not below from.
func (s *Set) nextAbsent(from Slot) (Slot, bool) {
	return s.scan(from, ^uint64(0))
}

// scan returns the lowest slot at or after from whose bit is set after an XOR with flip.
func (s *Set) scan(from Slot, flip uint64) (Slot, bool) {
	if !from.Valid() {
		return 0, false
	}
	visible := ^uint64(0) << (from % wordBits) // hides the slots below from, in the first word only
	for i := int(from / wordBits); i < len(s.words); i++ {
		if word := (s.words[i] ^ flip) & visible; word != 0 {
			return Slot(i*wordBits + bits.TrailingZeros64(word)), true
		}
		visible = ^uint64(0)
	}
	return 0, false
}

// Len returns the number of slots in the set.
func (s Set) Len() int {
	n := 0
	for _, word := range &s.words {
		n += bits.OnesCount64(word)
	}
	return n
}

// Empty reports whether the set has no slot.
func (s summary) Empty() bool { return s == summary{} }

// Union returns the slots that are in s, in other or in both.
func (s Set) Union(other Set) Set {
	for i := range s.words {
		s.words[i] |= other.words[i]
	}
	for i := range s.used {
		s.used[i] |= other.used[i]
	}
	return s
}

// Intersect returns the slots that are in both sets.
func (s Set) Intersect(other Set) Set {
	for i := range s.words {
		s.words[i] &= other.words[i]
	}
	s.updateSummary()
	return s
}

// Subtract returns the slots of s that are not in other.
func (s Set) Subtract(other Set) Set {
	for i := range s.words {
		s.words[i] &^= other.words[i]
	}
	s.updateSummary()
	return s
}

// updateSummary recomputes the summary after a change that only cleared bits.
func (s *Set) updateSummary() {
	for i, before := range s.used {
		if before == 0 {
			continue
		}
		var used uint64
		for bit, word := range (*[wordBits]uint64)(s.words[i*wordBits:]) {
			used |= (word | -word) >> (wordBits - 1) << bit // branchless word != 0
		}
		s.used[i] = used
	}
}

// Overlaps reports whether the two sets have a slot in common.
func (s Set) Overlaps(other Set) bool {
	for i := range s.words {
		if s.words[i]&other.words[i] != 0 {
			return true
		}
	}
	return false
}

// Ranges returns the set as the fewest ranges, in ascending order; nil if it is empty.
func (s Set) Ranges() []Range {
	var ranges []Range
	for first, ok := s.Next(0); ok; {
		end, found := s.nextAbsent(first)
		if !found {
			end = Count
		}
		ranges = append(ranges, Range{First: first, Last: end - 1})
		first, ok = s.Next(end)
	}
	return ranges
}

// Append appends the set's ranges, separated by single spaces, as CLUSTER NODES shows them; nothing
// if it is empty.
func (s Set) Append(dst []byte) []byte {
	for i, r := range s.Ranges() {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = r.Append(dst)
	}
	return dst
}

// String returns the set's ranges, as in "0-5 7".
func (s Set) String() string { return string(s.Append(nil)) }

// ParseSet parses ranges separated by single spaces, in any order. The empty string is the empty
// set. A slot that appears twice is an error, because that is probably a typo. The error is a
// *ParseError.
func ParseSet(text string) (Set, error) {
	var set Set
	if text == "" {
		return set, nil
	}
	for word := range strings.SplitSeq(text, " ") {
		r, err := ParseRange(word)
		if err != nil {
			return Set{}, err
		}
		if taken, ok := set.Next(r.First); ok && taken <= r.Last {
			return Set{}, &ParseError{Text: word, Reason: "names slot " + taken.String() + " a second time"}
		}
		set.AddRange(r)
	}
	return set, nil
}
