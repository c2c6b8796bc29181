package overlay

import (
	"embed"
	"errors"
	"io/fs"
	"regexp"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// added has the files that the overlay adds, at their paths in the standard library. The go command
// ignores a directory whose name begins with an underscore, but editors and gofmt do not.
//
//go:embed _added
var added embed.FS

// patch returns the changed and added files of a standard library.
func patch(original fs.FS) (map[string]string, error) {
	s := &source{original: original, files: map[string]string{}}
	s.addFiles()
	s.editScheduler()
	s.editMachine()
	s.editFinalizers()
	s.editSchedulingPoints()
	s.editAtomicFunctions()
	s.editLocks()
	s.editInspection()
	s.editSynctest()
	s.editClocks()
	s.editRandomness()
	s.editLinknames()
	s.editMaps()
	s.editAddresses()
	s.editStatistics()
	s.editProfiling()
	s.editSystemCalls()
	s.editProcessState()
	s.editNames()
	s.editUsers()
	s.editHTTP()
	s.editTesting()
	s.editChild()
	s.editCoverage()
	return s.files, s.err
}

func (s *source) addFiles() {
	err := fs.WalkDir(added, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := added.ReadFile(name)
		s.files[strings.TrimPrefix(name, "_added/")] = string(text)
		return err
	})
	s.err = errors.Join(s.err, err)
	s.files["internal/emberabi/abi.go"] = emberabi.Source
}

// ifSimulated returns a statement that runs body only in a simulated goroutine.
func ifSimulated(body string) string { return "if runtime.EmberSimulated() { " + body + " }" }

func (s *source) editClocks() {
	s.prepend("runtime/time.go", "time_runtimeNow(", "if emberWorker && !getg().bubble.emberIsSynctest() { return emberNow() }")
	s.prepend("runtime/sema.go", "internal_sync_nanotime(", "if p := emberOf(getg()); p != nil { return p.bubble.now }")
	s.replace("time/time.go", "var startNano", "runtimeNano() - 1", "0")
	s.prepend("time/zoneinfo_unix.go", "initLocal(", `if runtime.EmberWorker() && !runtime.EmberChild() { localLoc.name = "UTC"; return }`)

	// A timer that was created outside the simulation runs on real time.
	s.prepend("runtime/time.go", "(t *timer) maybeRunChan(", "if !t.isFake { EmberUseRealTimer() }")
	s.prepend("runtime/time.go", "resetTimer(", "if !t.isFake { EmberUseRealTimer() }")
	s.replace("context/context.go", "type timerCtx struct", "deadline time.Time", "§; simulated bool")
	s.replace("context/context.go", "c := &timerCtx{", "deadline: d,", "§ simulated: runtime.EmberSimulated(),")
}

func (s *source) editRandomness() {
	s.replace("runtime/select.go", "func selectgo(", "cheaprandn(", "emberRandn(emberSelects, ")
	s.replace("runtime/select.go", "func selectgo(", "sellock(scases, lockorder)", "emberSelect(scases, pollorder, nsends); §")
	s.replace("runtime/time.go", "func (t *timer) maybeAdd(", "cheaprand()", "emberRandn(emberTimers, 1<<31)")
	s.prepend("runtime/rand.go", "rand() uint64", "if EmberSimulated() { return getg().bubble.ember.draw(emberOthers) }")
	const linkname = "//go:linkname runtime_rand runtime."
	for _, file := range s.containing(linkname+"rand", "math/rand/*.go", "math/rand/v2/*.go", "hash/maphash/*.go") {
		s.replaceAll(file, linkname+"rand", linkname+"emberUserRand")
	}
	s.prepend("math/rand/rng.go", "(rng *rngSource) Uint64(", "runtime.EmberUseGenerator()")
	s.prepend("math/rand/v2/pcg.go", "(p *PCG) Uint64(", "runtime.EmberUseGenerator()")
	s.prepend("math/rand/v2/chacha8.go", "(c *ChaCha8) Uint64(", "runtime.EmberUseGenerator()")
	s.prepend("crypto/internal/sysrand/rand.go", "Read(", "if runtime.EmberFill(b) { return }")
	s.replace("os/tempfile.go", "func nextRandom(", "runtime_rand()", "runtime.EmberTemporaryName()")
}

// renamedPrefix begins the new names of the functions that linknamedCall and atomicSymbol match.
const renamedPrefix = "emberReal"

var linknamedCall = regexp.MustCompile(`\b(nanotime|cheaprandn?)\(`)

// editLinknames gives virtual time and seeded numbers to libraries that link to the runtime's own
// functions. See _added/runtime/ember_random.go.
func (s *source) editLinknames() {
	for _, name := range []string{"nanotime(", "cheaprand"} {
		for _, file := range s.containing(name, "runtime/*.go") {
			var edited strings.Builder
			for line := range strings.Lines(s.read(file)) {
				if strings.Contains(line, name) { // the expression is too slow for whole files
					line = linknamedCall.ReplaceAllString(line, renamedPrefix+"$1(")
				}
				edited.WriteString(line)
			}
			s.files[file] = edited.String()
		}
	}
	s.prepend("runtime/vgetrandom_linux.go", "vgetrandom(", "if EmberSimulated() { return -1, false }")
}

