package gotest

import (
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/postgres"
	"github.com/ember-cluster/ember/sim/goroutines/internal/tlsserver"
	"github.com/ember-cluster/ember/sim/search"
)

var (
	// SIM_POSTGRES names the directory of the server's programs.
	postgresControl = &search.Control{
		Flag: "postgres", Variable: "SIM_WITH_POSTGRES",
		Help: "Give each run a fresh PostgreSQL server at localhost:5432.",
	}
	postgresSetupControl = &search.Control{
		Flag: "postgres-setup", Variable: "SIM_POSTGRES_SETUP", Value: "FILE",
		Help: "Like -postgres, with a database in which the SQL of FILE has run.",
	}
)

const postgresHost = "postgres"

// resolvePostgres takes the values of the two controls.
func (o *options) resolvePostgres(enabled, setup string) (err error) {
	if o.postgres, err = strconv.ParseBool(enabled); err != nil {
		return fmt.Errorf("-postgres: %q is neither true nor false", enabled)
	}
	switch {
	case setup != "":
		o.postgres, o.postgresSetup = true, setup
		o.repeatFlags = append(o.repeatFlags, "-postgres-setup="+setup)
	case o.postgres:
		o.repeatFlags = append(o.repeatFlags, "-postgres")
	}
	return nil
}

func (c *command) postgresTemplate() string { return filepath.Join(c.scratch, "postgres-template") }

// preparePostgres creates the database that each run copies, if the user wants one.
func (c *command) preparePostgres() error {
	if !c.postgres {
		return nil
	}
	var setup postgres.Setup
	if c.postgresSetup != "" {
		script, err := textfile.ReadFile(c.postgresSetup)
		if err != nil {
			return err
		}
		setup.Scripts = []string{string(script)}
	}
	return postgres.WriteTemplate(c.postgresTemplate(), c.scratch, setup)
}

// addPostgres adds a host whose server starts only if the test connects to it. It has no faults,
// because an ordinary test expects none.
func (c *command) addPostgres(world *sim.World, seed uint64) *postgres.Program {
	program := &postgres.Program{Certificate: tlsserver.NewCertificate("localhost")}
	program.Start = func() (*postgres.Server, error) {
		return postgres.Start(c.postgresTemplate(), c.scratch, seed, time.Duration(world.Epoch())*time.Millisecond)
	}
	world.AddHost(postgresHost, program, sim.HostOptions{DiskLatency: time.Millisecond, DiskJitter: time.Millisecond})
	return program
}
