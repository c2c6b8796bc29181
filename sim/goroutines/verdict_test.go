//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"iter"
	"log" //nolint:depguard // simulated programs use it
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unique"
	_ "unsafe" // for go:linkname

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"golang.org/x/sys/unix"
)

// counter returns a test of a counter that its server keeps in a file.
func counter(syncs bool, port string) goroutines.Test {
	history := goroutines.NewHistory(checker.Model[int, string, string]{
		Step: func(n int, _ string) (int, string) { return n + 1, fmt.Sprint(n + 1) },
	}, checker.Options{})
	serve := func() {
		f := must(os.OpenFile("/counter", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
		check(must(os.Open("/")).Sync())
		for listener := must(net.Listen("tcp", ":80")); ; {
			c := must(listener.Accept())
			must(f.WriteString("+"))
			if syncs {
				check(f.Sync())
			}
			log.Print("incremented")
			fmt.Fprint(c, must(f.Stat()).Size())
			c.Close()
		}
	}
	return goroutines.Test{
		Hosts: hosts(serve), Faults: often(sim.FaultCrash, 0), Duration: 5 * time.Second,
		Input: func(*random.Stream, int) []string { return []string{"increment"} },
		Client: func(inputs <-chan []string) {
			for args := range inputs {
				c, err := net.DialTimeout("tcp", "a:"+port, 100*time.Millisecond)
				if err != nil {
					history.Call(args[0]).Refuse()
					continue
				}
				op := history.Call(args[0])
				c.SetDeadline(time.Now().Add(100 * time.Millisecond))
				if reply, err := io.ReadAll(c); err == nil && len(reply) > 0 {
					op.Return(string(reply))
				}
				c.Close()
			}
		},
	}
}

// drawnAtStart must be the same in every run.
var drawnAtStart = fmt.Sprint(rand.Uint64(), cryptorand.Text(), time.Now(), maphash.String(maphash.MakeSeed(), ""))

// filledAtStart has keys whose addresses differ between runs.
var filledAtStart = func() map[*[]byte]int {
	pointers := map[*[]byte]int{}
	for i := range 30 {
		pointers[new(make([]byte, 100_000))] = i
	}
	return pointers
}()

// chaos writes everything that differs between real runs to a file, and thus to the hash.
func chaos() {
	f := must(os.CreateTemp("", ""))
	fmt.Fprint(f, drawnAtStart, f.Name(), os.Getpid(), unix.Getpid(), runtime.NumCPU(), runtime.GOMAXPROCS(0))
	for _, i := range filledAtStart {
		fmt.Fprint(f, i)
	}
	var all sync.WaitGroup
	var mutex sync.Mutex
	pool := sync.Pool{New: func() any { return rand.Int() }}
	names, pointers, interfaces := map[string]bool{}, map[*[]byte]int{}, map[any]int{}
	a, b := make(chan int, 100), make(chan int, 100)
	for i := range 100 {
		all.Go(func() {
			time.Sleep(time.Duration(i%3) * time.Second)
			garbage := make([]byte, 100_000)
			mutex.Lock()
			defer mutex.Unlock()
			names[cryptorand.Text()], pointers[&garbage], interfaces[&garbage] = true, i, i
			select {
			case a <- i:
			case b <- i:
			}
			if unique.Make(i % 2); i%25 == 0 {
				runtime.GC()
			}
			fmt.Fprint(f, i, len(a), time.Now(), pool.Get())
			pool.Put(i) //nolint:staticcheck // only the order of the values matters
		})
	}
	all.Wait()
	for name := range names {
		fmt.Fprint(f, name)
	}
	for _, i := range pointers {
		fmt.Fprint(f, i)
	}
	for _, i := range interfaces {
		fmt.Fprint(f, i)
	}
	for range 100 {
		fmt.Fprint(f, firstOfTiedTimers())
	}
	writeWhatAddressesDecide(f)
	writeStatistics(f)
}

func writeWhatAddressesDecide(w io.Writer) {
	var concurrent sync.Map
	peers, reflected := map[netip.AddrPort]int{}, reflect.ValueOf(map[*[]byte]int{})
	for i := range 30 {
		garbage := new(make([]byte, 100_000))
		peers[netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(i))] = i
		reflected.SetMapIndex(reflect.ValueOf(garbage), reflect.ValueOf(i))
		concurrent.Store(garbage, i)
		fmt.Fprintf(w, "%p %v", garbage, new(int))
	}
	for _, i := range peers {
		fmt.Fprint(w, i)
	}
	for _, value := range reflected.Seq2() {
		fmt.Fprint(w, value)
	}
	for _, i := range concurrent.Range {
		fmt.Fprint(w, i)
	}
}

// Caches and concurrent maps link to these.

//go:linkname runtimeClock runtime.nanotime
func runtimeClock() int64

//go:linkname runtimeRandom runtime.cheaprand
func runtimeRandom() uint32

func writeStatistics(w io.Writer) {
	var memory runtime.MemStats
	var collector debug.GCStats
	runtime.ReadMemStats(&memory)
	debug.ReadGCStats(&collector)
	threads, _ := runtime.ThreadCreateProfile(nil)
	var entropy [8]byte
	must(unix.Getrandom(entropy[:], 0))
	fmt.Fprint(w, entropy, runtimeClock(), runtimeRandom())
	fmt.Fprint(w, memory, collector, threads, runtime.NumGoroutine(), strings.Fields(string(debug.Stack()))[1])
	for _, description := range metrics.All() {
		sample := []metrics.Sample{{Name: description.Name}}
		switch metrics.Read(sample); description.Kind {
		case metrics.KindUint64:
			fmt.Fprint(w, sample[0].Value.Uint64())
		case metrics.KindFloat64:
			fmt.Fprint(w, sample[0].Value.Float64())
		default:
			fmt.Fprint(w, sample[0].Value.Float64Histogram().Counts)
		}
	}
}

// firstOfTiedTimers selects between two channels whose order in memory depends on the collector.
func firstOfTiedTimers() string {
	a := time.After(time.Millisecond)
	garbage := make([]chan time.Time, 1000)
	for i := range garbage {
		garbage[i] = make(chan time.Time, 1)
	}
	select {
	case <-a:
		return "a"
	case <-time.After(time.Millisecond):
		return "b"
	}
}

func panicThroughLogger() { log.Panicf("boom") }

func panicInHandler(http.ResponseWriter, *http.Request) { panic("boom") }

// etcd closes a peer's connection in this way.
func TestHandlerMayPanicAfterAnErrorReply(t *testing.T) {
	once(t, func() {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "stopped", http.StatusInternalServerError)
			w.(http.Flusher).Flush()
			panic(errors.New("stopped"))
		}))
		if _, err := io.ReadAll(must(http.Get(server.URL)).Body); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("reading the reply: %v, want a closed connection", err)
		}
	})
}

