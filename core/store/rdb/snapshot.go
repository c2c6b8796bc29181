package rdb

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Snapshot writes a point-in-time RDB file incrementally, while the keys keep changing.
//
// A file can neither retract a key nor contain it twice. Each key is therefore written once, with
// its initial value: when the cursor reaches it or, if sooner, just before a mutation changes it.
// Keys created after the start are skipped.
//
//	                    │ cursor
//	keys     a  b  c  d │ e  f  g  h
//	         written    │    ▲ written early, before a mutation changed it
//
// This replaces the copy-on-write that Redis gets from fork. It costs memory for output that was
// written early and not yet consumed, and for the names of those keys until the cursor has passed
// them or a Delete has removed them.
//
// A large value is written over several calls, and keys written early meanwhile are buffered until
// it is complete. A mutation of a large value forces the rest to be written at once, which can be
// slow. A caller that can delay the client should check ShouldWait first.
type Snapshot struct {
	space *keyspace.Space
	// cursor walks the slots wanted. later are those that a new cursor walks afterwards.
	cursor        *keyspace.KeyCursor
	wanted, later slots.Set
	// first is the argument of WriteFirst. reorder is set until the cursor has been changed for it.
	first   slots.Set
	reorder bool
	encoder Encoder
	// wall is the start time in Unix milliseconds. Keys that had expired by then are skipped.
	wall int64
	// early holds, per slot, the keys ahead of the cursor that it must skip.
	early map[slots.Slot]*earlyKeys
	// earlyBytes is the memory of all of them.
	earlyBytes int
	// out is the output not yet returned by Next. deferred is the output that must follow the large
	// value.
	out, deferred spool
	// checksum covers all output returned so far.
	checksum uint64
	// large is the value being written in parts, if its key is not nil.
	large struct {
		slot slots.Slot
		key  []byte
		// awaited is set if a client waits for this value.
		awaited bool
		valueWriter
	}
	// awaited queues the other large values that clients wait for.
	awaited []awaitedKey
	// databaseOf maps slots to their databases at the start. It is nil in cluster mode.
	databaseOf []int
	// selected is the database of the last key.
	selected int
	// left is the current call's remaining budget in bytes, after fixed costs.
	left int
	// finished is set once Next has returned the end of the file; aborted, if it never will.
	finished, aborted bool
}

// earlyKeys are the names of one slot's keys that were written early, and their memory.
type earlyKeys struct {
	names map[string]struct{}
	bytes int
}

func (e *earlyKeys) has(key []byte) bool {
	if e == nil {
		return false
	}
	_, found := e.names[string(key)]
	return found
}

type awaitedKey struct {
	slot slots.Slot
	key  string
}

const (
	// wholeSize is the largest CopySize of a value that is written in one call.
	wholeSize = 32 << 10
	// keyCost is the fixed cost per key, in bytes of work.
	keyCost = 32
	// nameOverhead is the approximate memory of a name in earlyKeys, besides its bytes.
	nameOverhead = 48
)

// NewSnapshot starts a snapshot of the given slots, labelled with the given Redis version. From now
// on the caller must call Before for every mutation.
func NewSnapshot(space *keyspace.Space, wanted slots.Set, wall int64, version string) *Snapshot {
	return Redis70.NewSnapshot(space, wanted, wall, version)
}

// NewSnapshot is the function of that name, for a file in this format.
func (f Format) NewSnapshot(space *keyspace.Space, wanted slots.Set, wall int64, version string) *Snapshot {
	return f.NewSnapshotFrom(nil, space, wanted, wall, version)
}

