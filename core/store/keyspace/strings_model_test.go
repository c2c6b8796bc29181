package keyspace

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// modelString is a string of a stringModel. Its text never changes in place.
type modelString struct {
	text     []byte
	expireAt int64
}

type modelStrings map[string]modelString

// stringModel compares a Space with two maps, in which no strings share memory and a staged value
// is just another entry. Keys and staged values have the same names, which must not matter.
type stringModel struct {
	space        *Space
	keys, staged modelStrings
	// frozen are the texts that replies still refer to, and sent copies of them.
	frozen, sent [][]byte
}

var modelNames = []string{"a", "b", "c"}

func drawName(t *rapid.T) string { return rapid.SampledFrom(modelNames).Draw(t, "name") }

// change draws a mutation of one string, and applies it to the map.
func (strings modelStrings) change(t *rapid.T, name string) Mutation {
	size := rapid.SampledFrom([]int{frozenFrom, 1, sharedFrom, 100}).Draw(t, "size")
	e := Mutation{Key: []byte(name), Value: bytes.Repeat([]byte{rapid.Byte().Draw(t, "byte")}, size)}
	old, found := strings[name]
	switch e.Kind = rapid.SampledFrom([]MutationKind{Set, Append, Overwrite, ExpireAt, Delete}).Draw(t, "kind"); e.Kind {
	case Set:
		strings[name] = modelString{text: bytes.Clone(e.Value)}
	case Append:
		strings[name] = modelString{slices.Concat(old.text, e.Value), old.expireAt}
	case Overwrite:
		e.Offset = rapid.Uint32Range(0, uint32(len(old.text))+20).Draw(t, "offset")
		text := make([]byte, max(len(old.text), int(e.Offset)+size))
		copy(text, old.text)
		copy(text[e.Offset:], e.Value)
		strings[name] = modelString{text, old.expireAt}
	case ExpireAt:
		e.Value, e.ExpireAt = nil, rapid.Int64Range(1, 9).Draw(t, "time")
		if found {
			strings[name] = modelString{old.text, e.ExpireAt}
		}
	default:
		e.Value = nil
		delete(strings, name)
	}
	return e
}

// take replaces a string by one of a source, or deletes it if the source has none.
func (strings modelStrings) take(name string, source modelStrings, from string) {
	if value, found := source[from]; found {
		strings[name] = value
	} else {
		delete(strings, name)
	}
}

func (m *stringModel) apply(e Mutation) {
	e.Standalone = true
	m.space.Apply(e)
}

func (m *stringModel) write(t *rapid.T) { m.apply(m.keys.change(t, drawName(t))) }

// growAll appends another byte to each key. A buffer that has grown has room for that, even if
// several keys share it.
func (m *stringModel) growAll(*rapid.T) {
	for _, name := range modelNames {
		old := m.keys[name]
		m.apply(Mutation{Kind: Append, Key: []byte(name), Value: []byte(name)})
		m.keys[name] = modelString{slices.Concat(old.text, []byte(name)), old.expireAt}
	}
}

func (m *stringModel) copyOrRename(t *rapid.T) {
	from, to := drawName(t), drawName(t)
	kind := rapid.SampledFrom([]MutationKind{Copy, Copy, Rename}).Draw(t, "kind")
	if from == to {
		return
	}
	m.apply(directed(kind, 0, []byte(from), 0, []byte(to)))
	if m.keys.take(to, m.keys, from); kind == Rename {
		delete(m.keys, from)
	}
}

// reply begins a reply that refers to the text of a string instead of copying it.
func (m *stringModel) reply(t *rapid.T) {
	name := drawName(t)
	if value, _ := m.space.Peek(0, []byte(name)); value.Frozen() != nil {
		m.frozen = append(m.frozen, value.Frozen())
		m.sent = append(m.sent, m.keys[name].text)
	}
}

func (m *stringModel) stage(t *rapid.T) {
	name := drawName(t)
	e := m.staged.change(t, name)
	m.apply(StageOf([]byte(name), &e))
}

func (m *stringModel) publish(t *rapid.T) {
	name, key := drawName(t), drawName(t)
	m.apply(Mutation{Kind: Publish, Key: []byte(key), Value: []byte(name), ExpireAt: m.staged[name].expireAt})
	m.keys.take(key, m.staged, name)
	delete(m.staged, name)
}

func (m *stringModel) flush(t *rapid.T) {
	switch rapid.IntRange(0, 4).Draw(t, "flush") {
	case 4:
		m.apply(Mutation{Kind: FlushAll})
		clear(m.keys)
		clear(m.staged)
	case 3:
		m.apply(Mutation{Kind: FlushSlot})
		clear(m.keys)
	default:
		for m.space.Working() {
			m.space.Work()
		}
	}
}

func (strings modelStrings) compare(t *rapid.T, find func(name []byte) (Value, bool)) {
	for _, name := range modelNames {
		want, exists := strings[name]
		got, found := find([]byte(name))
		if found != exists || (found && (got.ExpireAt() != want.expireAt || !bytes.Equal(got.Append(nil), want.text))) {
			t.Fatalf("%q differs: found %t, want %t with %d bytes until %d", name, found, exists, len(want.text), want.expireAt)
		}
	}
}

func (m *stringModel) check(t *rapid.T) {
	m.keys.compare(t, func(name []byte) (Value, bool) { return m.space.Peek(0, name) })
	m.staged.compare(t, m.space.Staged)
	if !slices.EqualFunc(m.frozen, m.sent, bytes.Equal) {
		t.Fatal("a text has changed while a reply refers to it")
	}
	expiring := maps.Clone(m.keys)
	maps.DeleteFunc(expiring, func(_ string, s modelString) bool { return s.expireAt == 0 })
	if m.space.Len() != len(m.keys) || m.space.Expiring() != len(expiring) {
		t.Fatalf("%d keys of which %d expire, want %d and %d", m.space.Len(), m.space.Expiring(), len(m.keys), len(expiring))
	}
	if names := m.space.StagedNames(); !slices.Equal(names, slices.Sorted(maps.Keys(m.staged))) {
		t.Fatalf("the staged values are %q", names)
	}
}

// checkStrings runs random sequences of the actions that choose returns.
func checkStrings(t *testing.T, choose func(*stringModel) []func(*rapid.T)) {
	rapid.Check(t, func(t *rapid.T) {
		m := &stringModel{space: New(1), keys: modelStrings{}, staged: modelStrings{}}
		actions := choose(m)
		for range 200 {
			actions[rapid.IntRange(0, len(actions)-1).Draw(t, "action")](t)
			m.check(t)
		}
		if err := m.space.Check(); err != nil {
			t.Fatal(err)
		}
	})
}

func TestSharedStringsAgreeWithTheirModel(t *testing.T) {
	checkStrings(t, func(m *stringModel) []func(*rapid.T) {
		return []func(*rapid.T){m.write, m.copyOrRename, m.growAll, m.reply, m.flush}
	})
}

func TestStagedValuesAgreeWithTheirModel(t *testing.T) {
	checkStrings(t, func(m *stringModel) []func(*rapid.T) {
		return []func(*rapid.T){m.stage, m.publish, m.stage, m.write, m.copyOrRename, m.reply, m.flush}
	})
}
