package postgres

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/simtest"
)

// strike begins a fault of the database that lasts for a second.
func strike(kind sim.FaultKind, point string) {
	f := sim.Fault{Kind: kind, Hosts: []string{"db"}, For: time.Second, Point: point}
	if point != "" {
		f.Amount = random.Million
	}
	goroutines.Inject(f)
	<-time.After(time.Millisecond)
}

func TestConnectionBreaksDuringCommit(t *testing.T) {
	simulate(t, func() {
		const insert = "INSERT INTO entry DEFAULT VALUES"
		for committed, point := range []string{"break-before-commit", "break-after-commit"} {
			explicit, implicit := connect(t), connect(t)
			strike(sim.FaultPoint, point)
			explicit.must("BEGIN; TABLE entry; COMMIT") // it has written nothing
			explicit.must("BEGIN;" + insert)
			_, first := explicit.Exec(ctx, "COMMIT")
			_, second := implicit.Exec(ctx, insert)
			equal(t, "whether both clients get an error", first != nil && second != nil, true)
			<-time.After(time.Second)
			equal(t, "the rows after "+point, get[int](connect(t), "SELECT count(*) FROM entry"), 2*committed)
		}
	})
}

func TestResultBreaksOffMidway(t *testing.T) {
	simulate(t, func() {
		s, count := connect(t), 0
		strike(sim.FaultPoint, "break-in-result")
		rows, err := s.Query(ctx, "TABLE account")
		check(t, err)
		for rows.Next() {
			count++
		}
		equal(t, fmt.Sprint("whether an error follows ", count, " of 4 rows"), count > 0 && count < 4 && rows.Err() != nil, true)
	})
}

func TestRestartKeepsOnlyWhatHasCommitted(t *testing.T) {
	simulate(t, func() {
		holder, waiter := connect(t), connect(t)
		holder.must("UPDATE account SET balance = 1")
		holder.must("CREATE TEMPORARY TABLE scratch ()")
		holder.must("BEGIN; UPDATE account SET balance = 2")
		time.AfterFunc(time.Second, func() { strike(sim.FaultKill, "") })
		_, err := waiter.Exec(ctx, "UPDATE account SET balance = 3")
		equal(t, "whether the waiter gets an error", err != nil, true)

		<-time.After(1100 * time.Millisecond)
		_, err = pgx.Connect(ctx, url)
		equal(t, fmt.Sprint("whether the server is starting up, after ", err), codeOf(err), "57P03")
		<-time.After(time.Second)
		equal(t, "the sum", get[int](connect(t), "SELECT sum(balance) FROM account"), 4)
	})
}

func TestLocksOfAVanishedClientAreFreed(t *testing.T) {
	longtest.External(t)
	holder := func() {
		connect(t).must("SELECT pg_advisory_lock(1)")
		goroutines.Inject(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{"holder"}})
		select {}
	}
	goroutines.Run(t, goroutines.Test{
		Hosts:   []goroutines.Host{goroutines.Postgres("db", schema), {Name: "holder", Main: holder}},
		Clients: 1, Client: func(<-chan []string) {
			s := connect(t)
			<-time.After(time.Second)
			equal(t, "whether the lock is free at once", get[bool](s, "SELECT pg_try_advisory_lock(1)"), false)
			<-time.After(20 * time.Second)
			equal(t, "whether the lock is free in the end", get[bool](s, "SELECT pg_try_advisory_lock(1)"), true)
			s.Close(ctx)
		},
		Faults: sim.FaultMix{}, Duration: 30 * time.Second,
		Options: simtest.Options{Seeds: search.Range{First: 1, Last: 1}},
	})
}

// The transfers lock their rows in any order, so they wait, deadlock and time out.
func TestTransfersSurviveTheDefaultFaults(t *testing.T) {
	longtest.External(t)
	acknowledged := 0
	transfer := func(pool *pgxpool.Pool, from, to string) error {
		brief, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		return pgx.BeginFunc(brief, pool, func(tx pgx.Tx) error {
			_, first := tx.Exec(brief, "UPDATE account SET balance = balance - 1 WHERE id = $1", from)
			_, second := tx.Exec(brief, "UPDATE account SET balance = balance + 1 WHERE id = $1", to)
			_, third := tx.Exec(brief, "INSERT INTO entry (body) VALUES (gen_random_uuid()) RETURNING *, txid_current()")
			return cmp.Or(first, second, third)
		})
	}
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{goroutines.Postgres("db", schema)},
		Input: func(r *random.Stream, _ int) []string { return []string{fmt.Sprint(r.IntN(3)), fmt.Sprint(r.IntN(3))} },
		Client: func(inputs <-chan []string) {
			pool, err := pgxpool.New(ctx, url)
			check(t, err)
			for in := range inputs {
				switch err := transfer(pool, in[0], in[1]); {
				case err == nil:
					acknowledged++
				case codeOf(err) != "":
					goroutines.Mark(codeOf(err))
				}
			}
		},
		Recovered: func() error {
			conn, err := pgx.Connect(ctx, url)
			if err != nil {
				return err
			}
			s := session{conn, t}
			equal(t, "the sum", get[int](s, "SELECT sum(balance) FROM account"), 400)
			equal(t, "whether all transfers have an entry", get[int](s, "SELECT count(*) FROM entry") >= acknowledged, true)
			return nil
		},
		Options: simtest.Options{Seeds: search.Range{First: 1, Last: 12}, Marks: []string{"40P01", "57P03"}},
	})
}
