package keyspace

import "github.com/ember-cluster/ember/core/slots"

// digestKey is public and fixed, so that nodes can compare digests. A digest detects bugs, not
// tampering.
var digestKey = hashKey{first: 0x656d6265722d6b65, second: 0x7973706163652d31}

// Digest returns a hash of all keys, values and expiry times. Equal content has an equal digest,
// regardless of history and of the Space's seed. It visits every key.
func (s *Space) Digest() uint64 {
	var sum uint64
	for slot, ok := s.occupied.Next(0); ok; slot, ok = s.occupied.Next(slot + 1) {
		sum += s.DigestSlot(slot)
	}
	return sum
}

// DigestSlot returns the digest of the keys of one slot. The digests of all slots add up to that of
// the Space.
func (s *Space) DigestSlot(slot slots.Slot) uint64 {
	t := s.tables[slot]
	if t == nil {
		return 0
	}
	// Summing makes the digest independent of iteration order.
	var sum uint64
	t.references(func(ref reference) { sum += digestOf(s.store.key(ref), s.store.value(ref)) })
	return sum
}

// digestOf chains the hash of a key into that of its value, so that swapped values do not cancel
// out.
func digestOf(name []byte, value Value) uint64 {
	var scratch [MaxIntegerLength]byte
	key := hashKey{first: digestKey.sum(name), second: digestKey.second ^ uint64(value.ExpireAt())}
	if value.Type() != String {
		return value.digest(key)
	}
	return key.sum(value.Bytes(&scratch))
}
