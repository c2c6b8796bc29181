package keyspace

import (
	"encoding/binary"

	"github.com/ember-cluster/ember/core/slots"
)

// cloner copies a collection for COPY. Leaves that own no external strings or nested trees are
// shared copy-on-write, so it usually copies only the inner nodes.
type cloner struct {
	store *store
	// texts maps the indexes of external strings to those of their copies, because the two trees of
	// a sorted set refer to the same strings.
	texts map[uint32]uint32
}

// cloneNode creates a node with the same content and size as the given one.
func (s *store) cloneNode(node uint32) uint32 {
	h := s.nodeBlock(node).header()
	clone := s.newNodeID()
	ref := s.arena.allocate(h.units())
	b := s.arena.at(ref)
	copy(b[:nodeHeaderBytes+h.contentLength()], s.nodeBlock(node))
	b.setHeader(h.withAccess(uint32(h.contentLength())))
	binary.LittleEndian.PutUint32(b[headerBytes:], clone)
	*s.nodes.references.at(int(clone)) = ref
	s.nodes.bytes += int64(h.units()) * unitBytes
	return clone
}

// tree copies a tree with everything that it owns, and returns the copy's root.
func (c *cloner) tree(root uint32) uint32 {
	if root == 0 {
		return 0
	}
	if b := c.store.nodeBlock(root); c.mayShare(b) {
		c.store.addSharer(b)
		return root
	}
	clone := c.store.cloneNode(root)
	content, isInner := c.store.node(clone)
	if !isInner {
		c.leaf(clone)
		return clone
	}
	c.store.prefetchChildren(content)
	for index := range len(content) / childBytes {
		original := nodeAt(content, index)
		if below := c.tree(original); below != original {
			content, _ = c.store.node(clone) // allocations may have moved it
			setNodeAt(content, index, below)
		}
	}
	return clone
}

// mayShare reports whether the copy can share the node in a block.
func (c *cloner) mayShare(b block) bool {
	return b.ownsNothing() && len(c.texts) == 0 && b.header().sharers() < maxSharers
}

// leaf gives a copied leaf its own external strings and nested trees.
func (c *cloner) leaf(node uint32) {
	content, _ := c.store.node(node)
	c.externalTexts(content)
	if binary.LittleEndian.Uint16(content)&(flagPairs|flagNests) != flagPairs|flagNests {
		return
	}
	r := run{store: c.store, kind: Stream, data: content}
	for at := r.start(); at < len(r.data); {
		w := r.row(at)
		for tree := w.secondData; tree < w.secondData+nestedBytes; tree += 4 {
			clone := c.tree(binary.LittleEndian.Uint32(r.data[tree:]))
			r.data, _ = c.store.node(node)
			binary.LittleEndian.PutUint32(r.data[tree:], clone)
		}
		at = w.next
	}
}

// externalTexts gives a copied run its own external strings.
func (c *cloner) externalTexts(data []byte) {
	r := run{store: c.store, kind: List, data: data}
	if r.head()&flagPairs != 0 {
		r.kind = Hash
	}
	if !r.hasExternal() && len(c.texts) == 0 {
		return
	}
	for at := r.start(); at < len(r.data); {
		w := r.row(at)
		if w.code == codeExternal {
			c.text(r.data[w.data():])
		}
		if r.kind.isPair() && w.secondCode == codeExternal {
			c.text(r.data[w.secondData:])
		}
		at = w.next
	}
}

// text replaces the index of an external string, stored in number, with the index of its copy.
func (c *cloner) text(number []byte) {
	from := binary.LittleEndian.Uint32(number)
	to, known := c.texts[from]
	if !known {
		text := c.store.outside.at(from).value
		to = c.store.outside.add()
		c.store.outside.setValue(to, text)
		c.store.elementBytes += int64(len(text))
		c.texts[from] = to
	}
	binary.LittleEndian.PutUint32(number, to)
}

// copy applies a Copy. If the source is missing, the destination is deleted. The same holds for a
// string, unless the Copy is directed.
func (s *Space) copy(e *Mutation) {
	if e.isOntoItself() {
		return
	}
	s.notifyCursors(e, 0)
	slot := e.Destination()
	s.remove(slot, e.Value)
	s.oldest.forget(slot, e.Value)
	_, p, found := s.find(e.Slot, e.Key)
	if !found {
		return
	}
	if source := s.store.value(*p.reference()); source.Type() == String {
		if e.directed {
			s.copyString(source, slot, e.Value)
		}
		return
	}
	b := s.store.arena.at(*p.reference())
	from, expireAt := b.header(), b.expireAt(b.header())
	value := append(s.store.runScratch[:0], b.inlineText(from)...)
	s.store.runScratch = value
	c := cloner{store: &s.store, texts: map[uint32]uint32{}}
	c.value(withoutKeyExpiry(value, from), from)
	shape := func(h header) header { return h.withValueOf(from) }
	ref, _ := s.write(slot, e.Value, shape, expireAt, false)
	b = s.store.arena.at(ref)
	copy(b.inlineText(b.header()), value)
	if from.hasFieldTimes() {
		s.countFieldsOnly(slot, ref, 1)
	}
	s.account(slot, s.store.footprint(ref))
}

// sharedFrom is the length from which a copied string shares its memory with the original, until
// one of them changes.
const sharedFrom = 16 << 10

// copyString creates a key with the text and the expiry time of source.
func (s *Space) copyString(source Value, slot slots.Slot, key []byte) {
	var text []byte
	isExternal, expireAt := source.header.encoding() == external, source.ExpireAt()
	if isExternal {
		text = source.text()
	} else { // allocating the new entry may move the source's
		text = source.Append(s.store.runScratch[:0])
		s.store.runScratch = text
	}
	if !isExternal || len(text) < s.store.scale.Of(sharedFrom) {
		s.store.outside.keepFrom = 0 // setValue must copy the text
		s.set(&Mutation{Kind: Set, Slot: slot, Key: key, Value: text, ExpireAt: expireAt})
		return
	}
	shape := func(h header) header { return h.withExpiry(expireAt != 0).withText(len(text)) }
	ref, _ := s.write(slot, key, shape, expireAt, false)
	b := s.store.arena.at(ref)
	s.store.outside.share(b.index(b.header()), text)
	s.account(slot, s.store.footprint(ref))
}

// value gives a copied entry value its own trees and external strings.
func (c *cloner) value(value []byte, h header) {
	if h.encoding() != treeEncoding {
		r := run{store: c.store, data: value}
		if r.hasExternal() {
			c.externalTexts(value[:len(value)-textsBytes])
		}
		return
	}
	roots := []int{0, 4}
	if h.kind() == Stream {
		roots = append(roots, namesAt)
	}
	for _, at := range roots {
		clone := c.tree(binary.LittleEndian.Uint32(value[at:]))
		binary.LittleEndian.PutUint32(value[at:], clone)
	}
}
