package overlay

import (
	"regexp"
	"strings"
)

// ifShared is ifSimulated for a goroutine that is not in a child.
func ifShared(body string) string { return "if runtime.EmberShared() { " + body + " }" }

// editProcessState gives each process its own environment, signals and exit, even if it shares
// its address space.
func (s *source) editProcessState() {
	const env, signal = "syscall/env_unix.go", "os/signal/signal.go"
	s.prepend(env, "Getenv(", ifShared(`value, found = runtime.EmberCall(emberabi.Getenv, key).(string); return`))
	s.prepend(env, "Setenv(", ifShared(`err, _ := runtime.EmberCall(emberabi.Setenv, [2]string{key, value}).(error); return err`))
	s.prepend(env, "Unsetenv(", ifShared(`runtime.EmberCall(emberabi.Unsetenv, key); return nil`))
	s.prepend(env, "Clearenv(", ifShared(`runtime.EmberCall(emberabi.Clearenv, nil); return`))
	s.prepend(env, "Environ(", ifShared(`return runtime.EmberCall(emberabi.Environ, nil).([]string)`))
	s.prepend(signal, "Notify(", ifShared(`runtime.EmberCall(emberabi.Notify, [2]any{c, sig}); return`))
	s.prepend(signal, "Stop(", ifShared(`runtime.EmberCall(emberabi.StopNotify, c); return`))
	s.prepend(signal, "Ignore(", ifShared(`runtime.EmberCall(emberabi.IgnoreSignals, sig); return`))
	s.prepend(signal, "Reset(", ifShared(`runtime.EmberCall(emberabi.ResetSignals, sig); return`))
	s.prepend(signal, "Ignored(", ifShared(`return runtime.EmberCall(emberabi.SignalIgnored, sig).(bool)`))
	// Only in a child does a call of Exit(0) during a test belong to that test, and panic.
	const exit = "runtime.EmberCall(emberabi.Exit, code)"
	s.prepend("os/proc.go", "Exit(", ifShared(exit))
	s.replace("os/proc.go", "\nfunc Exit(", "runtime_beforeExit(code)", ifSimulated(exit)+"; §")
	s.prepend("runtime/runtime.go", "syscall_Exit(", `if EmberSimulated() { EmberCall(emberabi.Exit, code) }`)
}

// editTesting keeps simulated code from passing a test that should fail, or acting after its run.
func (s *source) editTesting() {
	const testing = "testing/testing.go"
	s.replace(testing, "\ntype common struct", "{", "{ simulated bool;")
	s.prepend(testing, "tRunner(", "t.simulated = runtime.EmberSimulated()")
	// The cleanups of a test that began outside the simulation would run outside, on real files.
	const fromOutside = "if runtime.EmberSimulated() && !c.simulated "
	s.prepend(testing, "(c *common) Cleanup(", fromOutside+"{ runtime.EmberCall(emberabi.Cleanup, f); return }")
	s.prepend(testing, "(c *common) SkipNow(", fromOutside+`{ runtime.EmberCall(emberabi.Unsupported, "t.Skip") }`)
	// A host has its own flag.CommandLine, but the test's flags were parsed.
	for _, function := range []string{"Short", "Verbose"} {
		s.replace(testing, "\nfunc "+function+"(", "!flag.Parsed()", "§ && !runtime.EmberShared()")
	}
	s.prepend("internal/testlog/log.go", "Logger(", "if runtime.EmberShared() { return nil }")

	// See _added/testing/ember.go. The kernel collects the coverage of a selected test.
	s.replace(testing, "\nfunc (m *M) Run(", `if *matchList != ""`, "m.emberSelect(); defer emberEndTests(); §")
	s.replace(testing, "\nfunc (t *T) Run(", "!ok || shouldFailFast()", "§ || emberOmits(testName)")
	s.replace(testing, "\nfunc (t *T) Parallel(", "running.Delete(t.name)", "§; t.emberReport(emberabi.PauseTest)")
	s.replace(testing, "\nfunc (t *T) Parallel(", "t.tstate.waitParallel()", "§; t.emberReport(emberabi.ResumeTest)")
	s.prepend(testing, "(t *T) report(", "if !t.isSynctest { t.emberReport(emberabi.EndTest) }")
	const fuzz = "testing/fuzz.go"
	s.replace(fuzz, "\nfunc runFuzzTests(", "if !matched", "§ || emberOmits(testName)")
	s.replace(fuzz, "\nfunc (f *F) Fuzz(", "fullName(nil, name); ok", "§ && !emberOmits(name)")
	s.prepend(fuzz, "(f *F) report(", "f.emberReport(emberabi.EndTest)")
	s.prepend(testing, "(c *common) Fail(", "c.emberReport(emberabi.FailTest)")
	s.prepend(testing, "(o *outputWriter) writeLine(", "o.c.emberLog(b)")
	s.replace(testing, "\nfunc (m *M) writeProfiles(", `if CoverMode() != ""`, "§ && !emberSelected")
	s.prepend("testing/allocs.go", "AllocsPerRun(", `emberRefuse("testing.AllocsPerRun")`)
	s.prepend("testing/benchmark.go", "Benchmark(", `emberRefuse("testing.Benchmark")`)

	// The servers of net/http recover from a handler's panic, and only log it. A handler that has
	// replied with an error may panic on purpose, to close the connection.
	report := func(value, hasRefused string) string {
		isBug := "_, isFault := " + value + ".(runtime.Error); isFault || !(" + hasRefused + ")"
		return ifSimulated("if " + isBug + " { runtime.EmberCall(emberabi.HandlerPanic, " + value + ") }")
	}
	const http1, http2 = `c.server.logf("http: panic serving`, `sc.logf("http2: panic serving`
	s.replaceAll("net/http/server.go", http1, report("err", "inFlightResponse != nil && inFlightResponse.status >= 400")+"; §")
	s.replaceAll("net/http/internal/http2/server.go", http2, report("e", "rw.rws.status >= 400")+"; §")
}

