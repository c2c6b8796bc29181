package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/simtest"
)

func TestMain(m *testing.M) {
	if longtest.HasExternalTag() {
		goroutines.Main(m)
	}
	os.Exit(m.Run())
}

const url = "postgres://app:secret@db/shop"

const schema = `
	CREATE EXTENSION pgcrypto;
	CREATE EXTENSION "uuid-ossp";
	CREATE ROLE reader LOGIN;
	CREATE TABLE account (id int PRIMARY KEY, balance int NOT NULL, name uuid DEFAULT gen_random_uuid(), at timestamptz DEFAULT now());
	INSERT INTO account SELECT id, 100 FROM generate_series(0, 3) id;
	CREATE TABLE entry (id bigserial PRIMARY KEY, body text, at timestamptz DEFAULT CURRENT_TIMESTAMP);`

var ctx = context.Background()

// simulate runs a function as the only client of a database, without faults. Like any sweep, it
// also compares two runs, whose hashes cover every byte that the server has sent.
func simulate(t *testing.T, client func()) {
	t.Helper()
	longtest.External(t)
	goroutines.Run(t, goroutines.Test{
		Hosts:   []goroutines.Host{goroutines.Postgres("db", schema)},
		Clients: 1, Client: func(<-chan []string) { client() },
		Faults: sim.FaultMix{}, Duration: time.Minute, RecoveryTime: 2 * time.Hour,
		Options: simtest.Options{Seeds: search.Range{First: 1, Last: 1}},
	})
}

// A session fails the test for any error that it does not return.
type session struct {
	*pgx.Conn
	t *testing.T
}

func connect(t *testing.T) session {
	conn, err := pgx.Connect(ctx, url)
	check(t, err)
	return session{conn, t}
}

// do returns the code of the statement's error, or "".
func (s session) do(sql string, arguments ...any) (code string) {
	s.t.Helper()
	_, err := s.Exec(ctx, sql, arguments...)
	if codeOf(err) == "" {
		check(s.t, err)
	}
	return codeOf(err)
}

// codeOf returns "" unless the error comes from the server.
func codeOf(err error) string {
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return failure.Code
	}
	return ""
}

func (s session) must(sql string, arguments ...any) {
	s.t.Helper()
	equal(s.t, sql, s.do(sql, arguments...), "")
}

func get[T any](s session, sql string) (value T) {
	s.t.Helper()
	check(s.t, s.QueryRow(ctx, sql).Scan(&value))
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// takes fails the test unless f needs the given virtual time, and little more.
func takes(t *testing.T, want time.Duration, f func()) {
	t.Helper()
	start := time.Now()
	f()
	took := time.Since(start)
	equal(t, fmt.Sprint("whether ", took, " is just over ", want), took >= want && took < want+50*time.Millisecond, true)
}
