package keyspace

import "github.com/ember-cluster/ember/core/slots"

// Reaching an element of a large collection takes further loads: one per tree level, and one for
// the group within the leaf. Prefetch therefore continues down the trees, one level per pass for
// all expected elements, and the commands reuse the resulting paths. That halves the time of
// pipelined HGETs in a hash of millions of fields.

// cachedNodeBytes is the total size of tree nodes that is assumed to stay in the CPU cache without
// prefetching.
const cachedNodeBytes = 256 << 10

// uncachedNodeBytes is the total size from which most leaves are not in the CPU cache, so that even
// a prefetch that is wasted half of the time pays.
const uncachedNodeBytes = 4 << 20

// pathCache holds the tree paths of a window's elements.
type pathCache struct {
	paths [windowKeys]cachedPath
	// count is the number of valid paths. Creating or freeing a node resets it, because nothing
	// else changes which leaf covers a hash.
	count int
	// byHash maps the low byte of a hash to an index in paths. After a collision, one of the paths
	// is searched again.
	byHash [256]uint8
}

// cachedPath is the path from a tree's root to a hash. During the descent, path.leaf is the next
// node to visit.
type cachedPath struct {
	hash uint64
	root uint32
	path path
}

// known returns the cached path to a hash, or nil.
func (d *pathCache) known(root uint32, hash uint64) *path {
	if number := int(d.byHash[uint8(hash)]); number < d.count {
		if cached := &d.paths[number]; cached.hash == hash && cached.root == root {
			return &cached.path
		}
	}
	return nil
}

// forget invalidates all paths when a tree changes shape.
func (d *pathCache) forget() { d.count = 0 }

// add begins the path from a root to a hash, which descend completes.
func (d *pathCache) add(root uint32, hash uint64) {
	cached := &d.paths[d.count]
	cached.hash, cached.root, cached.path.height, cached.path.leaf = hash, root, 0, root
	d.byHash[uint8(hash)] = uint8(d.count)
	d.count++
}

// expectedElement is a field or member of the key at the given index in the window.
type expectedElement struct {
	key  int
	text []byte
}

// ExpectsElements reports whether ExpectElement can save any time.
func (s *Space) ExpectsElements() bool { return s.store.nodes.bytes > cachedNodeBytes }

// ExpectElement is like Expect, and also announces a field or member that will be looked up in the
// key's hash, set or sorted set. The bytes of element must not change until Prefetch.
func (s *Space) ExpectElement(slot slots.Slot, key, element []byte) {
	w := &s.window
	number := w.count
	if s.Expect(slot, key); w.count > number {
		w.elements = append(w.elements, expectedElement{number, element})
	}
}

// fetchElements prefetches the rows of the expected elements, after their keys' entries. It
// identifies entries by tag alone. A false match is harmless, because no command asks for the
// resulting path.
func (s *Space) fetchElements() {
	w, d := &s.window, &s.store.pathCache
	d.forget()
	for _, e := range w.elements {
		k := &w.keys[e.key]
		if k.candidates == 0 {
			continue
		}
		value := s.store.value(k.home.references[k.candidates.first()])
		root := value.hashTreeRoot()
		if root == 0 {
			continue
		}
		var element cell
		element.set(e.text)
		d.add(root, s.store.hashCell(&element))
	}
	for level := 0; s.store.descend(d.paths[:d.count], level); {
		level++
	}
}

// fetchFields prefetches at most windowKeys fields of one hash, and returns their hashes. It
// replaces the paths of the window.
func (s *store) fetchFields(root uint32, fields []cell) (hashes [windowKeys]uint64) {
	s.pathCache.forget()
	for i := range fields {
		hashes[i] = s.hashCell(&fields[i])
		s.pathCache.add(root, hashes[i])
	}
	paths := s.pathCache.paths[:len(fields)]
	for level := 0; s.descend(paths, level); level++ {
		// Between two expiry cycles even inner nodes leave the cache, and a removal moves half a leaf.
		for i := range paths {
			s.prefetchWhole(paths[i].path.leaf)
		}
	}
	return hashes
}

// descend advances the paths at the given level by one level, and reports whether there were any.
// For a path that has reached its leaf, it prefetches the element's group.
func (s *store) descend(paths []cachedPath, level int) (further bool) {
	for i := range paths {
		hash, p := paths[i].hash, &paths[i].path
		if p.height != level {
			continue
		}
		content, isInner := s.node(p.leaf)
		if isInner {
			p.leaf, further = p.take(p.leaf, content, childOfKey(content, hash)), true
			continue
		}
		leaf := run{data: content}
		if from, to := leaf.span(hash); from < to {
			prefetchEntry(&content[from])
		}
	}
	if further { // in a pass of its own, so that the misses in the node table overlap
		for i := range paths {
			s.prefetchNode(paths[i].path.leaf)
		}
	}
	return further
}

// prefetchNode prefetches the start of a node.
func (s *store) prefetchNode(node uint32) {
	prefetchEntry(s.arena.address(*s.nodes.references.at(int(node))))
}

// putSorted is put for the main tree of a sorted set. No cached path leads through such a tree, so
// the paths stay valid if its shape changes.
func (t *tree) putSorted(p *path, r *run, added edge) {
	valid := t.store.pathCache.count
	t.put(p, r, added)
	t.store.pathCache.count = valid
}

// prefetchLeaf prefetches all of a child that is about to be searched, so that its cache misses
// overlap. It skips a child with so many rows that it is probably an inner node, and in cache.
func (s *store) prefetchLeaf(c child) {
	const leafRows = 200
	if c.count <= leafRows && s.nodes.bytes > cachedNodeBytes {
		s.prefetchWhole(c.node)
	}
}

// prefetchWhole prefetches as much of a node as a full leaf has.
func (s *store) prefetchWhole(node uint32) {
	const twoLines = 128
	b := s.nodeBlock(node)
	b = b[:min(len(b), leafBytes)]
	for at := 0; at < len(b); at += twoLines {
		prefetchEntry(&b[at])
	}
}
