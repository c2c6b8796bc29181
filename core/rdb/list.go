package rdb

import (
	"encoding/binary"
	"strconv"

	"github.com/ember-cluster/ember/core/keyspace"
)

// RESTORE converts the elements of a list directly to mutations. A slice for each element would
// take more memory than most elements, and the garbage collector would have to scan them all.

// insert is the Value of an Insert mutation, and the number of its elements.
type insert struct {
	value []byte
	count int
}

// EachInsert calls apply with the mutations that create a list that ParsePayloadFor has returned
// without Elements. They have the slot and key of base. It returns the number of elements.
func (v *Value) EachInsert(base keyspace.Mutation, apply func(*keyspace.Mutation)) (count int) {
	for _, part := range v.inserts {
		base.Kind, base.Value, base.Offset = keyspace.Insert, part.value, uint32(count)
		apply(&base)
		count += part.count
	}
	return count
}

// listInserts reads a quicklist of listpacks as mutations that end at the given number of elements
// or bytes. It returns nil if the list is malformed or empty, or has a node that may hold a large
// element, because the general decoder does not copy those.
func (r *reader) listInserts(elements, bytes int) (inserts []insert) {
	var p listpackCursor
	var last insert
	for nodes := r.count(1); nodes > 0 && !r.failed; nodes-- {
		if r.length() != packedNode {
			return nil
		}
		pack := r.nodeText()
		if len(pack) > changeBytes {
			return nil
		}
		if last.value == nil {
			last.value = make([]byte, 0, 2*len(pack))
		}
		p.slow.slab.reset()
		for p.open(pack); p.left() > 0; {
			if last.count == elements || len(last.value) >= bytes {
				inserts = append(inserts, last)
				last = insert{value: make([]byte, 0, len(last.value)+len(last.value)/8)}
			}
			if !last.takeShort(&p, elements, bytes) {
				last.value = keyspace.AppendElement(last.value, p.text())
				last.count++
			}
		}
	}
	if r.failed || p.slow.failed || last.count == 0 {
		return nil
	}
	return append(inserts, last)
}

// plainInserts is listInserts for a list that is written element by element, as DUMP writes a long
// one.
func (r *reader) plainInserts(elements, bytes int) (inserts []insert) {
	last := insert{value: make([]byte, 0, min(len(r.data), maxPacked))}
	for left := r.count(1); left > 0 && !r.failed; left-- {
		if last.count == elements || len(last.value) >= bytes {
			inserts = append(inserts, last)
			last = insert{value: make([]byte, 0, len(last.value)+len(last.value)/8)}
		}
		last.count++
		if number, size := leadingInteger(r.data); size > 0 {
			start := len(last.value)
			last.value = strconv.AppendInt(append(last.value, 0), number, 10)
			last.value[start] = byte(len(last.value) - start - 1)
			r.data = r.data[size:]
			continue
		}
		r.slab.reset()
		text := r.text()
		if len(text) > changeBytes {
			return nil
		}
		last.value = keyspace.AppendElement(last.value, text)
	}
	if r.failed {
		return nil
	}
	return append(inserts, last)
}

// leadingInteger decodes a string that is encoded as an integer. The size is 0 for any other.
func leadingInteger(data []byte) (number int64, size int) {
	switch {
	case len(data) >= 2 && data[0] == encodedInt8:
		return int64(int8(data[1])), 2
	case len(data) >= 3 && data[0] == encodedInt16:
		return int64(int16(binary.LittleEndian.Uint16(data[1:]))), 3
	case len(data) >= 5 && data[0] == encodedInt32:
		return int64(int32(binary.LittleEndian.Uint32(data[1:]))), 5
	}
	return 0, 0
}

// takeShort is a fast path that takes strings of up to 31 bytes, with copies of a fixed size. It
// reports whether it took any.
func (n *insert) takeShort(p *listpackCursor, elements, bytes int) bool {
	const fixed = 32
	from, to := p.entries, n.value[:cap(n.value)]
	in, out, count := p.at, len(n.value), n.count
	for ; count < elements && out < bytes && in+fixed < len(from) && out+fixed <= len(to); count++ {
		length := from[in] ^ 0x80
		if length >= fixed {
			break
		}
		target, source := (*[fixed]byte)(to[out:]), (*[fixed]byte)(from[in:])
		*(*[fixed / 2]byte)(target[:]) = [fixed / 2]byte(source[:])
		*(*[fixed / 2]byte)(target[fixed/2:]) = [fixed / 2]byte(source[fixed/2:])
		target[0] = length
		in, out = in+int(length)+2, out+int(length)+1
	}
	took := count > n.count
	p.at, n.value, n.count = in, to[:out], count
	return took
}
