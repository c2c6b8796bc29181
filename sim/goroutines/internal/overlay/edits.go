package overlay

import (
	"embed"
	"errors"
	"io/fs"
	"regexp"
	"strings"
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
	s.editPreemption()
	s.editSchedulingPoints()
	s.editLocks()
	s.editSharing()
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
}

// ifSimulated returns a statement that runs body only in a simulated goroutine.
func ifSimulated(body string) string { return "if runtime.EmberSimulated() { " + body + " }" }

// editScheduler runs the goroutines of a process one at a time.
func (s *source) editScheduler() {
	const proc, synctest = "runtime/proc.go", "runtime/synctest.go"
	s.replace("runtime/runtime2.go", "type g struct", "bubble  *synctestBubble", "§; ember emberGoroutine")
	s.replace(synctest, "type synctestBubble struct", "mu      mutex", "§; ember *emberProcess")
	for _, method := range []string{"changegstatus(", "incActive(", "decActive("} {
		s.prepend(synctest, "(bubble *synctestBubble) "+method, "if bubble.ember != nil { return }")
	}
	s.prepend(synctest, "(bubble *synctestBubble) raceaddr(", "if bubble.ember != nil { return unsafe.Pointer(&emberBlocked) }")
	s.replace(proc, "func ready(", "runqput(mp.p.ptr(), gp, next)", "if emberReady(gp) { releasem(mp); return }; §")
	s.replace(proc, "func newproc(", "pp := getg().m.p.ptr()", "if emberStart(newg) { return }; §")
	s.replace(proc, "func park_m(", "bubble := gp.bubble", "§; released := emberPark(gp)")
	s.replace(proc, "func park_m(", "if !ok {", "§ gp.ember.parked = false")
	s.replace(proc, "func park_m(", "\tschedule()", "if released != nil { released.runNext() }; §")
	s.replace(proc, "func goexit0(", "gdestroy(gp)", "p := emberOf(gp); §; if p != nil { p.goroutines--; p.runNext() }")
	s.prepend(proc, "Gosched(", "if EmberSimulated() { emberGosched(); return }")
	s.prepend(proc, "gopreempt_m(", "emberStopIfSpinning(gp)")
	s.prepend(proc, "wakeNetPoller(", "if emberOf(getg()) != nil { return }")
	// A goroutine that exits while it is locked to its thread never returns from gdestroy.
	s.prepend(proc, "LockOSThread(", "if EmberSimulated() { return }")
	s.prepend("runtime/sema.go", "poll_runtime_Semacquire(",
		"if EmberSimulated() { semacquire1(addr, false, semaBlockProfile, 0, waitReasonSyncMutexLock); return }")
	s.replace("runtime/panic.go", "func gopanic(", "preprintpanics(&p)",
		`if EmberSimulated() { runningPanicDefers.Add(-1); EmberCall("panic", p.arg) }; §`)

	// What depends on the machine or on the garbage collector.
	s.prepend("runtime/debug.go", "GOMAXPROCS(", "if emberWorker { return emberCPUs }")
	s.prepend("runtime/debug.go", "NumCPU(", "if emberWorker { return emberCPUs }")
	for range 2 { // GC yields once for each span that it sweeps
		s.replace("runtime/mgc.go", "\nfunc GC(", "\tGosched()", "\tmcall(gosched_m)")
	}
	s.prepend("runtime/mfinal.go", "SetFinalizer(", "if EmberSimulated() { return }")
	s.prepend("runtime/mcleanup.go", "AddCleanup[", "if EmberSimulated() { return Cleanup{} }")
	s.prepend("sync/pool.go", "(p *Pool) Put(", "if runtime.EmberWorker() { p.emberPut(x); return }")
	s.prepend("sync/pool.go", "(p *Pool) Get(", "if runtime.EmberWorker() { return p.emberGet() }")
	s.replace("sync/pool.go", "type Pool struct", "noCopy noCopy", "§; ember *emberPool")
	s.replace("runtime/time.go", "func (ts *timers) cleanHead(", "if gp.preemptStop", "§ && !emberWorker")

	// A select visits its channels in the order of their addresses, which depend on the collector.
	// It also starts their timers in that order, which decides between timers that expire together.
	s.replace("runtime/chan.go", "type hchan struct", "lock mutex", "§; serial uintptr")
	s.replace("runtime/chan.go", "\nfunc makechan(", "c.elemtype = elem", "§; c.serial = emberChannels.Add(1)")
	s.replace("runtime/select.go", "func (c *hchan) sortkey(", "uintptr(unsafe.Pointer(c))", "c.serial")
}