var mapSeedUse = regexp.MustCompile(`\b(it\.)?m\.seed([,)])`)

// editMaps makes the order of iteration depend only on the run's seed.
func (s *source) editMaps() {
	const maps = "internal/runtime/maps/"
	s.prepend("runtime/rand.go", "maps_rand(", "if emberWorker { return emberMapRand() }")
	s.replace("internal/sync/hashtriemap.go", "ht.seed =", "uintptr(runtime_rand())", "0")
	for _, file := range s.containing("m.seed", maps+"*.go") {
		text := s.read(file)
		s.files[file] = mapSeedUse.ReplaceAllString(text, "0$2")
		// If one use remained, lookups would disagree with insertions.
		if strings.Count(s.files[file], "m.seed") != strings.Count(text, "m.seed = ") {
			s.failf("%s has an unknown use of m.seed", file)
		}
	}
	const hashKeys = maps + "runtime_alg.go"
	s.replaceAll(hashKeys, "(bootstrapRand())", "(uint64(i+1) * 0x9e3779b97f4a7c15)")
	s.replaceAll(hashKeys, "= bootstrapRand()", "= uint64(i+1) * 0x9e3779b97f4a7c15")
}

// editAddresses hides the addresses of objects, which differ between runs. See
// _added/internal/runtime/maps/ember.go.
func (s *source) editAddresses() {
	const maps, trie = "internal/runtime/maps/", "internal/sync/hashtriemap.go"
	for _, file := range s.containing("\nfunc runtime_mapassign_fast64ptr(", maps+"*.go") {
		s.prepend(file, "runtime_mapassign_fast64ptr(", "if EmberHooks != nil { k := key; emberAssigned(typ, unsafe.Pointer(&k)) }")
	}
	s.prepend(maps+"runtime.go", "runtime_mapassign(", "emberAssigned(typ, key)")
	s.prepend(maps+"map.go", "(m *Map) PutSlot(", "emberAssigned(typ, key)")
	s.replaceAll(maps+"table.go", "func (it *Iter) Init(", "func (it *Iter) emberInit(")
	s.prepend(maps+"table.go", "(it *Iter) Next(", "if it.dirIdx == emberOrdered { it.emberNext(); return }")

	s.replace(trie, "type HashTrieMap[", "seed     uintptr", "§; hashesAddress bool")
	s.replace(trie, "type entry[", "value    V", "§; serial uintptr")
	s.replace(trie, "func newEntryNode[", "value: value,", "§ serial: runtime.EmberSerial(),")
	s.prepend(trie, "(ht *HashTrieMap[K, V]) LoadOrStore(", "ht.emberStores(key)")
	s.prepend(trie, "(ht *HashTrieMap[K, V]) Swap(", "ht.emberStores(key)")
	s.prepend(trie, "(ht *HashTrieMap[K, V]) Range(", "if ht.emberOrders() { ht.emberRange(yield); return }")

	s.replace("fmt/print.go", "func (p *pp) fmtPointer(", "uintptr(value.UnsafePointer())",
		"runtime.EmberPrintedAddress(value.UnsafePointer())")
}

// editStatistics replaces the figures of the collector and the scheduler, which servers export.
func (s *source) editStatistics() {
	s.prepend("runtime/mstats.go", "ReadMemStats(",
		"EmberReadsStatistics(); if EmberSimulated() && !emberRealStatistics { *m = emberMemStats(); return }")
	s.prepend("runtime/metrics/sample.go", "Read(", "runtime.EmberReadsStatistics()")
	s.prepend("runtime/mstats.go", "readGCStats(", "if EmberSimulated() { *pauses = append((*pauses)[:0], 0, 0, 0); return }")
	s.replace("runtime/metrics.go", "func readMetricsLocked(", "data.compute(&agg, &sample.value)",
		"§; if EmberSimulated() && !emberRealStatistics { emberReplaceMetric(sample) }")
	s.prepend("runtime/mprof.go", "ThreadCreateProfile(", "if EmberSimulated() { return emberabi.CPUs, len(p) >= emberabi.CPUs }")
	s.prepend("runtime/debug.go", "NumGoroutine(", "if EmberSimulated() { return emberOf(getg()).goroutines }")
}

// editProfiling refuses CPU profiles and execution traces. Their readers wait for the real runtime,
// so the step would never end.
func (s *source) editProfiling() {
	refuse := ifSimulated(`runtime.EmberCall(emberabi.Unsupported, "profiling"); return fmt.Errorf("profiling is not simulated")`)
	s.prepend("runtime/pprof/pprof.go", "StartCPUProfile(", refuse)
	s.prepend("runtime/trace/subscribe.go", "(t *traceMultiplexer) subscribeTraceStartWriter(", refuse)
	s.prepend("runtime/trace/subscribe.go", "(t *traceMultiplexer) subscribeFlightRecorder(", refuse)
}

