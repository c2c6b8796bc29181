package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// replicas manages three replica processes on this machine.
type replicas struct {
	t         *testing.T
	program   string
	directory string
	addresses []string
	running   []*exec.Cmd
}

// start starts a replica on its existing directory.
func (r *replicas) start(i int) {
	r.running[i] = exec.Command(r.program, "replica", r.addresses[i], "--dir", filepath.Join(r.directory, r.addresses[i]))
	r.running[i].Stderr = r.t.Output()
	if err := r.running[i].Start(); err != nil {
		r.t.Fatal(err)
	}
}

// kill sends SIGKILL to a replica.
func (r *replicas) kill(i int) {
	if err := r.running[i].Process.Kill(); err != nil {
		r.t.Error(err)
	}
	_ = r.running[i].Wait() // it reports the kill
}

// ask runs a client and returns its output.
func (r *replicas) ask(words ...string) string {
	output, err := exec.Command(r.program, append(words, r.addresses...)...).CombinedOutput()
	if err != nil {
		r.t.Errorf("%s: %v\n%s", words, err, output)
	}
	return strings.TrimSpace(string(output))
}

// addresses returns n loopback addresses that no other test uses. A port allocated by the system
// would not do, because another process could take it before the replica binds it.
func addresses(n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprintf("127.%d.%d.%d:7000", 1+os.Getpid()>>8%254, os.Getpid()%256, 10+i))
	}
	return all
}

// TestReplicasRunForReal kills each of three replicas in turn. The other two must serve the last
// write, and the restarted replica must recover its state.
func TestReplicasRunForReal(t *testing.T) {
	r := &replicas{t: t, directory: t.TempDir(), addresses: addresses(3), running: make([]*exec.Cmd, 3)}
	r.program = filepath.Join(r.directory, "register")
	if output, err := exec.Command("go", "build", "-o", r.program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for i := range r.running {
		r.start(i)
		defer r.kill(i)
	}
	value := ""
	for i := range r.running {
		r.kill(i)
		if got := r.ask("read"); got != value {
			t.Errorf("without replica %d the register is %q, want %q", i, got, value)
		}
		value = string(rune('a' + i))
		r.ask("write", value)
		r.start(i)
	}
}
