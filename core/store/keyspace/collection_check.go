package keyspace

import (
	"fmt"
	"math"
)

// digest returns a hash of a collection's content. It sums the elements' hashes, so the order
// matters only in a list, where the position is hashed too.
func (v Value) digest(key hashKey) uint64 {
	if v.Type() == Stream {
		return v.Stream().digest(key)
	}
	sum := key.sum([]byte{byte(v.Type())})
	var text []byte
	number := uint64(0)
	for row := range v.Rows(0) {
		text = row.Element().Append(text[:0])
		element := hashKey{first: key.sum(text), second: key.second}
		switch v.Type() {
		case Hash:
			element.second ^= uint64(row.ExpireAt())
			text = row.Value().Append(text[:0])
			sum += element.sum(text)
		case SortedSet:
			element.second ^= uint64(row.Score())
			sum += element.sum(nil)
		case List:
			element.second += number
			sum += element.sum(nil)
			number++
		default:
			sum += element.sum(nil)
		}
	}
	return sum
}

// checkCollection verifies a collection and adds its nodes and external strings to seen.
func (s *Space) checkCollection(ref reference, seen *inventory) error {
	b := s.store.arena.at(ref)
	h := b.header()
	bytes := int64(0)
	if h.kind() == Stream {
		var err error
		if bytes, err = s.checkStream(s.store.value(ref), seen); err != nil {
			return err
		}
	} else if h.encoding() != treeEncoding {
		r := s.store.runIn(b, h)
		if r.count() == 0 || len(r.data)+textsBytes > s.store.maxRun || r.grouped() && r.count() < groupedFrom {
			return fmt.Errorf("a run of %d rows in %d bytes, grouped %t", r.count(), len(r.data), r.grouped())
		}
		if err := r.check(seen, &bytes); err != nil {
			return err
		}
	} else {
		meta := readMeta(b.inlineText(h))
		c := treeCheck{tree: tree{store: &s.store, kind: h.kind(), root: meta.root}, seen: seen}
		if err := c.check(meta.count); err != nil {
			return err
		}
		bytes = c.bytes
		if h.kind() == SortedSet {
			members := treeCheck{tree: tree{store: &s.store, kind: Hash, root: meta.index}, seen: seen}
			if err := members.check(meta.count); err != nil {
				return fmt.Errorf("members: %w", err)
			}
			bytes += members.bytes
			if err := s.store.value(ref).checkScores(); err != nil {
				return err
			}
		}
	}
	if h.kind() == Hash {
		index, err := s.store.value(ref).checkTimes(seen)
		if err != nil {
			return fmt.Errorf("field expiry times: %w", err)
		}
		bytes += index
	}
	if counted := s.store.collectionBytes(b, h); counted != bytes {
		return fmt.Errorf("%d bytes of nodes and external strings, counted as %d", bytes, counted)
	}
	return nil
}

// checkScores verifies that looking up each member of a sorted set yields its score.
func (v Value) checkScores() error {
	for row := range v.Rows(0) {
		member := row.Element().Append(nil)
		if found, ok := v.Find(member); !ok || found.Score() != row.Score() {
			return fmt.Errorf("member %q is missing or has the wrong score in the index (found: %t)", member, ok)
		}
	}
	return nil
}

// check verifies a run's rows and adds the size of their external strings to *bytes.
func (r *run) check(seen *inventory, bytes *int64) error {
	count, group := 0, 0
	var last row
	for at := r.start(); at < len(r.data); count++ {
		w := r.row(at)
		element := r.element(&w)
		hash := r.store.hashCell(&element)
		for r.grouped() && at >= r.end(group) {
			group++
		}
		if r.grouped() && groupOf(hash) != group {
			return fmt.Errorf("the element %q is in group %d", Element{element}.Append(nil), group)
		}
		if found, _ := r.find(&element, hash); r.kind != List && r.kind != Stream && found.at != at {
			return fmt.Errorf("the element %q is duplicated", Element{element}.Append(nil))
		}
		if r.kind == PlainSet && r.head()&flagIntegers != 0 && (at+r.integerRow() != w.next || count > 0 && r.number(&last) >= r.number(&w)) {
			return fmt.Errorf("the integer %q is out of order", Element{element}.Append(nil))
		}
		if (r.kind == SortedSet || r.kind == Stream) && count > 0 && !r.before(&last, &w) {
			return fmt.Errorf("%q is out of order", Element{element}.Append(nil))
		}
		if err := r.checkExternal(&w, seen, bytes); err != nil {
			return err
		}
		last, at = w, w.next
	}
	if count != r.count() || r.grouped() && r.end(groups-1) != len(r.data) {
		return fmt.Errorf("%d rows, counted as %d", count, r.count())
	}
	return nil
}

// number returns a row's element, which must be an integer.
func (r *run) number(w *row) int64 { return int64(readNumber(w.code, r.data, w.data())) }

// before reports whether row a sorts before row b in a sorted set or dictionary.
func (r *run) before(a, b *row) bool {
	if r.kind == Stream {
		bound := textBound(Element{r.element(b)}.Append(nil), false)
		return bound.isAfter(r, a)
	}
	score, member := r.second(b), r.element(b)
	bound := Bound{order: byScoreAndMember, score: score.score(), member: Element{member}.Append(nil)}
	return bound.isAfter(r, a)
}

func (r *run) checkExternal(w *row, seen *inventory, bytes *int64) error {
	for i, code := range [...]uint8{w.code, w.secondCode} {
		if code != codeExternal {
			continue
		}
		at := w.data()
		if i == 1 {
			at = w.secondData
		}
		number := uint32(readNumber(codeExternal, r.data, at))
		if r.head()&flagPairs != 0 && !r.hasExternal() && r.kind == Hash && seen.external[number] {
			continue // a member index: the main tree owns the string
		}
		if int(number) >= len(seen.external) || seen.external[number] || !r.hasExternal() {
			return fmt.Errorf("external string %d is missing, has two owners, or is in an unflagged run", number)
		}
		seen.external[number] = true
		*bytes += r.store.outside.at(number).length()
	}
	return nil
}

