package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

const databaseURL = "postgres://app:secret@db:5432/jobs"

// exactlyOnce asks for more than River promises: that only one attempt of a job commits.
var exactlyOnce = os.Getenv("RECEIPTS") == "once"

// schema returns River's migrations as "river migrate-get" prints them, followed by the
// application's tables.
func schema(t *testing.T) (statements []string) {
	migrator, err := rivermigrate.New(riverpgxv5.New(nil), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, migration := range migrator.AllVersions() {
		statements = append(statements, strings.ReplaceAll(migration.SQLUp, "/* TEMPLATE: schema */", ""))
	}
	return append(statements, `CREATE TABLE payments (name text); CREATE TABLE receipts (name text)`)
}

// TestJobs checks that River loses no job, runs none whose transaction has rolled back, and inserts
// a unique job only once.
func TestJobs(t *testing.T) {
	env := []string{"DATABASE_URL=" + databaseURL}
	var acknowledged []string
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{
			{Name: "worker-1", Package: ".", Env: env},
			{Name: "worker-2", Package: ".", Env: env},
			goroutines.Postgres("db", schema(t)...),
		},
		// River's leader rescues the jobs of a dead worker only every 30 seconds.
		Duration: 40 * time.Second, Every: 700 * time.Millisecond, RecoveryTime: 5 * time.Minute,
		Input: func(r *sim.Random, n int) []string {
			if r.IntN(2) == 0 {
				return []string{"unique", fmt.Sprint("unique-", n/6)}
			}
			return []string{[]string{"commit", "commit", "rollback"}[r.IntN(3)], fmt.Sprint("payment-", n)}
		},
		Client: func(inputs <-chan []string) {
			db, err := pgxpool.New(t.Context(), databaseURL)
			if err != nil {
				t.Fatal(err)
			}
			for in := range inputs {
				if insert(db, in[0], in[1]) == nil {
					acknowledged = append(acknowledged, in[1])
					goroutines.Mark("a job is inserted")
				}
			}
		},
		Recovered: func() error { return check(t, acknowledged) },
		Options:   simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 8}, Marks: []string{"a job is inserted"}},
	})
}

// insert inserts a payment and its job in one transaction.
func insert(db *pgxpool.Pool, manner, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	client, err := river.NewClient(riverpgxv5.New(db), &river.Config{})
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		result, err := client.InsertTx(ctx, tx, payment{name}, &river.InsertOpts{UniqueOpts: river.UniqueOpts{ByArgs: manner == "unique"}})
		if err != nil {
			return err
		}
		if result.UniqueSkippedAsDuplicate {
			goroutines.Mark("a duplicate is skipped")
			return nil
		}
		if _, err = tx.Exec(ctx, `INSERT INTO payments VALUES ($1)`, name); err == nil && manner == "rollback" {
			return errors.New("roll back")
		}
		return err
	})
}

// invariants describes each row that breaks a promise. $1 has the acknowledged payments. $2 is
// exactlyOnce.
const invariants = `
	WITH jobs AS (SELECT args->>'name' AS name, state FROM river_job)
	SELECT format('%s has no job', name) FROM (SELECT unnest($1::text[]) AS name UNION SELECT name FROM payments) p
	WHERE name NOT IN (SELECT name FROM jobs)
	UNION ALL
	SELECT format('%s was rolled back, but has a job or a receipt', name) FROM (SELECT name FROM jobs UNION SELECT name FROM receipts) j
	WHERE name NOT IN (SELECT name FROM payments)
	UNION ALL
	SELECT format('%s has %s jobs', name, count(*)) FROM jobs GROUP BY name HAVING count(*) > 1
	UNION ALL
	SELECT format('%s is completed, but has no receipt', name) FROM jobs
	WHERE state = 'completed' AND name NOT IN (SELECT name FROM receipts)
	UNION ALL
	SELECT format('%s has %s receipts', name, count(*)) FROM receipts WHERE $2 GROUP BY name HAVING count(*) > 1`

// check fails the test if a promise is broken. It returns an error while a job is not completed.
func check(t *testing.T, acknowledged []string) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	db, err := pgx.Connect(ctx, databaseURL)
	if err != nil {
		return err
	}
	defer db.Close(ctx)
	// A connection is expensive, so this one serves for the whole wait.
	for unfinished, ticks := true, time.Tick(2*time.Second); unfinished; <-ticks {
		if err := db.QueryRow(ctx, `SELECT exists(SELECT FROM river_job WHERE state <> 'completed')`).Scan(&unfinished); err != nil {
			return fmt.Errorf("waiting until all jobs are completed: %w", err)
		}
	}
	rows, _ := db.Query(ctx, invariants, acknowledged, exactlyOnce)
	broken, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if len(broken) > 0 {
		t.Fatal(broken[0])
	}
	return err
}

func TestAJobCanCommitTwice(t *testing.T) {
	test := exec.Command(os.Args[0], "-test.run=^TestJobs$")
	test.Env = append(os.Environ(), "RECEIPTS=once", "SIM_REPLAY=testdata/found/two-receipts.sim")
	output, err := test.CombinedOutput()
	if _, failure, _ := strings.Cut(string(output), "--- FAIL"); !strings.Contains(failure, "payment-1 has 2 receipts") {
		t.Errorf("got %v, want two receipts:\n%s", err, failure)
	}
}
