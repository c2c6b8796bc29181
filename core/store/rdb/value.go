package rdb

import (
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// The type bytes, which identify a value's type and encoding. This package reads all that Redis 2.6
// to 8.8 and Valkey 8 to 9.1 write for Ember's data types. Format says which it writes.
const (
	typeString        = 0
	typeList          = 1
	typeSet           = 2
	typeOldSortedSet  = 3 // with scores as strings
	typeHash          = 4
	typeSortedSet     = 5
	typeOldModule     = 6
	typeModule        = 7
	typeZipmap        = 9
	typeListZiplist   = 10
	typeIntset        = 11
	typeSortedZiplist = 12
	typeHashZiplist   = 13
	typeZiplists      = 14 // a quicklist of ziplists
	typeStream5       = 15
	typeHashListpack  = 16
	typeSortedPack    = 17
	typeListpacks     = 18 // a quicklist of listpacks and plain elements
	typeStream7       = 19
	typeSetListpack   = 20
	typeStream72      = 21
	typeValkeyHash    = 22 // with expiring fields, Valkey 9
	typeTimedHash     = 24 // with expiring fields, Redis 7.4
	typeTimedListpack = 25
	typeStream86      = 26
	typeStream88      = 27
	typeArray         = 28 // not supported
)

// knownType reports whether a type byte is supported.
func knownType(kind byte) bool {
	return kind <= typeSortedSet || kind >= typeZipmap && kind <= typeValkeyHash || kind >= typeTimedHash && kind <= typeStream88
}

func isStream(kind byte) bool {
	return kind == typeStream5 || kind == typeStream7 || kind == typeStream72 || kind == typeStream86 || kind == typeStream88
}

// collectionType returns the type of a list, set, hash or sorted set, and 0 for any other type
// byte.
func collectionType(kind byte) keyspace.Type {
	switch kind {
	case typeList, typeListZiplist, typeZiplists, typeListpacks:
		return keyspace.List
	case typeSet, typeIntset, typeSetListpack:
		return keyspace.PlainSet
	case typeHash, typeZipmap, typeHashZiplist, typeHashListpack, typeTimedHash, typeTimedListpack, typeValkeyHash:
		return keyspace.Hash
	case typeOldSortedSet, typeSortedSet, typeSortedZiplist, typeSortedPack:
		return keyspace.SortedSet
	}
	return 0
}

// Value is a decoded value, or a part of one.
type Value struct {
	Kind keyspace.Type
	// Text is the value of a string.
	Text []byte
	// Elements holds a collection's elements. In a hash, fields and values alternate.
	Elements [][]byte
	// Scores holds the score of each element of a sorted set.
	Scores []keyspace.Score
	// FieldTimes holds each hash field's expiry time in Unix milliseconds, or 0. It is nil if no
	// field expires.
	FieldTimes []int64
	// Changes create a stream when applied in order.
	Changes []keyspace.StreamChange
	// mutations and rows replace the Elements, Scores and FieldTimes of most results of a
	// Decoder or ParsePayloadFor; see EachInsert.
	mutations []keyspace.Mutation
	rows      int
	// space is the one for which the mutations were made.
	space *keyspace.Space
}

// partElements is the number of elements in each part of a large collection.
const partElements = 1024

// value reads a value of the given type. If part is not nil, it receives all but the last part of a
// large collection. Each part is valid only during the call.
func (r *reader) value(kind byte, part func(Value)) (v Value) {
	switch v.Kind = collectionType(kind); {
	case kind == typeString:
		return Value{Kind: keyspace.String, Text: r.text()}
	case isStream(kind):
		return r.stream(kind, part)
	case v.Kind == 0:
		r.fail()
		return v
	}
	v.Elements, v.Scores = r.elements[:0], r.scores[:0]
	switch kind {
	case typeOldSortedSet, typeSortedSet:
		r.sortedSet(&v, kind == typeOldSortedSet, part)
	case typeList, typeSet, typeHash:
		each := 1
		if kind == typeHash {
			each = 2
		}
		count := r.count(each)
		if part == nil {
			v.Elements = slices.Grow(v.Elements, r.likely(count*each))
		}
		for ; count > 0 && !r.failed; count-- {
			for range each {
				v.Elements = append(v.Elements, r.text())
			}
			v.flushPart(part)
		}
	case typeTimedHash, typeTimedListpack, typeValkeyHash:
		r.timedHash(&v, kind, part)
	case typeListpacks, typeZiplists:
		r.quicklist(&v, kind, part)
	default:
		r.packed(&v, kind)
	}
	if v.Kind == keyspace.SortedSet && len(v.Scores) == 0 {
		r.splitScores(&v)
	}
	return v
}

// flushPart passes the elements to part once there are enough, or the last one is large.
func (v *Value) flushPart(part func(Value)) {
	if n := len(v.Elements); part != nil && (n >= partElements || n > 0 && len(v.Elements[n-1]) >= changeBytes) {
		part(*v)
		clear(v.Elements) // so that they do not keep the read buffers alive
		v.Elements, v.Scores, v.FieldTimes = v.Elements[:0], v.Scores[:0], v.FieldTimes[:0]
	}
}

// sortedSet reads members and their scores. In the old encoding, scores are strings.
func (r *reader) sortedSet(v *Value, old bool, part func(Value)) {
	count := r.count(2)
	if part == nil {
		v.Elements, v.Scores = slices.Grow(v.Elements, r.likely(count)), slices.Grow(v.Scores, r.likely(count))
	}
	for ; count > 0 && !r.failed; count-- {
		v.Elements = append(v.Elements, r.text())
		var score keyspace.Score
		var ok bool
		if old {
			score, ok = r.oldScore()
		} else {
			score, ok = scoreOfBits(r.uint64())
		}
		if !ok {
			r.fail()
		}
		v.Scores = append(v.Scores, score)
		v.flushPart(part)
	}
}

// oldScore reads a length-prefixed score. Three special lengths represent -inf, inf and NaN.
func (r *reader) oldScore() (keyspace.Score, bool) {
	switch length := r.byte(); length {
	case 255:
		return parseScore([]byte("-inf"))
	case 254:
		return parseScore([]byte("inf"))
	case 253:
		return 0, false
	default:
		return parseScore(r.take(int(length)))
	}
}

// parseScore parses a score that a server formatted. As with strtod, overflow yields infinity.
//
// float: a number as it is stored
func parseScore(text []byte) (keyspace.Score, bool) {
	// the common case
	if number, ok := keyspace.ParseInteger(text); ok && int64(int32(number)) == number {
		return keyspace.IntegerScore(int32(number)), true
	}
	number, err := strconv.ParseFloat(string(text), 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) || math.IsNaN(number) {
		return 0, false
	}
	return keyspace.ScoreOf(number), true
}

// maxGrowth limits the room for elements that is reserved, as a multiple of those already read.
const maxGrowth = 16

// The container types of a quicklist node.
const (
	plainNode  = 1
	packedNode = 2
)

// quicklist reads a list stored as a sequence of nodes. A node is packed, or a single plain
// element.
func (r *reader) quicklist(v *Value, kind byte, part func(Value)) {
	for count, size := r.count(1), len(r.data); count > 0 && !r.failed; count-- {
		if n, read := len(v.Elements), size-len(r.data); part == nil && cap(v.Elements)-n < min(n, partElements) {
			// Assume that the rest is as dense, because append would copy a long list many times.
			v.Elements = slices.Grow(v.Elements, n*min(len(r.data)/read+1, maxGrowth))
		}
		form := packedNode
		if kind == typeListpacks {
			form = r.length()
		}
		switch {
		case kind == typeZiplists:
			r.packed(v, typeListZiplist)
		case form == plainNode:
			v.Elements = append(v.Elements, r.text())
		case form == packedNode:
			r.packed(v, typeHashListpack)
		default:
			r.fail()
		}
		v.flushPart(part)
	}
}

// packed reads a string that holds a collection in one of Redis's compact encodings.
func (r *reader) packed(v *Value, kind byte) {
	packed := reader{data: r.text()}
	packed.slab = r.slab
	switch kind {
	case typeIntset:
		v.Elements = packed.intset(v.Elements)
	case typeZipmap:
		v.Elements = packed.zipmap(v.Elements)
	case typeHashListpack, typeSortedPack, typeSetListpack:
		v.Elements = packed.listpack(v.Elements)
	default:
		v.Elements = packed.ziplist(v.Elements)
	}
	r.slab = packed.slab
	if packed.failed {
		r.fail()
	}
}

// splitScores moves every second element into Scores.
func (r *reader) splitScores(v *Value) {
	members := v.Elements[:0]
	v.Scores = slices.Grow(v.Scores, len(v.Elements)/2)
	for i := 0; i+1 < len(v.Elements); i += 2 {
		score, ok := parseScore(v.Elements[i+1])
		if !ok {
			r.fail()
			return
		}
		members, v.Scores = append(members, v.Elements[i]), append(v.Scores, score)
	}
	if len(v.Elements)%2 != 0 {
		r.fail()
	}
	v.Elements = members
}

// width returns the number of Elements in each row.
func (v *Value) width() int {
	if v.Kind == keyspace.Hash {
		return 2
	}
	return 1
}

// complete reports whether a collection has at least one row, and no field without a value.
func (v *Value) complete() bool {
	return v.Kind == keyspace.String || v.Kind == keyspace.Stream || len(v.Elements) > 0 && len(v.Elements)%v.width() == 0
}

// distinct reports whether a collection has no duplicate fields or members.
func (v *Value) distinct() bool {
	seen := make(map[string]struct{}, len(v.Elements)/v.width())
	for i := 0; i < len(v.Elements); i += v.width() {
		seen[string(v.Elements[i])] = struct{}{}
	}
	return len(seen) == len(v.Elements)/v.width()
}
