package realnodetest

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// A killed rebalance leaves migrations running. A second one finds them and cancels them on SIGINT,
// and a third one finishes the work.
func TestRebalanceResumes(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartSteadyCluster(t, 3)
	last := servertest.Dial(t, nodes[2].Address())
	for i := range 200 {
		// keys of other nodes get MOVED
		last.Call("SET", fmt.Sprint("key:", i), strings.Repeat("x", 20_000))
	}
	subcommandOutput(t, "drain", nodes[2].Address())
	source := servertest.Dial(t, nodes[0].Address())
	limit := func(bandwidth string) {
		source.Expect("OK", "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", bandwidth)
		servertest.Dial(t, nodes[1].Address()).Expect("OK", "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", bandwidth)
	}
	limit("10kb")
	first, _ := startRebalance(t, nodes[0], "slots to move.")
	servertest.Await(t, "a migration is running", func() bool {
		return strings.Contains(source.Call("CLUSTER", "GETSLOTMIGRATIONS"), "state snapshotting")
	})
	_ = first.Process.Kill()
	_ = first.Wait() // it was killed

	second, lines := startRebalance(t, nodes[0], "slots already migrating.")
	_ = second.Process.Signal(syscall.SIGINT)
	for lines.Scan() {
	}
	err := second.Wait()
	if output := second.Stderr.(*bytes.Buffer).String(); err == nil || output != "embernode: interrupted; 0 slots were moved; run the command again to resume\n" {
		t.Errorf("after Ctrl-C: %v\n%s", err, output)
	}
	if jobs := source.Call("CLUSTER", "GETSLOTMIGRATIONS"); !strings.Contains(jobs, "state cancelled") {
		t.Errorf("after Ctrl-C: %s", jobs)
	}
	limit("0")
	if output := subcommandOutput(t, "rebalance", "-p", fmt.Sprint(nodes[0].Port)); !strings.Contains(output, "Moved 5461 slots") {
		t.Errorf("the third one: %s", output)
	}
}

// startRebalance starts `embernode rebalance` and waits for a line that contains until.
func startRebalance(t *testing.T, p *nodetest.Process, until string) (*exec.Cmd, *bufio.Scanner) {
	t.Helper()
	c := exec.CommandContext(t.Context(), os.Args[0], "rebalance", "-p", fmt.Sprint(p.Port))
	c.Env, c.Stderr = append(os.Environ(), nodetest.AsCommand+"=1"), &bytes.Buffer{}
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if strings.Contains(lines.Text(), until) {
			return c, lines
		}
	}
	t.Fatalf("rebalance exited without printing %q: %v", until, c.Wait())
	return nil, nil
}
