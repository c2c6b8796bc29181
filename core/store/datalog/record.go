package datalog

import (
	"fmt"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// Kind is the type of a record.
type Kind uint8

// KindMutations is the kind of a record that holds the mutations of one step, or a part of them.
const KindMutations Kind = 1

// recordVersion is the format version of all kinds. Any other version is rejected.
const recordVersion = 1

// Record is one record of a data log:
//
//	┌──────┬─────────┬───────┬─────────┬─────────┬──────┐
//	│ kind │ version │ parts │ epoch   │ first   │ body │
//	│ 1 B  │ 1 B     │ 1 B   │ uvarint │ uvarint │      │
//	└──────┴─────────┴───────┴─────────┴─────────┴──────┘
//
// A step that is too large for one record is split into parts, between two mutations. Recovery
// applies them only when it reads the last part. If any other record follows an earlier part, a
// crash interrupted the step, and its parts are discarded.
type Record struct {
	Kind Kind
	// Continues is set if the previous record is an earlier part of the same step, and GoesOn if a
	// later part follows. They are bits 0 and 1 of the parts byte.
	Continues, GoesOn bool
	// Epoch is the shard's epoch when the record was written.
	Epoch uint64
	// First is the number of the body's first mutation. A shard's mutations are numbered from 1.
	First uint64
	// Body holds mutations in binary form, back to back (see keyspace.Mutation.Append).
	Body []byte
}

const (
	continues = 1 << iota
	goesOn
	// partsAt is the offset of the parts byte in the header.
	partsAt = 2
	// maxHeader is the maximum size of a header.
	maxHeader = 3 + 2*10
)

// Ends reports whether an encoded record is the last part of a step or script. Recovery discards
// earlier parts if it does not find that one.
func Ends(record []byte) bool { return len(record) <= partsAt || record[partsAt]&goesOn == 0 }

// Append appends the binary form of the record to dst.
func (r *Record) Append(dst []byte) []byte {
	parts := byte(0)
	if r.Continues {
		parts |= continues
	}
	if r.GoesOn {
		parts |= goesOn
	}
	dst = append(dst, byte(r.Kind), recordVersion, parts)
	dst = wire.AppendUvarint(dst, r.Epoch)
	dst = wire.AppendUvarint(dst, r.First)
	return append(dst, r.Body...)
}

// DecodeRecord decodes a record. Body aliases data and is not validated. The error names an
// unsupported version or is a *wire.Error.
func DecodeRecord(data []byte) (Record, error) {
	reader := wire.NewReader(data)
	r := Record{Kind: Kind(reader.Uint8())}
	version, parts := reader.Uint8(), reader.Uint8()
	if reader.Err() == nil && version != recordVersion {
		return Record{}, fmt.Errorf("shard: a record of version %d: this program reads version %d",
			version, recordVersion)
	}
	r.Continues = parts&continues != 0
	r.GoesOn = parts&goesOn != 0
	if parts&^(continues|goesOn) != 0 {
		reader.Fail(wire.Malformed)
	}
	r.Epoch = reader.Uvarint()
	r.First = reader.Uvarint()
	r.Body = reader.Bytes(reader.Len())
	if err := reader.Err(); err != nil {
		return Record{}, err
	}
	return r, nil
}

// EachMutation calls apply with each mutation of a body, in order, and returns their number. The
// mutation is borrowed for the call. The error is a *wire.Error.
func EachMutation(body []byte, apply func(*keyspace.Mutation)) (count uint64, err error) {
	var mutation keyspace.Mutation
	for len(body) > 0 {
		var size int
		mutation, size, err = keyspace.DecodeMutation(body)
		if err != nil {
			return count, err
		}
		apply(&mutation)
		body = body[size:]
		count++
	}
	return count, nil
}
