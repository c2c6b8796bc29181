package lua

import (
	"iter"
	"math"
	"math/bits"
)

// Table is a Lua table. It has two parts:
//
//	list    the array part: keys 1 to n, sized so that more than half are in use
//	nodes   the hash part: all other keys
//
// A key's hash selects its main node. If that node holds a key with the same main node, the new key
// goes to the last free node and is chained to it. If it holds any other key, that key is moved
// out. When no node is free, both parts are resized.
//
// This is the layout of Lua 5.1. Lua does not promise the resulting order of pairs, but scripts
// expose it to their users.
type Table struct {
	owner    *Machine
	meta     *Table
	list     []Value
	nodes    []node
	free     int32 // no node at or above this index is free
	id       uint32
	seen     uint32 // the last memory count that visited the table
	readOnly bool
}

type node struct {
	key, value Value
	next       int32  // 1 + the index of the next node in the chain, or 0
	packed     uint64 // the key as a shortName, or 0
}

// The approximate sizes of a table's parts, in bytes.
const (
	tableBytes = 96
	valueBytes = 24
	nodeBytes  = 56
)

// NewTable returns a table with room for the given numbers of elements and fields.
func (m *Machine) NewTable(elements, fields int) *Table {
	t := newTable(elements)
	t.owner, t.id = m, m.nextID()
	m.charge(tableBytes)
	m.charge(len(t.list) * valueBytes)
	t.makeNodes(fields)
	return t
}

// maxRenewed is the most room for elements that RenewTable keeps.
const maxRenewed = 64

// RenewTable is NewTable without fields. It reuses the memory of old, which nothing may refer to
// afterwards, if that has enough room.
func (m *Machine) RenewTable(old *Table, elements int) *Table {
	if elements > cap(old.list) || cap(old.list) > maxRenewed {
		return m.NewTable(elements, 0)
	}
	clear(old.list)
	*old = Table{owner: m, id: m.nextID(), list: old.list[:elements]}
	m.charge(tableBytes)
	m.charge(elements * valueBytes)
	return old
}

// shortList is the longest list that is allocated together with its table.
const shortList = 4

func newTable(elements int) *Table {
	switch {
	case elements <= 0:
		return &Table{}
	case elements <= shortList/2:
		both := &struct {
			Table
			room [shortList / 2]Value
		}{}
		both.list = both.room[:elements]
		return &both.Table
	case elements <= shortList:
		both := &struct {
			Table
			room [shortList]Value
		}{}
		both.list = both.room[:elements]
		return &both.Table
	}
	return &Table{list: make([]Value, elements)}
}

// maxSparePower bounds the hash parts that are reused when a table outgrows them, which it does at
// every power of two.
const maxSparePower = 4

func (t *Table) makeNodes(count int) {
	t.nodes, t.free = nil, 0
	if count <= 0 {
		return
	}
	power := bits.Len(uint(count - 1))
	if power <= maxSparePower {
		t.nodes, t.owner.spareNodes[power] = t.owner.spareNodes[power], nil
	}
	if t.nodes == nil {
		t.nodes = make([]node, 1<<power)
	}
	t.free = int32(len(t.nodes))
	t.owner.charge(len(t.nodes) * nodeBytes)
}

// field returns the slot of a string key, or nil.
func (t *Table) field(key *String) *Value {
	if len(t.nodes) == 0 {
		return nil
	}
	n := &t.nodes[key.hashed()&uint32(len(t.nodes)-1)]
	for {
		if s, ok := n.key.ref.(*String); ok && (s == key || s.hash == key.hash && s.text == key.text) {
			return &n.value
		}
		if n.next == 0 {
			return nil
		}
		n = &t.nodes[n.next-1]
	}
}

// element returns the slot of an integer key, or nil.
func (t *Table) element(index int) *Value {
	if uint(index-1) < uint(len(t.list)) {
		return &t.list[index-1]
	}
	if len(t.nodes) == 0 {
		return nil
	}
	key := Int(index)
	return t.search(&key)
}

// listed returns the slot of a key in the array part, or nil.
//
// float: Lua keys can be doubles
func (t *Table) listed(key *Value) *Value {
	if at := int(key.num); key.IsNumber() && float64(at) == key.num && uint(at-1) < uint(len(t.list)) {
		return &t.list[at-1]
	}
	return nil
}

// find returns the slot of any key, or nil.
//
// float: Lua keys can be doubles
func (t *Table) find(key *Value) *Value {
	switch k := key.ref.(type) {
	case nil:
		return nil
	case *String:
		t.owner.work -= len(k.text) / bytesPerWork
		return t.field(k)
	case numeric:
		if index := int(key.num); float64(index) == key.num {
			return t.element(index)
		}
	}
	return t.search(key)
}

// search looks up a key in the hash part.
func (t *Table) search(key *Value) *Value {
	if at := t.nodeOf(key); at >= 0 {
		return &t.nodes[at].value
	}
	return nil
}