func spin() {
	for { //nolint:staticcheck // it is meant to spin
	}
}

// lockFreeRace has its two accesses in different events.
func lockFreeRace() {
	shared := 0
	for i := range 2 {
		go func() {
			time.Sleep(time.Duration(1+i) * time.Second)
			shared++
		}()
	}
}

// nameCreated survives a power loss, because all boots share it.
var nameCreated bool

// loseName syncs a new file, but not its directory.
func loseName(t *testing.T) {
	if _, err := os.Stat("/f"); nameCreated && err != nil {
		t.Error(err)
	}
	check(must(os.Create("/f")).Sync())
	nameCreated = true
}

// TestSubject is run by the other tests in this file, which choose its system with SUBJECT.
func TestSubject(t *testing.T) {
	subject := cmp.Or(os.Getenv("SUBJECT"), "counter")
	realProcess, outside := os.Getpid(), make(chan int, 1)
	go func() { <-outside }()
	next, stop := iter.Pull(slices.Values([]int{1}))
	defer stop()
	var shared *os.File
	ticks := time.Tick(time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	programs := map[string][]func(){
		"chaos":   {chaos, chaos},
		"error":   {func() { t.Errorf("two\nlines") }},
		"parent":  {func() { t.Error("on the parent") }},
		"fatal":   {func() { new(sync.Mutex).Unlock() }},
		"panic":   {func() { go check(errors.New("boom")) }},
		"logged":  {panicThroughLogger},
		"handler": {func() { http.Get(httptest.NewServer(http.HandlerFunc(panicInHandler)).URL) }},
		"exiting": {func() {}, func() { time.Sleep(3 * time.Second); log.Fatal("bad file") }},
		"skip":    {func() { t.SkipNow() }}, //nolint:forbidigo // it must fail
		"ticker":  {func() { <-ticks }},
		"context": {func() { <-ctx.Done() }},
		"watch":   {func() { unix.InotifyInit1(0) }},
		"fifo":    {func() { unix.Mkfifo("/f", 0o600) }},
		"name":    {func() { loseName(t) }},
		"spin":    {spin},
		"race":    {lockFreeRace},
		"exec":    {func() { exec.Command("/bin/true").Run() }},
		"outside": {func() { outside <- 1 }},
		"pull":    {func() { next() }},
		"shared":  {func() { shared = must(os.Create("/f")) }, func() { shared.WriteString("x") }},
		"pid":     {func() { time.Sleep(time.Second); os.WriteFile("/pid", fmt.Append(nil, realProcess), 0o600) }},
	}
	test := goroutines.Test{Hosts: hosts(programs[subject]...), Faults: noFaults}
	switch subject {
	case "counter", "unsynced":
		test = counter(subject == "counter", "80")
	case "wrong-port":
		test = counter(true, "81")
		test.Tolerate = []string{"no answer"}
	case "chaos":
		test.Faults = often(sim.FaultPoint, 1e6, "preempt")
	case "name":
		test.Faults = often(sim.FaultCrash, 0)
	case "spin":
		*goroutines.SpinLimit = 50 * time.Millisecond
	case "unrecovered":
		test.Hosts, test.Recovered = hosts(func() { log.Fatal("bad file") }), func() error { return errors.New("no leader") }
	case "stuck-client":
		test.Hosts, test.Client = hosts(func() {}), func(<-chan []string) { select {} }
	}
	test.Options = seeds(t, 3)
	test.Options.Directory = cmp.Or(os.Getenv("SUBJECT_DIRECTORY"), test.Options.Directory)
	if subject == "unsynced" {
		test.Options.ShrinkFor = time.Minute
	}
	if subject == "parent" {
		t.Run("child", func(child *testing.T) { goroutines.Run(child, test) })
		return
	}
	goroutines.Run(t, test)
}

func TestVerdicts(t *testing.T) {
	for subject, want := range map[string]string{
		"error":        `(?s)violation: verdict_test.go:\d+.*two\s+lines`,
		"parent":       `(?s)passed, but its process did not`,
		"fatal":        `(?s)crashed: fatal error: sync: unlock of unlocked mutex.*verdict_test.go`,
		"panic":        `(?s)crashed: goroutines_test.check.*panic: boom.*main_test.go`,
		"logged":       `crashed: goroutines_test.panicThroughLogger`,
		"handler":      `(?s)crashed: goroutines_test.panicInHandler.*panic: boom`,
		"exiting":      `(?s)crashed: keeps exiting.*b does not stay up.*bad file`,
		"skip":         `unsupported: t.Skip`,
		"ticker":       `unsupported: outside timer`,
		"context":      `unsupported: outside timer`,
		"watch":        `(?s)unsupported: inotify_init1.*unix.InotifyInit1 called.*Turn off the watching.*Tolerate.*verdict_test.go`,
		"fifo":         `(?s)unsupported: mknodat.*named pipes`,
		"name":         `(?s)no such file.*power loss of a has undone changes of names, such as /f,.*passes with Host.OrderedDirectories`,
		"spin":         `(?s)stalled: spinning.*goroutines_test.spin`,
		"exec":         `unsupported: child process`,
		"outside":      `unsupported: outside goroutine`,
		"pull":         `unsupported: outside iterator`,
		"shared":       `unsupported: shared descriptor`,
		"pid":          `(?s)not deterministic.*differ at event 3\s+run 1:.*write to \d+-pid.*run 2:.*write to \d+-pid`,
		"wrong-port":   `no operation returned in any run`,
		"unrecovered":  `(?s)stalled: recovery.*after 1m0s without faults: no leader.*a last exited.*status 1.*bad file`,
		"stuck-client": `(?s)stalled: clients.*client-1, client-2, client-3 did not return`,
	} {
		t.Run(subject, func(t *testing.T) {
			if passed, output := rerun("TestSubject", "SUBJECT="+subject); passed || !regexp.MustCompile(want).MatchString(output) {
				t.Errorf("passed %t, want a failure that matches %s\n%s", passed, want, output)
			}
		})
	}
}

// builtWith reports whether this binary was built with a setting, such as "-race=true".
func builtWith(setting string) bool {
	info, _ := debug.ReadBuildInfo()
	return slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool { return s.Key+"="+s.Value == setting })
}