// NewSnapshotFrom is NewSnapshot for a file that names its origin, unless that is nil.
func (f Format) NewSnapshotFrom(origin *Origin, space *keyspace.Space, wanted slots.Set, wall int64, version string) *Snapshot {
	s := &Snapshot{space: space, wanted: wanted, cursor: space.Walk(wanted), wall: wall, early: map[slots.Slot]*earlyKeys{}}
	s.encoder.Wall, s.encoder.Format = wall, f
	magic, _ := f.header()
	s.out.tail = append(s.out.tail, magic...)
	s.addAux("redis-ver", version)
	s.addAux("redis-bits", "64")
	s.addAux("ctime", strconv.FormatInt(wall/1000, 10))
	if origin != nil {
		s.addOrigin(origin)
	}
	s.out.tail = append(s.out.tail, space.Libraries()...)
	if space.Standalone() {
		s.selected = -1
		for slot := range slots.Slot(keyspace.MaxDatabases) {
			s.databaseOf = append(s.databaseOf, space.Database(slot))
		}
		return s
	}
	s.out.tail = append(s.out.tail, opDatabase, 0, opResize)
	s.out.tail = appendLength(appendLength(s.out.tail, space.Len()), space.Expiring())
	return s
}

func (s *Snapshot) addAux(name, value string) {
	s.out.tail = s.encoder.appendText(append(s.out.tail, opAux), []byte(name))
	s.out.tail = s.encoder.appendText(s.out.tail, []byte(value))
}

// Done reports whether Next has returned the whole file, or the snapshot was aborted.
func (s *Snapshot) Done() bool { return s.finished || s.aborted }

// Aborted reports whether a FLUSHALL has aborted the snapshot, as it aborts a save in Redis. The
// caller must then discard the output.
func (s *Snapshot) Aborted() bool { return s.aborted }

// Next appends the next part of the file to dst: about limit bytes, or fewer.
func (s *Snapshot) Next(dst []byte, limit int) []byte {
	if s.Done() {
		return dst
	}
	if s.out.size() < limit {
		s.write(limit - s.out.size())
	}
	start := len(dst)
	dst = s.out.take(dst, 2*limit)
	if s.out.size() == 0 && s.isWritten() {
		s.finished = true
		dst = append(dst, opEnd)
	}
	s.checksum = addChecksum(s.checksum, dst[start:])
	if s.finished {
		dst = binary.LittleEndian.AppendUint64(dst, s.checksum)
	}
	return dst
}

// isWritten reports whether all keys have been written.
func (s *Snapshot) isWritten() bool {
	return s.large.key == nil && len(s.awaited) == 0 && s.cursor.Done()
}

// write does about limit bytes of work.
func (s *Snapshot) write(limit int) {
	for s.left = limit; s.left > 0 && !s.isWritten(); {
		switch {
		case s.large.key != nil:
			s.writeLarge(s.left)
		case len(s.awaited) > 0:
			next := s.awaited[0]
			if s.awaited = s.awaited[1:]; s.isAhead(next.slot, []byte(next.key)) {
				s.writeEarly(next.slot, []byte(next.key), false)
				s.large.awaited = s.large.key != nil
			}
		default:
			s.walk()
		}
		s.out.seal()
	}
}

// walk writes keys of the cursor's current slot.
func (s *Snapshot) walk() {
	slot := s.cursor.Slot()
	s.cursor.Visit(func() bool { return s.left > 0 }, func(key []byte, value keyspace.Value) bool {
		if s.forget(slot, key) {
			s.left -= keyCost
		} else {
			s.out.tail = s.appendKey(s.out.tail, slot, key, value, false)
		}
		return s.large.key == nil
	})
	if s.cursor.Slot() == slot {
		return
	}
	if early := s.early[slot]; early != nil {
		s.earlyBytes -= early.bytes
		delete(s.early, slot)
	}
	if s.reorder || s.cursor.Done() {
		s.chooseSlots()
	}
}

// forget removes a key from those that the cursor must skip, and reports whether it was one.
func (s *Snapshot) forget(slot slots.Slot, key []byte) bool {
	early := s.early[slot]
	if !early.has(key) {
		return false
	}
	delete(early.names, string(key))
	s.countEarly(early, -len(key)-nameOverhead)
	return true
}

func (s *Snapshot) countEarly(early *earlyKeys, bytes int) {
	early.bytes += bytes
	s.earlyBytes += bytes
}

