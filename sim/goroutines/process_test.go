//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"iter"
	"log" //nolint:depguard // simulated programs use it
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"golang.org/x/sys/unix"
)

func TestKillRunsNoDeferredCall(t *testing.T) {
	boots := 0
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(func() {
			defer t.Error("a deferred call ran")
			boots++
			for boot := boots; ; time.Sleep(10 * time.Millisecond) {
				if boot != boots {
					t.Error("a goroutine of an earlier boot runs")
				} else if boot > 1 {
					goroutines.Mark("booted again")
				}
			}
		}),
		Faults: often(sim.FaultKill, 0), Options: seeds(t, 1, "booted again"),
	})
}

func TestExitRestartsWithAFreshEnvironment(t *testing.T) {
	t.Setenv("OUTSIDE", "1")
	boots := 0
	main := func() {
		if env := os.Environ(); !slices.Equal(env, []string{"ROLE=a"}) {
			t.Errorf("boot %d has %q", boots, env)
		}
		check(os.Setenv("ROLE", "changed"))
		if os.Getenv("ROLE") != "changed" {
			t.Error("Setenv has no effect")
		}
		switch boots++; boots {
		case 1:
			defer t.Error("a deferred call ran")
			os.Exit(0)
		case 3:
			goroutines.Mark("third boot")
		}
	}
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{{Name: "a", Main: main, Env: []string{"ROLE=a"}}}, Faults: noFaults, Options: seeds(t, 1, "third boot"),
	})
}

// Outside the simulation it would run on real files.
func TestCleanupOfSimulatedCodeRunsOnItsHost(t *testing.T) {
	test := goroutines.Test{Faults: noFaults, Options: seeds(t, 1, "second, first on a")}
	test.Hosts = hosts(func() {
		order := ""
		t.Cleanup(func() { goroutines.Mark(order + "first on " + must(os.Hostname())) })
		t.Cleanup(func() { order += "second, " })
	})
	goroutines.Run(t, test)
}

func TestCleanupOfASimulatedSubtestRuns(t *testing.T) {
	once(t, func() {
		ran := false
		if t.Run("inside", func(t *testing.T) { t.Cleanup(func() { ran = true }) }); !ran {
			t.Error("the cleanup did not run")
		}
	})
}

func TestExitStopsAllGoroutines(t *testing.T) {
	exits := []func(int){os.Exit, syscall.Exit, unix.Exit}
	once(t, func() {
		if len(exits) == 0 {
			return
		}
		exit := exits[0]
		exits = exits[1:]
		time.AfterFunc(time.Microsecond, func() { t.Error("a goroutine ran after the exit") })
		exit(3)
		t.Error("the exit returned")
	})
}

func TestEveryClockIsSimulated(t *testing.T) {
	once(t, func() {
		time.Sleep(3 * time.Second)
		var a syscall.Timeval
		var b unix.Timeval
		if err := errors.Join(syscall.Gettimeofday(&a), unix.Gettimeofday(&b)); a.Sec != time.Now().Unix() || b.Sec != a.Sec {
			t.Error(a, b, err)
		}
	})
}

func TestEachProcessHasItsOwnDefaultLoggers(t *testing.T) {
	program := func() {
		name := must(os.Hostname())
		slog.SetDefault(slog.New(slog.NewTextHandler(must(os.Create("/log")), nil)).With("host", name))
		time.Sleep(time.Second)
		log.Print("one")
		slog.Info("two")
		if text := string(must(os.ReadFile("/log"))); strings.Count(text, "host="+name) != 2 {
			t.Errorf("%s has logged %q", name, text)
		}
	}
	once(t, program, program)
}

func TestSIGTERM(t *testing.T) {
	boots := 0
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(func() {
			ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
			<-ctx.Done()
			stop()
			goroutines.Mark("handled")
		}, func() {
			if boots++; boots > 1 {
				goroutines.Mark("terminated")
			}
		}),
		Faults: often(sim.FaultPoint, 1e6, "sigterm"), Options: seeds(t, 1, "handled", "terminated"),
	})
}

