package keyspace

import "github.com/ember-cluster/ember/core/wire"

// A mutation of a collection carries a sequence of length-prefixed elements in its Value, so that
// its size in the log is proportional to the change:
//
//	Add      type 1 B, then   field value field value …   hash
//	                          member member …             set
//	                          score 8 B, member, …        sorted set; see Score
//	Remove   field or member …
//	Insert   element …                                    list

// AppendElement appends an element to a mutation's Value.
func AppendElement(value, element []byte) []byte {
	if len(element) < longPrefixFrom { // the common case
		return append(append(value, byte(len(element))), element...)
	}
	return wire.AppendPrefixed(value, element)
}

// longPrefixFrom is the smallest length whose prefix takes more than one byte.
const longPrefixFrom = 0x80

// AppendScore appends the score that precedes a member in an Add to a sorted set.
func AppendScore(value []byte, score Score) []byte { return wire.AppendUint64(value, uint64(score)) }

// BeginAdd appends the type byte that starts the Value of an Add.
func BeginAdd(value []byte, kind Type) []byte { return append(value, byte(kind)) }

// changeCollection applies an Add, Remove, Insert, Cut or Replace.
func (s *Space) changeCollection(mutation *Mutation) {
	switch mutation.Kind {
	case Add:
		s.addElements(mutation)
	case Remove:
		s.removeElements(mutation)
	default:
		s.changeList(mutation)
	}
}

func (s *Space) addElements(mutation *Mutation) {
	_, at, found := s.find(mutation.Slot, mutation.Key)
	if !found || !s.setOne(mutation, at) {
		s.editElements(mutation, at, found)
	}
}

// editElements is the slow path of addElements.
func (s *Space) editElements(mutation *Mutation, at place, found bool) {
	elements := wire.NewReader(mutation.Value)
	var e editor
	if !e.openAt(s, mutation.Slot, mutation.Key, Type(elements.Uint8()), at, found) {
		return
	}
	mayBeIntegers := e.kind == PlainSet && len(mutation.Value) > 2 && mutation.Value[2] <= '9'
	if !found && mayBeIntegers && e.run.fillIntegers(mutation.Value) {
		e.close()
		return
	}
	many := len(mutation.Value) >= s.store.leafBytes && !e.timed
	var added addedRows
	for elements.Len() > 0 {
		var first, second cell
		switch e.kind {
		case Hash:
			first.set(elements.Prefixed(maxText))
			second.set(elements.Prefixed(maxText))
		case PlainSet:
			first.set(elements.Prefixed(maxText))
		case SortedSet:
			second.code, second.number = encodeScore(Score(elements.Uint64()))
			first.set(elements.Prefixed(maxText))
		}
		switch {
		case e.timed && !s.store.keepsFieldTimes:
			e.setAndClearTime(&first, &second)
		case many && e.large:
			e.setLater(&first, &second)
		case !found && !e.large:
			e.setInNew(&added, &first, &second)
		default:
			e.set(&first, &second)
		}
	}
	if many {
		e.flush()
	}
	e.close()
}

// addedRows summarizes the rows of a new collection.
type addedRows struct {
	elements elementFilter
	// greatest is the greatest score in a sorted set.
	greatest Score
}

// setInNew is like set for a small collection whose rows were all added by it. It appends most rows
// without a search, because they are new, and those of a sorted set usually arrive in order.
func (e *editor) setInNew(added *addedRows, first, second *cell) {
	r := &e.run
	isNew := added.elements.add(first)
	isLast := r.head()&(flagGrouped|flagIntegers) == 0
	if e.kind == SortedSet {
		score := second.score()
		isLast = score > added.greatest
		added.greatest = max(added.greatest, score)
	}
	if !isNew || !isLast || max(first.code, second.code) == codeExternal {
		e.set(first, second)
		return
	}
	r.data = appendRow(r.data, e.kind, first, second)
	r.setHead(r.head() + 1)
	e.grow()
}

