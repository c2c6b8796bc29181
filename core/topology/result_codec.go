package topology

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// The encoding of a result, which the leader sends to the node that proposed the command:
//
//	result   changed (1), batch results (count; each a result), refused (1), refusal if so
//	refusal  reason (1), bit set of the fields present (1), slot, shard (20), node (20),
//	         expected and actual, detail (length and bytes)
//
// Numbers are uvarints. The detail is truncated to maxDetail bytes.

const (
	refusalSlot = 1 << iota
	refusalShard
	refusalNode
	refusalNumbers
	refusalDetail
)

const (
	maxDetail       = 48
	maxRefusalBytes = 1 + 1 + 3 + 20 + 20 + 2*10 + 1 + maxDetail
	// MaxResultBytes is the maximum size of an encoded result. That of a guarded batch is smaller,
	// because it has at most one refusal.
	MaxResultBytes = (1 + MaxBatch) * (1 + 1 + 1 + maxRefusalBytes)
)

// AppendResult appends a result's encoding.
func AppendResult(dst []byte, result Result) []byte {
	dst = wire.AppendBool(dst, result.Changed)
	dst = wire.AppendUvarint(dst, uint64(len(result.Each)))
	for _, each := range result.Each {
		dst = AppendResult(dst, each)
	}
	refusal, refused := result.Err.(*Refusal)
	dst = wire.AppendBool(dst, refused)
	if refused {
		dst = refusal.append(dst)
	}
	return dst
}

func (r *Refusal) append(dst []byte) []byte {
	detail := r.Detail[:min(len(r.Detail), maxDetail)]
	fields := r.fields()
	dst = append(dst, byte(r.Reason), fields)
	if fields&refusalSlot != 0 {
		dst = wire.AppendUvarint(dst, uint64(r.Slot))
	}
	if fields&refusalShard != 0 {
		dst = append(dst, r.Shard[:]...)
	}
	if fields&refusalNode != 0 {
		dst = append(dst, r.Node[:]...)
	}
	if fields&refusalNumbers != 0 {
		dst = wire.AppendUvarint(dst, r.Expected)
		dst = wire.AppendUvarint(dst, r.Actual)
	}
	if fields&refusalDetail != 0 {
		dst = wire.AppendPrefixed(dst, []byte(detail))
	}
	return dst
}

// fields returns the bit set of the non-zero fields.
func (r *Refusal) fields() (fields byte) {
	if r.Slot != 0 {
		fields |= refusalSlot
	}
	if !r.Shard.IsZero() {
		fields |= refusalShard
	}
	if !r.Node.IsZero() {
		fields |= refusalNode
	}
	if r.Expected != 0 || r.Actual != 0 {
		fields |= refusalNumbers
	}
	if r.Detail != "" {
		fields |= refusalDetail
	}
	return fields
}

// DecodeResult decodes what AppendResult wrote. Errors are of type *wire.Error.
func DecodeResult(data []byte) (Result, error) {
	d := decoder{wire.NewReader(data)}
	if len(data) > MaxResultBytes {
		d.Fail(wire.TooLarge)
	}
	result := d.result(maxGuardedBatch)
	if err := d.Finish(); err != nil {
		return Result{}, err
	}
	return result, nil
}

// result reads a result that has up to most batch results.
func (d *decoder) result(most int) Result {
	result := Result{Changed: d.Bool()}
	for range d.Count(most, 3) {
		result.Each = append(result.Each, d.result(0))
	}
	if d.Bool() {
		result.Err = d.refusal()
	}
	return result
}

func (d *decoder) refusal() *Refusal {
	r := &Refusal{Reason: Reason(d.below(int(Reasons)))}
	fields := d.Uint8()
	if fields >= refusalDetail<<1 {
		d.Fail(wire.Malformed)
	}
	if fields&refusalSlot != 0 {
		r.Slot = slots.Slot(d.below(slots.Count))
	}
	if fields&refusalShard != 0 {
		r.Shard = d.shardID()
	}
	if fields&refusalNode != 0 {
		r.Node = d.NodeID()
	}
	if fields&refusalNumbers != 0 {
		r.Expected = d.Uvarint()
		r.Actual = d.Uvarint()
	}
	if fields&refusalDetail != 0 {
		r.Detail = string(d.Prefixed(maxDetail))
	}
	if r.fields() != fields { // a zero field is never encoded
		d.Fail(wire.Malformed)
	}
	return r
}
