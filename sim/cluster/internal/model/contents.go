package model

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Contents is the data that results from a sequence of mutations, by key.
type Contents map[string]*Value

// Value is the value of one key.
type Value struct {
	value    []byte // a string; may alias the encoded mutations
	ExpireAt int64  // in Unix milliseconds, or 0
	// kind and elements are set for a collection, which is never empty.
	kind     keyspace.Type
	elements []element
	digest   uint64 // caches Digest, or is 0
}

// Clone returns a copy that can be changed independently.
func (c Contents) Clone() Contents {
	clone := make(Contents, len(c))
	//unordered: the result is a map
	for key, held := range c {
		clone[key] = held.clone()
	}
	return clone
}

func (v *Value) clone() *Value {
	clone := *v
	clone.elements = slices.Clone(v.elements)
	return &clone
}

// Replay applies a sequence of encoded mutations.
func (c Contents) Replay(mutations []byte) error {
	for len(mutations) > 0 {
		mutation, size, err := keyspace.DecodeMutation(mutations)
		if err != nil {
			return fmt.Errorf("decoding the ledger: %w", err)
		}
		c.Apply(&mutation)
		mutations = mutations[size:]
	}
	return nil
}

// Apply applies one mutation.
func (c Contents) Apply(e *keyspace.Mutation) {
	switch e.Kind {
	case keyspace.FlushSlot:
		//unordered: the remaining keys do not depend on the order
		maps.DeleteFunc(c, func(key string, _ *Value) bool { return Flushes(e, key) })
		return
	case keyspace.FlushAll:
		clear(c)
		return
	case keyspace.Delete:
		delete(c, string(e.Key))
		return
	case keyspace.Rename, keyspace.Copy:
		c.move(e)
		return
	}
	held := c[string(e.Key)]
	switch {
	case held == nil && needsKey(e.Kind):
		return
	case held == nil:
		held = &Value{}
		c[string(e.Key)] = held
	}
	held.change(e)
	if held.kind != 0 && len(held.elements) == 0 {
		delete(c, string(e.Key))
	}
}

// move applies a Rename or a Copy, whose Value is the new key.
func (c Contents) move(e *keyspace.Mutation) {
	held := c[string(e.Key)]
	if e.Kind == keyspace.Rename {
		delete(c, string(e.Key))
	}
	delete(c, string(e.Value))
	if held != nil {
		c[string(e.Value)] = held.clone()
	}
}

// change applies a mutation to one key.
func (v *Value) change(e *keyspace.Mutation) {
	v.digest = 0
	switch e.Kind {
	case keyspace.Set:
		// limit the capacity, so that an append cannot overwrite later mutations
		*v = Value{value: e.Value[:len(e.Value):len(e.Value)], ExpireAt: e.ExpireAt}
	case keyspace.Append:
		// copy, because a clone may share the array
		v.value = append(v.value[:len(v.value):len(v.value)], e.Value...)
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

// Compare returns an error if the node's keyspace differs from c.
func (c Contents) Compare(data *keyspace.Space) error {
	if data.Len() != len(c) {
		return fmt.Errorf("replaying the mutations gives %d keys, the node has %d", len(c), data.Len())
	}
	var scratch [keyspace.MaxIntegerLength]byte
	occupied := data.Occupied()
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		for key := range data.Keys(slot, math.MaxInt) {
			value, _ := data.Peek(slot, key)
			if data.Standalone() {
				key = Name(slot, key)
			}
			want := c[string(key)]
			if want == nil {
				return fmt.Errorf("the node has key %q, which replaying the mutations does not give", key)
			}
			if want.kind != 0 || value.Type() != keyspace.String {
				if err := want.compareElements(value); err != nil || value.ExpireAt() != want.ExpireAt {
					return fmt.Errorf("replaying the mutations gives %q a different collection or expiry time than the node has: %w",
						key, err)
				}
				continue
			}
			if got := value.Bytes(&scratch); !bytes.Equal(got, want.value) || value.ExpireAt() != want.ExpireAt {
				return fmt.Errorf("replaying the mutations gives %q the value %q and expiry time %d, the node has %q and %d",
					key, want.value, want.ExpireAt, got, value.ExpireAt())
			}
		}
	}
	return nil
}

// needsKey reports whether a kind of mutation has no effect on an absent key.
func needsKey(kind keyspace.MutationKind) bool {
	switch kind {
	case keyspace.ExpireAt, keyspace.Persist, keyspace.ExpireFields,
		keyspace.Remove, keyspace.RemoveRange, keyspace.Cut, keyspace.Replace:
		return true
	}
	return false
}
