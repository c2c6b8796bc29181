//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/simtest"
)

func TestMain(m *testing.M) {
	longtest.AllStartPrograms()
	longtest.AllCostly() // a plain go test runs the patched library in package gotest, which builds less of it
	goroutines.Main(m)
}

var noFaults = sim.FaultMix{}

// seeds returns the options for a sweep of n seeds, which must hit the marks.
func seeds(t *testing.T, n uint64, marks ...string) simtest.Options {
	return simtest.Options{Seeds: search.Range{First: 1, Last: n}, Marks: marks, Directory: t.TempDir(), ShrinkFor: time.Second}
}

// hosts returns the hosts a, b and so on, which stay up when their programs return.
func hosts(programs ...func()) (all []goroutines.Host) {
	for i, program := range programs {
		all = append(all, goroutines.Host{Name: string(rune('a' + i)), Main: func() {
			program()
			goroutines.Mark(fmt.Sprint("end of ", i))
			select {}
		}})
	}
	return all
}

// once runs one seed without faults. The last program must return.
func once(t *testing.T, programs ...func()) {
	t.Helper()
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(programs...), Faults: noFaults, Options: seeds(t, 1, fmt.Sprint("end of ", len(programs)-1)),
	})
}

// often returns a mix in which every seed has about one fault of the kind per second.
func often(kind sim.FaultKind, amount int64, points ...string) sim.FaultMix {
	return sim.FaultMix{{
		Kind: kind, On: 1e6, Every: time.Second, Shortest: 100 * time.Millisecond, Longest: time.Second,
		Least: amount, Most: amount, Points: points,
	}}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// A transcript describes what a series of calls returned.
type transcript struct{ strings.Builder }

func (log *transcript) add(values ...any) { fmt.Fprintln(log, values...) }

// rerun runs a test of this binary in another process, where it may fail.
func rerun(name string, environment ...string) (passed bool, output string) {
	command := exec.Command(os.Args[0], "-test.run=^"+name+"$", "-test.v")
	command.Env = append(os.Environ(), environment...)
	text, err := command.CombinedOutput()
	return err == nil, string(text)
}
