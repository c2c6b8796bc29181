package datalog

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// KindOwnership is the kind of a record whose body is an Ownership. The last one in a log applies.
const KindOwnership Kind = 16

// KindLibraries is the kind of a record that holds all function libraries, as a FUNCTION DUMP
// payload without its footer. The last one in a log applies.
const KindLibraries Kind = 17

// Ownership records which node a data log belongs to and which slots its keys are for. Recovery
// compares it with the node log, which holds the node's identity and the cluster configuration,
// because either log may have lost its tail in a crash or been restored from a backup.
type Ownership struct {
	// Log is the log's ID, which the node log also records. It is zero if none is assigned yet.
	Log [16]byte
	// Cluster, Generation and Version identify the configuration that the slots refer to.
	Cluster             wire.ClusterID
	Generation, Version uint64
	// Owned holds the slots that the node owns, Imported those whose keys it is importing, and
	// Staged those whose keys have arrived but are not served yet.
	Owned, Imported, Staged slots.Set
}

// Slots returns all slots in which the node may have keys.
func (o *Ownership) Slots() slots.Set { return o.Owned.Union(o.Imported).Union(o.Staged) }

// BlankOwnership returns a record for the end of a log that a tool has assembled, for example from
// the remains of a damaged one. It makes any node adopt the log although the node did not write it.
func BlankOwnership() []byte {
	var none Ownership
	return (&Record{Kind: KindOwnership, Body: none.Append(nil)}).Append(nil)
}

// Append appends the binary form: Log (16 bytes), Cluster (16), Generation and Version as uvarints,
// and the three sets. Each set is a count of ranges followed by their ends (2 bytes each). Staged
// is omitted if it is empty.
func (o *Ownership) Append(dst []byte) []byte {
	dst = append(append(dst, o.Log[:]...), o.Cluster[:]...)
	dst = wire.AppendUvarint(wire.AppendUvarint(dst, o.Generation), o.Version)
	dst = appendSet(appendSet(dst, o.Owned), o.Imported)
	if o.Staged.Empty() {
		return dst
	}
	return appendSet(dst, o.Staged)
}

// DecodeOwnership decodes the body of a record. The error is a *wire.Error.
func DecodeOwnership(body []byte) (o Ownership, err error) {
	reader := wire.NewReader(body)
	copy(o.Log[:], reader.Bytes(len(o.Log)))
	o.Cluster = reader.ClusterID()
	o.Generation = reader.Uvarint()
	o.Version = reader.Uvarint()
	o.Owned = readSet(&reader)
	o.Imported = readSet(&reader)
	if reader.Len() > 0 {
		o.Staged = readSet(&reader)
	}
	if err := reader.Finish(); err != nil {
		return Ownership{}, err
	}
	return o, nil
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
