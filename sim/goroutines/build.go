package goroutines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
)

// slowBuild is how long a build may take before the user is told why.
const slowBuild = 5 * time.Second

// buildPatched builds the tests of this binary again, with the overlay.
func buildPatched(binary string, coverage []string) error {
	if err := checkSourceFlags(); err != nil {
		return err
	}
	args := slices.Concat([]string{"-c", "-vet=off", "-o", binary}, coverage, buildFlags(), []string{testedPackage()})
	toolchain, err := overlay.Own()
	if err != nil {
		return err
	}
	build := toolchain.Command("test", args...)
	note := func(line string) { fmt.Fprintln(os.Stderr, "goroutines:", line) }
	return toolchain.FirstAlone(buildFlags(), note, func() error { return runBuild(build, "the tests") })
}

func runBuild(build *exec.Cmd, subject string) error {
	notice := time.AfterFunc(slowBuild, func() {
		fmt.Fprintf(os.Stderr, "goroutines: building %s with a patched standard library. "+
			"The first build can take minutes, and later ones use the build cache.\n", subject)
	})
	defer notice.Stop()
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s with a patched standard library: %v\n%s", subject, err, output)
	}
	return nil
}

func buildInfo() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return &debug.BuildInfo{}
}

// buildFlags returns the flags with which this binary was built, as far as it can see them. It
// turns debug information off, which shortens the build, unless the user may want it. The
// patched binary passes its own flags on to the programs, so that they share its library.
func buildFlags() (flags []string) {
	for _, setting := range buildInfo().Settings {
		switch setting.Key {
		case "-race", "-tags", "-gcflags", "-ldflags", "-trimpath":
			flags = append(flags, setting.Key+"="+setting.Value)
		}
	}
	if !kernel.Available() && os.Getenv(binaryVariable) == "" && flagValue(flags, "-gcflags") == "" {
		flags = append(flags, "-gcflags=all=-dwarf=false")
	}
	return flags
}

// testedPackage returns the package of this binary. After go test -c, the working directory may be
// another package's.
func testedPackage() string {
	path := strings.TrimSuffix(buildInfo().Path, ".test")
	if path == "" || path == "command-line-arguments" { // go test was given files
		return "."
	}
	return path
}

// checkSourceFlags returns an error if go test has replaced source files through a flag that the
// patched build would not get, because the tests would then pass or fail for other code.
func checkSourceFlags() error {
	for _, name := range []string{"-overlay", "-modfile"} {
		value := flagValue(parentArguments(), name)
		if value != "" && value != flagValue(strings.Fields(os.Getenv("GOFLAGS")), name) {
			return fmt.Errorf("%s does not reach the patched build. Pass it in GOFLAGS, with an absolute path", name)
		}
	}
	return nil
}

func parentFile(name string) string { return filepath.Join("/proc", fmt.Sprint(os.Getppid()), name) }

// parentArguments returns the command line of go test, which has the flags that a test binary does
// not record.
func parentArguments() []string {
	commandLine, _ := os.ReadFile(parentFile("cmdline")) // there may be no parent
	return strings.Split(string(commandLine), "\x00")
}

// flagValue returns the last value of a flag, or "".
func flagValue(args []string, flag string) (last string) {
	for i, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		if name != flag && name != "-"+flag {
			continue
		}
		if !hasValue && i+1 < len(args) {
			value = args[i+1]
		}
		last = value
	}
	return last
}
