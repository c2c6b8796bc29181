package keyspace

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// In standalone mode a key's slot does not follow from its name. Each database keeps all its keys
// in the table of one slot, so everything that works on slots works on databases.
//
// Database d begins in slot d. SWAPDB moves no key: it changes which slot each of two databases
// uses. Its mutation carries the slots of all databases, so it may be applied twice, and cursors
// that are copying the keys need not know of it.

// MaxDatabases is the largest number of databases. It is far below the number of slots, because
// compaction searches the databases that have keys for the one that an entry belongs to.
const MaxDatabases = 1024

// databases is the state of standalone mode.
type databases struct {
	standalone bool
	// slotOf is a permutation that maps databases to slots, and numberOf is its inverse. A database
	// beyond their end uses the slot with its own number. Both are replaced, never modified.
	slotOf, numberOf []slots.Slot
	// name is the buffer for the result of Name.
	name []byte
}

// SetStandalone puts the Space into standalone mode. Applying a mutation that has Standalone set
// does so too, so a program that replays a data log need not know the mode.
func (s *Space) SetStandalone() { s.databases.standalone = true }

// Standalone reports whether the Space is in standalone mode.
func (s *Space) Standalone() bool { return s.databases.standalone }

// DatabaseSlot returns the slot that has the keys of a database, in standalone mode.
func (s *Space) DatabaseSlot(database int) slots.Slot {
	if database < len(s.databases.slotOf) {
		return s.databases.slotOf[database]
	}
	return slots.Slot(database)
}

// Database returns the database whose keys are in a slot. In cluster mode that is always 0.
func (s *Space) Database(slot slots.Slot) int {
	switch d := &s.databases; {
	case !d.standalone:
		return 0
	case int(slot) < len(d.numberOf):
		return int(d.numberOf[slot])
	}
	return int(slot)
}

// KeySlot returns the slot of a key of a database, in either mode.
func (s *Space) KeySlot(database int, key []byte) slots.Slot {
	if s.databases.standalone {
		return s.DatabaseSlot(database)
	}
	return slots.Of(key)
}

// maxKeptName is the largest buffer that Name reuses.
const maxKeptName = 4 << 10

// Name returns a name for a key that is unique among all databases, for the tables of clients that
// wait for keys or watch them. It is valid until the next call. In cluster mode it is the key.
func (s *Space) Name(slot slots.Slot, key []byte) []byte {
	d := &s.databases
	if !d.standalone {
		return key
	}
	name := append(wire.AppendUint16(d.name[:0], uint16(s.Database(slot))), key...)
	if cap(name) <= maxKeptName {
		d.name = name
	}
	return name
}

// Locate returns the key that a Name stands for, and the slot that its database uses now.
func (s *Space) Locate(name string) (slots.Slot, []byte) {
	key := []byte(name)
	if !s.databases.standalone {
		return slots.Of(key), key
	}
	r := wire.NewReader(key)
	return s.DatabaseSlot(int(r.Uint16())), key[2:]
}

// Swap returns the mutation that swaps two databases. Its Value is their numbers, followed by the
// resulting slots of the first databases, in two bytes each.
func (s *Space) Swap(a, b int) Mutation {
	count := max(a+1, b+1, len(s.databases.slotOf))
	value := make([]byte, 0, 2*(2+count))
	value = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(value, uint16(a)), uint16(b))
	for database := range count {
		switch database {
		case a:
			database = b
		case b:
			database = a
		}
		value = binary.BigEndian.AppendUint16(value, uint16(s.DatabaseSlot(database)))
	}
	return Mutation{Kind: SwapDatabases, Standalone: true, Value: value}
}

// Swapped returns the databases that a SwapDatabases mutation swaps.
func (e *Mutation) Swapped() (a, b int) {
	return int(binary.BigEndian.Uint16(e.Value)), int(binary.BigEndian.Uint16(e.Value[2:]))
}

