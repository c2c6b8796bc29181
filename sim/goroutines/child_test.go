//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// fetch returns the body of a host's page, or the error's text.
func fetch(host string) string {
	response, err := (&http.Client{Timeout: 100 * time.Millisecond}).Get("http://" + host)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

// watch returns a client that marks each page that it sees, until the faults end.
func watch(hosts ...string) func(<-chan []string) {
	return func(inputs <-chan []string) {
		for {
			select {
			case <-inputs:
				return
			case <-time.After(100 * time.Millisecond):
				var pages []string
				for _, host := range hosts {
					pages = append(pages, strings.Fields(fetch(host) + " nothing")[0])
				}
				goroutines.Mark(strings.Join(pages, " and "))
			}
		}
	}
}

func TestPackageHasItsOwnArgumentsEnvironmentAndFiles(t *testing.T) {
	test := goroutines.Test{Faults: noFaults, Duration: time.Second, Options: seeds(t, 1)}
	for _, name := range []string{"a", "b"} {
		test.Hosts = append(test.Hosts, goroutines.Host{
			Name: name, Package: "./testdata/tally", Args: []string{"-name", name}, Env: []string{"GOMAXPROCS=7", "IS=" + name},
			Files: map[string]string{"/etc/tally/greeting": "hello-" + name, "empty/": ""},
		})
	}
	test.Recovered = func() error {
		got := []string{fetch("a"), fetch("a"), fetch("b")}
		want := "[a hello-a [GOMAXPROCS=7 IS=a] 1 a hello-a [GOMAXPROCS=7 IS=a] 2 b hello-b [GOMAXPROCS=7 IS=b] 1]"
		if fmt.Sprint(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
		return nil
	}
	goroutines.Run(t, test)
}

func TestEachRunUpgradesOneHostAfterTheOther(t *testing.T) {
	test := goroutines.Test{
		Faults: noFaults, Duration: 8 * time.Second, Clients: 1, Client: watch("a", "b"),
		Options: seeds(t, 6, "older and older", "older and newer", "newer and older", "newer and newer"),
	}
	for _, name := range []string{"a", "b"} {
		test.Hosts = append(test.Hosts, goroutines.Host{
			Name: name, Package: "./testdata/older", Upgrade: "github.com/ember-cluster/ember/sim/goroutines/testdata/tally",
			Args: []string{"-name", "newer"},
		})
	}
	test.Recovered = func() error {
		if pages := fetch("a") + fetch("b"); strings.Count(pages, "newer") != 2 {
			return errors.New(pages)
		}
		return nil
	}
	goroutines.Run(t, test)
}

// heldForEver is locked once by each boot.
var heldForEver sync.Mutex

func lockAndCountBoots() {
	if !heldForEver.TryLock() {
		panic("the mutex of an earlier boot is still locked")
	}
	if _, err := os.Stat("booted"); err == nil {
		goroutines.Mark("second boot")
	}
	check(os.WriteFile("booted", nil, 0o600))
	time.Sleep(time.Hour)
}

func TestKillResetsTheVariablesOfAnIsolatedHost(t *testing.T) {
	goroutines.Run(t, goroutines.Test{
		Hosts:  []goroutines.Host{{Name: "a", Main: lockAndCountBoots, Isolated: true}},
		Faults: often(sim.FaultKill, 0), Duration: 5 * time.Second, Options: seeds(t, 2, "second boot"),
	})
}

func awaitTermination() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	goroutines.Mark(fmt.Sprint(<-signals))
	signal.Stop(signals)
	check(syscall.Kill(os.Getpid(), syscall.SIGTERM))
	panic("the second signal has not ended the process")
}

func TestIsolatedHostHandlesSIGTERM(t *testing.T) {
	goroutines.Run(t, goroutines.Test{
		Hosts:  []goroutines.Host{{Name: "a", Main: awaitTermination, Isolated: true}},
		Faults: often(sim.FaultPoint, 1e6, "sigterm"), Duration: 5 * time.Second, Options: seeds(t, 2, "terminated"),
	})
}

func idle() { time.Sleep(time.Hour) }

// isolatedSubjects are the hosts of TestIsolatedSubject.
var isolatedSubjects = map[string]goroutines.Host{
	"idle":     {Main: idle},
	"chaos":    {Main: func() { chaos(); idle() }},
	"panic":    {Main: func() { check(errors.New("boom")) }},
	"number":   {Main: func() { panic(42) }},
	"handler":  {Main: func() { http.Get(httptest.NewServer(http.HandlerFunc(panicInHandler)).URL) }},
	"fatal":    {Main: func() { new(sync.Mutex).Unlock() }},
	"spin":     {Main: spin},
	"race":     {Main: func() { lockFreeRace(); idle() }},
	"exiting":  {Main: func() { fmt.Fprintln(os.Stderr, "bad file"); os.Exit(3) }},
	"exec":     {Main: func() { exec.Command("/bin/true").Run() }},
	"call":     {Main: func() { syscall.Chroot("/") }},
	"profile":  {Main: func() { pprof.StartCPUProfile(io.Discard); idle() }},
	"trace":    {Main: func() { trace.Start(io.Discard); idle() }},
	"recorder": {Main: func() { trace.NewFlightRecorder(trace.FlightRecorderConfig{}).Start(); idle() }},
	"history":  {Main: func() { goroutines.NewHistoryFunc[int, int](nil).Call(1) }},
	"printing": {Main: func() { println("from the runtime"); fmt.Fprintln(os.Stdout, "from the program"); idle() }},
	"cgo":      {Package: "./testdata/cgo"},
	"missing":  {Package: "./testdata/missing"},
	"library":  {Package: "net/http"},
	"unknown":  {Package: "example.com/unknown/cmd/server"},
	"both":     {Package: ".", Main: idle},
	"files":    {Main: idle, Files: map[string]string{"a": "", "/a/b": ""}},
}

// TestIsolatedSubject is run by the following tests, which choose its host with SUBJECT.
func TestIsolatedSubject(t *testing.T) {
	subject := os.Getenv("SUBJECT")
	host, known := isolatedSubjects[subject]
	switch {
	case subject == "closure":
		host.Main = func() { t.Error("this ran") }
	case !known:
		host.Main = idle
	}
	host.Name, host.Isolated = "a", true
	test := goroutines.Test{Hosts: []goroutines.Host{host}, Faults: noFaults, RecoveryTime: 5 * time.Second, Options: seeds(t, 1)}
	test.Options.ShrinkFor = time.Millisecond
	switch subject {
	case "chaos":
		test.Faults = often(sim.FaultPoint, 1e6, "preempt")
	case "spin":
		*goroutines.SpinLimit = 30 * time.Millisecond
	case "hanging": // until TestChildDiesWithItsRun kills it
		*goroutines.SpinLimit = time.Minute
		test.Hosts[0].Main = spin
	}
	goroutines.Run(t, test)
}

func TestVerdictsOfAnIsolatedHost(t *testing.T) {
	verdicts := map[string]string{
		"panic":    `(?s)crashed: goroutines_test.check.*panic: boom.*main_test.go`,
		"number":   `panic: 42`,
		"handler":  `(?s)crashed: goroutines_test.panicInHandler.*panic: boom`,
		"fatal":    `(?s)crashed: fatal error: sync: unlock of unlocked mutex.*child_test.go`,
		"spin":     `(?s)stalled: spinning.*goroutines_test.spin`,
		"exiting":  `(?s)crashed: keeps exiting.*status 3.*bad file`,
		"exec":     `(?s)unsupported: child process.*child_test.go`,
		"call":     `(?s)unsupported: .*hroot.*child_test.go`,
		"profile":  `(?s)unsupported: profiling.*pprof.StartCPUProfile`,
		"trace":    `(?s)unsupported: profiling.*trace.Start`,
		"recorder": `(?s)unsupported: profiling.*FlightRecorder`,
		"history":  `unsupported: history`,
		"closure":  `"a" is isolated, but its Main uses variables of the function around it`,
		"missing":  `the package ./testdata/missing is no directory`,
		"library":  `no main packages`,
		"unknown":  `go get -tool example.com/unknown/cmd/server`,
		"both":     `has both a Main and a Package`,
		"files":    `although /a is no directory`,
	}
	if builtWith("CGO_ENABLED=1") {
		verdicts["cgo"] = `(?s)unsupported: cgo.*cgo/main.go`
	}
	if builtWith("-race=true") {
		verdicts["race"] = `(?s)violation: data race.*lockFreeRace`
	}
	for subject, want := range verdicts {
		t.Run(subject, func(t *testing.T) {
			t.Parallel()
			passed, output := rerun("TestIsolatedSubject", "SUBJECT="+subject, "SIM_REPLAY=1")
			if passed || !regexp.MustCompile(want).MatchString(output) || strings.Contains(output, "share their package variables") {
				t.Errorf("passed %t, want a failure that matches %s\n%s", passed, want, output)
			}
		})
	}
}

func TestOutputOfAChildIsInTheTrace(t *testing.T) {
	passed, output := rerun("TestIsolatedSubject", "SUBJECT=printing", "SIM_REPLAY=1")
	if !passed || !strings.Contains(output, "note from the runtime") || !strings.Contains(output, "note from the program") {
		t.Errorf("passed %t\n%s", passed, output)
	}
}

// childrenOf returns the IDs of a real process's children.
func childrenOf(id int) (children []string) {
	for _, list := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", id))) {
		text, _ := os.ReadFile(list)
		children = append(children, strings.Fields(string(text))...)
	}
	return children
}

// A child that spins does not read its pipe, so only the real kernel can end it.
func TestChildDiesWithItsRun(t *testing.T) {
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		longtest.Skip(t, "this kernel does not list the children of a process")
	}
	run := exec.Command(os.Args[0], "-test.run=^TestIsolatedSubject$")
	run.Env = append(os.Environ(), "SUBJECT=hanging", "SIM_REPLAY=1", "TMPDIR="+t.TempDir())
	check(run.Start())
	state := func(id string) (letter string, ticks int) {
		text, _ := os.ReadFile("/proc/" + id + "/stat")
		_, rest, found := strings.Cut(string(text), ") ")
		if !found {
			return "gone", 0
		}
		ticks, _ = strconv.Atoi(strings.Fields(rest)[11])
		return rest[:1], ticks
	}
	var child string
	for ticks := 0; ticks < 20; time.Sleep(time.Millisecond) {
		for _, child = range childrenOf(run.Process.Pid) {
			_, ticks = state(child)
		}
	}
	check(run.Process.Kill())
	run.Wait()
	for limit := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
		if letter, _ := state(child); letter == "gone" || letter == "Z" {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("process %s has outlived its run", child)
		}
	}
}
