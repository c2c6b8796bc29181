// Package fragments finds the keys of an unfinished copy (keyspace.CopyCursor) that may hold only a
// part of their value: the key that is being copied in parts, and those that a concurrent mutation
// has created before their page. They must be deleted before anyone uses such a copy, as after a
// TAKEOVER during a full sync, or when a log is damaged inside its only snapshot.
package fragments

import (
	"bytes"
	"encoding/binary"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// FullSync names the logged list of the keys that a full sync has yet to complete. A node that is
// made to serve such data with TAKEOVER deletes these keys first.
const FullSync = "fragments"

// List lists those keys in a staged set, which can be logged with the keys. A member is a slot (2)
// and a key.
type List struct {
	// last is the member of the key with which the last page has ended, or nil.
	last []byte

	name  []byte
	space *keyspace.Space
	apply func(*keyspace.Mutation)
}

// New returns the list that is staged in space under a name. It changes space only through apply.
func New(name string, space *keyspace.Space, apply func(*keyspace.Mutation)) *List {
	return &List{name: []byte(name), space: space, apply: apply}
}

func fragmentOf(slot slots.Slot, key []byte) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(slot)), key...)
}

// BeforeMutation is called before a concurrent mutation is applied.
func (f *List) BeforeMutation(e *keyspace.Mutation) {
	switch e.Kind {
	case keyspace.Append, keyspace.Overwrite, keyspace.Add, keyspace.Insert, keyspace.ChangeStream:
		if _, found := f.space.Peek(e.Slot, e.Key); !found {
			f.add(fragmentOf(e.Slot, e.Key))
		}
	case keyspace.Rename, keyspace.Copy:
		f.addReplaced(fragmentOf(e.Destination(), e.Value))
	case keyspace.Publish:
		f.addReplaced(fragmentOf(e.Slot, e.Key))
	}
}

// addReplaced adds a key that gets the value of another, which may be a fragment.
func (f *List) addReplaced(member []byte) {
	if bytes.Equal(member, f.last) { // the next page will not continue it
		f.last = nil
	}
	f.add(member)
}

// AfterPage is called when a page other than the last has been applied. All its keys are whole,
// except perhaps the one with which it ends.
func (f *List) AfterPage(page []keyspace.Mutation) {
	last := len(page) - 1
	if last < 0 || page[last].Kind.IsMetadata() { // the keys follow all metadata
		return
	}
	ending := fragmentOf(page[last].Slot, page[last].Key)
	if !bytes.Equal(ending, f.last) {
		f.remove(f.last)
	}
	for i := 0; i < last && f.isListed(); i++ {
		if member := fragmentOf(page[i].Slot, page[i].Key); !bytes.Equal(member, ending) {
			f.remove(member)
		}
	}
	f.last = ending
	f.add(ending)
}

func (f *List) isListed() bool {
	_, found := f.space.Staged(f.name)
	return found
}

func (f *List) has(member []byte) bool {
	set, found := f.space.Staged(f.name)
	if found {
		_, found = set.Find(member)
	}
	return found
}

func (f *List) add(member []byte) {
	if !f.has(member) {
		f.change(keyspace.Add, keyspace.AppendElement(keyspace.BeginAdd(nil, keyspace.PlainSet), member))
	}
}

func (f *List) remove(member []byte) {
	if f.has(member) {
		f.change(keyspace.Remove, keyspace.AppendElement(nil, member))
	}
}

func (f *List) change(kind keyspace.MutationKind, value []byte) {
	stage := keyspace.StageOf(f.name, &keyspace.Mutation{Kind: kind, Value: value})
	stage.Slot = 0 // standalone mode encodes it, and has fewer slots
	f.apply(&stage)
}

// Forget deletes the list.
func (f *List) Forget() {
	f.last = nil
	if f.isListed() {
		f.change(keyspace.Delete, nil)
	}
}

// DeleteAll deletes the listed keys, and then the list.
func (f *List) DeleteAll() {
	set, found := f.space.Staged(f.name)
	if !found {
		return
	}
	var members [][]byte
	for row := range set.Rows(0) {
		members = append(members, row.Element().Append(nil))
	}
	for _, member := range members {
		deletion := keyspace.Mutation{Kind: keyspace.Delete, Slot: slots.Slot(binary.BigEndian.Uint16(member)), Key: member[2:]}
		if _, found := f.space.Peek(deletion.Slot, deletion.Key); found {
			f.apply(&deletion)
		}
	}
	f.Forget()
}
