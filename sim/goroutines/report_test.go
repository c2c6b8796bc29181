//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// lockInBothOrders deadlocks only if a goroutine is delayed between its locks.
func lockInBothOrders() {
	var a sync.Mutex
	var b sync.RWMutex
	go func() {
		for range time.Tick(100 * time.Millisecond) {
			a.Lock()
			b.Lock()
			b.Unlock() //nolint:staticcheck // only the order matters
			a.Unlock()
		}
	}()
	time.Sleep(time.Millisecond)
	for range time.Tick(100 * time.Millisecond) {
		b.RLock()
		a.Lock()
		a.Unlock() //nolint:staticcheck // only the order matters
		b.RUnlock()
	}
}

func waitBesideTicker() {
	go func() {
		for range time.Tick(time.Second) {
		}
	}()
	waitForNobody()
}

// blockUnderLocks has more waiters than a report has room for, if each formed a group of its own.
func blockUnderLocks() {
	for range 12 {
		mutex, locked := new(sync.Mutex), make(chan bool)
		go sendUnderLock(mutex, locked)
		<-locked
		go func() { mutex.Lock() }()
	}
	select {}
}

func sendUnderLock(mutex *sync.Mutex, locked chan bool) {
	mutex.Lock()
	close(locked)
	make(chan bool) <- true
}

func waitForNobody() { <-make(chan int) }

func leakFiles() {
	for range 3 {
		must(os.Create("/leaked"))
		go waitForNobody()
	}
	select {}
}

// rewriteInPlace panics if it boots with a file that has lost its content.
func rewriteInPlace() {
	if data, err := os.ReadFile("/f"); err == nil && len(data) == 0 {
		panic("empty")
	}
	for range time.Tick(50 * time.Millisecond) {
		check(os.WriteFile("/f", []byte("precious"), 0o600))
	}
}

