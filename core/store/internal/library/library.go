// Package library stores the code of function libraries. They are encoded as in an RDB file,
// without compression: for each an opcode, the length of its code, and the code.
package library

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
)

const (
	opcode = 0xf5
	// The first byte of a length of 14 and of 32 bits. A shorter length is a single byte.
	length14 = 0x40
	length32 = 0x80
)

// Append appends the encoding of a library.
func Append(dst []byte, code string) []byte {
	switch length := len(code); {
	case length < 1<<6:
		dst = append(dst, opcode, byte(length))
	case length < 1<<14:
		dst = append(dst, opcode, length14|byte(length>>8), byte(length))
	default:
		dst = binary.BigEndian.AppendUint32(append(dst, opcode, length32), uint32(length))
	}
	return append(dst, code...)
}

// cut returns the code of the first encoded library, and the others. It returns false if there is
// no whole library.
func cut(encoded []byte) (code, rest []byte, ok bool) {
	var header [6]byte
	copy(header[:], encoded)
	start, length := 2, uint32(header[1])
	switch {
	case header[1] >= length32:
		start = 6
		length = binary.BigEndian.Uint32(header[2:])
	case header[1] >= length14:
		start = 3
		length = uint32(header[1]-length14)<<8 | uint32(header[2])
	}
	if int64(length) > int64(len(encoded)-start) {
		return nil, nil, false
	}
	return encoded[start:][:length], encoded[start:][length:], true
}

// Set is a set of libraries with distinct names. The zero Set is empty.
type Set struct {
	// encoded holds all libraries. A change of one drops it, and Encoded builds it again.
	encoded []byte
	// byName holds the encoding of each library. It is nil until one is changed.
	byName map[string][]byte
	size   int
}

// NewSet returns the set of the encoded libraries, which it copies.
func NewSet(encoded []byte) Set { return Set{encoded: bytes.Clone(encoded), size: len(encoded)} }

// Size returns the length of Encoded in constant time.
func (s *Set) Size() int { return s.size }

// Encoded returns all libraries. After a Put or Delete they are sorted by name.
func (s *Set) Encoded() []byte {
	if s.encoded == nil && s.size > 0 {
		s.encoded = make([]byte, 0, s.size)
		for _, name := range slices.Sorted(maps.Keys(s.byName)) {
			s.encoded = append(s.encoded, s.byName[name]...)
		}
	}
	return s.encoded
}

// Put adds a library, or replaces the one with the same name.
func (s *Set) Put(code string) {
	name := strings.Clone(Name(code)) // so that the map does not keep code alive
	s.Delete(name)
	s.byName[name] = Append(nil, code)
	s.size += len(s.byName[name])
}

// Delete removes a library if it exists.
func (s *Set) Delete(name string) {
	if s.byName == nil {
		s.index()
	}
	s.size -= len(s.byName[name])
	delete(s.byName, name)
	s.encoded = nil
}

// index builds byName.
func (s *Set) index() {
	encoded := s.encoded
	*s = Set{byName: map[string][]byte{}}
	for code, rest, ok := cut(encoded); ok; code, rest, ok = cut(rest) {
		s.Put(string(code))
	}
}