// treeCheck verifies the tree of a large collection.
type treeCheck struct {
	tree
	seen  *inventory
	bytes int64
	// height is the depth of the first leaf, or -1 until that has been visited.
	height int
}

func (c *treeCheck) check(count int64) error {
	c.height = -1
	found, err := c.visit(c.root, 0, 0, math.MaxUint64)
	if err == nil && int64(found) != count {
		err = fmt.Errorf("%d rows in the tree, counted as %d", found, count)
	}
	return err
}

// visit verifies a subtree whose keys must lie between low and high, and returns its number of
// rows.
func (c *treeCheck) visit(node uint32, level int, low, high uint64) (count int, err error) {
	if err := c.store.checkNode(node, c.seen); err != nil {
		return 0, err
	}
	c.bytes += int64(c.store.nodeBlock(node).header().units()) * unitBytes
	content, isInner := c.store.node(node)
	if !isInner {
		if c.height < 0 {
			c.height = level
		}
		r := run{store: c.store, kind: c.kind, data: content}
		if level != c.height || r.count() == 0 || c.kind.isHashed() && !r.grouped() {
			return 0, fmt.Errorf("a leaf with %d rows at level %d, grouped %t", r.count(), level, r.grouped())
		}
		if err := r.check(c.seen, &c.bytes); err != nil {
			return 0, err
		}
		return r.count(), c.checkKeys(&r, low, high)
	}
	children := len(content) / childBytes
	if children == 0 || level == 0 && children < 2 || children > c.store.maxChildren {
		return 0, fmt.Errorf("an inner node with %d children", children)
	}
	for i := range children {
		below, above := low, high
		if i > 0 {
			below = keyAt(content, i)
		}
		if i+1 < children {
			above = keyAt(content, i+1)
		}
		if below < low || above > high {
			return 0, fmt.Errorf("the keys %#x and %#x are not between %#x and %#x", below, above, low, high)
		}
		found, err := c.visit(readChild(content, i*childBytes).node, level+1, below, above)
		if err != nil {
			return 0, err
		}
		if found != countAt(content, i) {
			return 0, fmt.Errorf("%d rows below a child, counted as %d", found, countAt(content, i))
		}
		count += found
	}
	return count, nil
}

// checkKeys verifies that the keys of a leaf's rows lie between low and high.
func (c *treeCheck) checkKeys(r *run, low, high uint64) error {
	for at := r.start(); at < len(r.data) && c.kind != List; {
		w := r.row(at)
		element, key, last := r.element(&w), uint64(0), high
		if !c.kind.isHashed() {
			key = r.sortKey(&w)
		} else if key = c.store.hashCell(&element); high < math.MaxUint64 {
			last = high - 1
		}
		if key < low || key > last {
			return fmt.Errorf("%q with the key %#x is in a leaf from %#x to %#x", Element{element}.Append(nil), key, low, last)
		}
		at = w.next
	}
	return nil
}

// checkNode verifies that a node ID leads to that node's block, and counts one more owner in seen.
func (s *store) checkNode(node uint32, seen *inventory) error {
	if node == 0 || int(node) >= len(seen.owners) {
		return fmt.Errorf("node %d is missing", node)
	}
	b := s.nodeBlock(node)
	h := b.header()
	if !h.live() || h.kind() != nodeType || b.nodeID() != node || h.isShared() && h.encoding() == innerEncoding {
		return fmt.Errorf("node %d has a block with header %#x and ID %d", node, uint64(h), b.nodeID())
	}
	if int(seen.owners[node]) > h.sharers() {
		return fmt.Errorf("node %d has more than %d owners", node, 1+h.sharers())
	}
	if seen.owners[node] == 0 {
		seen.live += uint64(h.units())
	}
	seen.owners[node]++
	return nil
}

// checkNodes verifies the nodes that await lazy freeing, and that every ID is either in use or
// free.
func (s *store) checkNodes(seen *inventory) error {
	for i := range s.nodes.garbage.length {
		if err := s.checkGarbage(*s.nodes.garbage.at(i), seen); err != nil {
			return err
		}
	}
	free := make([]bool, len(seen.owners))
	for node := s.nodes.free; node != 0; node = uint32(*s.nodes.references.at(int(node))) {
		if seen.owners[node] > 0 || free[node] {
			return fmt.Errorf("node %d is both free and in use, or free twice", node)
		}
		free[node] = true
	}
	for node := 1; node < len(free); node++ {
		if !free[node] && int(seen.owners[node]) <= s.nodeBlock(uint32(node)).header().sharers() {
			return fmt.Errorf("node %d is leaked", node)
		}
	}
	return nil
}

func (s *store) checkGarbage(node uint32, seen *inventory) error {
	if err := s.checkNode(node, seen); err != nil {
		return err
	}
	content, isInner := s.node(node)
	if isInner {
		for at := 0; at < len(content); at += childBytes {
			if err := s.checkGarbage(readChild(content, at).node, seen); err != nil {
				return err
			}
		}
		return nil
	}
	r := run{store: s, kind: List, data: content}
	if r.head()&flagPairs != 0 {
		r.kind = Hash
	}
	r.externalTexts(func(number uint32) { seen.external[number] = true })
	for _, root := range s.nested(content) {
		if err := s.checkGarbage(root, seen); err != nil {
			return err
		}
	}
	return nil
}