func TestOnlyTheRaceDetectorSeesARace(t *testing.T) {
	passed, output := rerun("TestSubject", "SUBJECT=race")
	isReported := regexp.MustCompile(`(?s)violation: data race.*lockFreeRace`).MatchString(output)
	if fails := builtWith("-race=true"); passed == fails || isReported != fails {
		t.Errorf("passed %t, want a report only with -race\n%s", passed, output)
	}
}

func TestFailureIsShrunkAndSaved(t *testing.T) {
	directory := t.TempDir()
	run := func(subject string, environment ...string) (bool, string) {
		return rerun("TestSubject", append(environment, "SUBJECT="+subject, "SUBJECT_DIRECTORY="+directory)...)
	}
	passed, output := run("unsynced")
	files := must(filepath.Glob(directory + "/seed-*"))
	if passed || strings.Count(output, " increment → 1, at") != 2 || len(files) != 2 {
		t.Fatalf("passed %t, wrote %q\n%s", passed, files, output)
	}
	last := regexp.MustCompile(`(?s).*client-(\d) increment → 1, at (\S+)`).FindStringSubmatch(output)
	if !regexp.MustCompile(`client-` + last[1] + ` .* – ` + last[2]).MatchString(output) {
		t.Errorf("the checker and the timeline name the clients differently:\n%s", output)
	}
	saved := files[1]
	if plan := must(sim.ParseScript(string(must(os.ReadFile(saved))))).Plan; len(plan.Faults) != 1 || len(plan.Inputs) != 2 {
		t.Errorf("the shrunk plan is\n%v", plan)
	}
	if passed, output = run("unsynced", "SIM_SEEDS=0"); passed || !strings.Contains(output, saved+": violation: linearizability") {
		t.Errorf("the saved run was not replayed: passed %t\n%s", passed, output)
	}
	logged := regexp.MustCompile(`a +note 2026/01/01 00:00:0\d incremented`)
	if passed, output = run("unsynced", "SIM_REPLAY="+saved); passed || !logged.MatchString(output) {
		t.Errorf("the trace lacks the server's log: passed %t\n%s", passed, output)
	}
	if passed, output = run("counter"); !passed {
		t.Errorf("without the bug:\n%s", output)
	}
}

