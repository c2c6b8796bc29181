package goroutines

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/search/searchtest"
	"github.com/ember-cluster/ember/sim/simtest"
)

// A Test describes a system, its workload and its faults. Only Hosts is required.
//
// A run has three phases. First Prepare must succeed. For Duration, faults then strike the hosts
// and inputs reach the clients. At last all faults end, the clients finish, Recovered must succeed,
// and the hosts must stay up.
//
// [Test.UseWrites], [Test.UseStore] and their relatives provide Input and Client for common kinds
// of service.
type Test struct {
	// Hosts are the machines under test.
	Hosts []Host

	// Prepare, if not nil, runs before the faults and the clients, for example to create a schema.
	// It runs on the host "preparer", and again each second until it returns nil, for at most
	// RecoveryTime. The times in a saved run count from the next whole second.
	Prepare func() error

	// Input draws one input for a client, as a list of words, using only r. The number n counts the
	// inputs of a run from 1, which helps to write unique values. Inputs are drawn before the run,
	// so that they can be saved and shrunk. Input may be called again with the same n, and then
	// only its last result counts.
	Input func(r *sim.Random, n int) []string
	// Client runs once on each of the hosts client-1, client-2 and so on, which never crash. It
	// performs the inputs, and must return soon after the channel is closed.
	Client func(inputs <-chan []string)
	// Clients is the number of clients. The default is 3.
	Clients int
	// Crowd is a number of further clients. In every fourth seed they all get one input at the same
	// instant, so a crowd that is larger than a pool of connections exhausts it.
	Crowd int
	// Every is the mean time between two inputs. The default is 200 ms. Most seeds bunch the
	// inputs into bursts, in some of which they share a word, such as a key.
	Every time.Duration

	// Duration is the virtual time during which faults and inputs occur. The default is 20 seconds.
	Duration time.Duration
	// Faults is the mix from which each seed draws its faults. If it is nil, [DefaultFaults]
	// applies, and some seeds concentrate on goroutines or on disks. An empty mix draws none.
	Faults sim.FaultMix
	// Allow, if not nil, limits the faults. See [sim.FaultTargets] and [sim.AtMostStopped].
	Allow func(f sim.Fault, overlapping []sim.Fault) bool

	// Invariant, if not nil, receives each line that one of Hosts prints to its standard output or
	// error, and fails the run by returning an error. That is how hosts report facts, such as the
	// entry that they apply at an index. It is called between events, outside the simulation, and
	// must not block. It may call [Mark] and [Inject].
	Invariant func(host, line string) error

	// Recovered, if not nil, checks that the system works after the faults. It runs on the host
	// "checker" when the clients have returned, and again each second until it returns nil.
	Recovered func() error
	// RecoveryTime is the virtual time that the clients have to return, and then Recovered to
	// succeed. The default is one minute.
	RecoveryTime time.Duration

	// Strict fails a run for the trouble that a pass otherwise only counts: "SQL deadlock", "open
	// transaction", SQL errors such as "SQL error 23505", and replies such as "HTTP 500". Tolerate
	// accepts those names. Once a fault has begun, Strict allows the statuses 502 to 504, and the
	// SQL errors for timeouts, restarts and lost connections.
	Strict bool
	// StrictAssertions has no effect, because a false assertion of the Antithesis SDK fails every run.
	StrictAssertions bool
	// Tolerate lists things that are not simulated but that the program can do without, by the
	// names in the verdict "unsupported". Such a system call then returns ENOSYS instead of failing
	// the run. "handler panic" allows a panic that net/http recovers from, "keeps exiting" a
	// host that does not stay up after the faults, "deadlock" a host that is deadlocked, and "no
	// answer" clients that never get one, or a database that no program queries. "assertion "
	// and a message allow that assertion of the Antithesis SDK to be false.
	Tolerate []string
	// Options configures the sweep and the shrinking.
	Options simtest.Options

	// lastReads is set by a workload, and follows Recovered.
	lastReads func() error
	// simulation, if not nil, replaces the hosts, the workload and the faults.
	simulation *Simulation
}

// started holds the tests that have called Run.
var started sync.Map

// Run replays the test's saved runs, checks that a seed repeats, and sweeps seeds on all cores. It
// shrinks a failing run, prints it, and saves it with its page in testdata. Package simtest
// describes this, and the environment variables such as SIM_SEEDS and SIM_FOR. SIM_BUDGET replaces
// the CPU time that a run may use, which is a minute or three times Test.Duration.
//
// The first eight seeds together have every kind of fault that the test allows, and no limit on the
// time of the sweep cuts them off. The test fails if its clients dial, but never get an answer in
// any run.
//
// A test or subtest may call Run only once. The code before the call is executed again for each
// run.
//
// If SIM_REPLAY is a seed or the path of a saved run, Run performs only that run, and prints each
// of its events and the output of its hosts.
func Run(t *testing.T, test Test) {
	t.Helper()
	if !kernel.Available() {
		if err := Supported(); err != nil {
			t.Fatal("goroutines: ", err)
		}
		t.Fatal("goroutines: the package needs this line:\n\tfunc TestMain(m *testing.M) { goroutines.Main(m) }")
	}
	isWorker := search.Replay.FromEnvironment() == search.InWorker
	if isWorker && os.Getenv(testVariable) != t.Name() {
		return // a worker also executes the parents and the subtests of its test
	}
	kernel.EndSetup()
	if _, again := started.LoadOrStore(t, true); again {
		t.Fatal("goroutines: a test may call Run only once; use subtests")
	}
	test.setDefaults()
	if err := test.check(); err != nil {
		t.Fatal("goroutines: ", err)
	}
	if isWorker {
		work(t, &test)
	} else {
		drive(t, &test)
	}
}

