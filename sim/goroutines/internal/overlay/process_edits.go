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
	s.prepend(env, "Getenv(", ifShared(`value, found = runtime.EmberCall("getenv", key).(string); return`))
	s.prepend(env, "Setenv(", ifShared(`err, _ := runtime.EmberCall("setenv", [2]string{key, value}).(error); return err`))
	s.prepend(env, "Unsetenv(", ifShared(`runtime.EmberCall("unsetenv", key); return nil`))
	s.prepend(env, "Clearenv(", ifShared(`runtime.EmberCall("clearenv", nil); return`))
	s.prepend(env, "Environ(", ifShared(`return runtime.EmberCall("environ", nil).([]string)`))
	s.prepend(signal, "Notify(", ifShared(`runtime.EmberCall("notify", [2]any{c, sig}); return`))
	s.prepend(signal, "Stop(", ifShared(`runtime.EmberCall("stop", c); return`))
	s.prepend(signal, "Ignore(", ifShared(`runtime.EmberCall("ignore", sig); return`))
	s.prepend(signal, "Reset(", ifShared(`runtime.EmberCall("reset", sig); return`))
	s.prepend(signal, "Ignored(", ifShared(`return runtime.EmberCall("ignored", sig).(bool)`))
	s.prepend("os/proc.go", "Exit(", ifSimulated(`runtime.EmberCall("exit", code)`))
	s.prepend("runtime/runtime.go", "syscall_Exit(", `if EmberSimulated() { EmberCall("exit", code) }`)
}

// editChild lets a whole program run in the simulation. See _added/runtime/ember_child.go.
func (s *source) editChild() {
	const proc, main = "runtime/proc.go", "\nfunc main() {"
	s.replace(proc, main, "last := lastmoduledatap", "if emberChild != nil { needUnlock = false; emberJoin() }; §")
	s.replace(proc, "\n\tneedUnlock = false\n", "unlockOSThread()", "if emberChild == nil { § }")
	s.replace(proc, main, "fn := main_main", "fn := emberMain(main_main)")
	s.replace(proc, main, "\n\tfn()", `§; if emberChild != nil { EmberCall("exit", 0) }`)

	for _, verb := range []string{"enable", "disable", "ignore"} {
		s.prepend("runtime/signal_unix.go", "sig"+verb+"(", `if EmberSimulated() { EmberCall("`+verb+` signal", int(sig)); return }`)
	}
	s.prepend("runtime/sigqueue.go", "signal_recv(", `if EmberSimulated() { return uint32(EmberCall("await signal", nil).(int)) }`)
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
