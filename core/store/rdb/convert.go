package rdb

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// RESTORE converts the common encodings of collections directly to mutations. A slice for each
// element would take more memory than most elements, and the garbage collector would have to scan
// them all.

// Decoder decodes payloads for RESTORE. It reuses its memory, because collecting that garbage would
// cost about as much as decoding. The zero Decoder is ready for use.
type Decoder struct {
	// memory holds the Values of mutations. asked is how many bytes the last payload has asked for.
	memory []byte
	asked  int
	// mutations and times have room for those of a small collection.
	mutations [2]keyspace.Mutation
	times     [1]keyspace.Mutation
	// slab and node are those of the reader.
	slab, node slab
	// stream reads a stream from reader. changes and fields have room for those of a small one.
	stream  streamReader
	reader  reader
	changes [2]keyspace.StreamChange
	fields  [16][]byte
}

// maxDecoderMemory limits Decoder.memory.
const maxDecoderMemory = 512 << 10

// reset invalidates the last result, and makes room for one like it.
func (d *Decoder) reset() {
	if d.asked > len(d.memory) && len(d.memory) < maxDecoderMemory {
		d.memory = make([]byte, 2*min(d.asked, maxDecoderMemory/2))
	}
	d.asked = 0
}

// buffer returns an empty slice with the given capacity. A nil Decoder allocates it.
func (d *Decoder) buffer(room int) []byte {
	if d == nil {
		return make([]byte, 0, room)
	}
	start := d.asked
	d.asked += room
	if d.asked > len(d.memory) {
		return make([]byte, 0, room)
	}
	return d.memory[start:start:d.asked]
}

// EachInsert calls apply with the mutations that create a collection that a Decoder or
// ParsePayloadFor has returned without Elements. They have the slot and key of base. It returns the
// number of rows. apply must change nothing else.
func (v *Value) EachInsert(base keyspace.Mutation, apply func(*keyspace.Mutation)) (count int) {
	applyAll := func() {
		for i := range v.mutations {
			m := &v.mutations[i]
			m.Slot, m.Key = base.Slot, base.Key
			apply(m)
			m.Key = nil // the Decoder must not keep the caller's memory alive
		}
	}
	if v.Kind == keyspace.SortedSet && v.space != nil {
		v.space.AddNewMembers(base.Slot, base.Key, v.rows, applyAll)
	} else {
		applyAll()
	}
	return v.rows
}

// converter collects the rows of a collection in mutations.
type converter struct {
	decoder *Decoder
	kind    keyspace.Type
	// A mutation ends at maxRows rows or maxBytes bytes.
	maxRows, maxBytes int
	// value is the Value of the next mutation. It holds the rows from index first to index rows.
	value       []byte
	first, rows int
	// mutations add the rows before first. times then set the expiry times of a hash's fields.
	mutations, times []keyspace.Mutation
	// ascending is set for an intset whose members ascend, as they should, and are thus distinct.
	ascending bool
}

// convert decodes a payload without its footer. It returns false if the payload is malformed, has
// an uncommon encoding, or may hold a large element, which decodeBody does not copy.
func (v *Value) convert(d *Decoder, space *keyspace.Space, body []byte) bool {
	if len(body) < maxPacked/8 { // spare capacity lets the fast paths take the last elements too
		body = append(d.buffer(len(body)+shortBytes), body...)
	}
	r := reader{data: body, slab: d.slab, node: d.node}
	r.slab.reset()
	encoding := r.byte()
	c := converter{
		decoder: d, kind: collectionType(encoding), mutations: d.mutations[:0], times: d.times[:0],
		maxRows: space.Scale().Of(partElements), maxBytes: space.Scale().Of(changeBytes),
	}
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
	d.slab, d.node = r.slab, r.node
	if r.failed || c.rows == 0 {
		return false
	}
	c.endMutation()
	isArranged := c.kind == keyspace.List || (c.ascending && len(c.mutations) == 1)
	if !isArranged && !c.arrange(space) {
		return false
	}
	v.space = space
	v.Kind, v.mutations, v.rows = c.kind, append(c.mutations, c.times...), c.rows
	return true
}

// reserve begins the first mutation, if none has begun, with room for about size encoded bytes.
func (c *converter) reserve(size int) {
	if c.value == nil {
		c.beginMutation(2*min(size, maxPacked) + shortBytes)
	}
}

func (c *converter) beginMutation(room int) {
	c.value, c.first = c.decoder.buffer(room), c.rows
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
		default:
			c.value = r.appendElement(c.value)
			in, out, count := convertShortPlain(c.room(), r.data, c.elementsThatFit(left-1))
			r.data = r.data[in:]
			rows, lacksValue := c.addConverted(out, count)
			if lacksValue {
				c.value = r.appendElement(c.value)
			}
			left -= rows
		}
	}
}

// shortBytes is the size of the fixed copies with which the fast paths move a shorter string and
// its length. That is much faster than a copy of the exact size.
const shortBytes = 32

func copyFixed(target, source *[shortBytes]byte) {
	const half = shortBytes / 2 // the compiler copies no more than this without a call
	*(*[half]byte)(target[:]) = [half]byte(source[:])
	*(*[half]byte)(target[half:]) = [half]byte(source[half:])
}

// shortAt returns the shortBytes at an offset. They may extend into the capacity of data.
func shortAt(data []byte, at int) *[shortBytes]byte {
	return (*[shortBytes]byte)(data[at : at+shortBytes : at+shortBytes])
}

// The fast paths for short strings and integers continue after the first element of a row.

// room returns the bytes after the current mutation that a fast path may write.
func (c *converter) room() []byte {
	start := len(c.value)
	return c.value[start:max(start, min(c.maxBytes+shortBytes, cap(c.value)))]
}

