package tidy

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"testing"
)

// What `go test ./...` may compile. From an empty build cache it must take less than four minutes
// on two cores, and most of that is compiling. Measure it as CONTRIBUTING.md describes before you
// extend a list or raise the limit.
var (
	// quickPackages have tests without the tag long. Each is compiled again and linked.
	quickPackages = []string{
		".", "cmd/embernode/internal/cli", "core", "internal/longtest", "sim", "sim/scenarios", "storage",
		"storage/disk",
		// These have examples.
		"linearizability/checker", "member", "process", "sim/history", "sim/message", "sim/view",
	}
	// quickModules are the other modules that the code and those tests need. Those that embernode
	// needs are compiled twice, once with its profile.
	quickModules = []string{
		"github.com/alecthomas/kong",
		"github.com/anishathalye/porcupine",
		"github.com/beorn7/perks",
		"github.com/cespare/xxhash/v2",
		"github.com/cockroachdb/datadriven",
		"github.com/klauspost/cpuid/v2",
		"github.com/mitchellh/colorstring",
		"github.com/munnerz/goautoneg",
		"github.com/pmezard/go-difflib",
		"github.com/prometheus/client_golang",
		"github.com/prometheus/client_model",
		"github.com/prometheus/common",
		"github.com/prometheus/procfs",
		"github.com/rivo/uniseg",
		"github.com/schollz/progressbar/v3",
		"github.com/sigurn/crc16",
		"github.com/zeebo/xxh3",
		"go.etcd.io/raft/v3",
		"golang.org/x/sys",
		"golang.org/x/term",
		"google.golang.org/protobuf",
		"pgregory.net/rapid",
	}
)

// maxQuickTestBytes limits the total size of the test files without the tag long.
const maxQuickTestBytes = 760_000

func TestQuickSuiteStaysSmall(t *testing.T) {
	packages, modules, size := map[string]bool{}, map[string]bool{}, int64(0)
	for _, p := range listQuickSuite(t) {
		switch {
		case p.Module == nil || p.ForTest != "": // the standard library, or a package listed again
		case !p.Module.Main:
			modules[p.Module.Path] = true
		default:
			for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
				info, err := os.Stat(filepath.Join(p.Dir, name))
				if err != nil {
					t.Fatal(err)
				}
				size += info.Size()
				packages[path.Clean("."+p.ImportPath[len(p.Module.Path):])] = true
			}
		}
	}
	compareNames(t, "quickPackages", quickPackages, packages)
	compareNames(t, "quickModules", quickModules, modules)
	if size > maxQuickTestBytes {
		t.Errorf("the quick suite has %d bytes of tests, more than %d: give some files the tag long", size, maxQuickTestBytes)
	}
	t.Logf("%d bytes of tests", size)
}

func compareNames(t *testing.T, list string, want []string, got map[string]bool) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(got)) {
		if !slices.Contains(want, name) {
			t.Errorf("%s is not in %s: does a test file lack the line //go:build long?", name, list)
		}
	}
	for _, name := range want {
		if !got[name] {
			t.Errorf("%s is no longer in the quick suite: remove it from %s", name, list)
		}
	}
}

// listedPackage is a package as go list describes it.
type listedPackage struct {
	ImportPath, Dir, ForTest  string
	TestGoFiles, XTestGoFiles []string
	Module                    *struct {
		Path string
		Main bool
	}
}

// listQuickSuite returns the packages that `go test ./...` compiles on linux/amd64.
func listQuickSuite(t *testing.T) []listedPackage {
	// Loading the files makes the go command run this test again when one of them changes.
	if _, err := load(repository); err != nil {
		t.Fatal(err)
	}
	command := exec.Command("go", "list", "-deps", "-test", "-tags=", "-pgo=off",
		"-json=ImportPath,Dir,ForTest,TestGoFiles,XTestGoFiles,Module", "./...")
	command.Dir, command.Stderr = repository, os.Stderr
	command.Env = append(os.Environ(), "GOOS=linux", "GOARCH=amd64")
	output, err := command.Output()
	if err != nil {
		t.Fatal(err)
	}
	var all []listedPackage
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}
