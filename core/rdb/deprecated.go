package rdb

import "github.com/ember-cluster/ember/core/slots"

// Void is the former name of Aborted.
//
// Deprecated: Use Aborted.
//
//go:fix inline
func (s *Snapshot) Void() bool { return s.Aborted() }

// Holds is the former name of ShouldWait.
//
// Deprecated: Use ShouldWait.
//
//go:fix inline
func (s *Snapshot) Holds(slot slots.Slot, key []byte) bool { return s.ShouldWait(slot, key) }
