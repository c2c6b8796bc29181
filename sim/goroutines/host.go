package goroutines

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/antithesis"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// A Host is a machine with its own address, disk and clocks. It runs either Package or Main. When
// the program exits, the host boots again after Options.RestartDelay.
type Host struct {
	// Name is the result of os.Hostname, and resolves to the host's address on all hosts. It
	// consists of letters, digits, '.', '-' and '_'.
	Name string
	// Aliases are further names that resolve to the host's address. One that several hosts have
	// resolves to all their addresses, whether they are up or not, in a new order at each lookup.
	Aliases []string

	// Package is a main package. Each boot is a new process of it, which has its own package
	// variables and runs its own initializers. It has one of three forms:
	//
	//	./cmd/server                 a directory, from that of the test. It may be in another module.
	//	go.etcd.io/etcd/server/v3    an import path, which "go get -tool" adds to the test's module
	//	example.com/server@v1.2.0    a version of a module, as for "go install"
	Package string
	// Upgrade, if not empty, is the next version of the program, in the form of Package. Each run
	// restarts the host with it once, one host after the other, amid the other faults. The host
	// runs it whenever its [sim.Host.Release] is odd.
	Upgrade string

	// Main is a function of the test that stands in for a program, such as one that embeds a
	// library. The program exits when Main returns or calls os.Exit.
	Main func()
	// Isolated makes each boot of Main a new process, as for Package. That process runs the
	// initializers of the test binary, and then Main. Main must therefore use no variable of the
	// test function; give it Args, Env and Files instead.
	//
	// Otherwise Main runs in the process of the test. That is faster, but all such hosts and their
	// boots share package variables, which survive a crash.
	//
	// Each such boot has its own os.Args, flags of basic types, default loggers,
	// http.DefaultTransport, http.DefaultServeMux and part of each sync.Pool. The race detector
	// reports hosts that share a variable without a lock, unless Main sets it before it first
	// blocks. The clock stands still between events, except during a large write.
	Isolated bool

	// InMemory marks a host that keeps its data in memory, such as a stand-in for a message broker.
	// A restart would lose what the real service keeps, so no drawn fault stops it, sends it
	// SIGTERM or strikes its disk. It is still paused, and has the faults of networks and clocks.
	InMemory bool
	// StandIn marks a host that is not under test. Reports leave out its goroutines, its output and
	// its use of files, and its 5xx replies are no trouble for Test.Strict.
	StandIn bool

	// Args is os.Args without its first element, which is Name.
	Args []string
	// Env is the environment of the process, as "key=value". It inherits nothing from the test.
	Env []string
	// Files has the content of the files with which the disk begins, by path. The working directory
	// is "/". Missing directories are created, and so is a path that ends with a slash.
	Files map[string]string
	// OrderedDirectories gives the host a file system with a journal, which many programs assume:
	// changes of directories become durable in order, at the latest with the next sync of any file.
	// By default each needs a sync of its own directory, which is all that POSIX promises.
	OrderedDirectories bool
	// MaxGoroutines and MaxDescriptors, if positive, find leaks: at the end of a run, the process
	// must come down to at most that many within Test.RecoveryTime. The standard streams do not
	// count, but idle connections do.
	MaxGoroutines, MaxDescriptors int
	// Options sets the address, the clocks and the disk. RestartDelay defaults to one second, and
	// DiskLatency and DiskJitter to one millisecond.
	Options sim.HostOptions

	postgres *postgresHost
	isAPI    bool
}

// sharesGlobals reports whether the host's first release runs in the process of the test.
func (h *Host) sharesGlobals() bool { return h.Main != nil && !h.Isolated }

func (h *Host) restartDelay() time.Duration { return cmp.Or(h.Options.RestartDelay, time.Second) }

// check also builds the host's packages, so that a mistake in one is reported before any run.
func (h *Host) check() error {
	switch {
	case h.postgres != nil:
		return h.checkPostgres()
	case h.Main == nil && h.Package == "":
		return errors.New("has no Main and no Package")
	case h.Main != nil && h.Package != "":
		return errors.New("has both a Main and a Package")
	case h.Main != nil && h.Isolated && kernel.Captures(h.Main):
		return errors.New("is isolated, but its Main uses variables of the function around it, which its process does not have. " +
			"Declare Main as a function of the package, and give it Args, Env or Files")
	case h.InMemory && h.Upgrade != "":
		return errors.New("is InMemory, but its Upgrade would restart it")
	case h.MaxGoroutines < 0 || h.MaxDescriptors < 0:
		return errors.New("has a negative limit")
	case slices.ContainsFunc(slices.Concat(h.Args, h.Env), func(text string) bool { return strings.Contains(text, "\x00") }):
		return errors.New("has a zero byte in Args or Env")
	}
	if err := checkFiles(h.Files); err != nil {
		return err
	}
	for _, pkg := range []string{h.Package, h.Upgrade} {
		if _, err := executable(pkg, false); err != nil {
			return fmt.Errorf("has no program: %w", err)
		}
	}
	return nil
}

// checkFiles returns an error unless each path has one meaning.
func checkFiles(files map[string]string) error {
	regular := map[string]bool{}
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		clean, isDirectory := path.Join("/", name), strings.HasSuffix(name, "/")
		switch {
		case isDirectory && files[name] != "":
			return fmt.Errorf("has content for the directory %q in Files", name)
		case clean == "/" || regular[clean]:
			return fmt.Errorf("has the path %q in Files, which exists already", name)
		}
		regular[clean] = !isDirectory
	}
	for _, name := range names {
		for parent := path.Dir(path.Join("/", name)); parent != "/"; parent = path.Dir(parent) {
			if regular[parent] {
				return fmt.Errorf("has the path %q in Files, although %s is no directory", name, parent)
			}
		}
	}
	return nil
}

// program returns what the host runs at its next boot. If that cannot be built, the run fails.
func (h *Host) program(machine *sim.Host) kernel.Program {
	program := kernel.Program{Main: h.Main, Args: h.Args, Env: h.Env, Files: h.Files, OrderedDirectories: h.OrderedDirectories}
	program.HidesAccesses = h.StandIn
	if machine.Release() != 0 {
		program.Env = append(slices.Clip(program.Env), fmt.Sprint("SIM_RELEASE=", machine.Release()))
	}
	pkg := h.Package
	if h.Upgrade != "" && machine.Release()%2 == 1 {
		program.Main, pkg = nil, h.Upgrade
	}
	var err error
	if program.Executable, err = executable(pkg, h.Isolated); err != nil {
		machine.World().Fail(kernel.Unsupported, "build", err.Error())
		return kernel.Program{Main: func() {}}
	}
	if program.Executable != "" && usesAntithesis(&program) {
		program.Env = antithesis.WithOutput(program.Env)
	}
	return program
}
