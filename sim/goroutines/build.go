package goroutines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
)

// slowBuild is how long a build may take before the user is told why.
const slowBuild = 5 * time.Second

// buildPatched builds the tests of this binary again, with the overlay.
func buildPatched(binary string) error {
	if err := checkSourceFlags(); err != nil {
		return err
	}
	coverage, err := coverageFlags()
	if err != nil {
		return err
	}
	build, err := overlay.Command("test", slices.Concat([]string{"-c", "-vet=off", "-o", binary}, coverage, buildArguments())...)
	if err != nil {
		return err
	}
	notice := time.AfterFunc(slowBuild, func() {
		fmt.Fprintln(os.Stderr, "goroutines: building the tests with a patched standard library. "+
			"The first build takes about a minute, and later ones use the build cache.")
	})
	defer notice.Stop()
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building the tests with a patched standard library: %v\n%s", err, output)
	}
	return nil
}

// buildArguments returns the flags with which this binary was built, as far as it can see them, and
// then its package. After go test -c, the working directory may be another package's.
func buildArguments() (args []string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "-race", "-tags", "-gcflags", "-ldflags", "-trimpath":
			args = append(args, setting.Key+"="+setting.Value)
		}
	}
	path := strings.TrimSuffix(info.Path, ".test")
	if path == "" || path == "command-line-arguments" { // go test was given files
		path = "."
	}
	return append(args, path)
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

// coverageFlags returns the flags that make a build measure the same coverage as this binary.
func coverageFlags() ([]string, error) {
	mode := testing.CoverMode()
	if mode == "" {
		return nil, nil
	}
	flags := []string{"-covermode=" + mode}
	patterns := flagValue(parentArguments(), "-coverpkg")
	if patterns == "" {
		return flags, nil
	}
	// The patterns are relative to the directory of go test, and the build runs in the package's.
	list := exec.Command("go", append([]string{"list", "-e"}, strings.Split(patterns, ",")...)...)
	list.Dir, list.Stderr = parentFile("cwd"), os.Stderr
	packages, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages of -coverpkg: %w", err)
	}
	return append(flags, "-coverpkg="+strings.Join(strings.Fields(string(packages)), ",")), nil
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