// editPreemption lets a goroutine yield before it takes a lock or writes an atomic value. The
// functions of sync/atomic are built into the compiler, so only its methods can be edited.
func (s *source) editPreemption() {
	s.prepend("sync/mutex.go", "(m *Mutex) Lock(", "runtime.EmberPreempt()")
	s.prepend("sync/rwmutex.go", "(rw *RWMutex) Lock(", "runtime.EmberPreempt()")
	s.prepend("sync/rwmutex.go", "(rw *RWMutex) RLock(", "runtime.EmberPreempt()")
	for _, receiver := range []string{"Bool", "Pointer[T]", "Int32", "Int64", "Uint32", "Uint64"} {
		methods := []string{"Store(", "Swap(", "CompareAndSwap("}
		if receiver != "Bool" && receiver != "Pointer[T]" {
			methods = append(methods, "Add(")
		}
		for _, method := range methods {
			s.prepend("sync/atomic/type.go", "(x *"+receiver+") "+method, "emberPreempt()")
		}
	}
	// The simulator may have filled a cache behind a sync.Once while it traced, and the number of
	// atomic writes in a sync.Map depends on the addresses in its keys. Neither may change the run.
	const hold = "runtime.EmberHold(1); defer runtime.EmberHold(-1)"
	s.prepend("sync/once.go", "(o *Once) doSlow(", hold)
	// The writes of package unique depend on the garbage collector.
	s.prepend("unique/canonmap.go", "(m *canonMap[T]) LoadOrStore(", hold)
	for _, method := range []string{"initSlow(", "LoadOrStore(", "Swap(", "CompareAndSwap(", "LoadAndDelete(", "CompareAndDelete("} {
		s.prepend("internal/sync/hashtriemap.go", "(ht *HashTrieMap[K, V]) "+method, hold)
	}
}

// editSchedulingPoints adds the scheduling points, except those at system calls. See
// _added/runtime/ember_points.go.
func (s *source) editSchedulingPoints() {
	for _, function := range []string{"chansend1(", "chanrecv1(", "chanrecv2(", "closechan(", "selectnbsend(", "selectnbrecv("} {
		s.prepend("runtime/chan.go", function, "EmberPoint()")
	}
	s.prepend("runtime/select.go", "selectgo(", "EmberPoint()")

	const point = "runtime.EmberPoint()"
	for _, edit := range []struct{ file, receiver, methods, statement string }{
		{"sync/mutex.go", "m *Mutex", "Lock TryLock", point},
		{"sync/mutex.go", "m *Mutex", "Unlock", "defer " + point},
		{"sync/rwmutex.go", "rw *RWMutex", "Lock RLock TryLock TryRLock", point},
		{"sync/rwmutex.go", "rw *RWMutex", "Unlock RUnlock", "defer " + point},
		{"sync/waitgroup.go", "wg *WaitGroup", "Add Done Wait Go", point},
		{"sync/cond.go", "c *Cond", "Wait Signal Broadcast", point},
		{"sync/once.go", "o *Once", "Do", point},
		{"sync/pool.go", "p *Pool", "Put", "defer " + point},
		{"sync/map.go", "m *Map", "Load Store Clear LoadOrStore LoadAndDelete Delete Swap CompareAndSwap CompareAndDelete Range", point},
		{"sync/atomic/value.go", "v *Value", "Load Store Swap CompareAndSwap", "emberPoint()"},
		{"sync/atomic/type.go", "x *Bool", "Load Store Swap CompareAndSwap", "emberPoint()"},
		{"sync/atomic/type.go", "x *Pointer[T]", "Load Store Swap CompareAndSwap", "emberPoint()"},
		{"sync/atomic/type.go", "x *Int32", "Load Store Swap CompareAndSwap Add", "emberPoint()"},
		{"sync/atomic/type.go", "x *Int64", "Load Store Swap CompareAndSwap Add", "emberPoint()"},
		{"sync/atomic/type.go", "x *Uint32", "Load Store Swap CompareAndSwap Add", "emberPoint()"},
		{"sync/atomic/type.go", "x *Uint64", "Load Store Swap CompareAndSwap Add", "emberPoint()"},
	} {
		for method := range strings.FieldsSeq(edit.methods) {
			s.prepend(edit.file, "("+edit.receiver+") "+method+"(", edit.statement)
		}
	}
}

