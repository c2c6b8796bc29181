package keyspace

import (
	"encoding/binary"
	"fmt"
)

// nodeTable maps node IDs to blocks. A node is a leaf or inner node of a large collection's tree,
// stored in its own block. Nodes refer to each other by ID, so compaction moves a node by updating
// a single reference.
//
//	┌────────┬────────┬─────────────────────┬───────┐
//	│ header │ ID     │ content             │ slack │     references[ID] = the block
//	│ 8 B    │ 4 B    │                     │       │
//	└────────┴────────┴─────────────────────┴───────┘
//
// The header is that of an entry with no key and the type nodeType. Its encoding distinguishes
// leaves from inner nodes, and its access record holds the length of the content.
//
// A copied collection shares leaf blocks with the original until either changes. The encoding hint
// of such a block is sharedBlock.
type nodeTable struct {
	// references maps an ID to its block. For a free ID it holds the next free ID instead.
	references pages[reference]
	// free is the first free ID, or 0 if there is none. No node has ID 0.
	free uint32
	// bytes is the total size of all nodes.
	bytes int64
	// sharers maps the ID stored in a shared block to the other node that uses the block.
	sharers map[uint32]uint32
	// garbage lists the roots of unreachable subtrees that await lazy freeing.
	garbage pages[uint32]
	// added counts the nodes that were created while garbage was queued, until upkeep pays for
	// them.
	added int
}

const (
	nodeType Type = 15
	// innerEncoding is the encoding of an inner node. A leaf has the encoding text.
	innerEncoding = number

	nodeIDBytes     = 4
	nodeHeaderBytes = headerBytes + nodeIDBytes
	// maxNodeBytes limits a node's content, so that its block size has a free list.
	maxNodeBytes = maxClass*unitBytes - nodeHeaderBytes
	// A node is allocated with 1/nodeSlack of its content as slack. A leaf at the end of a queue
	// gets as much slack as content. No leaf gets slack beyond the size at which it would split.
	nodeSlack = 8
	// sharedBlock is the encoding hint of a block that two nodes share.
	sharedBlock = 1
)

func nodeUnits(content int) uint32 {
	return uint32(nodeHeaderBytes+content+unitBytes-1) / unitBytes
}

// makeNode creates a node with the given content and returns its ID.
func (s *store) makeNode(enc encoding, content []byte) uint32 {
	node := s.newNodeID()
	s.fillNode(node, enc, content, len(content)/nodeSlack)
	return node
}

// newNodeID allocates a node ID.
func (s *store) newNodeID() uint32 {
	s.pathCache.forget()
	t := &s.nodes
	if t.garbage.length > 0 {
		t.added++
	}
	node := t.free
	if node != 0 {
		t.free = uint32(*t.references.at(int(node)))
	} else {
		if t.references.length == 0 {
			t.references.push(noReference)
		}
		node = uint32(t.references.length)
		t.references.push(noReference)
	}
	return node
}

// fillNode allocates a block for a node, with the given content and room bytes of slack.
func (s *store) fillNode(node uint32, enc encoding, content []byte, room int) {
	if len(content) > maxNodeBytes {
		panic(fmt.Sprintf("keyspace: tree node of %d bytes is too large", len(content)))
	}
	if most := s.leafBytes - len(content); enc == text && most >= 0 {
		room = min(room, most)
	}
	units := nodeUnits(min(len(content)+room, maxNodeBytes))
	ref := s.arena.allocate(units)
	h := headerLive
	h = h.withCollection(nodeType, enc, int(units)*unitBytes-headerBytes)
	b := s.arena.at(ref)
	b.setHeader(h.withAccess(uint32(len(content))))
	binary.LittleEndian.PutUint32(b[headerBytes:], node)
	copy(b[nodeHeaderBytes:], content)
	*s.nodes.references.at(int(node)) = ref
	s.nodes.bytes += int64(units) * unitBytes
}

// node returns a node's content, which aliases its block.
func (s *store) node(node uint32) (content []byte, isInner bool) {
	ref := *s.nodes.references.at(int(node))
	h := s.arena.header(ref)
	return s.arena.slice(ref, nodeHeaderBytes, int(h.access())), h.encoding() == innerEncoding
}

// writeNode replaces a node's content. It reuses the block if that is unshared, large enough, and
// would not be mostly empty.
func (s *store) writeNode(node uint32, content []byte) {
	ref := *s.nodes.references.at(int(node))
	b := s.arena.at(ref)
	h := b.header()
	if units := nodeUnits(len(content)); units <= h.units() && 2*units >= h.units() && h.hint() != sharedBlock {
		b.setHeader(h.withAccess(uint32(len(content))))
		copy(b[nodeHeaderBytes:], content)
		return
	}
	s.releaseBlock(node)
	s.fillNode(node, h.encoding(), content, len(content)/nodeSlack)
}