// elementFilter is a Bloom filter for a few elements. Its hash is fast but not keyed, so a caller
// must bound the cost of false positives.
type elementFilter [32]uint64

// goldenOdd is 2⁶⁴ divided by the golden ratio.
const goldenOdd = 0x9e3779b97f4a7c15

// add adds an element, and reports whether it is certainly new.
func (f *elementFilter) add(c *cell) (isNew bool) {
	sum := c.number + uint64(len(c.text)) + textPrefix(c.text)
	if len(c.text) > 8 {
		sum = sum*goldenOdd + textPrefix(c.text[len(c.text)-8:])
	}
	hash := (sum ^ sum>>32) * goldenOdd
	word, bits := &f[hash>>59], uint64(1)<<(hash>>53%64)|1<<(hash>>47%64)
	isNew = *word&bits != bits
	*word |= bits
	return isNew
}

func (s *Space) removeElements(mutation *Mutation) {
	_, at, found := s.find(mutation.Slot, mutation.Key)
	if !found {
		return
	}
	kind := s.store.arena.header(*at.reference()).kind()
	if !kind.isHashed() && kind != SortedSet {
		return
	}
	var e editor
	e.openAt(s, mutation.Slot, mutation.Key, kind, at, found)
	rest := mutation.Value
	if e.timed && e.large && len(rest) >= s.Scale().Of(manyFieldsBytes) {
		rest = e.removeEarliestFields(rest)
	}
	elements := wire.NewReader(rest)
	for elements.Len() > 0 && e.count() > 0 {
		var element cell
		element.set(elements.Prefixed(maxText))
		e.remove(&element, elements.Len() > 0)
	}
	e.close()
}

// kindOf returns the type of a mutation's key, or 0 if the key does not exist.
func (s *Space) kindOf(mutation *Mutation) Type {
	value, found := s.Peek(mutation.Slot, mutation.Key)
	if !found {
		return 0
	}
	return value.Type()
}

func (s *Space) changeList(mutation *Mutation) {
	_, at, found := s.find(mutation.Slot, mutation.Key)
	if !found || mutation.Kind == Replace || !s.changeEnd(mutation, at) {
		s.editList(mutation, at, found)
	}
}

// editList is the slow path of changeList.
func (s *Space) editList(mutation *Mutation, at place, found bool) {
	var e editor
	if !e.openAt(s, mutation.Slot, mutation.Key, List, at, found) || !found && mutation.Kind != Insert {
		return
	}
	count := e.count()
	number := int(min(uint64(mutation.Offset), uint64(count)+1)) // clamp to fit a 32-bit int
	switch {
	case mutation.Kind == Insert && number <= count:
		e.insert(number, mutation.Value)
	case mutation.Kind == Cut && number < count:
		e.cut(number, int(min(uint64(mutation.Count), uint64(count-number))))
	case mutation.Kind == Replace && number < count:
		element := cellOf(mutation.Value)
		e.replace(number, &element)
	default:
		return
	}
	s.notifyCursors(mutation, e.count()-count)
	e.close()
}

// checkElements fails reader if the mutation's Value has no elements or is malformed.
func checkElements(mutation *Mutation, reader *wire.Reader) {
	elements := wire.NewReader(mutation.Value)
	kind := List
	if mutation.Kind == Add {
		kind = Type(elements.Uint8())
	}
	known := mutation.Kind != Add || kind.isHashed() || kind == SortedSet
	if !known || elements.Len() == 0 {
		reader.Fail(wire.Malformed)
		return
	}
	for elements.Len() > 0 {
		if kind == SortedSet && !Score(elements.Uint64()).valid() {
			elements.Fail(wire.Malformed)
		}
		elements.Prefixed(maxText)
		if kind == Hash {
			elements.Prefixed(maxText)
		}
	}
	if elements.Err() != nil {
		reader.Fail(wire.Malformed)
	}
}
