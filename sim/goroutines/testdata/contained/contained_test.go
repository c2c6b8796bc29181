// Package contained has two tests that fail, for a container that has no go command.
package contained

import (
	"os"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func run(t *testing.T, pkg string) {
	test := goroutines.Test{Hosts: []goroutines.Host{{Name: "a", Package: pkg}}, Faults: sim.FaultMix{}}
	test.Options.Directory = os.Getenv("SAVED")
	goroutines.Run(t, test)
}

func TestProgram(t *testing.T) { run(t, "./server") }

func TestMissingProgram(t *testing.T) { run(t, "./missing") }
