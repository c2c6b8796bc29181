package command

import (
	"encoding/binary"
	"fmt"
	"strings"
)

// index maps names to commands. Every request uses it, so it is a custom hash table: a Go map would
// need the name in lower case, and would hash all of it.
//
// The hash covers the first eight bytes of a name, ignoring case. Collisions use linear probing.
type index struct {
	// buckets has a power-of-two length, and is at most a quarter full.
	buckets []indexEntry
	shift   uint
}

// indexEntry is a command and its name as packed by packName.
type indexEntry struct {
	packed uint64
	spec   *Spec // nil if the bucket is free
	// whole is set if packed identifies the name, which holds for up to eight letters. Setting the
	// lower-case bit maps only a letter's two cases to that letter.
	whole bool
}

// newIndex indexes commands, whose names must be distinct.
func newIndex(specs []*Spec) index {
	bits := uint(4)
	for 1<<bits < 4*len(specs) {
		bits++
	}
	x := index{buckets: make([]indexEntry, 1<<bits), shift: 64 - bits}
	for _, spec := range specs {
		packed := packName([]byte(spec.Name))
		at := x.home(packed)
		for ; x.buckets[at].spec != nil; at = x.after(at) {
			if x.buckets[at].spec.Name == spec.Name {
				panic(fmt.Sprintf("command: duplicate command %q", spec.Name))
			}
		}
		x.buckets[at] = indexEntry{packed: packed, spec: spec, whole: len(spec.Name) <= 8 && isLetters(spec.Name)}
	}
	return x
}

func isLetters(name string) bool {
	return strings.IndexFunc(name, func(c rune) bool { return c < 'a' || c > 'z' }) < 0
}

// find returns the named command, ignoring case, or nil.
func (x *index) find(name []byte) *Spec {
	packed := packName(name)
	for at := x.home(packed); x.buckets[at].spec != nil; at = x.after(at) {
		e := &x.buckets[at]
		if e.packed == packed && len(e.spec.Name) == len(name) && (e.whole || isWord(name, e.spec.Name)) {
			return e.spec
		}
	}
	return nil
}

func (x *index) after(at int) int { return (at + 1) & (len(x.buckets) - 1) }

// home returns the first bucket to probe (multiplicative hashing, Knuth, TAOCP 6.4).
func (x *index) home(packed uint64) int {
	const multiplier = 0x9e37_79b9_7f4a_7c15
	return int(packed * multiplier >> x.shift)
}

// packName packs up to eight bytes of a name into a word, with letters in lower case.
func packName(name []byte) uint64 {
	const lowerCase = 0x2020_2020_2020_2020 // the ASCII case bit of each byte
	switch n := len(name); {
	case n >= 8:
		return binary.LittleEndian.Uint64(name) | lowerCase
	case n >= 4: // two halves that overlap in the middle
		return uint64(binary.LittleEndian.Uint32(name)) | uint64(binary.LittleEndian.Uint32(name[n-4:]))<<32 | lowerCase
	case n == 3:
		return uint64(name[0]) | uint64(name[1])<<8 | uint64(name[2])<<16 | lowerCase
	case n == 0:
		return lowerCase
	default: // one byte or two
		return uint64(name[0]) | uint64(name[n-1])<<8 | lowerCase
	}
}