// writeLeaf writes an edited run back to its leaf. If rows were added at either end of the tree, a
// new block gets extra slack.
func (s *store) writeLeaf(node uint32, r *run, added edge) {
	if r.inPlace {
		b := s.arena.at(*s.nodes.references.at(int(node)))
		if h := b.header(); 2*nodeUnits(len(r.data)) >= h.units() {
			b.setHeader(h.withAccess(uint32(len(r.data))))
			return
		}
		r.copyOut(0)
	}
	if added != inMiddle {
		s.releaseBlock(node)
		s.fillNode(node, text, r.data, len(r.data))
		return
	}
	s.writeNode(node, r.data)
}

// releaseBlock detaches a node from its block, and frees the block unless it is shared.
func (s *store) releaseBlock(node uint32) {
	ref := *s.nodes.references.at(int(node))
	b := s.arena.at(ref)
	h := b.header()
	s.nodes.bytes -= int64(h.units()) * unitBytes
	if h.hint() != sharedBlock {
		s.arena.free(ref, h.units())
		return
	}
	owner := b.nodeID()
	if owner == node {
		binary.LittleEndian.PutUint32(b[headerBytes:], s.nodes.sharers[owner])
	}
	delete(s.nodes.sharers, owner)
	b.setHeader(h.withHint(0))
}

// nodeID returns the ID stored in a node's block.
func (b block) nodeID() uint32 { return binary.LittleEndian.Uint32(b[headerBytes:]) }

// isShared reports whether a leaf shares its block with another node.
func (s *store) isShared(node uint32) bool {
	return s.arena.header(*s.nodes.references.at(int(node))).hint() == sharedBlock
}

// shareNode creates a node that shares a leaf's block, which must not be shared already.
func (s *store) shareNode(node uint32) uint32 {
	ref, sharer := *s.nodes.references.at(int(node)), s.newNodeID()
	b := s.arena.at(ref)
	h := b.header()
	b.setHeader(h.withHint(sharedBlock))
	if s.nodes.sharers == nil {
		s.nodes.sharers = map[uint32]uint32{}
	}
	s.nodes.sharers[node] = sharer
	*s.nodes.references.at(int(sharer)) = ref
	s.nodes.bytes += int64(h.units()) * unitBytes
	return sharer
}

// freeNode frees a node, but not its descendants.
func (s *store) freeNode(node uint32) {
	s.pathCache.forget()
	s.releaseBlock(node)
	*s.nodes.references.at(int(node)) = reference(s.nodes.free)
	s.nodes.free = node
}

// onNodeMoved updates the references to a node whose block has moved.
func (s *store) onNodeMoved(to reference) {
	b := s.arena.at(to)
	number := b.nodeID()
	*s.nodes.references.at(int(number)) = to
	if b.header().hint() == sharedBlock {
		*s.nodes.references.at(int(s.nodes.sharers[number])) = to
	}
}

// freeLater queues a tree for lazy freeing.
func (s *store) freeLater(root uint32) {
	if root != 0 {
		s.nodes.garbage.push(root)
	}
}

// freeGarbage frees up to limit queued nodes and returns the unused part of limit.
func (s *store) freeGarbage(limit int) int {
	for ; limit > 0 && s.nodes.garbage.length > 0; limit-- {
		node := *s.nodes.garbage.at(s.nodes.garbage.length - 1)
		s.nodes.garbage.pop()
		content, isInner := s.node(node)
		if isInner {
			s.prefetchChildren(content)
			for at := 0; at < len(content); at += childBytes {
				s.nodes.garbage.push(readChild(content, at).node)
			}
		} else if binary.LittleEndian.Uint16(content)&(flagExternal|flagNests) != 0 {
			for _, root := range s.nested(content) {
				s.freeLater(root)
			}
			s.releaseTexts(content)
		}
		s.freeNode(node)
	}
	return limit
}

// prefetchChildren prefetches the children of an inner node.
func (s *store) prefetchChildren(inner []byte) {
	for at := 0; at < len(inner); at += childBytes {
		prefetchEntry(&s.arena.at(*s.nodes.references.at(int(readChild(inner, at).node)))[0])
	}
}

// freeTree frees a small tree immediately. The tree must not own its external strings.
func (s *store) freeTree(root uint32) {
	if content, isInner := s.node(root); isInner {
		for at := 0; at < len(content); at += childBytes {
			s.freeTree(readChild(content, at).node)
		}
	}
	s.freeNode(root)
}
