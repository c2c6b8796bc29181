//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"errors"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestRealSocketsAreOutOfReach(t *testing.T) {
	if os.Getenv("REAL_LISTENER") == "" { // the workers inherit it, so each run has the same port
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		defer listener.Close()
		t.Setenv("REAL_LISTENER", listener.Addr().String())
	}
	address := os.Getenv("REAL_LISTENER")
	once(t, func() {
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialing a real listener: %v", err)
		}
	})
}

// The test's context ends after the run, outside the simulation.
func TestAfterFuncDoesNotOutliveTheRun(t *testing.T) {
	const name = "after-the-run"
	t.Cleanup(runtime.Gosched) // a goroutine that the end of the context has started can run
	once(t, func() { context.AfterFunc(t.Context(), func() { os.WriteFile(name, nil, 0o600) }) })
	if err := os.Remove(name); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("simulated code has written a real file: %v", err)
	}
}

func TestDeadlineCanDeriveFromTheContextOfTheTest(t *testing.T) {
	once(t, func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		go func() {
			defer cancel()
			<-ctx.Done()
			t.Error("the context ended during the run")
		}()
	})
}

// The process for each of these runs also passes the other calls of Run.
func TestRunInATestAndItsSubtests(t *testing.T) {
	run := func(t *testing.T) {
		t.Helper()
		goroutines.Run(t, goroutines.Test{
			Faults: noFaults, Options: seeds(t, 1, t.Name()), Hosts: hosts(func() { goroutines.Mark(t.Name()) }),
		})
	}
	t.Run("before", run)
	run(t)
	t.Run("after", run)
}
