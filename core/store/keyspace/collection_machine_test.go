package keyspace

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"pgregory.net/rapid"
)

// modelCollection models a key of any type as ordered rows. Hashes and sets are sorted by element.
type modelCollection struct {
	kind     Type
	text     string
	rows     []modelRow
	expireAt int64
}

type modelRow struct {
	element, value string
	score          Score
	// expireAt is a field's expiry time, or 0.
	expireAt int64
}

// collectionMachine drives a Space beside a map of slices.
type collectionMachine struct {
	space, replica *Space
	model          map[string]*modelCollection
	scans          []*elementScan
}

// elementScan is a scan that continues while its collection changes.
type elementScan struct {
	key    string
	kind   Type
	cursor uint64
	// staying holds the elements present since the scan started. met counts the visits.
	staying map[string]bool
	met     map[string]int
}

func (m *collectionMachine) apply(t *rapid.T, e Mutation) {
	e.Slot = slots.Of(e.Key)
	encoded := e.Append(nil)
	decoded, size, err := DecodeMutation(encoded)
	if err != nil || size != len(encoded) || !sameMutation(decoded, e) {
		t.Fatalf("%v came back as %v, %d bytes of %d, %v", e, decoded, size, len(encoded), err)
	}
	m.space.Apply(e)
	m.replica.Apply(decoded)
}

var collectionKeys = rapid.SampledFrom([]string{"{a}1", "{a}2", "{a}3", "{a}4", "{a}5"})

func drawElement(t *rapid.T) string {
	switch rapid.IntRange(0, 30).Draw(t, "form") {
	case 0:
		return string(bytes.Repeat([]byte{'x'}, rapid.SampledFrom([]int{maxShortText, maxShortText + 1, maxElementText, maxElementText + 1, 3000}).Draw(t, "length")))
	case 1:
		return fmt.Sprint(rapid.Int64().Draw(t, "integer"))
	case 2, 3, 4, 5:
		return fmt.Sprint(rapid.IntRange(-3, 60).Draw(t, "small"))
	}
	return fmt.Sprintf("e%d", rapid.IntRange(0, 150).Draw(t, "name"))
}

func drawScore(t *rapid.T) Score {
	return ScoreOf(rapid.SampledFrom([]float64{0, 1, 1, 1, 2, 2.5, -1, -7.25, 1e300, -1e300, 1 << 53, 300, 70000}).Draw(t, "score"))
}

// at returns the model's collection at key, creating it if create is set. It returns nil if the key
// has another type.
func (m *collectionMachine) at(key string, kind Type, create bool) *modelCollection {
	c := m.model[key]
	if c == nil && create {
		c = &modelCollection{kind: kind}
		m.model[key] = c
	}
	if c == nil || c.kind != kind {
		return nil
	}
	return c
}

func (c *modelCollection) find(element string) int {
	return slices.IndexFunc(c.rows, func(r modelRow) bool { return r.element == element })
}

func (m *collectionMachine) add(kind Type) func(*rapid.T) {
	return func(t *rapid.T) {
		key := collectionKeys.Draw(t, "key")
		value := BeginAdd(nil, kind)
		c := m.at(key, kind, true)
		for range rapid.IntRange(1, 20).Draw(t, "elements") {
			row := modelRow{element: drawElement(t)}
			if kind == SortedSet {
				row.score = drawScore(t)
				value = AppendScore(value, row.score)
			}
			value = AppendElement(value, []byte(row.element))
			if kind == Hash {
				row.value = drawElement(t)
				value = AppendElement(value, []byte(row.value))
			}
			if c == nil {
				continue
			}
			if i := c.find(row.element); i >= 0 {
				c.rows = slices.Delete(c.rows, i, i+1)
			}
			c.rows = append(c.rows, row)
		}
		if c != nil {
			c.sort()
		}
		m.apply(t, Mutation{Kind: Add, Key: []byte(key), Value: value})
	}
}

func (c *modelCollection) sort() { slices.SortFunc(c.rows, compareRows) }

func compareRows(a, b modelRow) int {
	return cmp.Or(cmp.Compare(a.score, b.score), cmp.Compare(a.element, b.element))
}

