//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
	"golang.org/x/sys/unix"
)

// A probe is a small program that describes what it has observed. It starts in an empty directory,
// and uses no network but the loopback interface.
type probe struct {
	run func() string
	// differs, if not empty, is the result or the verdict in the simulator. The manual, or the
	// documentation of package files or sockets, must list the difference.
	differs string
	// shared is like differs, for a host that is not isolated.
	shared string
}

// probes has the probes of all files, by name.
var probes = map[string]probe{}

func addProbes(more map[string]probe) { maps.Copy(probes, more) }

// say formats a probe's result, and shortens the errors in it.
func say(values ...any) string {
	for i, value := range values {
		err, _ := value.(error)
		if number, ok := errors.AsType[syscall.Errno](err); ok {
			values[i] = unix.ErrnoName(number)
		} else if errors.Is(err, os.ErrDeadlineExceeded) {
			values[i] = "deadline"
		}
	}
	return strings.TrimSpace(fmt.Sprintln(values...))
}

// errorOf drops a call's value.
func errorOf[T any](_ T, err error) error { return err }

func TestSameAsLinux(t *testing.T) {
	if name := os.Getenv("PROBE"); name != "" {
		performProbe(t, name, os.Getenv("PROBE_ON"))
		return
	}
	for _, name := range slices.Sorted(maps.Keys(probes)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := probeResult(name, "PROBE_ON=linux")
			if differs := probes[name].differs; differs == want {
				t.Errorf("Linux gives %q too, so that is no difference", want)
			} else if differs != "" {
				want = differs
			}
			if got := probeResult(name, "PROBE_ON=isolated", "SIM_REPLAY=1"); got != want || got == "" {
				t.Errorf("the simulator gives %q, want %q", got, want)
			}
			want = cmp.Or(probes[name].shared, want)
			if got := probeResult(name, "PROBE_ON=shared", "SIM_REPLAY=1"); got != want {
				t.Errorf("with shared globals, the simulator gives %q, want %q", got, want)
			}
		})
	}
}

func performProbe(t *testing.T, name, system string) {
	if system == "linux" {
		t.Chdir(t.TempDir())
		fmt.Fprintln(os.Stdout, "RESULT", probes[name].run())
		return
	}
	host := goroutines.Host{Name: "a", Main: probeMain, Isolated: system == "isolated", Args: []string{name}}
	goroutines.Run(t, goroutines.Test{Hosts: []goroutines.Host{host}, Faults: noFaults, Duration: time.Hour})
}

func probeMain() {
	check(os.Mkdir("/probe", 0o755))
	check(os.Chdir("/probe"))
	fmt.Fprintln(os.Stdout, "RESULT", probes[os.Args[1]].run())
	time.Sleep(24 * time.Hour)
}

var resultOrVerdict = regexp.MustCompile(`RESULT (.*)|\.go:\d+: ((?:unsupported|stalled|crashed|violation).*)`)

func probeResult(name string, environment ...string) string {
	_, output := rerun("TestSameAsLinux", append(environment, "PROBE="+name)...)
	if match := resultOrVerdict.FindStringSubmatch(output); match != nil {
		return match[1] + match[2]
	}
	return fmt.Sprint("no result with ", environment, ": ", output)
}