// elementsThatFit returns how many elements a fast path may convert: the rest of the current row,
// and at most the given number of further rows.
func (c *converter) elementsThatFit(rows int) int {
	rows = min(rows, c.first+c.maxRows-c.rows)
	if c.kind == keyspace.Hash {
		return 1 + 2*rows
	}
	return rows
}

// addConverted adds the elements that a fast path has written to room. It returns how many rows
// they begin, and whether the last of them is a field.
func (c *converter) addConverted(size, elements int) (rows int, lacksValue bool) {
	c.value, rows = c.value[:len(c.value)+size], elements
	if c.kind == keyspace.Hash {
		rows, lacksValue = elements/2, elements%2 == 0
	}
	c.rows += rows
	return rows, lacksValue
}

// convertShortPlain converts up to limit leading integers and short strings to elements of a
// mutation. It returns how many bytes it has read and written, and the number of elements. It makes
// no calls, so that its variables stay in registers.
func convertShortPlain(to, from []byte, limit int) (in, out, count int) {
	for ; count < limit && out+shortBytes < len(to) && in+shortBytes <= cap(from); count++ {
		target, source := shortAt(to, out), shortAt(from, in)
		var number int32
		var size int
		switch word := binary.LittleEndian.Uint64(source[:]); byte(word) {
		case encodedInt32:
			number, size = int32(word>>8), 5
		case encodedInt16:
			number, size = int32(int16(word>>8)), 3
		case encodedInt8:
			number, size = int32(int8(word>>8)), 2
		default:
			if size = 1 + int(byte(word)); size > shortBytes || in+size > len(from) {
				return in, out, count
			}
			copyFixed(target, source)
			in += size
			out += size
			continue
		}
		if uint32(number) >= decimal.WordLimit || in+size > len(from) {
			break
		}
		length := decimal.WordLength(uint64(number))
		target[0] = byte(length)
		binary.LittleEndian.PutUint64(target[1:], decimal.Word(uint64(number), length))
		in += size
		out += 1 + length
	}
	return in, out, count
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
		c.times = append(c.times, keyspace.Mutation{Kind: keyspace.ExpireFields, Value: c.decoder.buffer(room)})
	}
	length, prefix := binary.Uvarint(c.value[start:])
	c.times[len(c.times)-1].AddFieldTime(int64(at), c.value[start+prefix:][:length])
}

// appendElement reads a string, and appends it to the Value of a mutation.
func (r *reader) appendElement(value []byte) []byte {
	if number, size := leadingInteger(r.data); size > 0 {
		r.data = r.data[size:]
		return appendDecimalElement(value, number)
	}
	start := len(value)
	hasRoom := len(r.data) >= shortBytes && cap(value)-start >= shortBytes
	if hasRoom && r.data[0] < shortBytes {
		size := 1 + int(r.data[0])
		copyFixed((*[shortBytes]byte)(value[start:cap(value)]), (*[shortBytes]byte)(r.data))
		r.data = r.data[size:]
		return value[:start+size]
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
	value = slices.Grow(value, shortBytes)[:start+shortBytes]
	length := len(decimal.Format(number, (*[decimal.MaxLength]byte)(value[start+1:])))
	value[start] = byte(length)
	return value[:start+1+length]
}

// addIntset adds the members of an intset.
func (c *converter) addIntset(r *reader) {
	packed := reader{data: r.text()}
	width := packed.intsetHeader()
	c.reserve(len(packed.data))
	c.ascending = true
	last := int64(math.MinInt64)
	for data := packed.data; len(data) > 0; data = data[width:] {
		number := littleEndian(data[:width])
		c.ascending = c.ascending && number > last
		last = number
		c.beginRow()
		c.value = appendDecimalElement(c.value, number)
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
			c.value = keyspace.AppendElement(keyspace.AppendScore(c.value, p.score()), element)
		default:
			c.value = keyspace.AppendElement(c.value, element)
			in, out, count := convertShortPacked(c.room(), p.entries[p.at:], c.elementsThatFit(p.left()))
			p.at += in
			if _, lacksValue := c.addConverted(out, count); lacksValue {
				c.value = keyspace.AppendElement(c.value, p.text())
			}
		}
	}
	r.slab = p.slow.slab
	if p.slow.failed {
		r.fail()
	}
}

// convertShortPacked is convertShortPlain for the entries of a listpack.
func convertShortPacked(to, from []byte, limit int) (in, out, count int) {
	for ; count < limit && out+shortBytes < len(to) && in+shortBytes <= cap(from); count++ {
		target, source := shortAt(to, out), shortAt(from, in)
		length := int(source[0] ^ 0x80)
		if length < shortBytes && in+length+2 <= len(from) {
			copyFixed(target, source)
			in += length + 2
		} else if number, size := packedInteger(binary.LittleEndian.Uint32(source[:])); size > 0 && number >= 0 && in+size <= len(from) {
			length = decimal.WordLength(uint64(number))
			binary.LittleEndian.PutUint64(target[1:], decimal.Word(uint64(number), length))
			in += size
		} else {
			break
		}
		target[0] = byte(length)
		out += 1 + length
	}
	return in, out, count
}

// arrange reports whether the fields or members are distinct, and puts the rows in the order in
// which space stores them fastest.
func (c *converter) arrange(space *keyspace.Space) (distinct bool) {
	adds, rows := c.mutations, c.rows
	c.value, c.rows = nil, 0
	distinct = space.ArrangeAdds(adds, rows, func(row []byte) {
		if c.rows == 0 {
			c.mutations = nil
			c.beginMutation(len(adds[0].Value) + len(adds[0].Value)/8)
		}
		c.beginRow()
		c.value = append(c.value, row...)
	})
	if c.rows > 0 {
		c.endMutation()
	}
	c.rows = rows
	return distinct
}
