package keyspace

import (
	"encoding/binary"
	"math/bits"
)

// hashKey is the secret of a keyed hash.
type hashKey struct{ first, second uint64 }

// sum returns the SipHash-1-3 of data: one round per eight bytes and three final rounds. Rust, Ruby
// and Python use this variant for hash tables. Only a MAC needs the larger security margin of
// SipHash-2-4.
func (k hashKey) sum(data []byte) uint64 {
	// The secret is mixed into the constant "somepseudorandomlygeneratedbytes".
	v0, v1 := k.first^0x736f6d6570736575, k.second^0x646f72616e646f6d
	v2, v3 := k.first^0x6c7967656e657261, k.second^0x7465646279746573
	i, whole := 0, len(data)-8
	for ; i <= whole; i += 8 {
		word := binary.LittleEndian.Uint64(data[i : i+8 : i+8])
		v3 ^= word
		v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
		v0 ^= word
	}
	last := uint64(len(data)) << 56
	if i < len(data) {
		last |= tailBytes(data)
	}
	v3 ^= last
	v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	v0 ^= last
	v2 ^= 0xff
	v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	v0, v1, v2, v3 = sipRound(v0, v1, v2, v3)
	return v0 ^ v1 ^ v2 ^ v3
}

// tailBytes returns the bytes after the last whole word. There must be at least one.
func tailBytes(data []byte) (rest uint64) {
	count := uint(len(data) & 7)
	if len(data) >= 8 { // load a word that overlaps the previous one
		return binary.LittleEndian.Uint64(data[len(data)-8:]) >> (64 - 8*count)
	}
	for i, b := range data {
		rest |= uint64(b) << (8 * i)
	}
	return rest
}

// sipRound is one round of SipHash. It is small enough to be inlined, which keeps the state in
// registers.
func sipRound(v0, v1, v2, v3 uint64) (uint64, uint64, uint64, uint64) {
	v0 += v1
	v1 = bits.RotateLeft64(v1, 13) ^ v0
	v0 = bits.RotateLeft64(v0, 32)
	v2 += v3
	v3 = bits.RotateLeft64(v3, 16) ^ v2
	v0 += v3
	v3 = bits.RotateLeft64(v3, 21) ^ v0
	v2 += v1
	v1 = bits.RotateLeft64(v1, 17) ^ v2
	v2 = bits.RotateLeft64(v2, 32)
	return v0, v1, v2, v3
}
