package shard

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// KindTie is the kind of a record whose body is a Tie. The last one that a log has counts.
const KindTie Kind = 16

// KindLibraries is the kind of a record whose body has all libraries of functions, as a payload of FUNCTION DUMP without its footer. The last one that a log has
// counts.
const KindLibraries Kind = 17

// Tie ties a log of data to what the node keeps elsewhere: who it is, and the configuration of its cluster. Either log may have lost its end in
// a crash, or be a copy of another time.
type Tie struct {
	// Log is the identity of the log, which its node knows too. It is zero if the log has none yet.
	Log [16]byte
	// Cluster, Generation and Version name the configuration in which the node had the slots that follow.
	Cluster             wire.ClusterID
	Generation, Version uint64
	// Owned are the slots whose keys the node has as their owner, Imported those of which it takes keys over, Staged those whose keys have come and
	// are not served yet.
	Owned, Imported, Staged slots.Set
}

// Slots returns all slots of which the node may have keys.
func (t *Tie) Slots() slots.Set { return t.Owned.Union(t.Imported).Union(t.Staged) }

// Untied returns a record that ends a log which was put together on purpose, as from what is left of a damaged one: the node whose directory it
// is in takes it for its own, though it is not the log that it has written.
func Untied() []byte {
	var none Tie
	return (&Record{Kind: KindTie, Body: none.Append(nil)}).Append(nil)
}

// Append appends the binary form: log (16), cluster (16), generation and version as uvarints, and the sets, each as the number of its ranges
// and their ends (2 and 2). The last one is left out if it is empty.
func (t *Tie) Append(dst []byte) []byte {
	dst = append(append(dst, t.Log[:]...), t.Cluster[:]...)
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, t.Generation), t.Version)
	dst = appendSet(appendSet(dst, t.Owned), t.Imported)
	if t.Staged.Empty() {
		return dst
	}
	return appendSet(dst, t.Staged)
}

// DecodeTie reads the body of a record. The error is a *wire.Error.
func DecodeTie(body []byte) (t Tie, err error) {
	reader := wire.NewReader(body)
	copy(t.Log[:], reader.Bytes(len(t.Log)))
	t.Cluster = reader.ClusterID()
	t.Generation, t.Version = reader.Uvarint(), reader.Uvarint()
	t.Owned, t.Imported = readSet(&reader), readSet(&reader)
	if reader.Len() > 0 {
		t.Staged = readSet(&reader)
	}
	if err := reader.Finish(); err != nil {
		return Tie{}, err
	}
	return t, nil
}

func appendSet(dst []byte, set slots.Set) []byte {
	ranges := set.Ranges()
	dst = wire.AppendUvarint(dst, uint64(len(ranges)))
	for _, r := range ranges {
		dst = wire.AppendUint16(wire.AppendUint16(dst, uint16(r.First)), uint16(r.Last))
	}
	return dst
}

func readSet(reader *wire.Reader) (set slots.Set) {
	for range reader.Count(slots.Count/2, 4) {
		r := slots.Range{First: slots.Slot(reader.Uint16()), Last: slots.Slot(reader.Uint16())}
		if r.First > r.Last || !r.Last.Valid() {
			reader.Fail(wire.Malformed)
			return set
		}
		set.AddRange(r)
	}
	return set
}
