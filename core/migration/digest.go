package migration

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// digest is what source and target compare before the slots change owner: the key count of each
// slot, and as much content as can be hashed quickly. Messages have their own checksums. The digest
// detects mutations that were not forwarded or had a different result at the target.
type digest struct {
	keys uint64
	// counts is a hash of the slots' key counts.
	counts uint64
	// past is the first slot whose content was not hashed.
	past slots.Slot
	// content is the hash of the slots before past.
	content uint64
}

// maxCompared bounds the bytes of keys and values that are hashed while commands wait: about 100 µs
// of work.
const maxCompared = 128 << 10

// digest counts the keys of the slots, and hashes the content of as many as maxCompared allows.
func (m *Machine) digest(set slots.Set) digest {
	past, bytes := slots.Slot(0), int64(0)
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		bytes += m.space.SlotBytes(slot)
		if bytes > int64(m.space.Scale().Of(maxCompared)) {
			break
		}
		past = slot + 1
	}
	return m.digestBefore(set, past)
}

// digestBefore is digest with the content of the slots before past.
func (m *Machine) digestBefore(set slots.Set, past slots.Slot) digest {
	c := digest{past: past}
	occupied := set.Intersect(m.space.Occupied())
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		count := uint64(m.space.Count(slot))
		c.keys += count
		c.counts = (c.counts ^ uint64(slot)<<40 ^ count) * 0x9e3779b97f4a7c15
		if slot < past {
			c.content += m.space.DigestSlot(slot)
		}
	}
	return c
}

func (c digest) append(dst []byte) []byte {
	dst = wire.AppendUint64(wire.AppendUint64(dst, c.keys), c.counts)
	return wire.AppendUint64(wire.AppendUint16(dst, uint16(c.past)), c.content)
}

func decodeDigest(body []byte) (digest, error) {
	reader := wire.NewReader(body)
	c := digest{
		keys: reader.Uint64(), counts: reader.Uint64(), past: slots.Slot(reader.Uint16()), content: reader.Uint64(),
	}
	return c, reader.Finish()
}
