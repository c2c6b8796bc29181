package keyspace

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Hash fields can expire individually (HEXPIRE). A field's expiry time is in its row
// (field_time.go). A small hash is scanned for the next field to expire and for the number of
// expired ones. A large hash has a time index for that, which is ordered like a sorted set:
//
//	entry   header │ expiry │ key │ run                          │ key expiry 8 B
//	entry   header │ expiry │ key │ root │ index │ count │ bytes │ key expiry 8 B
//	                 │               │      └──► time index: (time, field)
//	                 │               └──► fields, values and times
//	                 └ the earliest expiry time of the key or any field; in the expiry index
//
// Such an entry has headerFieldTimes and headerExpires set, so the usual check for an expired key
// also detects expired fields. Other hashes pay nothing for the feature.
const (
	keyExpiryBytes        = 8
	fieldTimeBits         = 46
	maxExpiredFieldsBytes = 64 << 10
)

// MaxFieldTime is the latest expiry time of a field, in Unix milliseconds. It is the same as in
// Redis.
const MaxFieldTime = 1<<fieldTimeBits - 1

// hasFieldTimes reports whether an entry is a hash with expiring fields.
func (h header) hasFieldTimes() bool { return h&headerFieldTimes != 0 }

// timeScore converts a field's expiry time to a score.
//
// float: integers of this size convert exactly
func timeScore(at int64) Score { return ScoreOf(float64(at)) }

// time is the inverse of timeScore.
//
// float: integers of this size convert exactly
func (s Score) time() int64 { return int64(s.Float()) }

// keyExpiry returns the expiry time of the key itself, given the entry value of a hash with
// expiring fields.
func keyExpiry(value []byte) int64 {
	return int64(binary.LittleEndian.Uint64(value[len(value)-keyExpiryBytes:]))
}

// withoutKeyExpiry returns the part of an entry value that holds a collection's run or meta.
func withoutKeyExpiry(value []byte, h header) []byte {
	if h.hasFieldTimes() {
		return value[:len(value)-keyExpiryBytes]
	}
	return value
}

// changeHashExpiry implements changeExpiry for a hash with expiring fields.
func (s *Space) changeHashExpiry(slot slots.Slot, ref reference, expireAt int64) {
	b := s.store.arena.at(ref)
	h := b.header()
	value := b.inlineText(h)
	s.countFieldsOnly(slot, ref, -1)
	binary.LittleEndian.PutUint64(value[len(value)-keyExpiryBytes:], uint64(expireAt))
	s.countFieldsOnly(slot, ref, 1)
	s.expiry.reschedule(ref, b.expireAt(h), earlier(expireAt, s.store.value(ref).NextFieldExpiry(0)))
	s.recordUse(ref)
}

// countFieldsOnly adds change to the count of hashes in which only fields expire, if this hash with
// expiring fields is one of them.
func (s *Space) countFieldsOnly(slot slots.Slot, ref reference, change int) {
	if slot == stagingSlot || s.keyExpires(ref) {
		return
	}
	if s.expiry.fieldsOnly == nil {
		s.expiry.fieldsOnly = map[slots.Slot]int{}
	}
	s.expiry.fieldsOnly[slot] += change
	s.expiry.allFieldsOnly += change
}

// AddFieldTime adds a field to an ExpireFields, with an expiry time in Unix milliseconds, or 0 to
// clear it. Each field is encoded in Value as
//
//	time 8 B │ length, field
func (e *Mutation) AddFieldTime(at int64, field []byte) {
	e.Value = slices.Grow(e.Value, 8+1+len(field)) // in one allocation
	e.Value = AppendElement(wire.AppendUint64(e.Value, uint64(at)), field)
	if at != 0 && (e.ExpireAt == 0 || at < e.ExpireAt) {
		e.ExpireAt = at
	}
}

// readFieldTimes validates the Value of an ExpireFields and derives ExpireAt from it. It fails
// reader if the Value is malformed.
func (e *Mutation) readFieldTimes(reader *wire.Reader) {
	fields := wire.NewReader(e.Value)
	for first := uint64(0); ; {
		at := fields.Uint64()
		fields.Prefixed(maxText)
		if fields.Err() != nil || at > MaxFieldTime {
			reader.Fail(wire.Malformed)
			return
		}
		if at != 0 && (first == 0 || at < first) {
			first = at
		}
		if fields.Len() == 0 {
			e.ExpireAt = int64(first)
			return
		}
	}
}

// KeepFieldTimes makes Add leave the expiry times of the fields that it sets, until it is called
// with false. The caller must next apply an ExpireFields for all those fields. The result is then
// the same as on a node that clears the times in between, but takes fewer changes of the trees.
func (s *Space) KeepFieldTimes(keep bool) { s.store.keepsFieldTimes = keep }