// chooseSlots replaces the cursor, which must be between two slots. The new one walks what is left
// of the slots to write first, or else all other slots.
func (s *Snapshot) chooseSlots() {
	left := s.slotsLeft()
	s.reorder = false
	s.wanted = left.Intersect(s.first)
	if !s.wanted.Overlaps(s.space.Occupied()) {
		s.wanted = left
	}
	s.later = left.Subtract(s.wanted)
	s.cursor = s.space.Walk(s.wanted)
}

// slotsLeft returns the slots that no cursor has passed.
func (s *Snapshot) slotsLeft() slots.Set {
	if s.cursor.Done() {
		return s.later
	}
	var ahead slots.Set
	ahead.AddRange(slots.Range{First: s.cursor.Slot(), Last: slots.Count - 1})
	return s.later.Union(ahead.Intersect(s.wanted))
}

// WriteFirst makes the snapshot write some slots as soon as it has finished the current one. Slots
// that are about to be flushed should come first, because Before would write them all at once.
func (s *Snapshot) WriteFirst(set slots.Set) {
	s.reorder = s.reorder || set != s.first
	s.first = set
}

// Needs reports whether the snapshot has yet to write keys of some slots.
func (s *Snapshot) Needs(set slots.Set) bool {
	if s.Done() {
		return false
	}
	inLarge := s.large.key != nil && set.Contains(s.large.slot)
	return inLarge || s.slotsLeft().Intersect(set).Overlaps(s.space.Occupied())
}

// Memory returns the approximate size of the output that Next has yet to return, and of the names
// of the keys that were written early.
func (s *Snapshot) Memory() int { return s.out.size() + s.deferred.size() + s.earlyBytes }

// appendKey appends a key and its value. For a large value it only starts, unless whole is set.
func (s *Snapshot) appendKey(dst []byte, slot slots.Slot, key []byte, value keyspace.Value, whole bool) []byte {
	s.left -= keyCost
	if value.Expired(s.wall) {
		return dst
	}
	if s.databaseOf != nil && s.databaseOf[slot] != s.selected { // a file may select one repeatedly
		s.selected = s.databaseOf[slot]
		dst = appendLength(append(dst, opDatabase), s.selected)
	}
	before := s.encoder.work
	if at := value.ExpireAt(); at != 0 {
		dst = binary.LittleEndian.AppendUint64(append(dst, opMilliseconds), uint64(at))
	}
	if s.space.ByFrequency() {
		dst = append(dst, opFrequency, byte(s.space.Frequency(value)))
	}
	w := valueWriter{}
	dst = s.encoder.appendText(w.appendType(&s.encoder, dst, value), key)
	if whole || value.CopySize() <= wholeSize {
		dst = w.appendAll(&s.encoder, dst, value)
	} else {
		w.packed = slices.Clone(w.packed)
		s.large.slot, s.large.key, s.large.valueWriter = slot, append([]byte{}, key...), w
	}
	s.left -= s.encoder.work - before
	return dst
}

// writeLarge continues writing the large value.
func (s *Snapshot) writeLarge(limit int) {
	value, found := s.space.Peek(s.large.slot, s.large.key)
	if !found {
		panic("rdb: a value was deleted during a snapshot without a call of Before")
	}
	before := s.encoder.work
	var done bool
	s.out.tail, done = s.large.append(&s.encoder, s.out.tail, value, limit)
	s.left -= s.encoder.work - before
	if done {
		s.large.key, s.large.awaited = nil, false
		s.out.join(&s.deferred)
	}
}

// Before must be called before each mutation is applied.
func (s *Snapshot) Before(e *keyspace.Mutation) {
	switch {
	case s.aborted || s.isWritten() || e.Kind.IsMetadata():
	case e.Kind == keyspace.FlushAll:
		*s = Snapshot{aborted: true}
	case e.Kind == keyspace.FlushSlot:
		s.saveSlot(e.Slot)
	case e.Kind == keyspace.Delete:
		// The cursor will not meet the key. A mutation that creates it again also lists it again.
		s.save(e.Slot, e.Key)
		s.forget(e.Slot, e.Key)
	default:
		s.save(e.Slot, e.Key)
		if e.Kind == keyspace.Rename || e.Kind == keyspace.Copy {
			s.save(e.Destination(), e.Value)
		}
	}
}

