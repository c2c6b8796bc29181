package keyspace

import "github.com/ember-cluster/ember/core/slots"

// streamEditor modifies a stream. It must be closed before the Space is used for anything else.
type streamEditor struct {
	space *Space
	slot  slots.Slot
	key   []byte
	at    place
	// found is set if the stream existed when the editor was opened; exists, if it exists now.
	found, exists bool
	meta          streamMeta
	// greatest is an upper bound on the entries' IDs. greatestExact is set once it has been read
	// from the last entry.
	greatest      StreamID
	greatestExact bool
	// held is the value of store.held when the editor was opened. disowned is how much of that has
	// left the stream and awaits lazy freeing.
	held, disowned int64
	// keepFrom is externalTable.keepFrom for the entries that are stored verbatim.
	keepFrom int
	// group is the group that is being changed.
	group groupEditor
}

// maxKeptScratch limits the scratch memory kept between mutations.
const maxKeptScratch = 8 << 10

// open initializes a zero editor for key, which need not exist. It returns false if the key has
// another type.
func (e *streamEditor) open(s *Space, slot slots.Slot, key []byte) bool {
	e.space, e.slot, e.key, e.held = s, slot, key, s.store.held()
	if _, e.at, e.found = s.find(slot, key); !e.found {
		return true
	}
	b := s.store.arena.at(*e.at.reference())
	h := b.header()
	if h.kind() != Stream {
		return false
	}
	e.meta.read(b.inlineText(h))
	e.exists, e.greatest = true, e.meta.LastID
	return true
}

// close writes the stream back.
func (e *streamEditor) close() {
	s := e.space
	if cap(s.store.fieldScratch)+cap(s.store.nameScratch) > maxKeptScratch {
		s.store.fieldScratch, s.store.nameScratch = nil, nil
	}
	if !e.exists {
		return
	}
	own := s.store.held() - e.held - e.disowned
	e.meta.bytes += own
	if e.found {
		ref := *e.at.reference()
		b := s.store.arena.at(ref)
		e.meta.write(b.inlineText(b.header()))
		s.account(e.slot, own)
		s.recordUse(ref)
		return
	}
	shape := func(h header) header { return h.withCollection(Stream, treeEncoding, streamMetaBytes) }
	ref, _ := s.write(e.slot, e.key, shape, 0, false)
	b := s.store.arena.at(ref)
	e.meta.write(b.inlineText(b.header()))
	s.account(e.slot, s.store.footprint(ref))
}

func (e *streamEditor) entries() dictionary {
	return e.space.store.dictionary(e.meta.root, false)
}

func (e *streamEditor) groups() dictionary {
	return e.space.store.dictionary(e.meta.index, true)
}

// addEntry adds or replaces the entry of a record.
func (e *streamEditor) addEntry(r *streamRecord) {
	id, stored := r.id, r.verbatim
	if stored == nil {
		stored = e.pack(r.fields)
	} else {
		e.space.store.outside.keepFrom = e.keepFrom
	}
	entries, key := e.entries(), &e.space.store.entryKey
	key.set(id)
	// a copy receives the last ID before the entries
	if !e.greatestExact && id.Compare(e.greatest) <= 0 {
		e.greatestExact, e.greatest = true, StreamView{store: &e.space.store, meta: e.meta.meta}.TopID()
	}
	if id.Compare(e.greatest) > 0 {
		entries.append(key.bytes(), stored)
		e.meta.count++
		e.greatest = id
	} else if entries.set(key.bytes(), stored) {
		e.meta.count++
	}
	e.meta.root, e.space.store.outside.keepFrom = entries.root, 0
	if id.Compare(e.meta.LastID) > 0 {
		e.meta.LastID = id
	}
}

func (e *streamEditor) removeEntry(id StreamID) {
	entries, key := e.entries(), id.key()
	if entries.remove(key.bytes()) {
		e.meta.count--
	}
	e.meta.root = entries.root
}

// trim removes all entries before an ID.
func (e *streamEditor) trim(id StreamID) {
	entries, key := e.entries(), id.key()
	removed, held := entries.removeBefore(key.bytes())
	e.meta.count -= int64(removed)
	e.meta.root, e.disowned = entries.root, e.disowned+held
}

