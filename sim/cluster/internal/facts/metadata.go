package facts

import (
	"fmt"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// This file has the part of a ledger that follows the mutations of no key: those of the function
// libraries, the labels, the expiry floor, the databases' slots and the staged values.

// Metadata is a node's data besides its keys and its staged values.
type Metadata struct {
	Floor     int64
	Libraries string
	// Labels is the value of the mutation that restores the labels.
	Labels string
	// Databases has the slots of the databases that the workload swaps.
	Databases [1 + model.TaskDatabases]slots.Slot
}

// MetadataOf returns the metadata of a keyspace.
func MetadataOf(space *keyspace.Space) Metadata {
	m := Metadata{Floor: space.Floor(), Libraries: string(space.Libraries()), Labels: string(space.Labels().Restore().Value)}
	for database := range m.Databases {
		m.Databases[database] = space.DatabaseSlot(database)
	}
	return m
}

// String describes the metadata for a report.
func (m Metadata) String() string {
	labels := keyspace.Mutation{Kind: keyspace.SetLabels, Value: []byte(m.Labels)}
	return fmt.Sprintf("the expiry floor %d, the databases' slots %v, the libraries %.100q and the labels (%v)",
		m.Floor, m.Databases, m.Libraries, labels)
}

// Metadata returns the metadata that the mutations so far give, or nil while the node is loading.
func (l *Ledger) Metadata() *Metadata { return l.metadata }

// beginMetadata copies the metadata that a node has loaded. The check "recoverable" compares those
// with its log.
func (l *Ledger) beginMetadata(loaded *keyspace.Space) {
	l.keyless = keyspace.New(0)
	l.keyless.Apply(keyspace.Mutation{Kind: keyspace.SetLibraries, Value: loaded.Libraries()})
	l.keyless.Apply(loaded.Labels().Restore())
	eachMutation(loaded.AppendDatabases(loaded.AppendFloor(nil)), l.keyless.ApplyBorrowed)
	if len(loaded.StagedNames()) > 0 {
		eachCopied(loaded.CopyAll(), func(m *keyspace.Mutation) {
			if m.Kind == keyspace.Stage {
				l.keyless.ApplyBorrowed(m)
			}
		})
	}
	l.metadata = new(MetadataOf(l.keyless))
}

// addMetadata records a mutation that changes metadata. FlushAll does, because it deletes the
// staged values and clears the floor.
func (l *Ledger) addMetadata(mutation *keyspace.Mutation) {
	l.keyless.ApplyBorrowed(mutation)
	if mutation.Kind != keyspace.Stage {
		l.metadata = new(MetadataOf(l.keyless))
	}
}

// publish removes the staged value that a Publish names, and calls add with the mutations that
// build it under its key.
func (l *Ledger) publish(publish *keyspace.Mutation, add func(*keyspace.Mutation)) {
	l.keyless.ApplyBorrowed(publish)
	eachCopied(l.keyless.CopyKeys(publish.Slot, []string{string(publish.Key)}), add)
	l.keyless.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: publish.Slot, Key: publish.Key})
}

// CompareMetadata returns an error unless the mutations so far give the metadata of data.
func (l *Ledger) CompareMetadata(data *keyspace.Space) error {
	switch {
	case l.keyless == nil: // the node is loading
	case MetadataOf(data) != *l.metadata:
		return fmt.Errorf("replaying the mutations gives %v, the node has %v", l.metadata, MetadataOf(data))
	case !slices.Equal(l.keyless.StagedNames(), data.StagedNames()):
		return fmt.Errorf("replaying the mutations gives the staged values %q, the node has %q",
			l.keyless.StagedNames(), data.StagedNames())
	}
	return nil
}

// eachCopied passes all mutations of a copy to take, and closes its cursor.
func eachCopied(cursor *keyspace.CopyCursor, take func(*keyspace.Mutation)) {
	defer cursor.Close()
	for !cursor.Done() {
		eachMutation(cursor.Page(nil, math.MaxInt32), take)
	}
}

func eachMutation(page []byte, take func(*keyspace.Mutation)) {
	if _, err := datalog.EachMutation(page, take); err != nil {
		panic("facts: decoding a page: " + err.Error())
	}
}
