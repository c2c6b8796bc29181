package server

import (
	"context"
	"time"
)

// StartElectorate is the former name of StartFailoverShard.
//
// Deprecated: Use StartFailoverShard.
//
//go:fix inline
func (f *Fleet) StartElectorate(ctx context.Context, kind string) (*Shard, error) {
	return f.StartFailoverShard(ctx, kind)
}

// Enlist is the former name of ResetReplica.
//
// Deprecated: Use ResetReplica.
//
//go:fix inline
func (s *Shard) Enlist(ctx context.Context) error { return s.ResetReplica(ctx) }

// Copy is the former name of FullSync.
//
// Deprecated: Use FullSync.
//
//go:fix inline
func (s *Shard) Copy(ctx context.Context) (time.Duration, error) { return s.FullSync(ctx) }

// Replace is the former name of Failover.
//
// Deprecated: Use Failover.
//
//go:fix inline
func (s *Shard) Replace(ctx context.Context) (time.Duration, error) { return s.Failover(ctx) }

// MoveAtOnce is the former name of MoveAtomically.
//
// Deprecated: Use MoveAtomically.
//
//go:fix inline
func (p *Pair) MoveAtOnce(ctx context.Context, from, first, last int) (time.Duration, error) {
	return p.MoveAtomically(ctx, from, first, last)
}
