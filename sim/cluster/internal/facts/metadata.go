package facts

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// This file has the part of a ledger that follows the mutations of no key: those of the function
// libraries, the labels, the expiry floor, the databases' slots and the staged values.

// Metadata is what commands can see of a node's data besides its keys.
type Metadata struct {
	Floor     int64
	Libraries string
	// Databases has the slots of the databases that the workload swaps.
	Databases [1 + model.TaskDatabases]slots.Slot
}

// MetadataOf returns the metadata of a keyspace.
func MetadataOf(space *keyspace.Space) Metadata {
	m := Metadata{Floor: space.Floor(), Libraries: string(space.Libraries())}
	for database := range m.Databases {
		m.Databases[database] = space.DatabaseSlot(database)
	}
	return m
}

// String describes the metadata for a report.
func (m Metadata) String() string {
	return fmt.Sprintf("the expiry floor %d, the databases' slots %v and the libraries %.100q", m.Floor, m.Databases, m.Libraries)
}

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
	if mutation.Kind != keyspace.Stage && mutation.Kind != keyspace.SetLabels {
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
	case !bytes.Equal(l.keyless.Labels().Restore().Value, data.Labels().Restore().Value):
		return errors.New("replaying the mutations gives other labels than the node has")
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
	if _, err := shard.EachMutation(page, take); err != nil {
		panic("facts: decoding a page: " + err.Error())
	}
}