// AppendDatabases appends the encoded mutation with which a copy of the whole Space begins in
// standalone mode. It says which slot each database uses.
func (s *Space) AppendDatabases(dst []byte) []byte {
	if !s.databases.standalone {
		return dst
	}
	unchanged := s.Swap(0, 0)
	return unchanged.Append(dst)
}

// decodeSwap returns the permutation in the Value of a SwapDatabases mutation and its inverse, or
// false if the Value is malformed.
func decodeSwap(value []byte) (slotOf, numberOf []slots.Slot, ok bool) {
	count := len(value)/2 - 2
	if len(value)%2 != 0 || count < 1 || count > MaxDatabases {
		return nil, nil, false
	}
	numbers := slices.Repeat([]slots.Slot{slots.Count}, 2+2*count) // holds both results
	for i := range 2 + count {
		if numbers[i] = slots.Slot(binary.BigEndian.Uint16(value[2*i:])); int(numbers[i]) >= count {
			return nil, nil, false
		}
	}
	slotOf, numberOf = numbers[2:2+count], numbers[2+count:]
	for database, slot := range slotOf {
		numberOf[slot] = slots.Slot(database)
	}
	return slotOf, numberOf, !slices.Contains(numberOf, slots.Count)
}

// swapDatabases applies a SwapDatabases mutation.
func (s *Space) swapDatabases(e *Mutation) {
	var ok bool
	if s.databases.slotOf, s.databases.numberOf, ok = decodeSwap(e.Value); !ok {
		panic("keyspace: invalid slots of databases")
	}
	s.EndWindow() // its keys were expected in other slots
}

func (e *Mutation) describeSwap() string {
	a, b := e.Swapped()
	slotOf, _, _ := decodeSwap(e.Value)
	return fmt.Sprintf("swap databases %d and %d, giving slots %v", a, b, slotOf)
}

// placeOf returns the place of an entry in its table.
func (s *Space) placeOf(key []byte, ref reference) (place, bool) {
	hash := s.store.hash(key)
	if staged := s.tables[stagingSlot]; staged != nil {
		if p, found := staged.locate(hash, ref); found {
			return p, true
		}
	}
	if !s.databases.standalone {
		return s.tables[slots.Of(key)].locate(hash, ref)
	}
	for slot, ok := s.occupied.Next(0); ok; slot, ok = s.occupied.Next(slot + 1) {
		if p, found := s.tables[slot].locate(hash, ref); found {
			return p, true
		}
	}
	return place{}, false
}

// scanSlot is Scan for the keys of one slot. Its cursors do not contain the slot, and all slots
// order their keys alike, so a scan of a database can continue after SWAPDB.
func (s *Space) scanSlot(slot slots.Slot, cursor uint64, limit int, wanted func([]byte) bool, visit func([]byte, Value)) (next uint64) {
	if cursor>>positionBits != 0 || s.tables[slot] == nil {
		return 0
	}
	_, hash, _ := s.store.scan(s.tables[slot], cursor<<restBits, max(limit, 1), stopShift, wanted, visit)
	return hash >> restBits
}

// RandomKeyIn returns a uniformly random key of a slot, which must not be empty.
func (s *Space) RandomKeyIn(slot slots.Slot, source *random.Stream) []byte {
	a := s.tables[slot].drawSegment(source)
	for {
		// The minimum load factor keeps this loop short.
		if ref := a.drawBucket(source).references[source.IntN(lanesPerBucket)]; ref != noReference {
			return s.store.key(ref)
		}
	}
}

// ExpiringIn returns how many keys of a slot have an expiry time, and an estimate of its mean in
// Unix milliseconds, which is 0 if the sample has none of them.
func (s *Space) ExpiringIn(slot slots.Slot) (keys int, mean int64) {
	if s.tables[slot] == nil {
		return 0, 0
	}
	return int(s.tables[slot].expiring) - s.expiry.fieldsOnly[slot], s.meanExpiry(func(other slots.Slot) bool { return other == slot })
}
