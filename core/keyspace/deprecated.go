package keyspace

import (
	"iter"

	"github.com/ember-cluster/ember/core/slots"
)

// Effect is the former name of Mutation.
//
// Deprecated: Use Mutation.
//
//go:fix inline
type Effect = Mutation

// EffectKind is the former name of MutationKind.
//
// Deprecated: Use MutationKind.
//
//go:fix inline
type EffectKind = MutationKind

// EndedFields is the former name of ExpiredFields.
//
// Deprecated: Use ExpiredFields.
//
//go:fix inline
type EndedFields = ExpiredFields

// DropSlot removes all keys of a slot without a mutation, so open copy cursors do not learn of it.
//
// Deprecated: Apply a FlushSlot mutation.
func (s *Space) DropSlot(slot slots.Slot) { s.flushSlot(slot) }

// DecodeEffect is the former name of DecodeMutation.
//
// Deprecated: Use DecodeMutation.
//
//go:fix inline
func DecodeEffect(data []byte) (e Mutation, size int, err error) { return DecodeMutation(data) }

// BehindScore is the former name of AfterScore.
//
// Deprecated: Use AfterScore.
//
//go:fix inline
func BehindScore(score Score) Bound { return AfterScore(score) }

// BehindMember is the former name of AfterMember.
//
// Deprecated: Use AfterMember.
//
//go:fix inline
func BehindMember(member []byte) Bound { return AfterMember(member) }

// ApplyLent is the former name of ApplyBorrowed.
//
// Deprecated: Use ApplyBorrowed.
//
//go:fix inline
func (s *Space) ApplyLent(e *Mutation) { s.ApplyBorrowed(e) }

// Due is the former name of Expirations.
//
// Deprecated: Use Expirations.
//
//go:fix inline
func (s *Space) Due(wall int64, limit int) iter.Seq[Mutation] { return s.Expirations(wall, limit) }

// RemoveEnded is the former name of RemoveExpiredFields.
//
// Deprecated: Use RemoveExpiredFields.
//
//go:fix inline
func (s *Space) RemoveEnded(slot slots.Slot, key []byte, wall int64, limit int) (Mutation, bool) {
	return s.RemoveExpiredFields(slot, key, wall, limit)
}

// Due is the former name of AnyExpired.
//
// Deprecated: Use AnyExpired.
//
//go:fix inline
func (v Value) Due(wall int64) bool { return v.AnyExpired(wall) }

// EndedFields is the former name of ExpiredFields.
//
// Deprecated: Use ExpiredFields.
//
//go:fix inline
func (v Value) EndedFields(wall int64) *ExpiredFields { return v.ExpiredFields(wall) }

// EndingFields is the former name of ExpiringFields.
//
// Deprecated: Use ExpiringFields.
//
//go:fix inline
func (v Value) EndingFields() iter.Seq[Row] { return v.ExpiringFields() }

// Behind is the former name of Passed.
//
// Deprecated: Use Passed.
//
//go:fix inline
func (c *CopyCursor) Behind(slot slots.Slot, key []byte) bool { return c.Passed(slot, key) }

// Behind is the former name of Passed.
//
// Deprecated: Use Passed.
//
//go:fix inline
func (c *KeyCursor) Behind(slot slots.Slot, key []byte) bool { return c.Passed(slot, key) }
