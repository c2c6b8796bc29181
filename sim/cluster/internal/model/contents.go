package model

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Contents is what the effects on a node's data come to, by key. It is kept by rules of its own, so that it can judge the keyspace.
type Contents map[string]*Value

// Value is the value of one key.
type Value struct {
	value    []byte // of a string, of which the memory may be the effects'
	ExpireAt int64  // in Unix milliseconds, 0 if there is none
	// kind and elements are those of a collection. Invariant: it has some.
	kind     keyspace.Type
	elements []storedElement
}

// Clone returns other contents that are the same.
func (c Contents) Clone() Contents {
	clone := make(Contents, len(c))
	//unordered: a copy comes of it
	for key, held := range c {
		same := *held
		same.elements = slices.Clone(held.elements)
		clone[key] = &same
	}
	return clone
}

// Replay applies effects in their binary form.
func (c Contents) Replay(effects []byte) error {
	for len(effects) > 0 {
		effect, size, err := keyspace.DecodeEffect(effects)
		if err != nil {
			return fmt.Errorf("the ledger does not decode: %w", err)
		}
		c.Apply(&effect)
		effects = effects[size:]
	}
	return nil
}

// Apply applies one mutation.
func (c Contents) Apply(e *keyspace.Effect) {
	switch e.Kind {
	case keyspace.FlushSlot:
		//unordered: what remains does not depend on the order
		maps.DeleteFunc(c, func(key string, _ *Value) bool { return slots.Of([]byte(key)) == e.Slot })
		return
	case keyspace.FlushAll:
		clear(c)
		return
	case keyspace.Delete:
		delete(c, string(e.Key))
		return
	}
	held := c[string(e.Key)]
	switch {
	case held == nil && (e.Kind == keyspace.ExpireAt || e.Kind == keyspace.Persist || e.Kind == keyspace.Remove || e.Kind == keyspace.Cut ||
		e.Kind == keyspace.ExpireFields || e.Kind == keyspace.RemoveRange):
		return
	case held == nil:
		held = &Value{}
		c[string(e.Key)] = held
	}
	if held.change(e); held.kind != 0 && len(held.elements) == 0 {
		delete(c, string(e.Key))
	}
}

// change applies an effect on one key.
func (v *Value) change(e *keyspace.Effect) {
	switch e.Kind {
	case keyspace.Set:
		*v = Value{value: e.Value[:len(e.Value):len(e.Value)], ExpireAt: e.ExpireAt} // what is appended must not overwrite the effects behind
	case keyspace.Append:
		v.value = append(v.value[:len(v.value):len(v.value)], e.Value...) // a clone may have the same memory
	case keyspace.Overwrite:
		longer := make([]byte, max(len(v.value), int(e.Offset)+len(e.Value)))
		copy(longer, v.value)
		copy(longer[e.Offset:], e.Value)
		v.value = longer
	case keyspace.ExpireAt, keyspace.Persist:
		v.ExpireAt = e.ExpireAt
	default:
		v.changeElements(e)
	}
}

// Compare returns what a node's data has otherwise.
func (c Contents) Compare(data *keyspace.Space) error {
	if data.Len() != len(c) {
		return fmt.Errorf("replaying the effects gives %d keys, the node has %d", len(c), data.Len())
	}
	var scratch [keyspace.MaxIntegerLength]byte
	occupied := data.Occupied()
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		for key := range data.Keys(slot, math.MaxInt) {
			value, _ := data.Peek(slot, key)
			want := c[string(key)]
			if want == nil {
				return fmt.Errorf("the node has the key %q, which no effect has left there", key)
			}
			if want.kind != 0 || value.Type() != keyspace.String {
				if err := want.compareElements(value); err != nil || value.ExpireAt() != want.ExpireAt {
					return fmt.Errorf("replaying the effects gives %q another collection, or another end, than the node has: %w", key, err)
				}
				continue
			}
			if got := value.Bytes(&scratch); !bytes.Equal(got, want.value) || value.ExpireAt() != want.ExpireAt {
				return fmt.Errorf("replaying the effects gives %q the value %q and the end %d, the node has %q and %d", key, want.value, want.ExpireAt, got, value.ExpireAt())
			}
		}
	}
	return nil
}

// Differences returns the keys that two contents do not have alike, sorted.
func (c Contents) Differences(other Contents) []string {
	var keys []string
	//unordered: sorted below
	for key, held := range c {
		if !held.equal(other[key]) {
			keys = append(keys, key)
		}
	}
	//unordered: sorted below
	for key := range other {
		if c[key] == nil {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (v *Value) equal(other *Value) bool {
	return other != nil && v.ExpireAt == other.ExpireAt && bytes.Equal(v.value, other.value) && v.kind == other.kind && slices.Equal(v.elements, other.elements)
}
