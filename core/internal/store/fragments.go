package store

import (
	"bytes"
	"encoding/binary"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// fragments lists the keys of an unfinished full sync that may hold only a part of their value: the
// key that is being copied in parts, and those that an entry has created before their page. An
// operator can make a node serve such data with TAKEOVER, and the node then deletes these keys.
//
// The list is a staged set, so it is logged with the keys. A member is a slot (2) and a key.
type fragments struct {
	// last is the member of the key with which the last page has ended, or nil.
	last []byte

	space *keyspace.Space
	apply func(*keyspace.Mutation)
}

// fragmentsName is the name of the staged set.
const fragmentsName = "fragments"

func fragmentOf(slot slots.Slot, key []byte) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(slot)), key...)
}

// beforeEntry is called before a mutation of an entry is applied.
func (f *fragments) beforeEntry(e *keyspace.Mutation) {
	switch e.Kind {
	case keyspace.Append, keyspace.Overwrite, keyspace.Add, keyspace.Insert, keyspace.ChangeStream:
		if _, found := f.space.Peek(e.Slot, e.Key); !found {
			f.add(fragmentOf(e.Slot, e.Key))
		}
	case keyspace.Rename, keyspace.Copy:
		f.addReplaced(fragmentOf(e.Slot, e.Value))
	case keyspace.Publish:
		f.addReplaced(fragmentOf(e.Slot, e.Key))
	}
}

// addReplaced adds a key that gets the value of another, which may be a fragment.
func (f *fragments) addReplaced(member []byte) {
	if bytes.Equal(member, f.last) { // the next page will not continue it
		f.last = nil
	}
	f.add(member)
}

// afterPage is called when a page other than the last has been applied. All its keys are whole,
// except perhaps the one with which it ends.
func (f *fragments) afterPage(page []keyspace.Mutation) {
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

func (f *fragments) isListed() bool {
	_, found := f.space.Staged([]byte(fragmentsName))
	return found
}

func (f *fragments) has(member []byte) bool {
	set, found := f.space.Staged([]byte(fragmentsName))
	if found {
		_, found = set.Find(member)
	}
	return found
}

func (f *fragments) add(member []byte) {
	if !f.has(member) {
		f.change(keyspace.Add, keyspace.AppendElement(keyspace.BeginAdd(nil, keyspace.PlainSet), member))
	}
}

func (f *fragments) remove(member []byte) {
	if f.has(member) {
		f.change(keyspace.Remove, keyspace.AppendElement(nil, member))
	}
}

func (f *fragments) change(kind keyspace.MutationKind, value []byte) {
	stage := keyspace.StageOf([]byte(fragmentsName), &keyspace.Mutation{Kind: kind, Value: value})
	stage.Slot = 0 // standalone mode encodes it, and has fewer slots
	f.apply(&stage)
}

// forget deletes the list.
func (f *fragments) forget() {
	if f.last = nil; f.isListed() {
		f.change(keyspace.Delete, nil)
	}
}

// deleteAll deletes the listed keys, and then the list.
func (f *fragments) deleteAll() {
	set, found := f.space.Staged([]byte(fragmentsName))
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
	f.forget()
}