// drive is Run in the process that the user has started.
func drive(t *testing.T, test *Test) {
	t.Helper()
	seeds := searchtest.New(t, searchtest.Options(test.Options))
	d := &driver{name: t.Name(), test: test, budget: cmp.Or(seeds.Controls.Budget, test.defaultBudget())}
	if seeds.Controls.Replay != "" {
		replay(t, test, seeds.ReplayedScript(d.Draw))
		return
	}
	d.temporary = scratchDirectory(t)
	seeds.Simulate(d, d.traits())
}

// sharingHint tells the reader of a failure that shared variables may have caused it, unless only
// one process has used them. restarted says that a host which shares them has booted again.
func (test *Test) sharingHint(restarted bool) string {
	var names []string
	for _, h := range test.Hosts {
		if h.sharesGlobals() && !h.StandIn {
			names = append(names, h.Name)
		}
	}
	if len(names) == 0 || len(names) == 1 && !restarted {
		return ""
	}
	return fmt.Sprintf("All boots of %s share their package variables, unlike real processes. "+
		"If the program has any, rule that out as the cause with Host.Package or Host.Isolated.\n", strings.Join(names, ", "))
}

func (test *Test) setDefaults() {
	if test.Client != nil {
		test.Clients = cmp.Or(test.Clients, 3)
	}
	test.Every = cmp.Or(test.Every, 200*time.Millisecond)
	test.Duration = cmp.Or(test.Duration, 20*time.Second)
	test.RecoveryTime = cmp.Or(test.RecoveryTime, time.Minute)
}

func (test *Test) check() error {
	switch {
	case test.simulation != nil:
		return test.simulation.check()
	case len(test.Hosts) == 0:
		return errors.New("the test has no hosts")
	case test.Client == nil && (test.Input != nil || test.Clients != 0):
		return errors.New("the test has Input or Clients, but no Client")
	case test.Input == nil && test.Crowd != 0:
		return errors.New("the test has a Crowd, but no Input")
	case test.Clients < 0 || test.Crowd < 0 || test.Every < 0 || test.Duration < 0 || test.RecoveryTime < 0:
		return errors.New("the test has a negative number or duration")
	}
	names := slices.Concat(test.clientNames(), test.crowdNames(), []string{checkerName})
	if test.Prepare != nil {
		names = append(names, preparerName)
	}
	for _, h := range test.Hosts {
		if slices.Contains(names, h.Name) {
			return fmt.Errorf("the host name %q is in use", h.Name)
		}
		for _, name := range append([]string{h.Name}, h.Aliases...) {
			if (sim.Fault{Kind: sim.FaultKill, Hosts: []string{name}}).Check() != nil {
				return fmt.Errorf("the host name %q does not consist of letters, digits, '.', '-' and '_'", name)
			}
		}
		if err := h.check(); err != nil {
			return fmt.Errorf("the host %q %w", h.Name, err)
		}
		names = append(names, h.Name)
	}
	aliases := test.aliases()
	for _, name := range append(names, "localhost") {
		if aliases[strings.ToLower(name)] != nil {
			return fmt.Errorf("the alias %q is the name of a host", name)
		}
	}
	return nil
}

// aliases returns kernel.Options.Aliases.
func (test *Test) aliases() map[string][]string {
	hosts := map[string][]string{}
	for _, h := range test.Hosts {
		for _, alias := range h.Aliases {
			alias = strings.ToLower(strings.TrimSuffix(alias, "."))
			hosts[alias] = append(hosts[alias], h.Name)
		}
	}
	return hosts
}

// host returns the element of Hosts with a name, or nil.
func (test *Test) host(name string) *Host {
	if i := slices.IndexFunc(test.Hosts, func(h Host) bool { return h.Name == name }); i >= 0 {
		return &test.Hosts[i]
	}
	return nil
}

func (test *Test) isStandIn(name string) bool {
	host := test.host(name)
	return host != nil && host.StandIn
}

func (test *Test) clientNames() []string { return clientNames(test.Clients) }

func (test *Test) crowdNames() []string { return clientNames(test.Clients + test.Crowd)[test.Clients:] }

func clientNames(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("client-", i+1))
	}
	return names
}

// Mark increments a coverage counter, like [sim.Host.Mark]. Options.Marks makes a sweep fail unless
// it hits a mark. Mark does nothing unless simulated code or Test.Invariant calls it.
func Mark(name string) {
	if simulated := kernel.Mark(name); !simulated && inInvariant() {
		current.printer.Mark(name)
	}
}