func (m *collectionMachine) remove(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	c := m.model[key]
	if c != nil && (c.kind == List || c.kind == String) {
		c = nil
	}
	var value []byte
	for range rapid.IntRange(1, 40).Draw(t, "elements") {
		element := drawElement(t)
		if c != nil && len(c.rows) > 0 && rapid.IntRange(0, 2).Draw(t, "known") > 0 {
			element = c.rows[rapid.IntRange(0, len(c.rows)-1).Draw(t, "which")].element
		}
		value = AppendElement(value, []byte(element))
		if c == nil {
			continue
		}
		if i := c.find(element); i >= 0 {
			c.rows = slices.Delete(c.rows, i, i+1)
			m.gone(key, element)
		}
	}
	m.forgetEmpty(key)
	m.apply(t, Mutation{Kind: Remove, Key: []byte(key), Value: value})
}

// removeRange removes the range between two members, which may be missing or out of order.
func (m *collectionMachine) removeRange(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	c := m.at(key, SortedSet, false)
	ends := [2]modelRow{{element: drawElement(t), score: drawScore(t)}, {element: drawElement(t), score: drawScore(t)}}
	if c != nil {
		from := rapid.IntRange(0, len(c.rows)-1).Draw(t, "from")
		to := min(from+rapid.SampledFrom([]int{0, 2, 30, 1000}).Draw(t, "more"), len(c.rows)-1)
		for i, number := range []int{from, to} {
			if rapid.IntRange(0, 3).Draw(t, "known") > 0 {
				ends[i] = c.rows[number]
			}
		}
	}
	var value []byte
	for _, end := range ends {
		value = AppendEnd(value, end.score, []byte(end.element))
	}
	if c != nil {
		c.rows = slices.DeleteFunc(c.rows, func(row modelRow) bool {
			inMiddle := compareRows(row, ends[0]) >= 0 && compareRows(row, ends[1]) <= 0
			if inMiddle {
				m.gone(key, row.element)
			}
			return inMiddle
		})
		m.forgetEmpty(key)
	}
	m.apply(t, Mutation{Kind: RemoveRange, Key: []byte(key), Value: value})
}

func (m *collectionMachine) gone(key, element string) {
	for _, s := range m.scans {
		if s.key == key {
			delete(s.staying, element)
		}
	}
}

func (m *collectionMachine) forgetEmpty(key string) {
	if c := m.model[key]; c != nil && c.kind != String && len(c.rows) == 0 {
		m.forget(key)
	}
}

func (m *collectionMachine) forget(key string) {
	delete(m.model, key)
	m.scans = slices.DeleteFunc(m.scans, func(s *elementScan) bool { return s.key == key })
}

// fill adds many elements to a collection, so that its tree grows under the open scans.
func (m *collectionMachine) fill(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	c := m.model[key]
	if c == nil || c.kind == String || c.kind == List {
		return
	}
	value := BeginAdd(nil, c.kind)
	for i := range 300 {
		row := modelRow{element: fmt.Sprintf("fill%d", i)}
		if c.kind == SortedSet {
			row.score = ScoreOf(float64(i % 7))
			value = AppendScore(value, row.score)
		}
		value = AppendElement(value, []byte(row.element))
		if c.kind == Hash {
			value = AppendElement(value, nil)
		}
		if at := c.find(row.element); at >= 0 {
			c.rows[at] = row
		} else {
			c.rows = append(c.rows, row)
		}
	}
	c.sort()
	m.apply(t, Mutation{Kind: Add, Key: []byte(key), Value: value})
}

// drain removes most elements of a collection.
func (m *collectionMachine) drain(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	c := m.model[key]
	if c == nil || c.kind == String || c.kind == List {
		return
	}
	every := rapid.IntRange(2, 50).Draw(t, "every")
	var value []byte
	var left []modelRow
	for i, row := range c.rows {
		if i%every == 0 {
			left = append(left, row)
			continue
		}
		value = AppendElement(value, []byte(row.element))
		m.gone(key, row.element)
	}
	if c.rows = left; value != nil {
		m.apply(t, Mutation{Kind: Remove, Key: []byte(key), Value: value})
	}
}

