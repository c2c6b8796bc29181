package keyspace

import "github.com/ember-cluster/ember/core/slots"

// Reaching an element of a large collection takes further loads: one per tree level, and one for
// the group within the leaf. Prefetch therefore continues down the trees, one level per pass for
// all expected elements, and the commands reuse the resulting paths.

// cachedNodeBytes is the total size of tree nodes that is assumed to stay in the CPU cache without
// prefetching.
const cachedNodeBytes = 256 << 10

// uncachedNodeBytes is the total size from which most leaves are not in the CPU cache, so that even
// a prefetch that is wasted half of the time pays.
const uncachedNodeBytes = 4 << 20

// pathCache holds the tree paths of a window's elements, and the leaf of the last field time.
type pathCache struct {
	paths [windowKeys]cachedPath
	// timePaths has, for each of paths, the path in the index of the hash's field times. Most reads
	// need none, so these are valid only once timesFetched is set.
	timePaths    [windowKeys]cachedPath
	timesFetched bool
	// timeRoots has the root of each of those indexes, or 0 if there is none.
	timeRoots [windowKeys]uint32
	// count is the number of valid paths. Creating or freeing a node resets it, because nothing
	// else changes which leaf covers a hash.
	count int
	// byHash maps the low byte of a hash to an index in paths. After a collision, one of the paths
	// is searched again.
	byHash [256]uint8
	// recent has the leaves of the last field times that were read, because the fields in one leaf
	// of a hash alternate between a few leaves of the index. The root of an invalid one is 0.
	recent [3]leafRange
	oldest int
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
		if cached := &d.timePaths[number]; d.timesFetched && cached.hash == hash && cached.root == root {
			return &cached.path
		}
	}
	return nil
}

// forget invalidates all paths when a tree changes shape.
func (d *pathCache) forget() {
	d.count = 0
	for i := range d.recent {
		d.recent[i].root = 0
	}
}

// recentFor returns the one of recent that has a hash, or else the oldest.
func (d *pathCache) recentFor(root uint32, hash uint64) *leafRange {
	for i := range d.recent {
		if r := &d.recent[i]; r.root == root && hash-r.low <= r.high-r.low {
			return r
		}
	}
	r := &d.recent[d.oldest]
	d.oldest = (d.oldest + 1) % len(d.recent)
	return r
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
	d.timesFetched = false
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
		cached := &d.paths[d.count]
		cached.hash, cached.root, cached.path.height, cached.path.leaf = s.store.hashCell(&element), root, 0, root
		d.byHash[uint8(cached.hash)] = uint8(d.count)
		d.timeRoots[d.count] = 0
		if value.HasFieldTimes() {
			d.timeRoots[d.count] = value.meta().members
		}
		d.count++
	}
	for level := 0; s.store.descend(d.paths[:d.count], level); {
		level++
	}
}

// fetchFields prefetches at most windowKeys fields of one hash, and their times. It replaces the
// paths of the window.
func (s *store) fetchFields(hashes []uint64, root, timeRoot uint32) {
	d := &s.pathCache
	d.forget()
	for i, hash := range hashes {
		cached := &d.paths[i]
		cached.hash, cached.root, cached.path.height, cached.path.leaf = hash, root, 0, root
		d.byHash[uint8(hash)] = uint8(i)
		d.timeRoots[i] = timeRoot
	}
	d.count = len(hashes)
	for level := 0; s.descend(d.paths[:d.count], level); {
		level++
	}
	d.timesFetched = false
	s.fetchTimes()
}

// fetchTimes prefetches the times of the expected fields, when the first command of a window needs
// one.
func (s *store) fetchTimes() {
	d := &s.pathCache
	if d.timesFetched {
		return
	}
	d.timesFetched = true
	paths := d.timePaths[:d.count]
	for i := range paths {
		cached := &paths[i]
		cached.hash, cached.root = d.paths[i].hash, d.timeRoots[i]
		cached.path.height, cached.path.leaf = 0, cached.root
		if cached.root == 0 {
			cached.path.height = -1 // descend skips it
		}
	}
	for level := 0; s.descend(paths, level); {
		level++
	}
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
			s.prefetchNode(p.leaf)
			continue
		}
		leaf := run{data: content}
		if from, to := leaf.span(hash); from < to {
			prefetchEntry(&content[from])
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
	const twoLines, leafRows = 128, 200
	if c.count > leafRows || s.nodes.bytes <= cachedNodeBytes {
		return
	}
	b := s.arena.at(*s.nodes.references.at(int(c.node)))
	b = b[:min(len(b), leafBytes)]
	for at := 0; at < len(b); at += twoLines {
		prefetchEntry(&b[at])
	}
}
