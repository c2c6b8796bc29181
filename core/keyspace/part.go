package keyspace

import (
	"encoding/binary"
	"fmt"
)

// A part is a piece of a large collection, in a block of its own: a leaf or an inner node of its tree. Others know a part by its number,
// which leads to its place. So compaction moves a part by changing one field.
//
//	part     ┌────────┬────────┬─────────────────────┬──────┐       references[number] = where the block is
//	         │ header │ number │ content             │ room │
//	         │ 8 B    │ 4 B    │                     │      │
//	         └────────┴────────┴─────────────────────┴──────┘
//
// The header is that of an entry without a key, whose type is partType. The value's place tells leaf and inner node apart, and where
// entries have the record of their use there is how much of the block is in use.
//
// A copy of a collection has the blocks of the leaves too, until one of the two is changed: where entries have the record of their encoding, such
// a block has sharedBlock.
type partTable struct {
	// references are the places of parts by their number. In the place of one that is free is the next free number.
	references pages[reference]
	// free is the first free number, 0 if there is none. No part has the number 0.
	free uint32
	// bytes is the sum of the sizes of all parts.
	bytes int64
	// sharers are the parts that have the block of another one, by the number that is in it.
	sharers map[uint32]uint32
	// doomed are parts that nobody can see any more, and that are still to be freed with all below them.
	doomed pages[uint32]
}

const (
	partType Type = 15
	// innerPart is the value's place of an inner node; that of a leaf is text.
	innerPart = number

	numberOfPartBytes = 4
	partHeaderBytes   = headerBytes + numberOfPartBytes
	// maxPartBytes bounds the content of a part: its block must have a free list of its size.
	maxPartBytes = maxClass*unitBytes - partHeaderBytes
	// A part has 1/partRoom of its content as room to grow, a leaf at the end of a queue as much as its content; but a leaf has none beyond what it
	// may grow to.
	partRoom = 8
	// sharedBlock is the record of a block that two parts have.
	sharedBlock = 1
)

func partUnits(content int) uint32 {
	return uint32(partHeaderBytes+content+unitBytes-1) / unitBytes
}

// makePart makes a part of some content and returns its number.
func (s *store) makePart(place encoding, content []byte) uint32 {
	part := s.newPartNumber()
	s.fillPart(part, place, content, len(content)/partRoom)
	return part
}

// newPartNumber returns a number for a part that is about to be made.
func (s *store) newPartNumber() uint32 {
	s.descents.forget()
	t := &s.parts
	part := t.free
	if part != 0 {
		t.free = uint32(*t.references.at(int(part)))
	} else {
		if t.references.length == 0 {
			t.references.push(noReference)
		}
		part = uint32(t.references.length)
		t.references.push(noReference)
	}
	return part
}

// fillPart gives a part a new block with some content, and room to grow.
func (s *store) fillPart(part uint32, place encoding, content []byte, room int) {
	if len(content) > maxPartBytes {
		panic(fmt.Sprintf("keyspace: a part of %d bytes", len(content)))
	}
	if most := s.leafBytes - len(content); place == text && most >= 0 {
		room = min(room, most)
	}
	units := partUnits(min(len(content)+room, maxPartBytes))
	ref := s.arena.allocate(units)
	h := headerLive
	h = h.withCollection(partType, place, int(units)*unitBytes-headerBytes)
	b := s.arena.at(ref)
	b.setHeader(h.withAccess(uint32(len(content))))
	binary.LittleEndian.PutUint32(b[headerBytes:], part)
	copy(b[partHeaderBytes:], content)
	*s.parts.references.at(int(part)) = ref
	s.parts.bytes += int64(units) * unitBytes
}

// part lends the content of a part.
func (s *store) part(part uint32) (content []byte, inner bool) {
	b := s.arena.at(*s.parts.references.at(int(part)))
	h := b.header()
	return within(b, partHeaderBytes, int(h.access())), h.encoding() == innerPart
}

// writePart gives a part other content, in the same block if that has room and would not be mostly empty.
func (s *store) writePart(part uint32, content []byte) {
	ref := *s.parts.references.at(int(part))
	b := s.arena.at(ref)
	h := b.header()
	if units := partUnits(len(content)); units <= h.units() && 2*units >= h.units() && h.record() != sharedBlock {
		b.setHeader(h.withAccess(uint32(len(content))))
		copy(b[partHeaderBytes:], content)
		return
	}
	s.leaveBlock(part)
	s.fillPart(part, h.encoding(), content, len(content)/partRoom)
}

