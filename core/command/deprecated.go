package command

import "github.com/ember-cluster/ember/core/keyspace"

// Row is the former name of Spec.
//
// Deprecated: Use Spec.
//
//go:fix inline
type Row = Spec

// Rows is the former name of Specs.
//
// Deprecated: Use Specs.
//
//go:fix inline
func Rows() []*Spec { return Specs() }

// Plain is the former name of AllowsFastPath.
//
// Deprecated: Use AllowsFastPath.
//
//go:fix inline
func (s *Spec) Plain() bool { return s.AllowsFastPath() }

// Receipts is the former name of Acks.
//
// Deprecated: Use Acks.
//
//go:fix inline
type Receipts = Acks

// Copies is the former name of ReplicationStatus.
//
// Deprecated: Use ReplicationStatus.
//
//go:fix inline
type Copies = ReplicationStatus

// Calls is the former name of SetEvent.
//
// Deprecated: Use SetEvent.
//
//go:fix inline
func (c *Context) Calls(event Event) (before Event) { return c.SetEvent(event) }

// Restoring is the former name of RestoreRequest.
//
// Deprecated: Use RestoreRequest.
//
//go:fix inline
func (c *Context) Restoring(m *KeyMigration) (request []byte, leading int) {
	return c.RestoreRequest(m)
}

// Note is the former name of Record.
//
// Deprecated: Use Record.
//
//go:fix inline
func (e *Events) Note(mutation *keyspace.Mutation) { e.Record(mutation) }

// Tell is the former name of Publish.
//
// Deprecated: Use Publish.
//
//go:fix inline
func (e *Events) Tell() { e.Publish() }