// save finishes writing a key that is about to change.
func (s *Snapshot) save(slot slots.Slot, key []byte) {
	if s.isLarge(slot, key) {
		for s.large.key != nil {
			s.writeLarge(math.MaxInt32)
		}
	} else if s.isAhead(slot, key) {
		s.writeEarly(slot, key, true)
	}
}

// saveSlot finishes writing a slot that is about to be flushed.
func (s *Snapshot) saveSlot(slot slots.Slot) {
	if s.Passed(slot) {
		return
	}
	var one slots.Set
	one.Add(slot)
	always := func() bool { return true }
	for keys := s.space.Walk(one); !keys.Done(); {
		keys.Visit(always, func(key []byte, _ keyspace.Value) bool {
			s.save(slot, key)
			return true
		})
	}
}

// isLarge reports whether a key is the one being written in parts.
func (s *Snapshot) isLarge(slot slots.Slot, key []byte) bool {
	return s.large.key != nil && s.large.slot == slot && string(s.large.key) == string(key)
}

// isAhead reports whether the cursor has yet to write a key.
func (s *Snapshot) isAhead(slot slots.Slot, key []byte) bool {
	ahead := s.later.Contains(slot) || (s.wanted.Contains(slot) && !s.cursor.Passed(slot, key))
	return ahead && !s.early[slot].has(key)
}

// writeEarly writes, or starts to write, a key that is ahead of the cursor, if it exists. The
// cursor will skip it.
func (s *Snapshot) writeEarly(slot slots.Slot, key []byte, whole bool) {
	if s.early[slot] == nil {
		s.early[slot] = &earlyKeys{names: map[string]struct{}{}}
	}
	s.early[slot].names[string(key)] = struct{}{}
	s.countEarly(s.early[slot], len(key)+nameOverhead)
	value, found := s.space.Peek(slot, key)
	switch {
	case !found:
	case s.large.key != nil:
		s.deferred.tail = s.appendKey(s.deferred.tail, slot, key, value, whole)
		s.deferred.seal()
	default:
		s.out.tail = s.appendKey(s.out.tail, slot, key, value, whole)
		s.out.seal()
	}
}

// ShouldWait reports whether a key has a large value that has not been written completely. If so,
// it queues the value to be written next, and the caller should delay changes to the key and call
// Work.
func (s *Snapshot) ShouldWait(slot slots.Slot, key []byte) bool {
	if s.isLarge(slot, key) {
		s.large.awaited = true
		return true
	}
	if s.aborted || s.isWritten() || !s.isAhead(slot, key) {
		return false
	}
	value, found := s.space.Peek(slot, key)
	if !found || value.CopySize() <= wholeSize {
		return false
	}
	if next := (awaitedKey{slot, string(key)}); !slices.Contains(s.awaited, next) {
		s.awaited = append(s.awaited, next)
	}
	return true
}

// Passed reports whether all keys of a slot have been written, so that flushing it costs nothing.
func (s *Snapshot) Passed(slot slots.Slot) bool {
	if s.aborted {
		return true
	}
	ahead := s.later.Contains(slot) || (s.wanted.Contains(slot) && s.cursor.Slot() <= slot)
	inLarge := s.large.key != nil && s.large.slot == slot
	return !ahead && !inLarge
}

// Awaited reports whether a value for which ShouldWait returned true is still unwritten.
func (s *Snapshot) Awaited() bool { return s.large.key != nil && s.large.awaited || len(s.awaited) > 0 }

// Work does about limit bytes of work, even if the earlier output has not been consumed.
func (s *Snapshot) Work(limit int) {
	if !s.aborted {
		s.write(limit)
	}
}
