package command

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// encodingNames are the encodings that OBJECT ENCODING reports for each type, numbered from 1.
//
// Redis converts a collection to the next encoding when it has too many elements or one that is too
// long, and never converts it back. The answer therefore depends on the settings and on the
// collection's history, so the encoding is recorded with the key. Only OBJECT ENCODING and the
// scans use it. A collection that arrived whole, from another node or by RESTORE, has the record 0,
// and its contents decide.
var encodingNames = [...][]string{
	keyspace.PlainSet:  {"", "intset", "listpack", "hashtable"},
	keyspace.Hash:      {"", "listpack", "hashtable"},
	keyspace.SortedSet: {"", "listpack", "skiplist"},
}

// encodingRules are the settings that determine the encoding.
type encodingRules settings.TypeSettings

// encodingRules returns the current rules.
func (c *Context) encodingRules() *encodingRules { return (*encodingRules)(&c.Settings.TypeSettings) }

// bounds returns the largest element count and element length of a type's listpack encoding.
func (r *encodingRules) bounds(kind keyspace.Type) (entries, length int64) {
	switch kind {
	case keyspace.Hash:
		return r.HashEntries, r.HashValue
	case keyspace.PlainSet:
		return r.SetEntries, r.SetValue
	}
	return r.SortedSetEntries, r.SortedSetValue
}

// encodingOfElement returns the lowest encoding that can hold an element.
func (r *encodingRules) encodingOfElement(kind keyspace.Type, length int, isInteger bool) uint8 {
	last := uint8(len(encodingNames[kind]) - 1)
	_, longest := r.bounds(kind)
	switch {
	case kind == keyspace.PlainSet && isInteger:
		return 1
	case int64(length) > longest:
		return last
	}
	return last - 1
}

// encodingOfCount returns encoding if it can hold count elements, and otherwise the last encoding.
func (r *encodingRules) encodingOfCount(kind keyspace.Type, encoding uint8, count int) uint8 {
	most, _ := r.bounds(kind)
	if kind == keyspace.PlainSet && encoding == 1 {
		most = r.IntsetEntries
	}
	if int64(count) > most {
		return uint8(len(encodingNames[kind]) - 1)
	}
	return encoding
}

// holds reports whether a listpack still suffices after elements were added to it.
func (r *encodingRules) holds(kind keyspace.Type, elements [][]byte, count int) bool {
	most, longest := r.bounds(kind)
	for _, element := range elements {
		if int64(len(element)) > longest {
			return false
		}
	}
	return int64(count) <= most
}

// recordEncoding records the encoding that Redis would use after adding elements, and returns the
// collection.
func (c *Context) recordEncoding(key []byte, elements [][]byte) keyspace.Value {
	value, found := c.Space.Peek(c.Slot, key)
	if !found {
		return value
	}
	kind, rules := value.Type(), c.encodingRules()
	last, recorded := uint8(len(encodingNames[kind])-1), value.Encoding()
	if recorded == last || recorded == last-1 && recorded != 0 && rules.holds(kind, elements, value.Count()) {
		return value
	}
	encoding := c.encodingNumber(value)
	if recorded == 0 && kind != keyspace.Hash {
		elements = nil // encodingNumber has read them all, because no member replaces another
	}
	for i := 0; i < len(elements) && encoding != last; i++ {
		element, isInteger := elements[i], false
		if kind == keyspace.PlainSet {
			_, isInteger = keyspace.ParseInteger(element)
		}
		encoding = max(encoding, rules.encodingOfElement(kind, len(element), isInteger))
	}
	encoding = rules.encodingOfCount(kind, encoding, value.Count())
	if encoding != value.Encoding() {
		c.Space.SetEncoding(c.Slot, key, encoding)
	}
	return value
}

// encodingNumber returns the encoding that Redis would use for a collection.
func (c *Context) encodingNumber(value keyspace.Value) uint8 {
	if recorded := value.Encoding(); recorded != 0 {
		return recorded
	}
	return c.encodingOfContents(value)
}

// encodingOfContents returns the encoding that Redis would choose when it loads a collection.
func (c *Context) encodingOfContents(value keyspace.Value) uint8 {
	kind, rules := value.Type(), c.encodingRules()
	last := uint8(len(encodingNames[kind]) - 1)
	encoding := rules.encodingOfCount(kind, 1, value.Count())
	if encoding == last {
		return last
	}
	if longest := value.LongestText(); longest >= 0 {
		encoding = rules.encodingOfElement(kind, longest, false)
	}
	return rules.encodingOfCount(kind, encoding, value.Count())
}

// isCompact reports whether Redis would keep a hash, set or sorted set as a listpack or an intset.
// A record that says so may be out of date, because a replica does not maintain it.
func (c *Context) isCompact(value keyspace.Value) bool {
	last := uint8(len(encodingNames[value.Type()]) - 1)
	return value.Encoding() != last && c.encodingOfContents(value) != last
}

// isListpack reports whether Redis would load a list as one listpack. A list's history is not
// recorded.
func (r *encodingRules) isListpack(list keyspace.Value) bool {
	const headerAndEnd = 7
	limit := 8 << 10 // applies even if the setting is a count
	if r.ListSize < 0 {
		limit = 4 << 10 << (min(-r.ListSize, 5) - 1)
	} else if list.Count() > int(max(r.ListSize, 1)) {
		return false
	}
	limit -= headerAndEnd
	return list.ListpackSize(limit) <= limit
}

// encodingNameOf returns the name of the encoding that Redis would use for a collection.
func (c *Context) encodingNameOf(value keyspace.Value) string {
	switch value.Type() {
	case keyspace.Stream:
		return "stream"
	case keyspace.List:
		if c.encodingRules().isListpack(value) {
			return "listpack"
		}
		return "quicklist"
	}
	name := encodingNames[value.Type()][c.encodingNumber(value)]
	if value.HasFieldTimes() && name == "listpack" {
		return "listpackex" // since 7.4
	}
	return name
}