// expireFields sets or clears the expiry times of some fields.
func (m *collectionMachine) expireFields(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	c := m.at(key, Hash, false)
	e := Mutation{Kind: ExpireFields, Key: []byte(key)}
	for range rapid.IntRange(1, 20).Draw(t, "fields") {
		field, at := drawElement(t), rapid.Int64Range(0, 50).Draw(t, "time")
		if c != nil {
			if rapid.Bool().Draw(t, "known") {
				field = c.rows[rapid.IntRange(0, len(c.rows)-1).Draw(t, "which")].element
			}
			if i := c.find(field); i >= 0 {
				c.rows[i].expireAt = at
			}
		}
		e.AddFieldTime(at, []byte(field))
	}
	m.apply(t, e)
}

// expire removes what has expired at a random time, in small batches.
func (m *collectionMachine) expire(t *rapid.T) {
	wall := rapid.Int64Range(0, 60).Draw(t, "wall")
	for _, key := range slices.Sorted(maps.Keys(m.model)) {
		c := m.model[key]
		left := slices.DeleteFunc(slices.Clone(c.rows), func(row modelRow) bool { return row.expireAt != 0 && row.expireAt < wall })
		value, _ := m.space.Peek(slots.Of([]byte(key)), []byte(key))
		ended := value.ExpiredFields(wall)
		if gone := c.kind != String && len(left) == 0; value.Expired(wall) != gone || ended.Count() != len(c.rows)-len(left) {
			t.Fatalf("%q: expired %t with %d expired fields, want %t with %d", key, !gone, ended.Count(), gone, len(c.rows)-len(left))
		}
		for _, row := range c.rows {
			found, _ := value.Find([]byte(row.element))
			if c.kind == Hash && ended.Has(found) != (row.expireAt != 0 && row.expireAt < wall) {
				t.Fatalf("field %q, which expires at %d, is there at %d, or not", row.element, row.expireAt, wall)
			}
		}
	}
	for range 1000 {
		for e := range m.space.Expirations(wall, rapid.IntRange(1, 40).Draw(t, "limit")) {
			e.Key = bytes.Clone(e.Key)
			m.apply(t, e)
		}
		if next, any := m.space.NextExpiry(); (!any || next > wall) && !m.space.Working() {
			break
		}
		m.space.Work()
	}
	for _, key := range slices.Sorted(maps.Keys(m.model)) {
		c := m.model[key]
		for _, row := range slices.Clone(c.rows) {
			if row.expireAt != 0 && row.expireAt < wall {
				i := c.find(row.element)
				c.rows = slices.Delete(c.rows, i, i+1)
				m.gone(key, row.element)
			}
		}
		m.forgetEmpty(key)
	}
}

func (m *collectionMachine) insert(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	c := m.at(key, List, false)
	length := 0
	if c != nil {
		length = len(c.rows)
	}
	at := rapid.SampledFrom([]int{0, length, length, length / 2, length / 3, length + 1, 1<<31 - 1}).Draw(t, "at")
	var value []byte
	var rows []modelRow
	for range rapid.IntRange(1, rapid.SampledFrom([]int{1, 30, 600}).Draw(t, "up to")).Draw(t, "elements") {
		element := drawElement(t)
		value = AppendElement(value, []byte(element))
		rows = append(rows, modelRow{element: element})
	}
	m.apply(t, Mutation{Kind: Insert, Key: []byte(key), Value: value, Offset: uint32(at)})
	if at > length {
		return
	}
	if c = m.at(key, List, true); c != nil {
		c.rows = slices.Insert(c.rows, at, rows...)
	}
}

func (m *collectionMachine) cut(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	at, count := rapid.SampledFrom([]int{0, 1, 7, 200, 1<<31 - 1}).Draw(t, "at"), rapid.SampledFrom([]int{0, 1, 3, 100, 1000, 1<<31 - 1}).Draw(t, "count")
	if c := m.at(key, List, false); c != nil && at < len(c.rows) {
		c.rows = slices.Delete(c.rows, at, at+min(count, len(c.rows)-at))
		m.forgetEmpty(key)
	}
	m.apply(t, Mutation{Kind: Cut, Key: []byte(key), Offset: uint32(at), Count: uint32(count)})
}

