// Package suites has tests whose subtests, leaks or neighbours could hide a failure or feign one.
package suites

import (
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func overtake(t *testing.T) {
	var ran atomic.Bool
	go ran.Store(true)
	if ran.Load() {
		t.Error("overtaken")
	}
}

func idle() { <-make(chan bool) }

func TestBugSuite(t *testing.T) {
	t.Run("panics", func(*testing.T) { panic("always") })
	t.Run("process", func(*testing.T) { exec.Command("true").Run() })
	t.Run("sound", func(*testing.T) {})
	t.Run("group", func(t *testing.T) { t.Run("a:b, c", overtake) })
}

func TestBugAfterProcess(t *testing.T) {
	t.Run("process", func(*testing.T) { exec.Command("true").Run() })
	t.Run("wrong", func(t *testing.T) { t.Error("always") })
}

func TestBugAfterSibling(t *testing.T) {
	var check func(*testing.T)
	t.Run("prepare", func(*testing.T) { check = overtake })
	t.Run("use", func(t *testing.T) { check(t) })
}

func TestBugBesideLeak(t *testing.T) {
	go func() { make(chan bool) <- true }()
	overtake(t)
}

func TestBugRareLeak(t *testing.T) {
	if rand.N(2) == 0 {
		go idle()
	}
}

func TestBugAfterStatistics(t *testing.T) {
	runtime.ReadMemStats(new(runtime.MemStats))
	t.Error("always")
}

var shared sync.Mutex

func useShared(t *testing.T) {
	t.Parallel()
	if !shared.TryLock() {
		t.Fatal("in use")
	}
	defer shared.Unlock()
	time.Sleep(time.Second)
}

func TestBugLeft(t *testing.T)      { useShared(t) }
func TestBugBystander(t *testing.T) { t.Parallel() }
func TestBugRight(t *testing.T)     { useShared(t) }

func TestSoundWorker(t *testing.T) {
	var worker sync.WaitGroup
	worker.Go(idle)
	go worker.Wait()
}

func TestSoundSteps(t *testing.T) {
	results := make(chan bool)
	t.Run("start", func(*testing.T) { go func() { results <- true }() })
	t.Run("stop", func(*testing.T) { <-results })
	t.Run(strconv.Itoa(rand.Int()), func(*testing.T) { <-time.After(time.Second) })
}

// Alone, the second subtest passes only in some orders.
func TestSoundWarmUp(t *testing.T) {
	var ready atomic.Bool
	t.Run("first", func(*testing.T) { ready.Store(true) })
	t.Run("second", func(t *testing.T) {
		if !ready.Load() {
			overtake(t)
		}
		<-time.After(time.Second)
	})
}

func TestSoundProcess(t *testing.T) {
	var output []byte
	t.Run("produce", func(t *testing.T) {
		if output, _ = exec.Command("go", "version").Output(); len(output) == 0 {
			t.Error("no version")
		}
	})
	t.Run("consume", func(*testing.T) { _ = output[0] })
}

func TestPlainFailure(t *testing.T) { t.Error(exec.Command("false").Run()) }

func TestEndless(t *testing.T) {
	for shared.TryLock() {
		shared.Unlock()
	}
}

// Without the later subtest, the parent passes only in some orders.
func TestSoundJoin(t *testing.T) {
	check := overtake
	t.Run("start", func(*testing.T) {
		done := make(chan bool)
		go close(done)
		<-done
		<-time.After(time.Second)
	})
	t.Run("join", func(*testing.T) { check = func(*testing.T) {} })
	check(t)
}

func TestSoundReceiverInProcess(t *testing.T) {
	results := make(chan bool)
	go func() { results <- true }()
	t.Run("receive", func(*testing.T) {
		exec.Command("true").Run()
		<-results
	})
}

func TestMain(m *testing.M) {
	if os.Getenv("SAMPLE") == "process" {
		exec.Command("true").Run()
	}
	if os.Getenv("SAMPLE") == "database" {
		if _, err := net.Dial("tcp", os.Getenv("DATABASE")); err != nil {
			return
		}
	}
	if os.Getenv("SAMPLE") == "socket" {
		if _, err := net.Dial("unix", os.Getenv("DATABASE")); err != nil {
			panic(err)
		}
	}
	m.Run()
}

func regress(t *testing.T) {
	if os.Getenv("SAMPLE") == "regression" {
		t.Error("new")
	}
}

func TestKnownInParent(t *testing.T) {
	t.Run("known", (*testing.T).Fail)
	regress(t)
}

func TestKnownBesideProcess(t *testing.T) {
	t.Run("known", (*testing.T).Fail)
	t.Run("process", func(t *testing.T) {
		exec.Command("true").Run()
		regress(t)
	})
}

func TestKnownAmongMany(t *testing.T) {
	t.Run("0", (*testing.T).Fail)
	t.Run("1", regress)
	for range 1000 {
		t.Run("", func(*testing.T) {})
	}
}

func TestLivelock(t *testing.T) {
	var ran atomic.Bool
	go ran.Store(true)
	if ran.Load() {
		TestEndless(t)
	}
}

func FuzzKnown(f *testing.F) {
	f.Add(true)
	f.Add(false)
	f.Fuzz(func(t *testing.T, isKnown bool) {
		if isKnown {
			t.Fatal("known")
		}
		regress(t)
	})
}

var fragileRuns int

// It sleeps exactly as long as the default of -delay.
func TestFragile(t *testing.T) {
	if fragileRuns++; fragileRuns > 1 {
		t.Fatal("not the first")
	}
	var steps atomic.Int32
	go func() {
		steps.Add(1)
		steps.Add(1)
	}()
	if time.Sleep(10 * time.Millisecond); steps.Load() < 2 {
		t.Error("not done")
	}
}

// Each turn costs the simulator a step.
func TestSoundShortSleeps(t *testing.T) {
	turns := 0
	for start := time.Now(); time.Since(start) < 5*time.Millisecond; turns++ {
		time.Sleep(time.Microsecond)
	}
	if turns > 200 {
		t.Error(turns, "turns")
	}
}

func TestSoundPunctualSleeps(t *testing.T) {
	start := time.Now()
	for range 400 {
		time.Sleep(5 * time.Microsecond)
	}
	if elapsed := time.Since(start); elapsed > 15*time.Millisecond { // with room for -delay
		t.Error("sleeps of 2 ms in all take", elapsed)
	}
}
