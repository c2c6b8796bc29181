package keyspace

import "fmt"

// evacuation is the state of compaction. When too much of the arena is free, compaction empties a
// chunk with much free space, a few blocks at a time, and releases it:
//
//	idle ──fragmented──► sealing ──end of chunk──► moving ──end of chunk──► release, idle
//
// Sealing takes the chunk's free blocks off the free lists, so that nothing new is allocated there.
// Moving then relocates each live block. A block that is freed in the sealed part of the chunk is
// not put on a free list.
//
// A mutation that frees memory does enough compaction to keep up with what it frees. Compact does
// the rest in the background, above all after a slot has been flushed.
type evacuation struct {
	phase  evacuationPhase
	victim int
	// cursor is the offset, in units, of the next block to visit.
	cursor uint32
}

type evacuationPhase uint8

const (
	idle evacuationPhase = iota
	sealing
	moving
)

const (
	// compactionStep is the number of blocks that compaction visits per mutation. A victim has at
	// most seven live units per free unit, and a mutation frees one block, so that keeps up with
	// blocks of similar size. Once compaction has fallen behind, it visits urgentPerUnit blocks per
	// freed unit, up to urgentStep, which keeps up with any mixture and takes a few microseconds.
	compactionStep = 24
	urgentStep     = 192
	urgentPerUnit  = 8
	// backgroundStep is the number of blocks that one call of Compact visits, in about 100 µs.
	backgroundStep = 512
	// Compaction starts when the free space exceeds 1/fragmentDenominator of the arena plus one
	// chunk. It becomes urgent at 1/urgentDenominator plus one chunk.
	fragmentDenominator = 8
	urgentDenominator   = 4
)

// passed reports whether a block lies in the sealed part of the victim.
func (e *evacuation) passed(ref reference) bool {
	return e.phase != idle && ref.chunk() == e.victim && (e.phase == moving || ref.unit() < e.cursor)
}

// fragmented reports whether the free space exceeds 1/denominator of the arena plus one chunk.
func (a *arena) fragmented(denominator uint64) bool {
	return a.used-a.live > a.used/denominator+uint64(a.limit)
}

// chooseVictim returns the last chunk that has nearly the most free memory, other than the newest.
// Preferring the last one leaves the remaining chunks adjacent, so that they keep their huge pages.
func (a *arena) chooseVictim() int {
	victim, most := -1, uint32(0)
	for i := range a.chunks {
		if free := a.chunks[i].used - a.chunks[i].live; i != a.newest && free > most-most/8 {
			victim, most = i, max(most, free)
		}
	}
	return victim
}

// wantsCompaction reports whether compact has work to do.
func (a *arena) wantsCompaction() bool {
	return a.evacuation.phase != idle || a.fragmented(fragmentDenominator)
}

// Fragmented reports whether Compact has work to do. Each chunk is evacuated about once after data
// was freed, because the space that remains at the ends of chunks may never fit a block.
func (s *Space) Fragmented() bool {
	a := &s.store.arena
	return a.wantsCompaction() && a.evacuated <= len(a.chunks) && !s.Working()
}

// Compact does a bounded amount of compaction. It affects only Memory, but invalidates all borrowed
// keys and values.
func (s *Space) Compact() {
	if s.Fragmented() {
		s.compact(backgroundStep)
		s.store.lastLookup.ref = noReference
	}
}

// compactAfterMutation does the share of compaction of a mutation that has freed memory.
func (s *Space) compactAfterMutation() {
	a := &s.store.arena
	step := compactionStep
	if a.fragmented(urgentDenominator) {
		step = max(step, urgentPerUnit*int(min(a.freed, urgentStep/urgentPerUnit)))
	}
	if a.freed, a.evacuated = 0, 0; a.wantsCompaction() {
		s.compact(step)
	}
}

// compact visits up to step blocks. Lazy freeing must be finished, so that every live entry is in a
// table.
func (s *Space) compact(step int) {
	a := &s.store.arena
	if a.evacuation.phase == idle {
		a.evacuation = evacuation{phase: sealing, victim: a.chooseVictim()}
	}
	for ; step > 0 && a.evacuation.phase != idle; step-- {
		s.visitBlock()
	}
	a.freed = 0 // moved blocks do not count
}

// visitBlock seals or moves one block of the victim.
func (s *Space) visitBlock() {
	a := &s.store.arena
	e := &a.evacuation
	if e.cursor == a.chunks[e.victim].used {
		if e.phase == sealing {
			e.phase, e.cursor = moving, 0
			return
		}
		a.releaseChunk(e.victim)
		*e = evacuation{}
		return
	}
	ref := makeReference(e.victim, e.cursor)
	h := a.at(ref).header()
	units := h.blockUnits()
	e.cursor += units
	switch {
	case e.phase == moving && h.live():
		s.move(ref, units)
	case h.listed():
		a.unlist(ref)
		a.markUnlisted(ref, units)
	}
}

// move relocates an entry or tree node to a new block of the same size.
func (s *Space) move(from reference, units uint32) {
	a := &s.store.arena
	to := a.allocate(units)
	source, destination := a.at(from), a.at(to)
	copy(destination[:units*unitBytes], source[:units*unitBytes])
	if destination.header().kind() == nodeType {
		s.store.onNodeMoved(to)
		a.free(from, units)
		return
	}
	key := s.store.key(to)
	p, found := s.placeOf(key, from)
	if !found {
		panic(fmt.Sprintf("keyspace: key %q at %#x is in no table", key, from))
	}
	*p.reference() = to
	if h := destination.header(); h.hasExpiry() {
		s.expiry.items.at(destination.heapIndex()).ref = to
	}
	a.free(from, units)
	s.store.touched++
}

// releaseChunk releases the memory of a chunk that has no live blocks.
func (a *arena) releaseChunk(index int) {
	c := &a.chunks[index]
	if c.live != 0 {
		panic(fmt.Sprintf("keyspace: chunk %d is released with %d live units", index, c.live))
	}
	a.used -= uint64(c.used)
	a.held -= int64(len(c.bytes))
	*c = chunk{}
	a.evacuated++
	a.vacant = append(a.vacant, uint32(index))
}