func (t *Table) nodeOf(key *Value) int {
	if len(t.nodes) == 0 {
		return -1
	}
	for at := t.mainNode(key); ; at = int(t.nodes[at].next) - 1 {
		if equal(&t.nodes[at].key, key) {
			return at
		}
		if t.nodes[at].next == 0 {
			return -1
		}
	}
}

// mainNode returns the index of a key's main node. Booleans and strings use the low bits of the
// hash, and other keys a remainder.
//
// float: Lua keys can be doubles
func (t *Table) mainNode(key *Value) int {
	mask := uint32(len(t.nodes) - 1)
	hash := uint32(0)
	switch k := key.ref.(type) {
	case *String:
		return int(k.hashed() & mask)
	case truth:
		return int(uint32(key.num) & mask)
	case numeric:
		if key.num != 0 {
			pattern := math.Float64bits(key.num)
			hash = uint32(pattern) + uint32(pattern>>32)
		}
	case *Table:
		hash = k.id
	case *Function:
		hash = k.id
	case *Coroutine:
		hash = k.id
	}
	return int(hash % (mask | 1))
}

// Get returns the value of a key, without metamethods.
func (t *Table) Get(key Value) Value {
	if found := t.find(&key); found != nil {
		return *found
	}
	return Nil
}

// Field is Get for a string key.
func (t *Table) Field(name string) Value {
	if len(t.nodes) > 0 {
		if found := t.field(&String{text: name}); found != nil {
			return *found
		}
	}
	return Nil
}

// Element is Get for an integer key.
func (t *Table) Element(index int) Value {
	if found := t.element(index); found != nil {
		return *found
	}
	return Nil
}

// Set stores a value, without metamethods. The key must not be nil or NaN.
func (t *Table) Set(key, value Value) {
	if found := t.find(&key); found != nil {
		*found = value
		return
	}
	t.insert(&key, &value)
}

// SetField is Set for a string key.
func (t *Table) SetField(name string, value Value) { t.Set(Text(name), value) }

// SetElement is Set for an integer key.
func (t *Table) SetElement(index int, value Value) {
	if found := t.element(index); found != nil {
		*found = value
		return
	}
	key := Int(index)
	t.insert(&key, &value)
}

// insert adds a key that is not in the table.
func (t *Table) insert(key, value *Value) {
	if !t.addNode(key, value) {
		t.resize(t.sizesWith(key))
		t.Set(*key, *value)
	}
}

// largeGrowth is the number of bytes from which growAndSet checks the memory limit in advance.
const largeGrowth = 1 << 20

// growAndSet adds a key for which no node is free. It reports false if the table would pass the
// memory limit, which a table that doubles can do by far.
func (t *Table) growAndSet(key, value *Value) bool {
	elements, fields := t.sizesWith(key)
	nodes := 1 << bits.Len(uint(max(fields, 1)-1))
	growth := (elements-len(t.list))*valueBytes + (nodes-len(t.nodes))*nodeBytes
	if growth >= largeGrowth && t.owner.Reserve(growth) != nil {
		return false
	}
	t.resize(elements, fields)
	t.Set(*key, *value)
	return true
}

// addNode adds a new key to the hash part, and reports whether a node was free.
func (t *Table) addNode(key, value *Value) bool {
	if len(t.nodes) == 0 {
		return false
	}
	main := t.mainNode(key)
	if t.nodes[main].value.ref != nil {
		free := t.freeNode()
		if free < 0 {
			return false
		}
		if before := t.mainNode(&t.nodes[main].key); before != main {
			// The occupant belongs to another chain. Move it to the free node and relink its
			// predecessor.
			for t.nodes[before].next != int32(main)+1 {
				before = int(t.nodes[before].next) - 1
			}
			t.nodes[before].next = int32(free) + 1
			t.nodes[free] = t.nodes[main]
			t.nodes[main] = node{}
		} else {
			t.nodes[free].next = t.nodes[main].next
			t.nodes[main].next = int32(free) + 1
			main = free
		}
	}
	text, _ := key.AsText()
	t.nodes[main].key, t.nodes[main].value, t.nodes[main].packed = *key, *value, pack(text)
	return true
}

// freeNode returns the last node that has never held a key, or -1.
func (t *Table) freeNode() int {
	for t.free > 0 {
		t.free--
		if t.nodes[t.free].key.ref == nil {
			return int(t.free)
		}
	}
	return -1
}

// powers counts integer keys: powers[i] is the number of keys in (2^(i-1), 2^i].
type powers [maxListPower + 1]int

const maxListPower = 26

// float: Lua keys can be doubles
func (p *powers) add(key *Value) bool {
	if !key.IsNumber() || key.num < 1 || key.num > 1<<maxListPower || key.num != math.Trunc(key.num) {
		return false
	}
	p[bits.Len(uint(key.num)-1)]++
	return true
}