// writeLeaf gives a leaf the run that was made of it by adding rows at an edge of the tree, or otherwise.
func (s *store) writeLeaf(part uint32, r *run, added edge) {
	if r.inPlace {
		b := s.arena.at(*s.parts.references.at(int(part)))
		if h := b.header(); 2*partUnits(len(r.data)) >= h.units() {
			b.setHeader(h.withAccess(uint32(len(r.data))))
			return
		}
		r.leavePlace(0)
	}
	if added != between {
		s.leaveBlock(part)
		s.fillPart(part, text, r.data, len(r.data))
		return
	}
	s.writePart(part, r.data)
}

// leaveBlock takes the block from a part, and frees it unless another one has it too.
func (s *store) leaveBlock(part uint32) {
	ref := *s.parts.references.at(int(part))
	b := s.arena.at(ref)
	h := b.header()
	s.parts.bytes -= int64(h.units()) * unitBytes
	if h.record() != sharedBlock {
		s.arena.free(ref, h.units())
		return
	}
	named := b.partNumber()
	if named == part {
		binary.LittleEndian.PutUint32(b[headerBytes:], s.parts.sharers[named])
	}
	delete(s.parts.sharers, named)
	b.setHeader(h.withRecord(0))
}

// partNumber returns the number that is in the block of a part.
func (b block) partNumber() uint32 { return binary.LittleEndian.Uint32(b[headerBytes:]) }

// isShared reports whether another part has the block of a leaf too.
func (s *store) isShared(part uint32) bool {
	return s.arena.header(*s.parts.references.at(int(part))).record() == sharedBlock
}

// sharePart makes a part that has the block of a leaf, which shares it with nobody yet.
func (s *store) sharePart(part uint32) uint32 {
	ref, sharer := *s.parts.references.at(int(part)), s.newPartNumber()
	b := s.arena.at(ref)
	h := b.header()
	b.setHeader(h.withRecord(sharedBlock))
	if s.parts.sharers == nil {
		s.parts.sharers = map[uint32]uint32{}
	}
	s.parts.sharers[part] = sharer
	*s.parts.references.at(int(sharer)) = ref
	s.parts.bytes += int64(h.units()) * unitBytes
	return sharer
}

// freePart frees a part alone.
func (s *store) freePart(part uint32) {
	s.descents.forget()
	s.leaveBlock(part)
	*s.parts.references.at(int(part)) = reference(s.parts.free)
	s.parts.free = part
}

// movedPart tells that the block of a part has been copied to another place.
func (s *store) movedPart(to reference) {
	b := s.arena.at(to)
	number := b.partNumber()
	*s.parts.references.at(int(number)) = to
	if b.header().record() == sharedBlock {
		*s.parts.references.at(int(s.parts.sharers[number])) = to
	}
}

// doom leaves a tree to be freed bit by bit.
func (s *store) doom(top uint32) {
	if top != 0 {
		s.parts.doomed.push(top)
	}
}

// freeDoomed frees up to limit parts, and returns how much of the limit is left.
func (s *store) freeDoomed(limit int) int {
	for ; limit > 0 && s.parts.doomed.length > 0; limit-- {
		part := *s.parts.doomed.at(s.parts.doomed.length - 1)
		s.parts.doomed.pop()
		content, inner := s.part(part)
		if inner {
			for at := 0; at < len(content); at += childBytes {
				s.parts.doomed.push(readChild(content, at).part)
			}
		} else {
			for _, top := range s.nested(content) {
				s.doom(top)
			}
			s.releaseTexts(content)
		}
		s.freePart(part)
	}
	return limit
}

// prefetchChildren has the children of an inner node brought near.
func (s *store) prefetchChildren(node []byte) {
	for at := 0; at < len(node); at += childBytes {
		prefetchEntry(&s.arena.at(*s.parts.references.at(int(readChild(node, at).part)))[0])
	}
}

// freeTree frees a tree of a few parts. What its rows have outside is not its own.
func (s *store) freeTree(top uint32) {
	if content, inner := s.part(top); inner {
		for at := 0; at < len(content); at += childBytes {
			s.freeTree(readChild(content, at).part)
		}
	}
	s.freePart(top)
}
