package main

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
)

// subcommandSays runs a subcommand that must end well, and returns what it says.
func subcommandSays(t *testing.T, args ...string) string {
	t.Helper()
	var out, log bytes.Buffer
	if status := run(args, &out, &log); status != 0 || log.Len() > 0 {
		t.Fatalf("embernode %s: status %d\n%s%s", strings.Join(args, " "), status, out.String(), log.String())
	}
	return out.String()
}

// subcommandFails runs a subcommand that must not end well, and say why in one line.
func subcommandFails(t *testing.T, because string, args ...string) {
	t.Helper()
	var out, log bytes.Buffer
	if status := run(args, &out, &log); status != 1 {
		t.Errorf("embernode %s: status %d\n%s", strings.Join(args, " "), status, out.String())
	}
	oneLine(t, log.String(), because)
}

func TestDrainAndRebalance(t *testing.T) {
	nodes := startCluster(t, 3)
	t.Setenv("REDISCLI_AUTH", "secret")
	clients := make([]*servertest.Client, len(nodes))
	for i, p := range nodes {
		clients[i] = servertest.Dial(t, p.address())
		clients[i].Expect("OK", "CONFIG", "SET", "requirepass", "secret")
		clients[i].Expect("OK", "SET", keyOf(t, i, 3), fmt.Sprint(i))
	}
	port := fmt.Sprint(nodes[0].port)
	plan := subcommandSays(t, "drain", nodes[1].address(), "--dry-run")
	if !strings.HasPrefix(plan, "5461 slots are to move.\n") || strings.Contains(plan, "no slots any more") {
		t.Errorf("a dry run: %s", plan)
	}
	clients[1].Expect("1", "GET", keyOf(t, 1, 3))

	said := subcommandSays(t, "drain", nodeID(1).String()[:2], "--port", port, "--weight", nodes[2].address()+"=0")
	if !strings.Contains(said, "5461 slots have moved") || !strings.Contains(said, "del-node "+nodes[0].address()+" "+nodeID(1).String()) {
		t.Errorf("drain: %s", said)
	}
	clients[0].Expect("1", "GET", keyOf(t, 1, 3))
	clients[0].Expect("OK", "CLUSTER", "FORGET", nodeID(1).String())

	if said = subcommandSays(t, "rebalance", "-p", port); !strings.Contains(said, "2730 slots have moved") {
		t.Errorf("rebalance: %s", said)
	}
	if said = subcommandSays(t, "rebalance", "-p", port); said != "No slot has to move.\n" {
		t.Errorf("rebalance for the second time: %s", said)
	}
	subcommandFails(t, "nobody is left to take the slots", "drain", "a0", "a2", "-p", port)
	subcommandFails(t, `there is no primary "a1"`, "drain", "a1", "-p", port)
	subcommandFails(t, "--weight: a0 must have 0, or a number", "rebalance", "--weight", "a0=-1", "-p", port)
	subcommandFails(t, "refuses the password: WRONGPASS", "rebalance", "-a", "wrong", "-p", port)
	subcommandFails(t, "cannot be reached: ", "rebalance", "-p", fmt.Sprint(servertest.FreePorts(t, 1)[0]))
}

// A rebalance that is killed leaves moves under way. The next one finds them, and cancels them when it is told to stop; the one after that does the rest.
func TestRebalanceGoesOn(t *testing.T) {
	nodes := startCluster(t, 3)
	last := servertest.Dial(t, nodes[2].address())
	for i := range 200 {
		last.Call("SET", fmt.Sprint("key:", i), strings.Repeat("x", 20_000)) // or it redirects
	}
	subcommandSays(t, "drain", nodes[2].address())
	source := servertest.Dial(t, nodes[0].address())
	limit := func(bandwidth string) {
		source.Expect("OK", "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", bandwidth)
		servertest.Dial(t, nodes[1].address()).Expect("OK", "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", bandwidth)
	}
	limit("10kb")
	first, _ := startRebalance(t, nodes[0], "slots are to move.")
	servertest.Await(t, "slots are on their way", func() bool {
		return strings.Contains(source.Call("CLUSTER", "GETSLOTMIGRATIONS"), "state snapshotting")
	})
	_ = first.Process.Kill()
	_ = first.Wait() // it was killed

	second, says := startRebalance(t, nodes[0], "slots are on their way already.")
	_ = second.Process.Signal(syscall.SIGINT)
	for says.Scan() {
	}
	err := second.Wait()
	if said := second.Stderr.(*bytes.Buffer).String(); err == nil || said != "embernode: interrupted; 0 slots have moved, and the same command goes on from there\n" {
		t.Errorf("after Ctrl-C: %v\n%s", err, said)
	}
	if jobs := source.Call("CLUSTER", "GETSLOTMIGRATIONS"); !strings.Contains(jobs, "state cancelled") {
		t.Errorf("after Ctrl-C: %s", jobs)
	}
	limit("0")
	if said := subcommandSays(t, "rebalance", "-p", fmt.Sprint(nodes[0].port)); !strings.Contains(said, "5461 slots have moved") {
		t.Errorf("the third one: %s", said)
	}
}

// startRebalance starts the command as a process and waits until it says something.
func startRebalance(t *testing.T, p *process, until string) (*exec.Cmd, *bufio.Scanner) {
	t.Helper()
	c := exec.CommandContext(t.Context(), os.Args[0], "rebalance", "-p", fmt.Sprint(p.port))
	c.Env, c.Stderr = append(os.Environ(), asCommand+"=1"), &bytes.Buffer{}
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
	t.Fatalf("it ends without saying %q: %v", until, c.Wait())
	return nil, nil
}