func TestClockFaults(t *testing.T) {
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(func() {
			for {
				before := time.Now()
				time.Sleep(50 * time.Millisecond)
				if time.Now().Round(0).Before(before) {
					goroutines.Mark("wall clock went back")
				}
				if elapsed := time.Since(before); elapsed < 50*time.Millisecond {
					t.Errorf("slept for %v", elapsed)
				} else if elapsed > 100*time.Millisecond {
					goroutines.Mark("paused")
				}
			}
		}),
		Faults:  slices.Concat(often(sim.FaultWallJump, int64(time.Hour)), often(sim.FaultPause, 0), often(sim.FaultDrift, 100_000)),
		Options: seeds(t, 1, "wall clock went back", "paused"),
	})
}

func TestHostsCanShareAChannel(t *testing.T) {
	shared := make(chan int)
	once(t, func() {
		time.Sleep(time.Second)
		shared <- 1
	}, func() { <-shared })
}

func TestCoroutinesThreadsAndPipes(t *testing.T) {
	once(t, func() {
		reader, writer, err := os.Pipe()
		check(err)
		go func() {
			runtime.LockOSThread()
			next, stop := iter.Pull(func(yield func(string) bool) {
				time.Sleep(time.Second)
				yield("text")
			})
			defer stop()
			text, _ := next()
			must(writer.WriteString(text))
			writer.Close()
		}()
		if got := must(io.ReadAll(reader)); string(got) != "text" {
			t.Errorf("got %q", got)
		}
	})
}

func TestRangeOverPointerKeys(t *testing.T) {
	once(t, func() {
		set := map[any]int{}
		for i := range 100 {
			set[&i] = i
		}
		visited := 0
		for key, i := range set {
			if *key.(*int) != i {
				t.Errorf("the key of %d is %d", i, *key.(*int))
			}
			for other, j := range set {
				if j == i^1 {
					delete(set, other)
				}
			}
			visited++
		}
		if visited != 50 {
			t.Errorf("visited %d keys, of which each deletes another", visited)
		}
	})
}

// Tolerate takes the name of a system call, or that of the function that makes it.
func TestToleratedCallReturnsENOSYS(t *testing.T) {
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(func() {
			if _, err := unix.InotifyInit1(0); err != unix.ENOSYS {
				t.Error(err)
			}
			if err := unix.Chroot("/tmp"); err != unix.ENOSYS {
				t.Error(err)
			}
		}),
		Faults: noFaults, Tolerate: []string{"unix.InotifyInit1", "chroot"}, Options: seeds(t, 1, "end of 0"),
	})
}

var packageFlag = flag.String("package-flag", "default", "is defined before the run")

func TestEachProcessHasItsOwnFlags(t *testing.T) {
	main := func() {
		own := flag.Int("own", 0, "is defined at each boot")
		flag.Parse()
		time.Sleep(time.Second)
		goroutines.Mark(fmt.Sprint(os.Args[0], " ", *packageFlag, " ", *own, flag.Args()))
	}
	goroutines.Run(t, goroutines.Test{
		Hosts: []goroutines.Host{
			{Name: "a", Main: main, Args: []string{"-package-flag=x", "-own=1"}},
			{Name: "b", Main: main, Args: []string{"-own=2", "rest"}},
		},
		Faults: noFaults, Options: seeds(t, 1, "a x 1 []", "b default 2 [rest]"),
	})
}

func TestEachProcessHasItsOwnPools(t *testing.T) {
	var pool sync.Pool
	program := func() {
		own := new(int)
		pool.Put(own)
		time.Sleep(time.Second)
		runtime.GC() // a value survives one
		if first, second := pool.Get(), pool.Get(); first != own || second != nil {
			t.Errorf("put %v, got %v and %v", own, first, second)
		}
	}
	once(t, program, program)
}

func TestLoopOfGoschedLetsTimePass(t *testing.T) {
	once(t, func() {
		var fired atomic.Bool
		time.AfterFunc(10*time.Millisecond, func() { fired.Store(true) })
		for !fired.Load() {
			runtime.Gosched()
		}
	})
}
