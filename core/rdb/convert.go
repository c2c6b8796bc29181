package rdb

import (
	"encoding/binary"
	"slices"

	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/keyspace"
)

// RESTORE converts the common encodings of collections directly to mutations. A slice for each
// element would take more memory than most elements, and the garbage collector would have to scan
// them all.

// EachInsert calls apply with the mutations that create a collection that ConvertPayload or
// ParsePayloadFor has returned without Elements. They have the slot and key of base. It returns the
// number of rows.
func (v *Value) EachInsert(base keyspace.Mutation, apply func(*keyspace.Mutation)) (count int) {
	for i := range v.mutations {
		m := &v.mutations[i]
		m.Slot, m.Key = base.Slot, base.Key
		apply(m)
	}
	return v.rows
}

// converter collects the rows of a collection in mutations.
type converter struct {
	kind keyspace.Type
	// A mutation ends at maxRows rows or maxBytes bytes.
	maxRows, maxBytes int
	// value is the Value of the next mutation. It holds the rows from index first to index rows.
	value       []byte
	first, rows int
	// mutations add the rows before first. times then set the expiry times of a hash's fields.
	mutations, times []keyspace.Mutation
}

// convert decodes a payload without its footer. It returns false if the payload is malformed, has
// an uncommon encoding, or may hold a large element, which decodeBody does not copy.
func (v *Value) convert(space *keyspace.Space, body []byte) bool {
	r := reader{data: body}
	encoding := r.byte()
	c := converter{kind: collectionType(encoding), maxRows: space.Scale().Of(partElements), maxBytes: space.Scale().Of(changeBytes)}
	switch encoding {
	case typeList, typeSet, typeHash, typeSortedSet, typeTimedHash:
		c.addPlain(&r, encoding == typeTimedHash)
	case typeSetListpack, typeHashListpack, typeSortedPack:
		c.addListpack(&r)
	case typeListpacks:
		for nodes := r.count(1); nodes > 0 && !r.failed; nodes-- {
			if r.length() != packedNode {
				return false
			}
			c.addListpack(&r)
		}
	case typeIntset:
		c.addIntset(&r)
	}
	if r.failed || c.rows == 0 {
		return false
	}
	c.endMutation()
	if c.kind != keyspace.List && !c.arrange(space) {
		return false
	}
	v.Kind, v.mutations, v.rows = c.kind, append(c.mutations, c.times...), c.rows
	return true
}

// reserve begins the first mutation, if none has begun, with room for about size encoded bytes.
func (c *converter) reserve(size int) {
	if c.value == nil {
		c.beginMutation(2*min(size, maxPacked) + decimal.MaxLength)
	}
}

func (c *converter) beginMutation(room int) {
	c.value, c.first = make([]byte, 0, room), c.rows
	if c.kind != keyspace.List {
		c.value = keyspace.BeginAdd(c.value, c.kind)
	}
}

func (c *converter) endMutation() {
	m := keyspace.Mutation{Kind: keyspace.Add, Value: c.value}
	if c.kind == keyspace.List {
		m.Kind, m.Offset = keyspace.Insert, uint32(c.first)
	}
	c.mutations = append(c.mutations, m)
}

// beginRow counts a row that the caller then appends to c.value.
func (c *converter) beginRow() {
	if c.rows-c.first == c.maxRows || len(c.value) >= c.maxBytes {
		c.nextMutation()
	}
	c.rows++
}

func (c *converter) nextMutation() {
	if c.rows > c.first {
		c.endMutation()
		c.beginMutation(len(c.value) + len(c.value)/8)
	}
}

// addPlain adds a collection that is written element by element. timed is set for a typeTimedHash.
func (c *converter) addPlain(r *reader, timed bool) {
	c.reserve(len(r.data))
	minTime := uint64(0)
	if timed {
		minTime = r.uint64()
	}
	for left := r.count(1); left > 0 && !r.failed; left-- {
		c.beginRow()
		switch {
		case timed:
			c.addTimedField(r, minTime)
		case c.kind == keyspace.SortedSet:
			start := c.value
			c.value = r.appendElement(keyspace.AppendScore(start, 0))
			score, ok := scoreOfBits(r.uint64())
			if !ok {
				r.fail()
			}
			keyspace.AppendScore(c.value[:len(start)], score)
		case c.kind == keyspace.Hash:
			c.value = r.appendElement(r.appendElement(c.value))
		default:
			c.value = r.appendElement(c.value)
		}
	}
}

// addTimedField adds a row of a typeTimedHash.
func (c *converter) addTimedField(r *reader, minTime uint64) {
	at, start := r.fieldTime(minTime), len(c.value)
	c.value = r.appendElement(r.appendElement(c.value))
	if at > keyspace.MaxFieldTime {
		r.fail()
	}
	if at == 0 || r.failed {
		return
	}
	if len(c.times) == 0 || len(c.times[len(c.times)-1].Value) >= changeBytes {
		room := min(2*(len(c.value)+len(r.data)), changeBytes+maxPackedBytes)
		c.times = append(c.times, keyspace.Mutation{Kind: keyspace.ExpireFields, Value: make([]byte, 0, room)})
	}
	field, _ := cutElement(c.value[start:])
	c.times[len(c.times)-1].AddFieldTime(int64(at), field)
}

