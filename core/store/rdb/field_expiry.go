package rdb

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// A hash with expiring fields has one of three encodings. Servers before Redis 7.4 and Valkey 9
// read none of them.
//
//	Redis 7.4   min time 8 B │ count │ time - min time + 1, or 0 │ field │ value │ …
//	            min time 8 B │ listpack: field │ value │ time, or 0 │ …
//	Valkey 9    count │ field │ value │ time 8 B, or -1 │ …

// timedHash reads a hash with expiring fields, in any of these encodings.
func (r *reader) timedHash(v *Value, kind byte, part func(Value)) {
	if kind == typeTimedListpack {
		r.take(8)
		r.packed(v, typeHashListpack)
		r.splitTimes(v)
		return
	}
	minTime := uint64(0)
	if kind == typeTimedHash {
		minTime = r.uint64()
	}
	count := r.count(3)
	if part == nil {
		v.Elements, v.FieldTimes = slices.Grow(v.Elements, r.likely(2*count)), slices.Grow(v.FieldTimes, r.likely(count))
	}
	for ; count > 0 && !r.failed; count-- {
		at := uint64(0)
		if kind == typeTimedHash {
			at = r.fieldTime(minTime)
		}
		v.Elements = append(v.Elements, r.text(), r.text())
		if kind == typeValkeyHash {
			at = r.valkeyFieldTime()
		}
		r.addTime(v, at)
		v.flushPart(part)
	}
}

// fieldTime reads the expiry time of a field of a typeTimedHash, or 0.
func (r *reader) fieldTime(minTime uint64) uint64 {
	if offset := r.number(); offset != 0 {
		return minTime + offset - 1
	}
	return 0
}

// valkeyFieldTime reads the expiry time of a field of a typeValkeyHash, or 0. Valkey allows any
// time, so one after the year 4199 becomes MaxFieldTime.
func (r *reader) valkeyFieldTime() uint64 {
	switch at := int64(r.uint64()); {
	case at == -1:
		return 0
	case at < 0:
		r.fail()
		return 0
	default:
		return uint64(min(max(at, 1), keyspace.MaxFieldTime))
	}
}

func (r *reader) addTime(v *Value, at uint64) {
	if at > keyspace.MaxFieldTime {
		r.fail()
		return
	}
	v.FieldTimes = append(v.FieldTimes, int64(at))
}

// splitTimes moves every third element into FieldTimes.
func (r *reader) splitTimes(v *Value) {
	if len(v.Elements)%3 != 0 {
		r.fail()
		return
	}
	all := v.Elements
	v.Elements = all[:0]
	for ; len(all) > 0; all = all[3:] {
		at, ok := keyspace.ParseInteger(all[2])
		if !ok || at < 0 {
			r.fail()
			return
		}
		v.Elements = append(v.Elements, all[0], all[1])
		r.addTime(v, uint64(at))
	}
}

// EachFieldTimes calls apply with the mutations that set the expiry times of the hash's fields,
// which must already exist. base supplies the key and slot.
func (v *Value) EachFieldTimes(base keyspace.Mutation, apply func(*keyspace.Mutation)) {
	if len(v.FieldTimes) == 0 { // saves allocating e
		return
	}
	e := base
	e.Kind = keyspace.ExpireFields
	for i, at := range v.FieldTimes {
		if at != 0 {
			if e.Value == nil { // append would grow it in many steps
				const likelyBytes = 24 // of a field with its time
				e.Value = make([]byte, 0, likelyBytes*min(len(v.FieldTimes)-i, changeBytes/likelyBytes+2))
			}
			e.AddFieldTime(at, v.Elements[2*i])
		}
		if len(e.Value) >= changeBytes || i == len(v.FieldTimes)-1 && len(e.Value) > 0 {
			apply(&e)
			e.Value, e.ExpireAt = nil, 0
		}
	}
}

// appendTimedHash appends the next part of a hash with expiring fields.
func (w *valueWriter) appendTimedHash(e *Encoder, dst []byte, hash keyspace.Value, limit int) (_ []byte, done bool) {
	if !w.begun {
		w.begun = true
		if w.minTime = hash.NextFieldExpiry(e.Wall); w.minTime == 0 { // only fields without a time remain
			w.minTime = hash.NextFieldExpiry(0)
		}
		if e.Format != Valkey9 {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(w.minTime))
		}
		dst = appendLength(dst, hash.Count()-hash.ExpiredFields(e.Wall).Count())
	}
	start := e.work
	for row := range hash.Rows(w.next) {
		if e.work-start >= limit {
			return dst, false
		}
		w.next++
		if row.Expired(e.Wall) {
			continue
		}
		field := row.Text(&e.scratch)
		at := row.ExpireAt()
		if e.Format != Valkey9 && at != 0 {
			dst = appendNumber(dst, uint64(at+1-w.minTime))
		} else if e.Format != Valkey9 {
			dst = appendNumber(dst, 0)
		}
		dst = e.appendText(dst, field)
		dst = e.appendFieldValue(dst, row)
		if e.Format == Valkey9 {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(cmp.Or(at, -1)))
		}
	}
	return dst, true
}

// appendFieldValue appends the value of a field, without formatting an integer.
func (e *Encoder) appendFieldValue(dst []byte, row keyspace.Row) []byte {
	if number, ok := row.ValueInteger(); ok && number == int64(int32(number)) {
		e.work += textCost
		return appendInteger(dst, int32(number))
	}
	return e.appendText(dst, row.ValueText(&e.scratch))
}
