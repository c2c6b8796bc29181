package keyspace

import (
	"strconv"

	"github.com/ember-cluster/ember/core/internal/decimal"
)

// Type is the kind of a value.
type Type uint8

// The types. PlainSet is a set without scores.
const (
	String    Type = 1
	List      Type = 2
	PlainSet  Type = 3
	Hash      Type = 4
	SortedSet Type = 5
	Stream    Type = 6
)

// String returns what the TYPE command answers for a value of this type.
func (t Type) String() string {
	switch t {
	case String:
		return "string"
	case List:
		return "list"
	case PlainSet:
		return "set"
	case Hash:
		return "hash"
	case SortedSet:
		return "zset"
	case Stream:
		return "stream"
	}
	return "Type(" + strconv.Itoa(int(t)) + ")"
}

// Value is a borrowed value, valid until the next Apply. It refers to the entry instead of copying
// it, so a command pays only for what it reads. The zero Value has no type.
type Value struct {
	// store is nil in the zero Value.
	store  *store
	header header
	ref    reference
}

// MaxIntegerLength is the length of the longest decimal form of an int64, "-9223372036854775808".
const MaxIntegerLength = 20

// Type returns the value's type.
func (v Value) Type() Type { return v.header.kind() }

// ExpireAt returns the key's expiry time in Unix milliseconds, or 0 if it has none.
func (v Value) ExpireAt() int64 {
	if !v.header.hasExpiry() {
		return 0
	}
	if v.header.hasFieldTimes() {
		return keyExpiry(v.store.arena.at(v.ref).inlineText(v.header))
	}
	return v.store.arena.at(v.ref).expireAt(v.header)
}

// Expired reports whether the key, or all of its fields, have expired at the given wall time in
// Unix milliseconds. A key still exists during the millisecond of its expiry time.
func (v Value) Expired(wall int64) bool { return v.AnyExpired(wall) && !v.survives(wall) }

// Grown reports whether the string was last changed by an Append or Overwrite rather than a Set.
func (v Value) Grown() bool { return v.header&headerGrown != 0 }

// isInteger reports whether the string is stored as an integer.
func (v Value) isInteger() bool { return v.header.encoding() == number }

// number returns a string that is stored as an integer.
func (v Value) number() int64 { return v.store.arena.at(v.ref).number(v.header) }

// text returns a string that is not stored as an integer.
func (v Value) text() []byte {
	switch {
	case v.store == nil:
		return nil
	case v.header.encoding() == external:
		return v.store.outside.at(v.store.arena.at(v.ref).index(v.header)).value
	}
	return v.store.arena.at(v.ref).inlineText(v.header)
}

// Bytes returns the value of a string. An integer is formatted into scratch; any other result is
// borrowed.
func (v Value) Bytes(scratch *[MaxIntegerLength]byte) []byte {
	// The common case is an inline string in an entry with no extra fields.
	if v.header&(headerExtended|header(encodingMask)<<encodingShift) == 0 && v.store != nil {
		return v.store.arena.slice(v.ref, headerBytes+v.header.keyLength(), v.header.valueLength())
	}
	if v.isInteger() {
		return decimal.Format(v.number(), scratch)
	}
	return v.text()
}

// Append appends the value of a string to dst.
func (v Value) Append(dst []byte) []byte {
	if v.isInteger() {
		return strconv.AppendInt(dst, v.number(), 10)
	}
	return append(dst, v.text()...)
}

// Len returns the length of a string in bytes.
func (v Value) Len() int {
	if !v.isInteger() {
		return len(v.text())
	}
	return decimal.Length(v.number())
}

// Integer returns a string as an integer, if it is one according to ParseInteger.
func (v Value) Integer() (int64, bool) {
	if v.isInteger() {
		return v.number(), true
	}
	return ParseInteger(v.text())
}