// editLocks records who holds each lock. See _added/runtime/ember_goroutines.go.
func (s *source) editLocks() {
	const mutex, rwmutex = "sync/mutex.go", "sync/rwmutex.go"
	record := func(verb, lock, kind string) string {
		return "runtime.Ember" + verb + "(emberAddress(" + lock + "), runtime.Ember" + kind + ")"
	}
	s.replace(mutex, "func (m *Mutex) Lock(", "m.mu.Lock()", "§; "+record("Locked", "m", "Mutex"))
	s.replace(mutex, "func (m *Mutex) TryLock(", "return m.mu.TryLock()",
		"if !m.mu.TryLock() { return false }; "+record("Locked", "m", "Mutex")+"; return true")
	s.replace(mutex, "func (m *Mutex) Unlock(", "m.mu.Unlock()", record("Unlocked", "m", "Mutex")+"; §")

	s.replace(rwmutex, "func (rw *RWMutex) RLock(", "\n}", "; "+record("Locked", "rw", "Reader")+"§")
	s.replace(rwmutex, "func (rw *RWMutex) TryRLock(", "return true", record("Locked", "rw", "Reader")+"; §")
	s.replace(rwmutex, "func (rw *RWMutex) RUnlock(", "\n}", "; "+record("Unlocked", "rw", "Reader")+"§")
	s.replace(rwmutex, "func (rw *RWMutex) Lock(", "\n}", "; "+record("Locked", "rw", "Writer")+"§")
	s.replace(rwmutex, "func (rw *RWMutex) TryLock(", "return true", record("Locked", "rw", "Writer")+"; §")
}

// editSharing allows what a synctest bubble forbids: hosts share global variables, and with them
// channels, condition variables and wait groups.
func (s *source) editSharing() {
	s.replaceAll("runtime/chan.go", "c.bubble != nil && getg()", "!emberWorker && §")
	s.replaceAll("runtime/select.go", "getg().bubble != cas.c.bubble", "!emberWorker && §")
	s.replaceAll("runtime/sema.go", "s.g.bubble != nil && getg()", "!emberWorker && §")
	s.replace("sync/waitgroup.go", "func (wg *WaitGroup) Add(", "synctest.IsInBubble()", "§ && !runtime.EmberWorker()")
	// After the run, the end of t.Context stops the timers of the contexts that derive from it.
	s.replace("runtime/time.go", "\nfunc stopTimer(", "t.isFake", "§ && !emberWorker")
}

