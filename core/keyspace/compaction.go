package keyspace

import "fmt"

// evacuation is the state of compaction. When too much of the arena is free, compaction empties the
// chunk with the most free space, a few blocks per mutation, and releases it:
//
//	idle ──fragmented──► sealing ──end of chunk──► moving ──end of chunk──► release, idle
//
// Sealing takes the chunk's free blocks off the free lists, so that nothing new is allocated there.
// Moving then relocates each live block. A block that is freed in the sealed part of the chunk is
// not put on a free list.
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
	// compactionStep is the number of blocks that compaction visits per mutation, and urgentStep
	// the number once it has fallen behind. A victim has at most seven live units per free unit,
	// and a mutation frees one block, so compactionStep keeps up with blocks of similar size, and
	// urgentStep with any mixture. Either takes a few microseconds.
	compactionStep = 24
	urgentStep     = 192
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

// chooseVictim returns the chunk with the most free memory, other than the newest.
func (a *arena) chooseVictim() int {
	victim, most := -1, uint32(0)
	for i := range a.chunks {
		if free := a.chunks[i].used - a.chunks[i].live; i != a.newest && free > most {
			victim, most = i, free
		}
	}
	return victim
}

// wantsCompaction reports whether compact has work to do.
func (a *arena) wantsCompaction() bool {
	return a.evacuation.phase != idle || a.fragmented(fragmentDenominator)
}

// compact does one mutation's share of compaction. Lazy freeing must be finished, so that every
// live entry is in a table.
func (s *Space) compact() {
	a := &s.store.arena
	if a.evacuation.phase == idle {
		a.evacuation = evacuation{phase: sealing, victim: a.chooseVictim()}
	}
	step := compactionStep
	if a.fragmented(urgentDenominator) {
		step = urgentStep
	}
	for range step {
		if a.evacuation.phase == idle {
			return
		}
		s.visitBlock()
	}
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
	a.vacant = append(a.vacant, uint32(index))
}
