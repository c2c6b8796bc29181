package keyspace

import "github.com/ember-cluster/ember/core/slots"

// A field or member of a large collection is several loads further away than its key: one for each level of the tree, and one for its group in the leaf. So the
// rounds of a window go on down the trees, a level at a time for all elements that are expected, and the commands then take the paths that were found.

// nearPartBytes is how much all large collections may take together for the processor to have them near anyway.
const nearPartBytes = 256 << 10

// descents are the ways of a window's elements through their trees.
type descents struct {
	ways [windowKeys]descent
	// count is how many of the ways lead where toHash would.
	// Invariant: no part has been made or freed since they were found. Nothing else changes where a hash belongs.
	count int
	// byHash has the number of a way by the last byte of its hash. Of two that share it, one is found anew.
	byHash [256]uint8
}

// descent is the way to a hash from the top of a tree. Until it has arrived, the path's leaf is the part that comes next.
type descent struct {
	hash uint64
	top  uint32
	path path
}

// known returns the path to a hash if a window has found it, else nil.
func (d *descents) known(top uint32, hash uint64) *path {
	if number := int(d.byHash[uint8(hash)]); number < d.count {
		if way := &d.ways[number]; way.hash == hash && way.top == top {
			return &way.path
		}
	}
	return nil
}

// forget tells that trees change their shapes.
func (d *descents) forget() { d.count = 0 }

// expectedElement is a field or member of the key with a number in the window.
type expectedElement struct {
	key  int
	text []byte
}

// ExpectsElements reports whether ExpectElement can save any time.
func (s *Space) ExpectsElements() bool { return s.store.parts.bytes > nearPartBytes }

// ExpectElement is Expect for a key in whose hash, set or sorted set a field or member will be looked for. The bytes of that must stay until Prefetch.
func (s *Space) ExpectElement(slot slots.Slot, key, element []byte) {
	w := &s.window
	number := w.count
	if s.Expect(slot, key); w.count > number {
		w.elements = append(w.elements, expectedElement{number, element})
	}
}

// fetchElements has the rows of expected elements brought near, once the entries of their keys are on their way. It goes by the tags of the keys alone: a path
// through the tree of another key is never asked for.
func (s *Space) fetchElements() {
	w, d := &s.window, &s.store.descents
	d.forget()
	for _, e := range w.elements {
		k := &w.keys[e.key]
		if k.candidates == 0 {
			continue
		}
		top := s.store.value(k.home.references[k.candidates.first()]).hashedTop()
		if top == 0 {
			continue
		}
		element, way := cellOf(e.text), &d.ways[d.count]
		way.hash, way.top, way.path.height, way.path.leaf = s.store.hashCell(&element), top, 0, top
		d.byHash[uint8(way.hash)] = uint8(d.count)
		d.count++
	}
	for level := 0; s.store.descend(d.ways[:d.count], level); {
		level++
	}
}

// descend takes the ways that are at a level of their trees one further, and reports whether there was any. Those that have come to their leaves have their groups
// brought near.
func (s *store) descend(ways []descent, level int) (further bool) {
	for i := range ways {
		hash, p := ways[i].hash, &ways[i].path
		if p.height != level {
			continue
		}
		content, inner := s.part(p.leaf)
		if inner {
			p.leaf, further = p.take(p.leaf, content, childOfHash(content, hash)), true
			prefetchEntry(s.arena.address(*s.parts.references.at(int(p.leaf))))
			continue
		}
		leaf := run{data: content}
		if from, to := leaf.span(hash); from < to {
			prefetchEntry(&content[from])
		}
	}
	return further
}