// HasFieldTimes reports whether the value is a hash with expiring fields.
func (v Value) HasFieldTimes() bool { return v.header.hasFieldTimes() }

// FieldExpireAt returns a hash field's expiry time in Unix milliseconds, or 0 if it has none.
func (v Value) FieldExpireAt(field []byte) int64 {
	if !v.header.hasFieldTimes() {
		return 0
	}
	row, _ := v.Find(field)
	return row.ExpireAt()
}

// NextFieldExpiry returns the earliest expiry time of the fields that have not expired at the given
// wall time, or 0 if they have none.
func (v Value) NextFieldExpiry(wall int64) int64 {
	if !v.header.hasFieldTimes() {
		return 0
	}
	if !v.isLarge() {
		r := v.run()
		_, next := r.scanTimes(wall)
		return next
	}
	t, bound := v.timeIndex(), beforeTime(wall)
	p := t.toBound(&bound)
	leaf := t.leaf(&p)
	at, _ := leaf.toBound(&bound)
	if at == len(leaf.data) {
		if !t.next(&p) {
			return 0
		}
		leaf = t.leaf(&p)
		at = leaf.start()
	}
	return leaf.rowAt(at).FieldTime()
}

// beforeTime returns the position in a time index after the fields that have expired at a wall time.
func beforeTime(wall int64) Bound { return BeforeScore(timeScore(min(wall, MaxFieldTime+1))) }

// timeIndex returns the time index of a large hash.
func (v Value) timeIndex() tree { return tree{store: v.store, kind: SortedSet, root: v.meta().index} }

// nextExpiry returns the earliest expiry time of the key or any of its fields.
func (v Value) nextExpiry() int64 { return v.store.arena.at(v.ref).expireAt(v.header) }

// AnyExpired reports whether the key or any of its fields has expired at the given wall time.
func (v Value) AnyExpired(wall int64) bool { return v.header.hasExpiry() && v.nextExpiry() < wall }

// survives reports whether a value for which AnyExpired is true still exists: the key has not
// expired, and neither have all of its fields.
func (v Value) survives(wall int64) bool {
	if !v.header.hasFieldTimes() {
		return false
	}
	expireAt := v.ExpireAt()
	return (expireAt == 0 || expireAt >= wall) && v.countExpiredFields(wall) < v.Count()
}

// countExpiredFields returns the number of fields that have expired at the given wall time.
func (v Value) countExpiredFields(wall int64) int {
	if !v.isLarge() {
		r := v.run()
		expired, _ := r.scanTimes(wall)
		return expired
	}
	index, last := v.timeIndex(), &v.store.lastExpired
	if last.index != index.root || last.wall != wall {
		bound := beforeTime(wall)
		*last = expiredCount{index: index.root, wall: wall, count: index.rank(&bound)}
	}
	return last.count
}

// expiredCount caches a result of countExpiredFields, which a command needs several times.
type expiredCount struct {
	// index is the root of the time index, or 0 if nothing is cached. Apply clears it.
	index uint32
	wall  int64
	count int
}

// ExpiredFields is the set of a hash's fields that have expired but have not been removed yet.
// Commands must hide them. A nil *ExpiredFields is empty.
type ExpiredFields struct {
	count int
	hash  Value
	wall  int64
}

// ExpiredFields returns the fields that have expired at the given wall time in Unix milliseconds,
// or nil if there are none.
func (v Value) ExpiredFields(wall int64) *ExpiredFields {
	if !v.header.hasFieldTimes() || !v.AnyExpired(wall) {
		return nil
	}
	return v.findExpiredFields(wall)
}

func (v Value) findExpiredFields(wall int64) *ExpiredFields {
	count := v.countExpiredFields(wall)
	if count == 0 {
		return nil // only the key itself has expired
	}
	return &ExpiredFields{count: count, hash: v, wall: wall}
}

// Count returns the number of expired fields.
func (f *ExpiredFields) Count() int {
	if f == nil {
		return 0
	}
	return f.count
}

// Has reports whether the field that a row names has expired. It looks the field up, so the row may
// be from ExpiringFields. For the hash's own rows, Row.Expired is faster.
func (f *ExpiredFields) Has(row Row) bool {
	if f == nil {
		return false
	}
	var scratch [MaxIntegerLength]byte
	at := f.hash.FieldExpireAt(row.Text(&scratch))
	return at != 0 && at < f.wall
}

// Expired reports whether a hash's row has expired at the given wall time in Unix milliseconds.
func (r Row) Expired(wall int64) bool { return r.isTimed() && r.time() < wall }