func TestHashDependsOnlyOnTheSeed(t *testing.T) {
	for _, subject := range []string{"TestSubject", "TestIsolatedSubject"} {
		t.Run(subject, func(t *testing.T) { checkHashes(t, subject) })
	}
}

func checkHashes(t *testing.T, subject string) {
	hash := func(seed string, environment ...string) string {
		passed, output := rerun(subject, append(environment, "SUBJECT=chaos", "SIM_REPLAY="+seed)...)
		found := regexp.MustCompile(`hash \w{16}`).FindString(output)
		if !passed || found == "" {
			t.Fatal(output)
		}
		return found
	}
	first := hash("1", "GOMAXPROCS=1")
	for _, environment := range [][]string{{"GOMAXPROCS=2", "GOGC=off"}, {"GOMAXPROCS=8", "GOGC=10"}, {"GOMAXPROCS=3", "TZ=Asia/Tokyo"}} {
		if again := hash("1", environment...); again != first {
			t.Errorf("%s: %s, want %s", environment, again, first)
		}
	}
	if hash("2") == first {
		t.Error("two seeds have the same hash")
	}
}

func TestMistakesInATest(t *testing.T) {
	for variable, want := range map[string]string{
		"SUBJECT=none":       "the test has no hosts",
		"SIM_REPLAY=missing": "SIM_REPLAY: open missing",
	} {
		if passed, output := rerun("TestSubject", variable); passed || !strings.Contains(output, want) {
			t.Errorf("%s: passed %t\n%s", variable, passed, output)
		}
	}
}