func (m *collectionMachine) replace(t *rapid.T) {
	key, at, element := collectionKeys.Draw(t, "key"), rapid.IntRange(0, 50).Draw(t, "at"), drawElement(t)
	if c := m.at(key, List, false); c != nil && at < len(c.rows) {
		c.rows[at].element = element
	}
	m.apply(t, Mutation{Kind: Replace, Key: []byte(key), Offset: uint32(at), Value: []byte(element)})
}

// other applies the mutations that work on every type.
func (m *collectionMachine) other(t *rapid.T) {
	key, name := collectionKeys.Draw(t, "key"), collectionKeys.Draw(t, "name")
	c := m.model[key]
	e := Mutation{Key: []byte(key)}
	switch rapid.IntRange(0, 7).Draw(t, "effect") {
	case 0:
		e.Kind, e.Value = Set, []byte(drawElement(t))
		m.forget(key)
		m.model[key] = &modelCollection{kind: String, text: string(e.Value)}
	case 1:
		e.Kind, e.Value = Append, []byte("more")
		if c = m.at(key, String, true); c != nil {
			c.text += "more"
		}
	case 2:
		e.Kind = Delete
		m.forget(key)
	case 3:
		e.Kind, e.ExpireAt = ExpireAt, 1<<40
		if c != nil {
			c.expireAt = e.ExpireAt
		}
	case 4:
		e.Kind = Persist
		if c != nil {
			c.expireAt = 0
		}
	case 5:
		e.Kind, e.Value = Rename, []byte(name)
		if key != name {
			m.forget(name)
			m.forget(key)
		}
		if c != nil {
			m.model[name] = c
		}
	case 7:
		e.Kind, e.Value = Copy, []byte(name)
		if key != name {
			m.forget(name)
		}
		if c != nil && c.kind != String && key != name {
			copied := *c
			copied.rows = slices.Clone(c.rows)
			m.model[name] = &copied
		}
	case 6:
		e.Kind, e.Value = Overwrite, []byte{'o'}
		if c = m.at(key, String, true); c != nil {
			c.text = "o" + c.text[min(1, len(c.text)):]
		}
	}
	m.apply(t, e)
}

func (m *collectionMachine) startScan(t *rapid.T) {
	key := collectionKeys.Draw(t, "key")
	c := m.model[key]
	if c == nil || c.kind == String || c.kind == List {
		return
	}
	s := &elementScan{key: key, kind: c.kind, staying: map[string]bool{}, met: map[string]int{}}
	for _, row := range c.rows {
		s.staying[row.element] = true
	}
	m.scans = append(m.scans, s)
}

func (m *collectionMachine) stepScans(t *rapid.T) {
	m.scans = slices.DeleteFunc(m.scans, func(s *elementScan) bool {
		value, found := m.space.Peek(slots.Of([]byte(s.key)), []byte(s.key))
		if !found {
			t.Fatalf("%q is scanned and not there", s.key)
		}
		s.cursor = value.ScanElements(s.cursor, rapid.IntRange(1, 10).Draw(t, "limit"), func(row Row) {
			s.met[string(row.Element().Append(nil))]++
		})
		if s.cursor != 0 {
			return false
		}
		for _, element := range slices.Sorted(maps.Keys(s.staying)) {
			if s.met[element] != 1 {
				t.Fatalf("%q of %q was there all the time and was visited %d times", element, s.key, s.met[element])
			}
		}
		return true
	})
}

func (m *collectionMachine) check(t *rapid.T) {
	if err := m.space.Check(); err != nil {
		t.Fatal(err)
	}
	if m.space.Len() != len(m.model) || m.space.Digest() != m.replica.Digest() {
		t.Fatalf("%d keys, want %d, or another digest", m.space.Len(), len(m.model))
	}
	for _, key := range slices.Sorted(maps.Keys(m.model)) {
		c := m.model[key]
		value, found := m.space.Peek(slots.Of([]byte(key)), []byte(key))
		if !found || value.Type() != c.kind || value.ExpireAt() != c.expireAt {
			t.Fatalf("%q: %t, a %v that expires at %d, want a %v at %d", key, found, value.Type(), value.ExpireAt(), c.kind, c.expireAt)
		}
		if c.kind == String {
			if got := string(value.Append(nil)); got != c.text {
				t.Fatalf("%q is %q, want %q", key, got, c.text)
			}
			continue
		}
		checkRows(t, value, c)
	}
}

