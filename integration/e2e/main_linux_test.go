//go:build external

package e2e

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
)

const (
	// nodeProgram names the embernode binary. It is set only inside the namespaces.
	nodeProgram = "EMBER_E2E_NODE"
	// earlierProgram names the embernode binary of the commit given with -from. If it is not set,
	// TestMain builds that commit.
	earlierProgram = "EMBER_E2E_EARLIER_NODE"
	// givenProgram names an embernode binary to test. If it is not set, TestMain builds one.
	givenProgram = "EMBER_E2E_BINARY"
)

var (
	rounds   = flag.Int("rounds", 1, "how often each fault happens")
	from     = flag.String("from", "", "the earlier `commit` from which the tests upgrade")
	rewrite  = flag.Bool("rewrite", false, "write the data directories of the commit given with -from")
	logBytes = flag.Int("log-bytes", 3000, "how much of each node's log a failed test prints")
)

// networkError says why the test network cannot be created. Tests that need it are then skipped.
var networkError error

// TestMain builds embernode and runs the tests in new namespaces. When the first process of the PID
// namespace exits, the kernel kills all the others.
func TestMain(m *testing.M) {
	flag.Parse()
	redis.SetLogger(discardLogger{})
	if os.Getenv(nodeProgram) != "" {
		networkError = prepareNetwork()
		if networkError == nil {
			// /run is now in memory. A slow fsync would be a fault that no test expects.
			networkError = os.Setenv("TMPDIR", "/run")
		}
		os.Exit(m.Run())
	}
	status, err := buildAndRun()
	if err != nil {
		networkError = err
		status = m.Run()
	}
	os.Exit(status)
}

// buildAndRun builds embernode and returns the exit status of the tests. An error means that they
// cannot run on this host.
func buildAndRun() (status int, err error) {
	dir, err := os.MkdirTemp("", "ember-e2e-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	binary := os.Getenv(givenProgram)
	if binary == "" {
		binary = filepath.Join(dir, "embernode")
		build := exec.Command("go", "build", "-C", "../../cmd/embernode", "-pgo=off", "-o", binary)
		build.Env = append(os.Environ(), "CGO_ENABLED=0") // a pod has no libraries
		if output, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build embernode: %v\n%s", err, output)
			return 1, nil
		}
	}
	if *from != "" && os.Getenv(earlierProgram) == "" {
		if err := buildEarlier(dir, *from); err != nil {
			fmt.Fprintf(os.Stderr, "build embernode of %s: %v\n", *from, err)
			return 1, nil
		}
	}
	return runInNamespaces(dir, binary)
}

// buildEarlier builds embernode from the repository's history, and sets earlierProgram.
func buildEarlier(dir, commit string) error {
	if err := runWithInput("", "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("this clone lacks the commit; if it is shallow, run git fetch --unshallow: %w", err)
	}
	archive, binary := filepath.Join(dir, "earlier.tar"), filepath.Join(dir, "embernode-earlier")
	source := filepath.Join(dir, commit)
	// Without inlining, the build takes little more than half the time.
	const quickly = "-gcflags=github.com/ember-cluster/ember/...=-dwarf=false -l"
	for _, args := range [][]string{
		{"git", "-C", "../..", "archive", "--prefix=" + commit + "/", "-o", archive, commit},
		{"tar", "-C", dir, "-xf", archive},
		// With -trimpath the build cache applies although the directory is new.
		{"go", "-C", source, "build", "-pgo=off", "-trimpath", "-buildvcs=false", quickly, "-o", binary, "./cmd/embernode"},
	} {
		if err := runWithInput("", args[0], args[1:]...); err != nil {
			return err
		}
	}
	return os.Setenv(earlierProgram, binary)
}

// runInNamespaces runs the test binary again in new namespaces, and returns its exit status.
func runInNamespaces(dir, binary string) (status int, err error) {
	runtime.LockOSThread() // Pdeathsig fires when this thread exits
	// Run more tests than there are cores, because they mostly wait for leases.
	inside := exec.Command(os.Args[0], slices.Concat([]string{"-test.parallel=6"}, os.Args[1:])...)
	inside.Env = append(os.Environ(), nodeProgram+"="+binary, "TMPDIR="+dir)
	inside.Stdout, inside.Stderr = os.Stdout, os.Stderr
	inside.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	err = inside.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// watchSources reads every directory of the module, so that a change to embernode invalidates the
// cached test result. The go command does not know that this package depends on it.
func watchSources(t *testing.T) {
	t.Helper()
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if entry.IsDir() && len(entry.Name()) > 2 && entry.Name()[0] == '.' {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