func panicAtFullDisk() {
	for range time.Tick(50 * time.Millisecond) {
		f := must(os.OpenFile("/f", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
		must(f.WriteString("more"))
		f.Close()
	}
}

func ignoreFullDisk() {
	for n := 0; ; n++ {
		time.Sleep(50 * time.Millisecond)
		os.Mkdir(fmt.Sprint(n), 0o700)
		info, _ := os.Stat(fmt.Sprint(n))
		info.Size()
	}
}

func syncUntilError() {
	for f := must(os.Create("/f")); f.Sync() == nil; {
		time.Sleep(50 * time.Millisecond)
	}
	<-make(chan int)
}

func readOldValue() {
	check(os.WriteFile("/f", []byte("old"), 0o600))
	panic(string(must(os.ReadFile("/f"))))
}

func panicInGroup() {
	var group sync.WaitGroup
	group.Go(readOldValue)
	group.Wait()
}

func lockOftenAndPanic() {
	var mutex sync.Mutex
	for range 1000 {
		mutex.Lock()
		time.Sleep(time.Millisecond)
		mutex.Unlock()
	}
	panic("at last")
}

func tickForEver() {
	for range time.Tick(time.Microsecond) {
	}
}

func printTwoLeaders() {
	fmt.Fprint(os.Stdout, "lead")
	fmt.Fprintln(os.Stdout, "er")
	fmt.Fprintln(os.Stderr, "leader")
	select {}
}

func crashItself() {
	if _, err := os.Stat("/booted"); err == nil {
		panic("booted again")
	}
	check(os.WriteFile("/booted", nil, 0o600))
	goroutines.Inject(sim.Fault{Kind: sim.FaultKill, Hosts: []string{"a"}, For: time.Second})
	select {}
}

func failInTwoWays() {
	if os.Getpid()%2 == 0 {
		panicThroughLogger()
	}
	check(errors.New("boom"))
}

// tearAndSwitch has a failed write and a truncation, and then more switches than a report can show.
func tearAndSwitch() {
	if os.Truncate("/kept", 1) == nil {
		lockOftenAndPanic()
	}
	check(os.WriteFile("/kept", []byte("kept"), 0o644))
	log := must(os.Create("/log"))
	goroutines.Inject(sim.Fault{Kind: sim.FaultDiskWriteError, Hosts: []string{"a"}, Amount: 1e6, For: time.Second})
	time.Sleep(time.Millisecond)
	log.WriteString("a record")
	os.Exit(1)
}

// TestReported is run by TestReports, which chooses its system with SUBJECT.
func TestReported(t *testing.T) {
	subject := cmp.Or(os.Getenv("SUBJECT"), "gives-up")
	host := goroutines.Host{Name: "a", Isolated: os.Getenv("ISOLATED") != ""}
	test := goroutines.Test{Faults: noFaults, Duration: 5 * time.Second, Options: seeds(t, 8)}
	switch subject {
	case "cycle":
		host.Main, test.Faults = lockInBothOrders, often(sim.FaultPoint, 1e6, "slow-goroutines")
	case "long":
		host.Main, test.Faults = lockOftenAndPanic, often(sim.FaultPoint, 1e6, "slow-goroutines")
		test.Clients, test.Every, test.Client = 1, 5*time.Millisecond, func(<-chan []string) {}
		test.Input = func(_ *random.Stream, n int) []string { return []string{fmt.Sprint(n)} }
	case "delays":
		host.Main, test.Faults = lockOftenAndPanic, often(sim.FaultPoint, 1e6, "slow-goroutines")
	case "cleanup":
		host.Main, host.Isolated = func() { t.Cleanup(func() {}); waitForNobody() }, false
	case "torn":
		host.Main, test.Faults = tearAndSwitch, often(sim.FaultPoint, 1e6, "slow-goroutines")
	case "asleep":
		host.Main = waitForNobody
	case "stuck":
		host.Main = waitBesideTicker
	case "holders":
		host.Main, host.MaxGoroutines = blockUnderLocks, 1
	case "goroutines":
		host.Main, host.MaxGoroutines = leakFiles, 3
	case "descriptors":
		host.Main, host.MaxDescriptors = leakFiles, 2
	case "killed":
		host.Main, test.Faults = rewriteInPlace, often(sim.FaultKill, 1, "write")
	case "power":
		host.Main, test.Faults = rewriteInPlace, often(sim.FaultCrash, 0)
	case "gives-up":
		host.Main, test.Faults, test.Options.Seeds.Last = panicAtFullDisk, often(sim.FaultDiskFull, 0), 2
	case "nil":
		host.Main, test.Faults = ignoreFullDisk, often(sim.FaultDiskFull, 0)
	case "sync":
		host.Main, test.Faults = syncUntilError, often(sim.FaultDiskSyncError, 1e6)
	case "group":
		host.Main = panicInGroup
	case "accesses":
		host.Main = readOldValue
	case "budget":
		host.Main, test.Duration, test.Options.Seeds.Last = tickForEver, time.Hour, 1
		if directory := os.Getenv("STARTS"); directory != "" {
			must(os.MkdirTemp(directory, "")) // once in each process
		}
	case "invariant":
		leaders := 0
		host.Main, test.Invariant = printTwoLeaders, func(_, line string) error {
			if leaders++; line == "leader" && leaders == 2 {
				return errors.New("two leaders")
			}
			return nil
		}
	case "invariant-fatal":
		host.Main, test.Invariant = printTwoLeaders, func(_, _ string) error {
			t.Fatal("two leaders")
			return nil
		}
	case "invariant-panic":
		host.Main, test.Invariant = printTwoLeaders, func(_, _ string) error { panic("boom") }
	case "injected":
		host.Main = crashItself
	case "unprepared":
		host.Main, test.Prepare = leakFiles, func() error { return errors.New("no schema") }
	case "two-ways":
		host.Main = failInTwoWays
	}
	test.Hosts = []goroutines.Host{host}
	goroutines.Run(t, test)
}

func TestReports(t *testing.T) {
	const here = `goroutines_test\.\S+ \(report_test.go:\d+\)`
	for _, c := range []struct{ subject, variable, want string }{
		{"cycle", "", `stalled: deadlock.*a: (the main )?goroutine.{0,5} is delayed for \S+ at sync\S+ in ` + here +
			`.*a has a cycle of locks:.* waits at sync.\(\*(RW)?Mutex\).Lock in ` + here + `\s+for the lock that [^\n]* has taken at sync`},
		{"long", "", `\d+ lines are left out[^\n]*(\n[^\n]+){62}\n\s+crashed at [^\n]*at last`},
		{"delays", "", `Only the trace has the \d+ earlier switches.*is delayed.*panic: at last`},
		{"cleanup", "", `stalled: deadlock.*the functions of t.Cleanup have not run on a\.`},
		{"torn", "", `to os.\(\*File\).Write\w* in ` + here + `, after it has written \d of 8 bytes at offset 0 of /log.*` +
			`a: truncates /kept from 4 to 1 bytes at os.Truncate.*begins with "ept".*` +
			`Only the trace has the \d+ earlier switches.*panic: at last`},
		{"stuck", "", `nothing can wake the first goroutine of a.*\[chan receive\]\s+goroutines_test.waitForNobody`},
		{"holders", "", `and 11 more \[chan send\]\s+goroutines_test.sendUnderLock.*and 11 more \[sync.Mutex.Lock\]`},
		{"asleep", "", `all goroutines of a are asleep.*\[chan receive\]\s+goroutines_test.waitForNobody`},
		{"goroutines", "", `goroutine leak.*a has 4 goroutines.* and 2 more \[chan receive\].*started by goroutines_test.leakFiles`},
		{"descriptors", "", `descriptor leak.*3 of them refer to /leaked`},
		{"killed", "", `the fault strikes during os.WriteFile in ` + here +
			`.*panic: empty.*kill name=write amount=N: the process is killed`},
		{"power", "", `has destroyed 8 unsynced bytes of /f, from offset 0: "precious". The file has 0 bytes instead of 8.*panic: empty`},
		{"gives-up", "", `2 runs passed`},
		{"nil", "", `crashed: goroutines_test.ignoreFullDisk.*the disk returns "no space left on device" to os.Mkdir in ` + here +
			`.*nil pointer`},
		{"sync", "", `the disk returns "input/output error" to os.\(\*File\).Sync in ` + here},
		{"group", "", `crashed: goroutines_test.readOldValue\n`},
		{"accesses", "", `a: writes "old" to /f at os.WriteFile in ` + here + `\s+\S+  a: reads "old" from /f at os.ReadFile in ` + here},
		{"budget", "SIM_BUDGET=100ms", `seed 1 is undecided: unknown: budget.*goroutines_test.tickForEver`},
		{"invariant", "", `violation: invariant.*a has printed "leader": two leaders`},
		{"invariant-fatal", "", `seed 1 fails: violation: invariant.*a has printed "leader": Invariant has called t.Error or t.Fatal`},
		{"invariant-panic", "", `seed 1 fails: crashed: invariant.*line "leader" of a: boom.*report_test.go`},
		{"injected", "", `a: injects kill hosts=a for=1s.*panic: booted again`},
		{"unprepared", "", `stalled: preparation.*no schema`},
		{"two-ways", "SIM_KEEP_GOING=1", `8 of 8 runs fail:(\s+\d  crashed: \S+ first in the seeds [^\n]+){2}.*saved in.*saved in`},
	} {
		for _, isolated := range []string{"", "isolated"} {
			t.Run(c.subject+"/"+cmp.Or(isolated, "shared"), func(t *testing.T) {
				_, output := rerun("TestReported", "SUBJECT="+c.subject, "ISOLATED="+isolated, "SIM_SHRINK_FOR=1ns",
					cmp.Or(c.variable, "NONE="))
				if !regexp.MustCompile("(?s)" + c.want).MatchString(output) {
					t.Errorf("want a match of %s\n%s", c.want, output)
				}
			})
		}
	}
}

func TestEndlessRunIsNotTraced(t *testing.T) {
	directory := t.TempDir()
	_, output := rerun("TestReported", "SUBJECT=budget", "SIM_BUDGET=50ms", "STARTS="+directory)
	// They are the test, the first run of the check for determinism, and that of the sweep.
	if processes := len(must(os.ReadDir(directory))); processes != 3 {
		t.Errorf("%d processes, want 3\n%s", processes, output)
	}
}

func TestSharedVariablesAreBlamedOnlyAfterASecondBoot(t *testing.T) {
	for subject, want := range map[string]bool{"accesses": false, "injected": true} {
		passed, output := rerun("TestReported", "SUBJECT="+subject, "SIM_SHRINK_FOR=1ns")
		if got := strings.Contains(output, "share their package variables"); passed || got != want {
			t.Errorf("%s: passed %t, want a failure with a hint: %t\n%s", subject, passed, want, output)
		}
	}
}

// All boots of a host that shares its variables use these.
var (
	globalMutex sync.Mutex
	globalTable sync.RWMutex
)

func TestDeadProcessReleasesItsLocks(t *testing.T) {
	guarded := 0 // the race detector must see that the release orders its writers
	hold := func(lock sync.Locker) {
		for {
			lock.Lock()
			if lock == &globalMutex {
				guarded++
			}
			time.Sleep(10 * time.Millisecond)
			lock.Unlock()
		}
	}
	program := func() {
		for _, lock := range []sync.Locker{&globalMutex, &globalTable, globalTable.RLocker()} {
			go hold(lock)
			go hold(lock)
		}
	}
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(program, program), Faults: often(sim.FaultKill, 0), Duration: 5 * time.Second, Options: seeds(t, 5),
		Recovered: func() error {
			for _, lock := range []sync.Locker{&globalMutex, &globalTable} {
				lock.Lock()
				defer lock.Unlock()
			}
			return nil
		},
	})
}