// sizesWith returns the sizes of both parts that fit the existing keys and extra.
func (t *Table) sizesWith(extra *Value) (elements, fields int) {
	var counts powers
	integers, all := 0, 1
	for i := range t.list {
		if t.list[i].ref != nil {
			counts[bits.Len(uint(i))]++
			integers++
			all++
		}
	}
	for i := range t.nodes {
		if t.nodes[i].value.ref != nil {
			all++
			if counts.add(&t.nodes[i].key) {
				integers++
			}
		}
	}
	if counts.add(extra) {
		integers++
	}
	size, inList, below := 0, 0, 0
	for power := 0; power <= maxListPower && 1<<power/2 < integers; power++ {
		below += counts[power]
		if below > 1<<power/2 {
			size, inList = 1<<power, below
		}
	}
	return size, all - inList
}

func (t *Table) resize(elements, fields int) {
	list, nodes := t.list, t.nodes
	t.makeNodes(fields)
	if elements > len(list) {
		t.resizeList(elements)
	} else if elements < len(list) {
		t.list = append(make([]Value, 0, elements), list[:elements]...)
		for i := elements; i < len(list); i++ {
			if list[i].ref != nil {
				t.SetElement(i+1, list[i])
			}
		}
		clear(list) // it may share the table's allocation
	}
	for i := len(nodes) - 1; i >= 0; i-- {
		if nodes[i].value.ref != nil {
			t.Set(nodes[i].key, nodes[i].value)
		}
	}
	if len(nodes) > 0 && len(nodes) <= 1<<maxSparePower {
		clear(nodes)
		t.owner.spareNodes[bits.Len(uint(len(nodes)-1))] = nodes
	}
}

func (t *Table) resizeList(size int) {
	t.owner.charge(size * valueBytes)
	list := make([]Value, size)
	copy(list, t.list)
	if cap(t.list) <= shortList {
		clear(t.list) // it may share the table's allocation
	}
	t.list = list
}

// Len returns a border: an n such that element n is present and n+1 is not. If there are several,
// it returns the one that Lua 5.1 finds.
func (t *Table) Len() int {
	low, high := 0, len(t.list)
	if high > 0 && t.list[high-1].ref == nil {
		for high-low > 1 {
			if middle := (low + high) >> 1; t.list[middle-1].ref == nil {
				high = middle
			} else {
				low = middle
			}
		}
		return low
	}
	if len(t.nodes) == 0 {
		return high
	}
	low, high = high, high+1
	for t.present(high) {
		low = high
		if high *= 2; high > math.MaxInt32 {
			for low = 1; t.present(low); low++ { // a pathological table: search linearly
			}
			return low - 1
		}
	}
	for high-low > 1 {
		if middle := (low + high) / 2; t.present(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

func (t *Table) present(index int) bool {
	found := t.element(index)
	return found != nil && found.ref != nil
}

// Next returns the entry after key, or nil after the last one. A nil key starts the iteration. ok
// is false if key is not in the table.
//
// float: Lua keys can be doubles
func (t *Table) Next(key Value) (next, value Value, ok bool) {
	at := 0
	if key.ref != nil {
		index := int(key.num)
		if key.IsNumber() && float64(index) == key.num && uint(index-1) < uint(len(t.list)) {
			at = index
		} else {
			found := t.nodeOf(&key)
			if found < 0 {
				return Nil, Nil, false
			}
			at = len(t.list) + found + 1
		}
	}
	next, value, end := t.entryFrom(at)
	t.owner.work -= 1 + (end-at)/8 // a table that was emptied has many unused slots to skip
	return next, value, true
}

// All iterates over the entries in the order of Next. The table must not change meanwhile.
func (t *Table) All() iter.Seq2[Value, Value] {
	return func(yield func(key, value Value) bool) {
		for at := 0; ; {
			key, value, end := t.entryFrom(at)
			t.owner.work -= 1 + (end-at)/8
			if key.ref == nil || !yield(key, value) {
				return
			}
			at = end + 1
		}
	}
}

// entryFrom returns the first entry at or after a position, and the position where the search
// stopped. Positions count the list first, then the nodes.
func (t *Table) entryFrom(at int) (key, value Value, end int) {
	for ; at < len(t.list); at++ {
		if t.list[at].ref != nil {
			return Int(at + 1), t.list[at], at
		}
	}
	for ; at-len(t.list) < len(t.nodes); at++ {
		if n := &t.nodes[at-len(t.list)]; n.value.ref != nil {
			return n.key, n.value, at
		}
	}
	return Nil, Nil, at
}

// Metatable returns the table's metatable, or nil.
func (t *Table) Metatable() *Table { return t.meta }

// SetMetatable sets the table's metatable. Nil removes it.
func (t *Table) SetMetatable(meta *Table) { t.meta = meta }

// Freeze makes the table read-only for Lua code. Go code can still change it.
func (t *Table) Freeze() { t.readOnly = true }

// Value returns the table as a value.
func (t *Table) Value() Value { return Value{ref: t} }

// Count returns the number of keys.
func (t *Table) Count() (count int) {
	for i := range t.list {
		if t.list[i].ref != nil {
			count++
		}
	}
	for i := range t.nodes {
		if t.nodes[i].value.ref != nil {
			count++
		}
	}
	return count
}
