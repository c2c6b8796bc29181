//go:build long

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
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
)

const (
	// nodeProgram is the embernode to test. That it is set says that the tests are in their namespaces.
	nodeProgram = "EMBER_E2E_NODE"
	// requireNamespaces makes it a failure that the host does not let a test have them.
	requireNamespaces = "EMBER_REQUIRE_NAMESPACES"
)

// rounds is how often each fault is tried.
var rounds = flag.Int("rounds", 1, "how often each fault happens")

// TestMain builds embernode, and runs the tests in namespaces of their own: with the first process in them all others end.
func TestMain(m *testing.M) {
	flag.Parse()
	redis.SetLogger(silence{})
	var status int
	var err error
	if os.Getenv(nodeProgram) == "" {
		status, err = buildAndRun()
	} else if err = prepareNetwork(); err == nil {
		status = m.Run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "not run, as this machine gives the nodes no network:", err)
		if os.Getenv(requireNamespaces) != "" {
			status = 1
		}
	}
	os.Exit(status)
}

// buildAndRun builds embernode and runs the tests. It returns their status, or why they cannot run here.
func buildAndRun() (status int, err error) {
	dir, err := os.MkdirTemp("", "ember-e2e-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "embernode")
	if output, err := exec.Command("go", "build", "-pgo=off", "-o", binary, "..").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build embernode: %v\n%s", err, output)
		return 1, nil
	}
	return runInNamespaces(dir, binary)
}

// runInNamespaces runs this program again, and returns its status.
func runInNamespaces(dir, binary string) (status int, err error) {
	runtime.LockOSThread() // what it starts ends with the thread
	// Tests wait for leases most of the time.
	inside := exec.Command(os.Args[0], append([]string{"-test.parallel=6"}, os.Args[1:]...)...)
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

// watchSources looks into all directories of the module. The go command repeats a result without a test, as long as nothing has changed that the test looked
// at, and of the sources of embernode it knows nothing.
func watchSources(t *testing.T) {
	t.Helper()
	err := filepath.WalkDir("../../..", func(path string, entry fs.DirEntry, err error) error {
		if entry.IsDir() && len(entry.Name()) > 2 && entry.Name()[0] == '.' {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