// RemoveExpiredFields returns a mutation that removes up to limit expired fields of a hash,
// earliest first. It returns false if there are none.
func (s *Space) RemoveExpiredFields(slot slots.Slot, key []byte, wall int64, limit int) (Mutation, bool) {
	value, found := s.Peek(slot, key)
	if !found || !value.header.hasFieldTimes() {
		return Mutation{}, false
	}
	return value.removeExpiredFields(slot, key, wall, limit)
}

func (v Value) removeExpiredFields(slot slots.Slot, key []byte, wall int64, limit int) (Mutation, bool) {
	const likelyBytes = 12 // of a field
	maxBytes := v.store.scale.Of(maxExpiredFieldsBytes)
	fields := make([]byte, 0, likelyBytes*min(max(limit, 0), v.countExpiredFields(wall), maxBytes))
	var scratch [MaxIntegerLength]byte
	v.eachExpired(wall, func(row Row) bool {
		if limit <= 0 || len(fields) >= maxBytes {
			return false
		}
		fields = AppendElement(fields, row.Text(&scratch))
		limit--
		return true
	})
	return Mutation{Kind: Remove, Slot: slot, Key: key, Value: fields}, len(fields) > 0
}

// ExpiringFields iterates over the fields that have an expiry time, earliest first. Each row has
// that time as its score, and Row.FieldTime returns it as an integer.
func (v Value) ExpiringFields() iter.Seq[Row] {
	return func(yield func(Row) bool) {
		if v.header.hasFieldTimes() {
			v.eachExpired(math.MaxInt64, func(row Row) bool { return yield(row.scoredByTime()) })
		}
	}
}

// scoredByTime returns a row from eachExpired in the form that it has in a time index.
func (r Row) scoredByTime() Row {
	if !r.isTimed() {
		return r
	}
	field := r.Element().cell
	score := cell{code: integerCode(r.time()), number: uint64(r.time())}
	return Row{store: r.store, codes: appendRow(nil, SortedSet, &field, &score)[:2]}
}

// eachExpired yields the fields that have expired at a wall time, ordered by time and then by name.
func (v Value) eachExpired(wall int64, yield func(Row) bool) {
	if !v.isLarge() {
		r := v.run()
		r.eachExpired(wall, yield)
		return
	}
	index := v.timeIndex()
	p, _ := index.toRow(0, index.count())
	leaf := index.leaf(&p)
	ifExpired := func(row Row) bool { return row.FieldTime() < wall && yield(row) }
	for leaf.each(leaf.start(), ifExpired) && index.next(&p) {
		leaf = index.leaf(&p)
	}
}

// eachExpired implements Value.eachExpired for a small hash.
func (r *run) eachExpired(wall int64, yield func(Row) bool) {
	expired := make([]keyedRow, 0, groupedAbove)
	for at := r.start(); at < len(r.data); at = r.row(at).next {
		if row := r.rowAt(at); row.Expired(wall) {
			expired = append(expired, keyedRow{key: uint64(row.time()), from: uint32(at)})
		}
	}
	slices.SortFunc(expired, func(a, b keyedRow) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return r.compareMembers(a, b)
	})
	for _, w := range expired {
		if !yield(r.rowAt(int(w.from))) {
			return
		}
	}
}

// FieldTime returns the expiry time, in Unix milliseconds, of a row from ExpiringFields.
func (r Row) FieldTime() int64 {
	if r.isTimed() {
		return r.time()
	}
	at, _ := r.ValueInteger() // the row is in a time index
	return at
}

// checkTimes verifies that a hash's header and time index agree with its rows, and returns the size
// of the index in bytes.
func (v Value) checkTimes(seen *inventory) (bytes int64, err error) {
	count, earliest := int64(0), v.ExpireAt()
	for row := range v.Rows(0) {
		if row.isTimed() {
			count++
			earliest = earlier(earliest, row.time())
		}
	}
	if v.HasFieldTimes() != (count > 0) || earliest != v.nextExpiry() {
		return 0, fmt.Errorf("%d fields expire, from %d on, but the entry has header %#x and time %d",
			count, earliest, v.header, v.nextExpiry())
	}
	if !v.isLarge() || count == 0 && v.meta().index == 0 {
		return 0, nil
	}
	index := treeCheck{tree: v.timeIndex(), seen: seen}
	if err := index.check(count); err != nil {
		return 0, err
	}
	for row := range v.ExpiringFields() {
		if field := row.Element().Append(nil); v.FieldExpireAt(field) != row.FieldTime() {
			return 0, fmt.Errorf("field %q is missing or has the wrong expiry time", field)
		}
	}
	return index.bytes, nil
}
