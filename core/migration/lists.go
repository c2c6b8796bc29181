package migration

import (
	"fmt"
	"iter"
	"strconv"
	"strings"

	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// Each end of an open slot keeps a list of keys: the source its suspects, and the target its
// adoption. A list is a staged set, so it is logged and replicated in order with the keys.

// The prefixes of the names of the lists.
const suspectsPrefix, adoptedPrefix = "suspects-", "adopted-"

// listName returns the name of a list's staged set.
func listName(prefix string, openSlot topology.OpenSlot) []byte {
	return fmt.Appendf(nil, "%s%d-%d", prefix, openSlot.Slot, openSlot.Version)
}

// isList reports whether a staged value is a list.
func isList(name string) bool {
	return strings.HasPrefix(name, suspectsPrefix) || strings.HasPrefix(name, adoptedPrefix)
}

// needsList reports whether a list belongs to this node's end of a slot that is still open. It
// takes the slot from the name, because thousands of slots may be open, each with a list.
func (m *Machine) needsList(name string) bool {
	prefix, source := adoptedPrefix, strings.HasPrefix(name, suspectsPrefix)
	if source {
		prefix = suspectsPrefix
	}
	number, _, _ := strings.Cut(name[len(prefix):], "-")
	slot, err := strconv.ParseUint(number, 10, 16)
	openSlot, open := m.state.OpenSlotOf(slotset.Slot(slot))
	return err == nil && open && m.isOpen(openSlot, source) && string(listName(prefix, openSlot)) == name
}

// readList returns the members of a list, or nil if it does not exist.
func readList(space *keyspace.Space, name []byte) (members []string) {
	set, found := space.Staged(name)
	if !found {
		return nil
	}
	var scratch [keyspace.MaxIntegerLength]byte
	for row := range set.Rows(0) {
		members = append(members, string(row.Text(&scratch)))
	}
	return members
}

// listChanges yields the mutations that add members to a list or remove them, about a page each.
func listChanges(name []byte, kind keyspace.MutationKind, members []string) iter.Seq[keyspace.Mutation] {
	return func(yield func(keyspace.Mutation) bool) {
		for rest := members; len(rest) > 0; {
			change := keyspace.Mutation{Kind: kind}
			if kind == keyspace.Add {
				change.Value = keyspace.BeginAdd(nil, keyspace.PlainSet)
			}
			for ; len(rest) > 0 && len(change.Value) < pageBytes; rest = rest[1:] {
				change.Value = keyspace.AppendElement(change.Value, []byte(rest[0]))
			}
			if !yield(keyspace.StageOf(name, &change)) {
				return
			}
		}
	}
}

// changeList adds members to a list or removes them.
func (m *Machine) changeList(name []byte, kind keyspace.MutationKind, members []string) {
	for change := range listChanges(name, kind, members) {
		m.node.Apply(&change)
	}
}

// Lists returns the mutations that rebuild what a shard remembers about the keys of its open slots.
// A node that restarts from a dump needs them as of the same instant as the keys.
func Lists(space *keyspace.Space) (mutations []keyspace.Mutation) {
	for _, name := range space.StagedNames() {
		if !isList(name) {
			continue
		}
		for change := range listChanges([]byte(name), keyspace.Add, readList(space, []byte(name))) {
			mutations = append(mutations, change)
		}
	}
	return mutations
}
