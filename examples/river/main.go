// Command river is a worker of the job queue River, whose database is at DATABASE_URL. Each job
// writes a receipt for a payment, in the transaction that completes the job.
package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
)

type payment struct {
	Name string `json:"name"`
}

func (payment) Kind() string { return "payment" }

type worker struct {
	river.WorkerDefaults[payment]
	db *pgxpool.Pool
}

func (w *worker) Work(ctx context.Context, job *river.Job[payment]) error {
	return pgx.BeginFunc(ctx, w.db, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO receipts VALUES ($1)`, job.Args.Name); err != nil {
			return err
		}
		_, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, job)
		return err
	})
}

func main() {
	if err := run(); err != nil {
		slog.Error("exiting", "error", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	db, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, &worker{db: db})
	client, err := river.NewClient(riverpgxv5.New(db), &river.Config{
		Queues:  map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 2}},
		Workers: workers,
		// The defaults are a minute, an hour and no limit, which a run would have to wait for.
		JobTimeout: 2 * time.Second, RescueStuckJobsAfter: 3 * time.Second, SoftStopTimeout: 2 * time.Second,
	})
	if err != nil {
		return err
	}
	if err := client.Start(ctx); err != nil {
		return err
	}
	<-client.Stopped()
	return nil
}
