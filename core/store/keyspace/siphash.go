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
	switch n := len(data); { // the remaining bytes, in loads that overlap
	case i == n:
	case n >= 8:
		last |= binary.LittleEndian.Uint64(data[n-8:]) >> (-8 * n & 63)
	case n >= 4:
		last |= uint64(binary.LittleEndian.Uint32(data)) | uint64(binary.LittleEndian.Uint32(data[n-4:]))<<(8*(n-4)&63)
	default:
		last |= uint64(data[0]) | uint64(data[n/2])<<(n/2*8&63) | uint64(data[n-1])<<(8*(n-1)&63)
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