// groupEditor changes a group of the stream that is being edited.
type groupEditor struct {
	store *store
	// name is borrowed from the mutation. It is nil if no group is open.
	name []byte
	groupRecord
	held int64
	// greatest caches the result of greatestPending, or is 0-0.
	greatest StreamID
	// consumer is the name of the open consumer, whose record is in store.consumerPos. It is valid
	// if hasConsumer is set. consumerChanged is set if that record is yet to be written.
	consumer                     []byte
	hasConsumer, consumerChanged bool
}

// openGroup returns an editor for a group, which stays open for further changes to the same group.
// It returns nil if the group does not exist and create is false.
func (e *streamEditor) openGroup(name []byte, create bool) *groupEditor {
	if e.group.name != nil && string(e.group.name) == string(name) {
		return &e.group
	}
	e.closeGroup()
	groups, record := e.groups(), groupRecord{}
	if value := groups.locate(name, &e.space.store.groupPos); value != nil {
		record = readGroup(value)
	} else if !create {
		return nil
	}
	e.group = groupEditor{store: &e.space.store, name: name, groupRecord: record, held: e.space.store.held()}
	return &e.group
}

// closeGroup writes the open group back, if there is one.
func (e *streamEditor) closeGroup() {
	g := &e.group
	if g.name == nil {
		return
	}
	g.closeConsumer()
	g.bytes += e.space.store.held() - g.held
	groups := e.groups()
	groups.setAt(&g.store.groupPos, g.name, g.write(&g.store.groupValue))
	e.meta.index = groups.root
	*g = groupEditor{}
}

// removeGroup removes a group. Its consumers and pending entries are freed lazily.
func (e *streamEditor) removeGroup(name []byte) {
	e.closeGroup()
	groups := e.groups()
	row, found := groups.find(name)
	if !found {
		return
	}
	g := readGroup(row.ValueText(nil))
	e.space.store.freeLater(g.consumers)
	e.space.store.freeLater(g.pending)
	e.disowned += g.bytes
	groups.remove(name)
	e.meta.index = groups.root
}

func (g *groupEditor) consumerTable() dictionary {
	return g.store.dictionary(g.consumers, true)
}

func (g *groupEditor) pendingTable() dictionary {
	return g.store.dictionary(g.pending, false)
}

// consumerPos is a consumer's record and its position in the group.
type consumerPos struct {
	consumerRecord
	textPos
}

// openConsumer returns a consumer's record, which is zero and not found if the consumer does not
// exist. The consumer stays open, because a delivery changes both its times and its entries.
func (g *groupEditor) openConsumer(name []byte) *consumerPos {
	c := &g.store.consumerPos
	if g.hasConsumer && string(g.consumer) == string(name) {
		return c
	}
	g.closeConsumer()
	consumers := g.consumerTable()
	c.consumerRecord = consumerRecord{}
	if value := consumers.locate(name, &c.textPos); c.found {
		c.consumerRecord = readConsumer(value)
	}
	g.consumer, g.hasConsumer = name, true
	return c
}

// openExisting is like openConsumer, but returns nil if the consumer does not exist.
func (g *groupEditor) openExisting(name []byte) *consumerPos {
	if c := g.openConsumer(name); c.found || g.consumerChanged {
		return c
	}
	return nil
}

// closeConsumer writes the open consumer back, if it has changed.
func (g *groupEditor) closeConsumer() {
	if g.consumerChanged {
		c, consumers := &g.store.consumerPos, g.consumerTable()
		consumers.setAt(&c.textPos, g.consumer, c.write(&g.store.consumerValue))
		g.consumers = consumers.root
	}
	g.hasConsumer, g.consumerChanged = false, false
}

// setConsumer sets a consumer's seen and active times, creating the consumer if necessary.
func (g *groupEditor) setConsumer(name []byte, seen, active int64) {
	c := g.openConsumer(name)
	c.seen, c.active = seen, active
	g.consumerChanged = true
}