func (s *source) editClocks() {
	s.prepend("runtime/time.go", "time_runtimeNow(", "if emberWorker { return emberNow() }")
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
	s.replace("runtime/time.go", "func (t *timer) maybeAdd(", "cheaprand()", "emberRandn(emberTimers, 1<<31)")
	s.prepend("runtime/rand.go", "rand() uint64", "if EmberSimulated() { return getg().bubble.ember.draw(emberOthers) }")
	const linkname = "//go:linkname runtime_rand runtime."
	for _, file := range s.containing(linkname+"rand", "math/rand/*.go", "math/rand/v2/*.go", "hash/maphash/*.go") {
		s.replaceAll(file, linkname+"rand", linkname+"emberUserRand")
	}
	s.prepend("crypto/internal/sysrand/rand.go", "Read(", "if runtime.EmberFill(b) { return }")
	s.replace("os/tempfile.go", "func nextRandom(", "runtime_rand()", "runtime.EmberTemporaryName()")
}

// renamedPrefix begins the new names of the functions that linknamedCall matches.
const renamedPrefix = "emberReal"

var linknamedCall = regexp.MustCompile(`\b(nanotime|cheaprandn?)\(`)

// editLinknames gives virtual time and seeded numbers to libraries that link to the runtime's own
// functions. See _added/runtime/ember_random.go.
func (s *source) editLinknames() {
	for _, name := range []string{"nanotime(", "cheaprand"} {
		for _, file := range s.containing(name, "runtime/*.go") {
			s.files[file] = linknamedCall.ReplaceAllString(s.read(file), renamedPrefix+"$1(")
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
	// Go 1.27 moved the keys of the hash function to package maps.
	for _, file := range s.containing("func initAlgAES(", "runtime/alg.go", maps+"*.go") {
		s.replaceAll(file, "(bootstrapRand())", "(uint64(i+1) * 0x9e3779b97f4a7c15)")
		s.replaceAll(file, "= bootstrapRand()", "= uint64(i+1) * 0x9e3779b97f4a7c15")
	}
}

// editAddresses hides the addresses of objects, which differ between runs. See _added/internal/runtime/maps/ember.go.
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
	s.prepend("runtime/mstats.go", "ReadMemStats(", "if EmberSimulated() { *m = emberMemStats(); return }")
	s.prepend("runtime/mstats.go", "readGCStats(", "if EmberSimulated() { *pauses = append((*pauses)[:0], 0, 0, 0); return }")
	s.replace("runtime/metrics.go", "func readMetricsLocked(", "data.compute(&agg, &sample.value)",
		"§; if EmberSimulated() { emberReplaceMetric(sample) }")
	s.prepend("runtime/mprof.go", "ThreadCreateProfile(", "if EmberSimulated() { return emberCPUs, len(p) >= emberCPUs }")
	s.prepend("runtime/debug.go", "NumGoroutine(", "if EmberSimulated() { return emberOf(getg()).goroutines }")
}

// editProfiling refuses CPU profiles and execution traces. Their readers wait for the real runtime,
// so the step would never end.
func (s *source) editProfiling() {
	refuse := ifSimulated(`runtime.EmberCall("unsupported", "profiling"); return fmt.Errorf("profiling is not simulated")`)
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
	s.prepend("syscall/exec_unix.go", "forkExec(", ifSimulated(`runtime.EmberCall("unsupported", "child process"); return 0, ENOSYS`))
	s.prepend(linux, "AllThreadsSyscall(", ifSimulated("return RawSyscall(trap, a1, a2, a3)"))
	s.prepend(linux, "AllThreadsSyscall6(", ifSimulated("return RawSyscall6(trap, a1, a2, a3, a4, a5, a6)"))
	s.prepend("runtime/cgocall.go", "cgocall(", `if EmberSimulated() { emberCgo() }`)
	s.prepend("runtime/coro.go", "coroswitch(",
		`if EmberSimulated() && emberOf(c.gp.ptr()) != emberOf(getg()) { EmberCall("unsupported", "outside iterator") }`)
	s.prepend("context/context.go", "AfterFunc(", ifSimulated("f = emberOnlySimulated(f)"))
}

// unixFlags is the flag of go build for the three functions with which golang.org/x/sys/unix enters
// the real kernel by itself. The go command overlays no file of the module cache, so macros rename
// their assembly, and _added/syscall/ember.go defines the original names.
const unixFlags = "-asmflags=golang.org/x/sys/unix=" +
	"-D=·SyscallNoError=·unused1 -D=·RawSyscallNoError=·unused2 -D=·gettimeofday=·unused3"

// editTesting keeps simulated code from passing a test that should fail, or acting after its run.
func (s *source) editTesting() {
	const testing = "testing/testing.go"
	s.replace(testing, "\ntype common struct", "{", "{ simulated bool;")
	s.prepend(testing, "tRunner(", "t.simulated = runtime.EmberSimulated()")
	// The cleanups of a test that began outside the simulation run outside, on real files.
	s.prepend(testing, "(c *common) Cleanup(", "if runtime.EmberSimulated() && !c.simulated { return }")
	s.prepend(testing, "(c *common) SkipNow(", ifSimulated(`runtime.EmberCall("unsupported", "t.Skip")`))
	s.prepend("internal/testlog/log.go", "Logger(", ifSimulated("return nil"))

	// The servers of net/http recover from a handler's panic, and only log it. A handler that has
	// replied with an error may panic on purpose, to close the connection.
	report := func(value, hasRefused string) string {
		isBug := "_, isFault := " + value + ".(runtime.Error); isFault || !(" + hasRefused + ")"
		return ifSimulated("if " + isBug + ` { runtime.EmberCall("handler panic", ` + value + ") }")
	}
	const http1, http2 = `c.server.logf("http: panic serving`, `sc.logf("http2: panic serving`
	s.replaceAll("net/http/server.go", http1, report("err", "inFlightResponse != nil && inFlightResponse.status >= 400")+"; §")
	for _, file := range s.containing(http2, "net/http/*.go", "net/http/internal/http2/*.go") {
		s.replaceAll(file, http2, report("e", "rw.rws.status >= 400")+"; §")
	}
}

// editNames resolves the names of hosts without DNS, because the resolver's state is global.
func (s *source) editNames() {
	const lookup = "net/lookup_unix.go"
	s.replace("net/lookup.go", "func (r *Resolver) lookupIPAddr(", "trace, _ :=", ifSimulated("return emberLookupIP(host)")+"; §")
	s.prepend(lookup, "(r *Resolver) lookupHost(", ifSimulated(`return emberLookup("lookup", host)`))
	s.prepend(lookup, "(r *Resolver) lookupAddr(", ifSimulated(`return emberLookup("reverse", addr)`))
	s.prepend(lookup, "(r *Resolver) lookupCNAME(", ifSimulated(`_, err := emberLookup("lookup", name); return absDomainName(name), err`))
	s.prepend("net/dnsclient_unix.go", "(r *Resolver) lookup(",
		ifSimulated(`return dnsmessage.Parser{}, "", newDNSError(errNoSuchHost, name, "")`))
	s.prepend("net/conf.go", "(c *conf) mustUseGoResolver(", ifSimulated("return true"))
	// These cache what the real machine supports, if the test's setup is the first to ask.
	s.prepend("net/ipsock.go", "supportsIPv4(", ifSimulated("return true"))
	s.prepend("net/ipsock.go", "supportsIPv6(", ifSimulated(`return runtime.EmberCall("IPv6", nil) != nil`))
	s.prepend("net/ipsock.go", "supportsIPv4map(", ifSimulated("return supportsIPv6()"))
	s.prepend("net/net.go", "listenerBacklog(", ifSimulated("return 4096"))
	s.prepend("net/interface_linux.go", "interfaceTable(", ifSimulated("return emberInterfaces(ifindex), nil"))
	s.prepend("net/interface_linux.go", "interfaceAddrTable(", ifSimulated("return emberAddresses(ifi), nil"))
}
