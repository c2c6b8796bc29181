//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// readOwnWrite lets client-3 write, and at once read the value from before.
func readOwnWrite(test *goroutines.Test) {
	history := goroutines.NewHistory(checker.Model[bool, string, bool]{
		Step: func(isSet bool, verb string) (next, reply bool) { return isSet || verb == "set", isSet },
	}, checker.Options{})
	test.Prepare = func() error {
		history.Call("get").Return(false)
		return nil
	}
	test.Client = func(<-chan []string) {
		if must(os.Hostname()) != "client-3" {
			return
		}
		for _, verb := range []string{"set", "get"} {
			op := history.Call(verb)
			time.Sleep(time.Millisecond)
			op.Return(false)
		}
	}
}

func forget(string) error { return nil }

func readAlways(value string) func() (string, error) {
	return func() (string, error) {
		time.Sleep(100 * time.Millisecond)
		return value, nil
	}
}

// TestFlawedService is run by TestFlawsAreReported, which chooses its clients with SUBJECT.
func TestFlawedService(t *testing.T) {
	test := goroutines.Test{Hosts: hosts(func() {}), Faults: noFaults, Duration: 5 * time.Second, Options: seeds(t, 3)}
	switch os.Getenv("SUBJECT") {
	case "own-write":
		readOwnWrite(&test)
	case "no-writes":
		test.UseRegister(readAlways(""), func(string) error { return errors.New("not found") })
	case "endless-queue":
		test.UseQueue(forget, readAlways("1"))
	case "late-recovered":
		test.UseRegister(readAlways(""), forget)
		test.Input = func(_ *random.Stream, n int) []string { return []string{"put", "register", fmt.Sprint(n)} }
		test.Recovered = func() error { return nil }
	}
	goroutines.Run(t, test)
}

func TestFlawsAreReported(t *testing.T) {
	for subject, want := range map[string]string{
		"own-write":      `violation: linearizability.*cannot be linearized[^\n]*\s+client-3 [^\n]*get → false`,
		"no-writes":      `no write succeeded in any run`,
		"endless-queue":  `fails: violation: linearizability`,
		"late-recovered": `fails: violation: linearizability.*checker get`,
	} {
		t.Run(subject, func(t *testing.T) {
			passed, output := rerun("TestFlawedService", "SUBJECT="+subject, "SIM_SHRINK_FOR=1ns")
			if passed || !regexp.MustCompile("(?s)"+want).MatchString(output) {
				t.Errorf("passed %t, want a failure that matches %s\n%s", passed, want, output)
			}
		})
	}
}

func TestTraceHasTheErrorsOfAWorkload(t *testing.T) {
	_, output := rerun("TestFlawedService", "SUBJECT=no-writes", "SIM_REPLAY=2")
	if !regexp.MustCompile(`put register \d+ fails: not found`).MatchString(output) {
		t.Error(output)
	}
}
