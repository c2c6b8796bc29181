package keyspace

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/store/internal/listpack"
)

// EntryPack is a part of one of the listpacks in which Redis stores a stream's entries. Package rdb
// describes the format.
type EntryPack struct {
	// Data holds the elements of the listpack.
	Data []byte
	// Entries is the number of entries, and Size the sum of their sizes; see StreamEntry.Size.
	Entries, Size int
}

// entryPacker adds entries with the fields of a listpack's first entry.
type entryPacker struct {
	EntryPack
	maxEntries, maxSize int
	// first is the ID of the first entry, and names holds its field names in their stored form.
	first StreamID
	names []byte
	// fields is the number of names, and namesSize their total length.
	fields, namesSize int
	// list is the number of the stream's list that equals names, or 0 while that is unknown.
	list uint8
}

// PackAlike is a fast path that adds entries to an empty pack, from first on, while they are short
// and have the fields of first. It stops once the pack has maxEntries or maxSize. It returns the ID
// of the next entry, or 0-0 if there is none. It saves about a quarter of the time to save a
// stream.
func (s StreamView) PackAlike(pack *EntryPack, first *StreamEntry, maxEntries, maxSize int) (next StreamID) {
	p := entryPacker{EntryPack: *pack, maxEntries: maxEntries, maxSize: maxSize, first: first.ID, fields: first.Count() / 2}
	if len(first.values) > maxShortText {
		return first.ID
	}
	s.store.nameScratch = first.appendNames(s.store.nameScratch[:0])
	p.names = s.store.nameScratch
	p.namesSize = textsLength(p.names)
	entries, key, reader := s.entries(), first.ID.key(), s.entryReader()
	var start textPos
	entries.locate(key.bytes(), &start)
	for at := start.row.at; ; at = headBytes {
		leaf := entries.leaf(&start.path)
		next = p.addRows(s.store.padded(leaf.data), at, &reader)
		if !next.IsZero() || !entries.next(&start.path) {
			*pack = p.EntryPack
			return next
		}
	}
}

// addRows adds the entries of a padded leaf from an offset on. It returns the ID of the first that
// it has not added, or 0-0.
func (p *entryPacker) addRows(leaf []byte, at int, reader *entryReader) (next StreamID) {
	const maxGrowth = 3 // a row may take 10 bytes here, and 26 there
	out := len(p.Data)
	p.Data = slices.Grow(p.Data, maxGrowth*(len(leaf)-at)+len(span{}))
	for at < len(leaf) {
		source := spanAt(leaf, at)
		keySize, valueSize := source[0], source[1]
		if valueSize > maxShortText {
			row := Row{store: reader.lists.store, codes: leaf[at : at+2]}
			next = idOf(row.Text(nil))
			break
		}
		id, from := source.id(2, keySize), 2+keySize
		if list := source[from]; list != 0 && list != p.list && list <= maxNames && bytes.Equal(reader.list(list), p.names) {
			p.list = list
		}
		written := uint8(0)
		if p.Entries < p.maxEntries && p.Size < p.maxSize {
			written = p.put(spanAt(p.Data, out), id, source, from, from+valueSize)
		}
		if written == 0 {
			next = id
			break
		}
		at += int(from + valueSize)
		out += int(written)
	}
	p.Data = p.Data[:out]
	return next
}

// id is idOf for the key at an offset.
func (s *span) id(at, size uint8) StreamID {
	if size > 7 {
		return idOf(s[at:][:size])
	}
	word := s.bigEndianWord(at)
	if size == 6 {
		return StreamID{Milliseconds: word >> 16}
	}
	return StreamID{Milliseconds: word >> 16, Sequence: uint64(byte(word >> 8))}
}

// put packs the stored entry between two offsets of source, and returns the size that it has in
// target. It returns 0 for an entry with other fields or a long value.
func (p *entryPacker) put(target *span, id StreamID, source *span, from, end uint8) (to uint8) {
	const sameFields = 2
	list, names, size := source[from], p.names, p.namesSize
	if list != 0 && list != p.list {
		return 0
	}
	target.setWord(0, sameFields|1<<8)
	to = target.putPacked(2, int64(id.Milliseconds-p.first.Milliseconds))
	to = target.putPacked(to, int64(id.Sequence-p.first.Sequence))
	for from++; from < end; {
		if list == 0 {
			name := source[from:textEnd(source[:], int(from))]
			if !bytes.HasPrefix(names, name) {
				return 0
			}
			names = names[len(name):]
			from += uint8(len(name))
		}
		code := source[from]
		from++
		switch {
		case code <= maxPackedText:
			to = target.putPackedText(to, source, from, code)
			from += code
			size += int(code)
		case isShortInteger(code):
			number, width := shortInteger(code, source.word(from))
			to = target.putPacked(to, int64(number))
			from += width
			size += decimal.Length(int64(number))
		case code >= codeInteger && code < codeScore:
			number := int64(readNumber(code, source[:], int(from)))
			to = target.putPacked(to, number)
			from += dataSizes[code]
			size += decimal.Length(number)
		default:
			return 0
		}
		if to > 3*maxPackedText { // the next value might not fit
			return 0
		}
	}
	if list == 0 && len(names) > 0 {
		return 0
	}
	p.Entries++
	p.Size += size
	target.setWord(to, uint64(3+p.fields)|1<<8) // the count has 7 bits, because so few values fit
	return to + listpack.LeastSize
}

// maxPackedText is the longest string whose length a listpack holds in one byte.
const maxPackedText = 1<<6 - 1

// putPackedText writes up to maxPackedText bytes of source as an entry of a listpack, and returns
// the offset after it.
func (s *span) putPackedText(at uint8, source *span, from, length uint8) (next uint8) {
	s[at] = 0x80 | length
	s.copyFixed(at+1, source, from)
	if length > fixedBytes {
		s.copyFixed(at+1+fixedBytes, source, from+fixedBytes)
	}
	s[at+1+length] = 1 + length
	return at + 2 + length
}

// putPacked writes an integer as an entry of a listpack, and returns the offset after it.
func (s *span) putPacked(at uint8, number int64) (next uint8) {
	return at + uint8(listpack.PutInteger((*[listpack.MaxIntegerSize]byte)(s[at:]), number))
}
