//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The patched build must not test other code than the user has built.
func TestRebuildHasTheSameSource(t *testing.T) {
	directory := t.TempDir()
	binary, overlay := filepath.Join(directory, "plain.test"), filepath.Join(directory, "overlay.json")
	check(os.WriteFile(overlay, []byte("{}"), 0o600))

	// With -o, go test also keeps its binary.
	output, err := exec.Command("go", "test", "-vet=off", "-ldflags=-w", "-o", binary, "-overlay", overlay, "-run=^$").CombinedOutput()
	if err == nil || !strings.Contains(string(output), "-overlay does not reach the patched build") {
		t.Errorf("go test -overlay: %v\n%s", err, output)
	}

	list := exec.Command(binary, "-test.list=.")
	list.Dir, list.Env = "internal/overlay", append(os.Environ(), "SIM_BINARY=")
	if output, err = list.CombinedOutput(); err != nil || !strings.Contains(string(output), t.Name()) {
		t.Errorf("in the directory of another package, the binary has other tests: %v\n%s", err, output)
	}

	t.Run("an interrupt leaves no files", func(t *testing.T) {
		temporary := t.TempDir()
		sweep := exec.Command(binary, "-test.run=^TestSwept$", "-test.timeout=5m")
		sweep.Env = append(os.Environ(), "SIM_BINARY=", "SIM_FOR=5m", "TMPDIR="+temporary)
		check(sweep.Start())
		ended := make(chan error)
		go func() { ended <- sweep.Wait() }()
		for len(must(filepath.Glob(temporary+"/goroutines*/runs*"))) == 0 {
			select {
			case err := <-ended:
				t.Fatal("the sweep has ended by itself: ", err)
			case <-time.After(10 * time.Millisecond):
			}
		}
		check(sweep.Process.Signal(syscall.SIGTERM))
		<-ended
		if left := must(filepath.Glob(temporary + "/goroutines*")); len(left) > 0 {
			t.Errorf("%v is left", left)
		}
	})
}

// The directory of go test has no go.mod, and the pattern means other packages in that of the
// program.
func TestCoverageOfAProgramInAnotherDirectory(t *testing.T) {
	profile := filepath.Join(t.TempDir(), "profile")
	test := exec.Command("go", "test", "-vet=off", "-coverpkg=./...", "-coverprofile="+profile)
	test.Dir, test.Env = "testdata/covered", append(os.Environ(), "SIM_BINARY=", "SIM_SEEDS=1")
	if output, err := test.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	lines := string(must(os.ReadFile(profile)))
	for _, file := range []string{"covered.go", "server/main.go"} {
		if !regexp.MustCompile(file + `:\S+ 1 1\n`).MatchString(lines) {
			t.Errorf("%s has not run:\n%s", file, lines)
		}
	}
}
