package goroutines

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
)

const coverageFlag = "-test.gocoverdir="

// coverageFlags returns the flags that make a build measure the same coverage as this binary.
func coverageFlags() ([]string, error) {
	mode := testing.CoverMode()
	if mode == "" {
		return nil, nil
	}
	flags := []string{"-covermode=" + mode}
	patterns := flagValue(parentArguments(), "-coverpkg")
	if patterns == "" {
		return append(flags, "-coverpkg="+testedPackage()), nil
	}
	// The patterns are relative to the directory of go test, and the build runs in the package's.
	// The go command would look for go.mod above the link, so it needs the directory's real path.
	directory, err := os.Readlink(parentFile("cwd"))
	if err != nil {
		return nil, fmt.Errorf("finding the directory of go test: %w", err)
	}
	list := exec.Command("go", append([]string{"list", "-e"}, strings.Split(patterns, ",")...)...)
	list.Dir, list.Stderr = directory, os.Stderr
	packages, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages of -coverpkg: %w", err)
	}
	return append(flags, "-coverpkg="+strings.Join(strings.Fields(string(packages)), ",")), nil
}

// coverageDirectory returns the directory in which this test binary looks for coverage counters, or
// "".
func coverageDirectory() string {
	return flagValue(startArguments, strings.TrimSuffix(coverageFlag, "="))
}

// markCounters makes a test binary count the coverage of all programs that have written to a
// directory.
func markCounters(directory string) error {
	entries, err := os.ReadDir(directory)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), "covmeta.") {
			err = cmp.Or(err, os.WriteFile(filepath.Join(directory, overlay.CoverageMark+entry.Name()), nil, 0o644))
		}
	}
	return err
}