// checkRows compares every query of a collection with the model.
func checkRows(t *rapid.T, value Value, c *modelCollection) {
	describe := func(row Row) modelRow {
		described := modelRow{element: string(row.Element().Append(nil))}
		switch c.kind {
		case Hash:
			described.value = string(row.Value().Append(nil))
			described.expireAt = value.FieldExpireAt([]byte(described.element))
		case SortedSet:
			described.score = row.Score()
		}
		return described
	}
	var forward, backward []modelRow
	for row := range value.Rows(0) {
		forward = append(forward, describe(row))
	}
	for row := range value.RowsBackward(value.Count() - 1) {
		backward = append(backward, describe(row))
	}
	slices.Reverse(backward)
	if !slices.Equal(forward, backward) {
		t.Fatalf("forward %v, backward %v", forward, backward)
	}
	if c.kind == Hash || c.kind == PlainSet {
		(&modelCollection{rows: forward}).sort()
	}
	if !slices.Equal(forward, c.rows) || value.Count() != len(c.rows) {
		t.Fatalf("%d rows %v, want %d: %v", value.Count(), forward, len(c.rows), c.rows)
	}
	number := rapid.IntRange(0, len(c.rows)-1).Draw(t, "row")
	want := c.rows[number]
	if c.kind == List || c.kind == SortedSet {
		if got := describe(value.Row(number)); got != want {
			t.Fatalf("row %d is %v, want %v", number, got, want)
		}
	}
	if c.kind != List {
		if row, found := value.Find([]byte(want.element)); !found || describe(row) != want {
			t.Fatalf("%v is found %t", want, found)
		}
	}
	if c.kind == SortedSet {
		below, upTo := 0, 0
		for _, row := range c.rows {
			if row.score < want.score {
				below++
			}
			if row.score <= want.score {
				upTo++
			}
		}
		rank, _, found := value.RankOf([]byte(want.element))
		if !found || rank != number || value.Rank(BeforeScore(want.score)) != below || value.Rank(AfterScore(want.score)) != upTo {
			t.Fatalf("%v has the rank %d, want %d; %d below and %d up to its score", want, rank, number, below, upTo)
		}
	}
}

// TestCollectionsAgreeWithSlices uses tiny runs, leaves and chunks, so that a few steps cross every
// size limit.
func TestCollectionsAgreeWithSlices(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &collectionMachine{space: New(rapid.Uint64().Draw(t, "seed")), replica: New(1), model: map[string]*modelCollection{}}
		store := &m.space.store
		store.maxRun = rapid.SampledFrom([]int{100, 400, maxInlineValue}).Draw(t, "run")
		store.leafBytes = rapid.SampledFrom([]int{80, 300, leafBytes}).Draw(t, "leaf")
		store.maxChildren = rapid.SampledFrom([]int{4, 9, maxChildren}).Draw(t, "children")
		store.arena.limit = rapid.SampledFrom([]uint32{300, 512, chunkUnits}).Draw(t, "chunk units")
		t.Repeat(map[string]func(*rapid.T){
			"hash": m.add(Hash), "set": m.add(PlainSet), "sorted set": m.add(SortedSet),
			"hash 2": m.add(Hash), "sorted set 2": m.add(SortedSet),
			"remove": m.remove, "remove 2": m.remove, "remove range": m.removeRange, "remove range 2": m.removeRange,
			"insert": m.insert, "insert 2": m.insert, "cut": m.cut, "replace": m.replace, "other": m.other,
			"fill": m.fill, "drain": m.drain, "expire fields": m.expireFields, "expire fields 2": m.expireFields, "expire": m.expire,
			"scan": m.startScan, "scan step": m.stepScans,
			"": m.check,
		})
		if err := m.replica.Check(); err != nil {
			t.Fatal(err)
		}
	})
}
