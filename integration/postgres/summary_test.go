package postgres

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/simtest"
)

// TestSwept is run by TestPassSaysWhatTheDatabaseDid, which chooses the service's OPTIONS and SQL.
func TestSwept(t *testing.T) {
	longtest.External(t)
	execute := func(url, sql string) error {
		conn, err := pgx.Connect(ctx, url)
		if err == nil {
			_, err = conn.Exec(ctx, sql)
		}
		return err
	}
	options, sql := os.Getenv("OPTIONS"), os.Getenv("SQL")
	service := func() {
		<-time.After(1500 * time.Millisecond)     // the faults begin a second after Prepare
		_ = execute(url+options, "SELECT 1;"+sql) // it hides its errors
		select {}
	}
	goroutines.Run(t, goroutines.Test{
		Hosts:     []goroutines.Host{goroutines.Postgres("db", schema), {Name: "api", Main: service}},
		Prepare:   func() error { return execute(url, "TABLE entry") },
		Recovered: func() error { return execute(url, "TABLE entry") },
		Faults: sim.FaultMix{{
			Kind: sim.FaultPoint, Points: []string{"break-after-commit"}, On: random.Million, Every: time.Second / 100,
			Shortest: time.Minute, Longest: time.Minute, Least: random.Million, Most: random.Million,
		}},
		Duration: time.Second,
		Strict:   sql == "BEGIN",
		Options:  simtest.Options{Seeds: search.Range{First: 1, Last: 1}, Directory: t.TempDir(), ShrinkFor: time.Nanosecond},
	})
}

func TestPassSaysWhatTheDatabaseDid(t *testing.T) {
	longtest.External(t)
	for setting, want := range map[string]string{
		"OPTIONS=?port=5433":                   `(?s)FAIL.*no program or client sent a statement to db`,
		"SQL=TABLE misspelled":                 `committed 0 writes. Faults: none\n.*Trouble: 1 × SQL error 42P01 \(seed 1\)\nPASS`,
		"SQL=BEGIN":                            `(?s)violation: open transaction.*api#1 has been idle in a transaction`,
		"SQL=INSERT INTO entry DEFAULT VALUES": `PostgreSQL committed 1 writes. Faults: 1 break-after-commit\nPASS`,
	} {
		test := exec.Command(os.Args[0], "-test.run=^TestSwept$")
		test.Env = append(os.Environ(), setting)
		if output, _ := test.CombinedOutput(); !regexp.MustCompile(want).Match(output) {
			t.Errorf("with %s, want a match of %s\n%s", setting, want, output)
		}
	}
}