// appendElement reads a string, and appends it to the Value of a mutation.
func (r *reader) appendElement(value []byte) []byte {
	if number, size := leadingInteger(r.data); size > 0 {
		r.data = r.data[size:]
		return appendDecimalElement(value, number)
	}
	r.slab.reset()
	text := r.text()
	if len(text) > changeBytes {
		r.fail()
		return value
	}
	return keyspace.AppendElement(value, text)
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

// appendDecimalElement is keyspace.AppendElement for the decimal form of a number.
func appendDecimalElement(value []byte, number int64) []byte {
	start := len(value)
	value = slices.Grow(value, 1+decimal.MaxLength)[:start+1+decimal.MaxLength]
	length := len(decimal.Format(number, (*[decimal.MaxLength]byte)(value[start+1:])))
	value[start] = byte(length)
	return value[:start+1+length]
}

// addIntset adds the members of an intset.
func (c *converter) addIntset(r *reader) {
	packed := reader{data: r.text()}
	width := packed.intsetHeader()
	c.reserve(len(packed.data))
	for data := packed.data; len(data) > 0; data = data[width:] {
		c.beginRow()
		c.value = appendDecimalElement(c.value, littleEndian(data[:width]))
	}
}

// addListpack adds the rows of a listpack.
func (c *converter) addListpack(r *reader) {
	pack := r.nodeText()
	if len(pack) > changeBytes {
		r.fail()
		return
	}
	c.reserve(len(pack))
	var p listpackCursor
	p.slow.slab = r.slab
	p.slow.slab.reset()
	for p.open(pack); p.left() > 0; {
		c.beginRow()
		element := p.text()
		switch c.kind {
		case keyspace.SortedSet:
			score, ok := parseScore(p.text())
			if !ok {
				p.fail()
			}
			c.value = keyspace.AppendElement(keyspace.AppendScore(c.value, score), element)
		case keyspace.Hash:
			c.value = keyspace.AppendElement(keyspace.AppendElement(c.value, element), p.text())
		default:
			c.value = keyspace.AppendElement(c.value, element)
			c.addShort(&p)
		}
	}
	r.slab = p.slow.slab
	if p.slow.failed {
		r.fail()
	}
}

// addShort is a fast path for a list or set. It adds leading strings of up to 31 bytes to the
// current mutation, with copies of a fixed size.
func (c *converter) addShort(p *listpackCursor) {
	const fixed = 32
	from, to := p.entries, c.value[:cap(c.value)]
	in, out, rows := p.at, len(c.value), c.rows
	endRow, endOut := c.first+c.maxRows, min(c.maxBytes, len(to)-fixed)
	for ; rows < endRow && out < endOut && in+fixed < len(from); rows++ {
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
	p.at, c.value, c.rows = in, to[:out], rows
}

// arrange reports whether the fields or members are distinct, and puts the rows in the order in
// which space stores them fastest.
func (c *converter) arrange(space *keyspace.Space) (distinct bool) {
	const scoreBytes = 8
	var room [32][]byte
	elements := slices.Grow(room[:0], c.rows)
	for i := range c.mutations {
		for rest := c.mutations[i].Value[1:]; len(rest) > 0; {
			if c.kind == keyspace.SortedSet {
				rest = rest[scoreBytes:]
			}
			var element []byte
			element, rest = cutElement(rest)
			elements = append(elements, element)
			if c.kind == keyspace.Hash {
				_, rest = cutElement(rest)
			}
		}
	}
	kind := c.kind
	if kind == keyspace.Hash {
		kind = keyspace.PlainSet // its fields are ordered like the members of a set
	}
	arranged, distinct := space.Arrange(kind, elements)
	if !distinct || &arranged[0] == &elements[0] {
		return distinct
	}
	size := len(c.mutations[0].Value)
	c.mutations, c.rows = c.mutations[:0], 0
	c.beginMutation(size + size/8)
	for _, element := range arranged {
		c.beginRow()
		c.value = keyspace.AppendElement(c.value, element)
		if c.kind == keyspace.Hash {
			value, _ := cutElement(element[len(element):cap(element)])
			c.value = keyspace.AppendElement(c.value, value)
		}
	}
	c.endMutation()
	return true
}

// cutElement splits the elements of a mutation after the first. The others also follow that one
// within its capacity.
func cutElement(elements []byte) (element, rest []byte) {
	length, start := uint64(elements[0]), 1
	if length >= 0x80 {
		length, start = binary.Uvarint(elements)
	}
	end := start + int(length)
	return elements[start:end], elements[end:]
}
