package migration

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// census is what both sides compare before the slots change hands: how many keys each slot has, and the content as far as there is time to look at it.
// Every message has a checksum of its own; this one finds effects that were not forwarded, or did something else at the target.
type census struct {
	keys uint64
	// counts is a hash of the slots' numbers of keys.
	counts uint64
	// past is the first slot whose content was not looked at. The digest is that of those before.
	past   slots.Slot
	digest uint64
}

// maxCompared is how many bytes of keys and values are looked at while commands wait: some 100 µs of work.
const maxCompared = 128 << 10

// census counts the keys of some slots, and looks at the content of as many as there is time for.
func (m *Machine) census(set slots.Set) census {
	past, bytes := slots.Slot(0), int64(0)
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		if bytes += m.space.SlotBytes(slot); bytes > maxCompared {
			break
		}
		past = slot + 1
	}
	return m.censusBefore(set, past)
}

// censusBefore is census with a given end.
func (m *Machine) censusBefore(set slots.Set, past slots.Slot) census {
	c := census{past: past}
	occupied := set.Intersect(m.space.Occupied())
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		count := uint64(m.space.Count(slot))
		c.keys += count
		c.counts = (c.counts ^ uint64(slot)<<40 ^ count) * 0x9e3779b97f4a7c15
		if slot < past {
			c.digest += m.space.DigestSlot(slot)
		}
	}
	return c
}

func (c census) append(dst []byte) []byte {
	dst = wire.AppendUint64(wire.AppendUint64(dst, c.keys), c.counts)
	return wire.AppendUint64(wire.AppendUint16(dst, uint16(c.past)), c.digest)
}

func decodeCensus(body []byte) (census, error) {
	reader := wire.NewReader(body)
	c := census{keys: reader.Uint64(), counts: reader.Uint64(), past: slots.Slot(reader.Uint16()), digest: reader.Uint64()}
	return c, reader.Finish()
}
