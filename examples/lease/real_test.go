package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestTheLockIsLentForReal has one process lend the lock, and two want it.
func TestTheLockIsLentForReal(t *testing.T) {
	program := filepath.Join(t.TempDir(), "lease")
	if output, err := exec.Command("go", "build", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	// where no other test lends
	address := fmt.Sprintf("127.%d.%d.2", 1+os.Getpid()>>8%254, os.Getpid()%256)
	lender := exec.Command(program, "lend", address)
	if err := lender.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := lender.Process.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
		if err := lender.Wait(); err != nil {
			t.Error(err)
		}
	}()
	for _, want := range []string{"locked", "another client has the lock"} {
		patience := map[bool]string{true: "20s", false: "1s"}[want == "locked"]
		if output, err := exec.Command(program, "lock", address, "--patience", patience).CombinedOutput(); err != nil || strings.TrimSpace(string(output)) != want {
			t.Errorf("%v, a client says %q, want %q", err, output, want)
		}
	}
}