// editChild lets a whole program run in the simulation. See _added/runtime/ember_child.go.
func (s *source) editChild() {
	const proc, main = "runtime/proc.go", "\nfunc main() {"
	s.replace(proc, main, "last := lastmoduledatap", "if emberChild != nil { needUnlock = false; emberJoin() }; §")
	s.replace(proc, "\n\tneedUnlock = false\n", "unlockOSThread()", "if emberChild == nil { § }")
	s.replace(proc, main, "fn := main_main", "fn := emberMain(main_main)")
	s.replace(proc, main, "\n\tfn()", `§; if emberChild != nil { EmberCall(emberabi.Exit, 0) }`)

	for _, verb := range []string{"Enable", "Disable", "Ignore"} {
		s.prepend("runtime/signal_unix.go", "sig"+strings.ToLower(verb)+"(",
			"if EmberSimulated() { EmberCall(emberabi."+verb+"Signal, int(sig)); return }")
	}
	s.prepend("runtime/sigqueue.go", "signal_recv(", `if EmberSimulated() { return uint32(EmberCall(emberabi.AwaitSignal, nil).(int)) }`)
	s.prepend("runtime/sigqueue.go", "signalWaitUntilIdle(", "if EmberSimulated() { return }")
}

// editCoverage makes a child write its counters when the kernel ends it, and a test count them.
func (s *source) editCoverage() {
	const cfile = "internal/coverage/cfile/"
	s.replace(cfile+"hooks.go", "func InitHook(", "if istest", "§ || runtime.EmberChild()")
	s.replace(cfile+"emit.go", "func emitMetaData(", `os.Getenv("GOCOVERDIR")`, "runtime.EmberCoverageDirectory(§)")
	// A test ignores the counters of other programs, unless package goroutines has marked them.
	s.replace(cfile+"testsupport.go", "func ProcessCoverTestDir(", "if !strings.Contains(p.MetaFile, hashstring)",
		`if _, unmarked := os.Stat(filepath.Join(dir, "`+CoverageMark+`"+filepath.Base(p.MetaFile))); `+
			"unmarked != nil && !strings.Contains(p.MetaFile, hashstring)")
	// It also reports only the packages that it imports. Nil selects all that have counters.
	s.replace(cfile+"testsupport.go", "func ProcessCoverTestDir(", "if err := ts.processPod(",
		"if !strings.Contains(p.MetaFile, hashstring) { selpkgs = nil }; §")
}

// CoverageMark, followed by the name of a program's coverage meta-data file, names an empty file
// that makes a test count that program.
const CoverageMark = "simulated-"

var buildConstraint = regexp.MustCompile(`(?m)^//go:build .*`)

// editUsers makes package os/user read /etc/passwd itself, as the tag osusergo does, instead of
// calling C.
func (s *source) editUsers() {
	for _, file := range s.containing("osusergo", "os/user/*.go") {
		s.files[file] = buildConstraint.ReplaceAllStringFunc(s.read(file), func(line string) string {
			return strings.ReplaceAll(line, "osusergo", "linux")
		})
	}
}
