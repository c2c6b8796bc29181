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
// leaves from inner nodes. Its access record holds the length of the content and, above that, the
// number of sharers.
//
// A copied collection shares leaves with the original: both trees hold the same ID. A sharer is
// each tree beyond the first. Before a tree changes a shared leaf, it replaces it with a copy.
type nodeTable struct {
	// references maps an ID to its block. For a free ID it holds the next free ID instead.
	references pages[reference]
	// free is the first free ID, or 0 if there is none. No node has ID 0.
	free uint32
	// bytes is the total size of all nodes. A shared leaf counts once for each tree.
	bytes int64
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
	// sharersShift is the position of the number of sharers in a node's access record.
	sharersShift = 12
	maxSharers   = 1<<(64-accessShift-sharersShift) - 1
	// oneSharer is what a sharer adds to a node's header.
	oneSharer header = 1 << (accessShift + sharersShift)
)

const _ = -uint(maxNodeBytes >> sharersShift) // fails to compile unless every length fits

// contentLength returns the length of a node's content.
func (h header) contentLength() int { return int(h.access() & (1<<sharersShift - 1)) }

// sharers returns the number of trees beyond the first that hold a node.
func (h header) sharers() int { return int(h / oneSharer) }

func (h header) isShared() bool { return h >= oneSharer }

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
	return s.arena.slice(ref, nodeHeaderBytes, h.contentLength()), h.encoding() == innerEncoding
}

// nodeBlock returns a node's block.
func (s *store) nodeBlock(node uint32) block { return s.arena.at(*s.nodes.references.at(int(node))) }

// writeNode replaces the content of a node that is not shared. It reuses the block if that is large
// enough, and would not be mostly empty.
func (s *store) writeNode(node uint32, content []byte) {
	b := s.nodeBlock(node)
	h := b.header()
	if units := nodeUnits(len(content)); units <= h.units() && 2*units >= h.units() && !h.isShared() {
		b.setHeader(h.withAccess(uint32(len(content))))
		copy(b[nodeHeaderBytes:], content)
		return
	}
	s.releaseBlock(*s.nodes.references.at(int(node)))
	s.fillNode(node, h.encoding(), content, len(content)/nodeSlack)
}

// writeLeaf writes an edited run back to a leaf that is not shared. If rows were added at either
// end of the tree, a new block gets extra slack.
func (s *store) writeLeaf(node uint32, r *run, added edge) {
	if r.inPlace {
		b := s.nodeBlock(node)
		if h := b.header(); 2*nodeUnits(len(r.data)) >= h.units() {
			b.setHeader(h.withAccess(uint32(len(r.data))))
			return
		}
		r.copyOut(0)
	}
	if added != inMiddle {
		s.releaseBlock(*s.nodes.references.at(int(node)))
		s.fillNode(node, text, r.data, len(r.data))
		return
	}
	s.writeNode(node, r.data)
}

// releaseBlock frees the block of a node that is not shared.
func (s *store) releaseBlock(ref reference) {
	h := s.arena.header(ref)
	if h.isShared() {
		panic(fmt.Sprintf("keyspace: shared leaf %d is rewritten", s.arena.at(ref).nodeID()))
	}
	s.nodes.bytes -= int64(h.units()) * unitBytes
	s.arena.free(ref, h.units())
}

// nodeID returns the ID stored in a node's block.
func (b block) nodeID() uint32 { return binary.LittleEndian.Uint32(b[headerBytes:]) }

// isShared reports whether several trees hold a leaf.
func (s *store) isShared(node uint32) bool {
	return s.arena.header(*s.nodes.references.at(int(node))).isShared()
}

// addSharer records that one more tree holds the leaf in a block.
func (s *store) addSharer(b block) {
	h := b.header()
	b.setHeader(h + oneSharer)
	s.nodes.bytes += int64(h.units()) * unitBytes
}

// dropSharer records that one tree less holds the node in a block. It returns false, and does
// nothing, if the node is not shared.
func (s *store) dropSharer(b block) bool {
	h := b.header()
	if !h.isShared() {
		return false
	}
	b.setHeader(h - oneSharer)
	s.nodes.bytes -= int64(h.units()) * unitBytes
	return true
}

// unshare returns the ID under which a tree may change its leaf: that of a new copy if the leaf is
// shared, and otherwise node. The caller stores the result in the leaf's parent.
func (s *store) unshare(node uint32) uint32 {
	if s.dropSharer(s.nodeBlock(node)) {
		return s.cloneNode(node)
	}
	return node
}

// freeNode frees a node, but not its descendants. A shared leaf remains for the other trees.
func (s *store) freeNode(node uint32) {
	s.pathCache.forget()
	if s.dropSharer(s.nodeBlock(node)) {
		return
	}
	s.releaseBlock(*s.nodes.references.at(int(node)))
	s.nodes.releaseID(node)
}

func (t *nodeTable) releaseID(node uint32) {
	*t.references.at(int(node)) = reference(t.free)
	t.free = node
}

// onNodeMoved updates the reference to a node whose block has moved.
func (s *store) onNodeMoved(to reference) {
	*s.nodes.references.at(int(s.arena.at(to).nodeID())) = to
}

// freeLater queues a tree for lazy freeing.
func (s *store) freeLater(root uint32) {
	if root != 0 {
		s.nodes.garbage.push(root)
	}
}

// freeGarbage frees about limit queued nodes, always finishing the leaves of an inner node. It
// returns the unused part of limit, which is negative if it has freed more.
func (s *store) freeGarbage(limit int) int {
	for ; limit > 0 && s.nodes.garbage.length > 0; limit-- {
		node := *s.nodes.garbage.at(s.nodes.garbage.length - 1)
		s.nodes.garbage.pop()
		content, isInner := s.node(node)
		if isInner {
			limit -= s.dropChildren(content)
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

// dropChildren frees the children of an inner node that own nothing, and queues the others. It
// returns the number of blocks freed. It goes backward, because a block merges only with a free one
// that follows it.
func (s *store) dropChildren(inner []byte) (freed int) {
	s.prefetchChildren(inner)
	for index := len(inner)/childBytes - 1; index >= 0; index-- {
		node := nodeAt(inner, index)
		ref := s.nodes.references.at(int(node))
		switch b := s.arena.at(*ref); {
		case s.dropSharer(b):
		case b.ownsNothing():
			s.releaseBlock(*ref)
			s.nodes.releaseID(node)
			freed++
		default:
			s.nodes.garbage.push(node)
		}
	}
	return freed
}

// ownsNothing reports whether a block holds a leaf without external strings and nested trees.
func (b block) ownsNothing() bool {
	head := binary.LittleEndian.Uint16(b[nodeHeaderBytes:])
	nests := head&(flagPairs|flagNests) == flagPairs|flagNests
	return b.header().encoding() != innerEncoding && head&flagExternal == 0 && !nests
}

// prefetchChildren prefetches the children of an inner node.
func (s *store) prefetchChildren(inner []byte) {
	for index := range len(inner) / childBytes {
		prefetchEntry(s.arena.address(*s.nodes.references.at(int(nodeAt(inner, index)))))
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