// setPending marks an entry as pending for a consumer, and removes it from any previous owner.
func (g *groupEditor) setPending(name []byte, id StreamID, delivered int64, deliveries uint64) {
	s, key, pending := g.store, &g.store.entryKey, g.pendingTable()
	key.set(id)
	var at textPos
	old := pending.locate(key.bytes(), &at)
	sameOwner := at.found && string(old[pendingBytes:]) == string(name)
	if sameOwner && len(old) <= maxShortText && !s.isShared(at.path.leaf) {
		appendPending(old[:0], delivered, deliveries, nil) // in place
		return
	}
	c := g.openExisting(name)
	if c == nil {
		return
	}
	changesOwner := at.found && !sameOwner
	if changesOwner {
		s.fieldScratch = append(s.fieldScratch[:0], old[pendingBytes:]...)
	}
	own := s.dictionary(c.pending, false)
	own.set(key.bytes(), nil)
	g.movePending(own.root)
	if changesOwner {
		g.removeFrom(s.fieldScratch, []StreamID{id})
	}
	if id.Compare(g.greatest) > 0 {
		g.greatest = StreamID{}
	}
	s.fieldScratch = appendPending(s.fieldScratch[:0], delivered, deliveries, name)
	pending.setAt(&at, key.bytes(), s.fieldScratch)
	g.pending = pending.root
}

// removeFrom removes entries from a consumer's pending entries. It closes the consumer, because
// name may be scratch space.
func (g *groupEditor) removeFrom(name []byte, ids []StreamID) {
	own := g.store.dictionary(g.openConsumer(name).pending, false)
	own.removeIDs(ids)
	g.movePending(own.root)
	g.closeConsumer()
}

// movePending sets the root of the open consumer's pending entries.
func (g *groupEditor) movePending(root uint32) {
	if c := &g.store.consumerPos; c.pending != root {
		c.pending = root
		g.consumerChanged = true
	}
}

// acknowledge removes pending entries.
func (g *groupEditor) acknowledge(ids []StreamID) {
	pending, owner := g.pendingTable(), &g.store.fieldScratch
	for len(ids) > 0 {
		first := true
		removed := pending.removeAdjacent(ids, func(value []byte) bool {
			if first {
				*owner, first = append((*owner)[:0], value[pendingBytes:]...), false
			}
			return string(*owner) == string(value[pendingBytes:])
		})
		if removed > 0 {
			g.removeFrom(*owner, ids[:removed])
		}
		ids = ids[max(removed, 1):]
	}
	g.pending = pending.root
}

// removeIDs removes the rows of some IDs.
func (d *dictionary) removeIDs(ids []StreamID) {
	for len(ids) > 0 {
		removed := d.removeAdjacent(ids, func([]byte) bool { return true })
		ids = ids[max(removed, 1):]
	}
}

// removeAdjacent removes the row of the first ID, and those of the next ones for as long as they
// follow it in its leaf and accept takes their values. It returns the number of rows removed.
func (d *dictionary) removeAdjacent(ids []StreamID, accept func(value []byte) bool) (removed int) {
	if d.root == 0 {
		return 0
	}
	key := ids[0].key()
	var at textPos
	d.locate(key.bytes(), &at)
	p, first := &at.path, at.row
	leaf := d.leaf(p)
	end := first.at
	for ; removed < len(ids) && end < len(leaf.data); removed++ {
		w := leaf.row(end)
		if id, value := leaf.asRow(w).texts(); idOf(id) != ids[removed] || !accept(value) {
			break
		}
		end = w.next
	}
	if removed > 0 {
		leaf = d.edit(p)
		leaf.releaseRows(first.at, end)
		leaf.splice(first.at, end, nil, -removed, 0)
		d.put(p, &leaf, inMiddle)
	}
	return removed
}

// removeConsumer removes a consumer and its pending entries.
func (g *groupEditor) removeConsumer(name []byte) {
	g.closeConsumer() // a new consumer has no row until then
	c := g.openExisting(name)
	if c == nil {
		return
	}
	if c.pending != 0 {
		g.dropPending(c.pending)
	}
	consumers := g.consumerTable()
	consumers.removeAt(&c.textPos)
	g.consumers, g.hasConsumer = consumers.root, false
}

// dropPending frees a subtree of a consumer's pending entries, and removes them from the group.
func (g *groupEditor) dropPending(node uint32) {
	s := g.store
	content, isInner := s.node(node)
	if isInner {
		for index := range len(content) / childBytes {
			g.dropPending(nodeAt(content, index))
		}
	} else {
		ids, leaf := s.idScratch[:0], run{store: s, kind: Stream, data: content}
		for at := headBytes; at < len(content); at = advancePairs(content, at, 1) {
			key, _ := leaf.rowAt(at).texts()
			ids = append(ids, idOf(key))
		}
		pending := g.pendingTable()
		pending.removeIDs(ids)
		g.pending, s.idScratch = pending.root, ids
	}
	s.freeNode(node)
}
