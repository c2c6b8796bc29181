package shard

import "github.com/ember-cluster/ember/core/keyspace"

// Round compacts the log.
//
// Deprecated: Use Rewrite.
//
//go:fix inline
type Round = Rewrite

// Tie records a log's ID and slots.
//
// Deprecated: Use Ownership.
//
//go:fix inline
type Tie = Ownership

// Life describes one boot of a node.
//
// Deprecated: Use BootRecord.
//
//go:fix inline
type Life = BootRecord

// Place is the position of the data in the shard's history.
//
// Deprecated: Use AppliedPosition.
//
//go:fix inline
type Place = AppliedPosition

// Past is the recovered replication history.
//
// Deprecated: Use RecoveredEntries.
//
//go:fix inline
type Past = RecoveredEntries

// Effects is a record kind.
//
// Deprecated: Use KindMutations.
//
//go:fix inline
const Effects = KindMutations

// RoundBegins is a record kind.
//
// Deprecated: Use KindRewriteBegin.
//
//go:fix inline
const RoundBegins = KindRewriteBegin

// RoundEnds is a record kind.
//
// Deprecated: Use KindRewriteEnd.
//
//go:fix inline
const RoundEnds = KindRewriteEnd

// RoundVoid is a record kind.
//
// Deprecated: Use KindRewriteAbort.
//
//go:fix inline
const RoundVoid = KindRewriteAbort

// KindTie is a record kind.
//
// Deprecated: Use KindOwnership.
//
//go:fix inline
const KindTie = KindOwnership

// KindLife is a record kind.
//
// Deprecated: Use KindBoot.
//
//go:fix inline
const KindLife = KindBoot

// KindPlace is a record kind.
//
// Deprecated: Use KindApplied.
//
//go:fix inline
const KindPlace = KindApplied

// NewRound returns an idle Rewrite.
//
// Deprecated: Use NewRewrite.
//
//go:fix inline
func NewRound(log *Log, space *keyspace.Space) *Rewrite { return NewRewrite(log, space) }

// WriteRound writes a keyspace as a new log.
//
// Deprecated: Use WriteSnapshot.
//
//go:fix inline
func WriteRound(space *keyspace.Space, write func(position uint64, record []byte) error) error {
	return WriteSnapshot(space, write)
}

// DecodeTie decodes an Ownership.
//
// Deprecated: Use DecodeOwnership.
//
//go:fix inline
func DecodeTie(body []byte) (Ownership, error) { return DecodeOwnership(body) }

// DecodeLife decodes a BootRecord.
//
// Deprecated: Use DecodeBootRecord.
//
//go:fix inline
func DecodeLife(body []byte) (BootRecord, error) { return DecodeBootRecord(body) }

// DecodePlace decodes an AppliedPosition.
//
// Deprecated: Use DecodeAppliedPosition.
//
//go:fix inline
func DecodePlace(body []byte) (AppliedPosition, error) { return DecodeAppliedPosition(body) }

// Untied returns a record that makes any node adopt a log.
//
// Deprecated: Use BlankOwnership.
//
//go:fix inline
func Untied() []byte { return BlankOwnership() }

// EachEffect calls apply with each mutation of a body.
//
// Deprecated: Use EachMutation.
//
//go:fix inline
func EachEffect(body []byte, apply func(*keyspace.Mutation)) (count uint64, err error) {
	return EachMutation(body, apply)
}

// RoundBegan returns where the last finished rewrite began.
//
// Deprecated: Use RewriteBegan.
//
//go:fix inline
func (r *Replay) RoundBegan() uint64 { return r.RewriteBegan() }

// Share sets whether mutations are collected for replicas.
//
// Deprecated: Use Replicate.
//
//go:fix inline
func (l *Log) Share(shared bool) { l.Replicate(shared) }

// Shares reports whether mutations are collected for replicas.
//
// Deprecated: Use Replicates.
//
//go:fix inline
func (l *Log) Shares() bool { return l.Replicates() }

// Takes reports whether Write must be called.
//
// Deprecated: Use TakesMutations.
//
//go:fix inline
func (l *Log) Takes() bool { return l.TakesMutations() }

// Count sets whether commits wait for replicas.
//
// Deprecated: Use SetNeedsAcks.
//
//go:fix inline
func (l *Log) Count(counted bool) (changed bool) { return l.SetNeedsAcks(counted) }

// Counts reports whether commits wait for replicas.
//
// Deprecated: Use NeedsAcks.
//
//go:fix inline
func (l *Log) Counts() bool { return l.NeedsAcks() }

// Withholds reports whether there are unsent mutations.
//
// Deprecated: Use HasUnsent.
//
//go:fix inline
func (l *Log) Withholds() bool { return l.HasUnsent() }

// Shared returns the unsent mutations.
//
// Deprecated: Use Unsent.
//
//go:fix inline
func (l *Log) Shared() (mutations []byte, count uint64) { return l.Unsent() }

// Gave records that the unsent mutations became an entry.
//
// Deprecated: Use Sent.
//
//go:fix inline
func (l *Log) Gave(number uint64) { l.Sent(number) }

// Agrees reports whether Acked would return true.
//
// Deprecated: Use AckAdvances.
//
//go:fix inline
func (l *Log) Agrees(number uint64) bool { return l.AckAdvances(number) }

// Agreed records replication's commit point.
//
// Deprecated: Use Acked.
//
//go:fix inline
func (l *Log) Agreed(number uint64) bool { return l.Acked(number) }
