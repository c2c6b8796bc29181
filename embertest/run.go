package embertest

import (
	"cmp"
	"math/rand" //nolint:depguard // to seed the generator that client libraries use
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
)

// Run calls f with a simulated cluster that is ready. It has two ways to run the application.
//
// # With goroutines.Main
//
// If the package's TestMain calls [goroutines.Main], then f runs on the simulated machine "app".
// Clients need no dialer, a seed repeats exactly, and a failure is shrunk and saved. As for
// [goroutines.Run], f runs in another process, and a test or subtest may call Run or Sweep only
// once.
//
// # Without it
//
// Otherwise f runs inside a testing/synctest bubble. The rules of [synctest.Test] apply: f must not
// call t.Run or t.Parallel or use real sockets, and must end all goroutines that it starts, for
// example by closing its clients.
//
// If f fails, Run logs a timeline, the seed and the path of an HTML page for stepping through the
// run. It also runs the test ten more times in a child process and logs how often it fails, because
// the Go scheduler, and with it the application, is not deterministic. Then it ends the test. The
// environment variable EMBERTEST_REPORT=off turns this report off.
//
// Run seeds the global generator of math/rand, and runs one simulation at a time. Client libraries
// share timers between their clients, and a timer must not leave its bubble, so a test that calls
// Run must not be parallel.
func Run(t *testing.T, options Options, f func(t *testing.T, c *Sim)) {
	t.Helper()
	options.Seed = cmp.Or(options.Seed, 1)
	if goroutines.Enabled() {
		runHosted(t, search.Range{First: options.Seed, Last: options.Seed}, options, f)
		return
	}
	new(run).perform(t, options, f)
}

// perform is Run in a bubble.
func (r *run) perform(t *testing.T, options Options, f func(*testing.T, *Sim)) {
	t.Helper()
	node, err := options.parse(simulatedDefaults)
	if err != nil {
		t.Fatalf("embertest: %v", err)
	}
	r.blueprint = blueprint{options: options, node: node}
	if hang := r.execute(t, f); hang != "" {
		t.Fatalf("embertest: seed %d: %s", options.Seed, hang)
	}
	if r.passed {
		return
	}
	if r.pump != nil && os.Getenv(reportVariable) != "off" {
		t.Log(r.report(t.Name()))
	}
	t.FailNow()
}

const reportVariable = "EMBERTEST_REPORT"

// run is one simulation of one seed.
type run struct {
	blueprint blueprint
	watchdog  watchdog
	pump      *pump
	passed    bool
	// returned is set when the function and its cleanups have ended.
	returned atomic.Bool

	// needsSeed is set if the test reaches this seed only through a variable.
	needsSeed bool
	// pageDirectory is where a failure leaves its page, or "" for the temporary directory.
	pageDirectory string
}

// oneAtATime is held during a simulation, because it uses process-wide state.
var oneAtATime sync.Mutex

// execute runs f in a bubble. If the bubble cannot end, execute abandons it and returns the cause.
func (r *run) execute(t *testing.T, f func(*testing.T, *Sim)) (hang string) {
	oneAtATime.Lock()
	defer oneAtATime.Unlock()
	emptyPools()
	defer emptyPools()
	seedGlobalRand(r.blueprint.options.Seed)
	ended := make(chan string, 1)
	go func() {
		defer func() {
			leak := r.watchdog.explainPanic(recover())
			if leak != "" && r.blueprint.options.AllowGoroutines && r.returned.Load() {
				leak, r.passed = "", !t.Failed()
			}
			ended <- leak
		}()
		synctest.Test(t, func(t *testing.T) { f(t, r.start(t)) }) // ends this goroutine if f fails
		r.passed = true
	}()
	return r.watchdog.watch(ended)
}

// start starts the cluster. It runs in the bubble.
func (r *run) start(t *testing.T) *Sim {
	r.watchdog.enterBubble()
	r.blueprint.began = time.Now()
	p, err := startPump(&r.blueprint, &r.watchdog.progress)
	if err != nil {
		t.Fatalf("embertest: %v", err)
	}
	r.pump = p
	t.Cleanup(func() {
		p.stop()
		r.returned.Store(true)
		if failure := p.world.Failure(); failure != nil {
			t.Errorf("embertest: the simulated cluster has failed, which is a bug in Ember: %v\n%s", failure, failure.Stack)
		}
		// Time stops when this goroutine ends, and a closed client may still have some that sleep.
		if !r.blueprint.options.AllowGoroutines {
			time.Sleep(time.Hour) //nolint:forbidigo // virtual time
		}
	})
	return newSim(t, p, &r.blueprint, p.world.addrs)
}

// emptyPools empties every sync.Pool, which takes two collections. go-redis pools its timers, and
// using a timer on the wrong side of a bubble ends the program.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}

// seedGlobalRand seeds math/rand, from which go-redis draws its backoff and its choice of nodes.
// rand.Seed does nothing unless GODEBUG enables it.
func seedGlobalRand(seed uint64) {
	const name = "GODEBUG"
	before, wasSet := os.LookupEnv(name)
	// If a call fails, seeds only repeat less often.
	_ = os.Setenv(name, before+",randseednop=0")
	rand.Seed(int64(seed)) //nolint:staticcheck // the libraries use the global generator
	if wasSet {
		_ = os.Setenv(name, before)
	} else {
		_ = os.Unsetenv(name)
	}
}
