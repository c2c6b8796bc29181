package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"
)

// relay moves orders from the outbox to Kafka, which gets each of them at least once.
func (s *service) relay(ctx context.Context) {
	for ticks := time.Tick(time.Second); ctx.Err() == nil; <-ticks {
		if err := s.relayBatch(ctx); err != nil {
			slog.Warn("cannot relay the outbox", "error", err)
		}
	}
}

// relayBatch commits the deletion of the rows only when Kafka has them. Meanwhile other instances
// skip those rows.
func (s *service) relayBatch(ctx context.Context) error {
	const take = `DELETE FROM outbox WHERE position IN (SELECT position FROM outbox ORDER BY position LIMIT 100 FOR UPDATE SKIP LOCKED)
		RETURNING order_id`
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if bug == "delete-early" { // there is no transaction
		rows, _ := s.db.Query(ctx, take)
		return s.publishRows(ctx, rows)
	}
	return pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, take)
		return s.publishRows(ctx, rows)
	})
}

// publishRows also returns the error of the query.
func (s *service) publishRows(ctx context.Context, rows pgx.Rows) error {
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	return s.publish(ctx, ids...)
}

func (s *service) publish(ctx context.Context, ids ...string) error {
	var records []*kgo.Record
	for _, id := range ids {
		records = append(records, kgo.KeyStringRecord(id, "placed"))
	}
	return s.kafka.ProduceSync(ctx, records...).FirstErr()
}