// editSystemCalls sends system calls to the simulated kernel. golang.org/x/sys/unix jumps to the
// same functions.
func (s *source) editSystemCalls() {
	const linux = "syscall/syscall_linux.go"
	call := func(rest string) string {
		return ifSimulated("r, e := runtime.EmberSyscall(trap, a1, a2, a3, " + rest + "); return emberResults(r, e, a2, a3)")
	}
	s.prepend(linux, "Syscall(", call("0, 0, 0"))
	s.prepend(linux, "Syscall6(", call("a4, a5, a6"))
	s.prepend(linux, "RawSyscall6(", call("a4, a5, a6"))
	for _, architecture := range []string{"amd64", "arm64"} {
		s.replaceAll("syscall/zsyscall_linux_"+architecture+".go", "rawSyscallNoError(", "emberSyscallNoError(")
	}
	s.replaceAll("syscall/syscall_linux_amd64.go", "errno := gettimeofday(", "errno := emberGettimeofday(")
	s.prepend("internal/syscall/unix/fcntl_unix.go", "Fcntl(", ifSimulated(
		"r, _, e := syscall.Syscall(syscall.SYS_FCNTL, uintptr(fd), uintptr(cmd), uintptr(arg)); "+
			"if e != 0 { return -1, e }; return int(r), nil"))
	for _, request := range []string{"Open(", "Close(", "Unblock(", "Reset(", "Wait(", "SetDeadline("} {
		s.replace("internal/poll/fd_poll_runtime.go", "type pollDesc struct", "runtime_poll"+request, "emberPoll"+request)
	}

	// These would leave the simulation.
	s.prepend("syscall/exec_unix.go", "forkExec(",
		ifSimulated(`runtime.EmberCall(emberabi.Unsupported, "child process"); return 0, ENOSYS`))
	s.prepend(linux, "AllThreadsSyscall(", ifSimulated("return RawSyscall(trap, a1, a2, a3)"))
	s.prepend(linux, "AllThreadsSyscall6(", ifSimulated("return RawSyscall6(trap, a1, a2, a3, a4, a5, a6)"))
	s.prepend("runtime/cgocall.go", "cgocall(", `if EmberSimulated() { emberCgo() }`)
	s.prepend("runtime/coro.go", "coroswitch(",
		`if EmberSimulated() && emberOf(c.gp.ptr()) != emberOf(getg()) { EmberCall(emberabi.Unsupported, "outside iterator") }`)
	s.prepend("context/context.go", "AfterFunc(", ifSimulated("f = emberOnlySimulated(f)"))
}

// unixFlags is the flag of go build for the three functions with which golang.org/x/sys/unix enters
// the real kernel by itself. The go command overlays no file of the module cache, so macros rename
// their assembly, and _added/syscall/ember.go defines the original names.
const unixFlags = "-asmflags=golang.org/x/sys/unix=" +
	"-D=·SyscallNoError=·unused1 -D=·RawSyscallNoError=·unused2 -D=·gettimeofday=·unused3"

// editNames resolves the names of hosts without DNS. Hosts that share the address space also bypass
// the resolver's global state.
func (s *source) editNames() {
	const lookup = "net/lookup_unix.go"
	s.replace("net/lookup.go", "func (r *Resolver) lookupIPAddr(", "trace, _ :=", ifShared("return emberLookupIP(ctx, host)")+"; §")
	s.prepend(lookup, "(r *Resolver) lookupIP(", ifSimulated("return emberLookupIP(ctx, host)"))
	s.prepend(lookup, "(r *Resolver) lookupHost(", ifSimulated(`return emberLookup(ctx, host)`))
	s.prepend(lookup, "(r *Resolver) lookupAddr(", ifSimulated(`return emberReverse(addr)`))
	s.prepend(lookup, "(r *Resolver) lookupCNAME(",
		ifSimulated(`_, err := emberLookup(ctx, name); return absDomainName(name), err`))
	s.prepend("net/dnsclient_unix.go", "(r *Resolver) lookup(",
		ifSimulated(`return dnsmessage.Parser{}, "", newDNSError(errNoSuchHost, name, "")`))
	s.prepend("net/conf.go", "(c *conf) mustUseGoResolver(", ifSimulated("return true"))
	// These cache what the real machine supports, if the test's setup is the first to ask.
	s.prepend("net/ipsock.go", "supportsIPv4(", ifSimulated("return true"))
	s.prepend("net/ipsock.go", "supportsIPv6(", ifSimulated("return true"))
	s.prepend("net/ipsock.go", "supportsIPv4map(", ifSimulated("return true"))
	s.prepend("net/net.go", "listenerBacklog(", ifSimulated("return 4096"))
	s.prepend("net/interface_linux.go", "interfaceTable(", ifSimulated("return emberInterfaces(ifindex), nil"))
	s.prepend("net/interface_linux.go", "interfaceAddrTable(", ifSimulated("return emberAddresses(ifi), nil"))
}
