package goroutines

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/postgres"
	"github.com/ember-cluster/ember/sim/view"
)

// Postgres returns a host that serves PostgreSQL's protocol on port 5432. It relays to a real
// server outside the simulation, which runs one connection at a time, on the clock and the random
// numbers of the run. Programs connect with any user, password and name of a database, but without
// TLS:
//
//	postgres://app:secret@db/orders
//
// Each element of setup is SQL, such as a schema. It runs once, and each run begins with a copy of
// the result. A kill or a crash of the host restarts the server, which keeps what has committed.
//
// The machine needs PostgreSQL 15 or later and a C compiler. SIM_POSTGRES names the directory of
// initdb, if that is not in PATH or where Debian and Red Hat put it. docs/simulator/postgres.md
// describes the faults and the limits.
func Postgres(name string, setup ...string) Host {
	return Host{Name: name, postgres: &postgresHost{setup: slices.Clone(setup)}}
}

// A postgresHost is what a host from Postgres has instead of a program.
type postgresHost struct{ setup []string }

// template returns the directory from which each run copies its database.
func (p *postgresHost) template() (string, error) {
	return buildOnce(fmt.Sprintf("postgres %q", p.setup), func(path string) error {
		if os.Getenv(containedVariable) != "" {
			return errors.New("the container has no PostgreSQL, so run this test on Linux")
		}
		return postgres.WriteTemplate(path, cmp.Or(os.Getenv(scratchVariable), os.TempDir()), p.setup)
	})
}

func (h *Host) checkPostgres() error {
	hasProgram := h.Main != nil || h.Package != "" || h.Upgrade != "" || h.Isolated
	hasSettings := len(h.Args) > 0 || len(h.Env) > 0 || len(h.Files) > 0 || h.MaxGoroutines != 0 || h.MaxDescriptors != 0
	if hasProgram || hasSettings {
		return errors.New("is from Postgres, so only its Name, InMemory and Options may be set. " +
			"Change a setting with ALTER ROLE ALL in its setup")
	}
	if _, err := h.postgres.template(); err != nil {
		return fmt.Errorf("has no database: %w", err)
	}
	return nil
}

// addPostgres starts the real server of a host.
func (r *run) addPostgres(host Host, options sim.HostOptions) error {
	template, err := host.postgres.template()
	if err != nil {
		return err
	}
	seed := r.world.Random("postgres/" + host.Name).Uint64()
	server, err := postgres.Start(template, os.TempDir(), seed, time.Duration(r.world.Epoch())*time.Millisecond)
	if err != nil {
		return fmt.Errorf("starting PostgreSQL for %s: %w", host.Name, err)
	}
	note := func(l postgres.Line) {
		label, text := host.Name+" "+l.Kind, host.Name+": "+l.Text
		r.milestones = append(r.milestones, view.Milestone{Start: l.At, End: l.At, Kind: l.Kind, Label: label, Text: text})
		if l.Kind == postgres.KindConnection {
			r.causes = append(r.causes, text)
		}
	}
	program := &postgres.Program{
		Server: server, Note: note, CrashPoint: files.CrashAtSync,
		SharesDatabase: slices.Contains(r.test.Tolerate, postgres.CheckSecondDatabase),
	}
	r.databases[host.Name] = program
	r.world.AddHost(host.Name, program, options)
	return nil
}

// queriedDatabases returns the hosts from Postgres that have got a statement from a program or a
// client.
func (r *run) queriedDatabases() (names []string) {
	isUnderTest := func(host string) bool { return host != preparerName && host != checkerName }
	for name, database := range r.databases {
		if slices.ContainsFunc(database.Queriers, isUnderTest) {
			names = append(names, name)
		}
	}
	return names
}

// databases returns the names of the hosts from Postgres.
func (test *Test) databases() (names []string) {
	for _, h := range test.Hosts {
		if h.postgres != nil {
			names = append(names, h.Name)
		}
	}
	return names
}

// postgresFaults returns the default classes that strike only hosts from Postgres. They are on in
// most seeds, because they aim at the usual bugs of a service.
func postgresFaults() (mix sim.FaultMix) {
	const all, s = random.Million, time.Second
	add := func(point string, on int, least, most int64) {
		mix = append(mix, sim.FaultClass{
			Kind: sim.FaultPoint, Stream: point, Points: []string{point},
			On: on, Every: 3 * s, Shortest: 2 * s, Longest: 8 * s, Least: least, Most: most,
		})
	}
	add(postgres.PointOverlap, all*3/4, all/20, all/3)
	add(postgres.PointSlow, all/3, all/200, all/20)
	add(postgres.PointBreakBefore, all/2, all/50, all/5)
	add(postgres.PointBreakAfter, all*2/3, all/20, all/2)
	return mix
}

// suits reports whether a class of faults can affect a host, as far as PostgreSQL decides that. Its
// server has no goroutines, and its disk is only ever slow.
func suits(class sim.FaultClass, h *Host) bool {
	isForPostgres := slices.ContainsFunc(class.Points, postgres.IsPoint)
	switch {
	case isForPostgres || h.postgres == nil:
		return isForPostgres == (h.postgres != nil)
	case class.Kind == sim.FaultPoint:
		return slices.Contains(class.Points, pointTerminate)
	}
	return !isOfDisk(class.Kind) || class.Kind == sim.FaultDiskSlow
}
