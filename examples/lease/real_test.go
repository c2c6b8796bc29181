package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestLockOnRealSockets runs a server and two competing clients as real processes.
func TestLockOnRealSockets(t *testing.T) {
	program := filepath.Join(t.TempDir(), "lease")
	if output, err := exec.Command("go", "build", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	// Use a loopback address that no other test listens on.
	address := fmt.Sprintf("127.%d.%d.2", 1+os.Getpid()>>8%254, os.Getpid()%256)
	server := exec.Command(program, "lend", address)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := server.Process.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
		if err := server.Wait(); err != nil {
			t.Error(err)
		}
	}()
	for _, want := range []string{"locked", "another client has the lock"} {
		timeout := map[bool]string{true: "20s", false: "1s"}[want == "locked"]
		if output, err := exec.Command(program, "lock", address, "--patience", timeout).CombinedOutput(); err != nil || strings.TrimSpace(string(output)) != want {
			t.Errorf("%v, a client printed %q, want %q", err, output, want)
		}
	}
}
