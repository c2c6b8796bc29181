package realnodetest

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// dev is a running `embernode dev`.
type dev struct {
	t       *testing.T
	command *exec.Cmd
	out     *bufio.Scanner
	output  strings.Builder
}

func startDev(t *testing.T, args ...string) *dev {
	t.Helper()
	longtest.StartsPrograms(t)
	d := &dev{t: t, command: exec.Command(os.Args[0], append([]string{"dev"}, args...)...)}
	d.command.Env = append(os.Environ(), nodetest.AsCommand+"=1")
	stdout, err := d.command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := d.command.Start(); err != nil {
		t.Fatal(err)
	}
	watchdog := time.AfterFunc(3*time.Minute, func() { _ = d.command.Process.Kill() })
	t.Cleanup(func() {
		watchdog.Stop()
		_ = d.command.Process.Kill()
		_ = d.command.Wait()
	})
	d.out = bufio.NewScanner(stdout)
	return d
}

// read reads the output up to a line that matches, and returns its groups.
func (d *dev) read(pattern string) []string {
	d.t.Helper()
	for d.out.Scan() {
		d.output.WriteString(d.out.Text() + "\n")
		if match := regexp.MustCompile(pattern).FindStringSubmatch(d.out.Text()); match != nil {
			return match
		}
	}
	d.t.Fatalf("no output matches %q:\n%s", pattern, d.output.String())
	return nil
}

func closedPort(port int) bool {
	socket, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err == nil {
		socket.Close()
	}
	return err != nil
}

// TestRaceDev starts a cluster with one command, kills and restarts a node, and stops the cluster.
func TestRaceDev(t *testing.T) {
	t.Parallel()
	port := servertest.FreePorts(t, 3)[0]
	d := startDev(t, "--nodes", "3", "--port", strconv.Itoa(port), "--", "--maxmemory", "100mb")
	dir := d.read(`^A cluster of 3 nodes, in (.*) \(removed on exit\):$`)[1]
	pid, _ := strconv.Atoi(d.read(`^Crash a node +kill -9 (\d+)$`)[1])
	d.read("^Stop everything +Ctrl-C$")

	c := servertest.NewClusterClient(t, fmt.Sprintf("127.0.0.1:%d", port))
	for i := range 50 {
		if _, err := c.Call("SET", fmt.Sprint("key:", i), "value"); err != nil {
			t.Fatal(err)
		}
	}
	servertest.Dial(t, fmt.Sprintf("127.0.0.1:%d", port+1)).Expect("maxmemory 104857600", "CONFIG", "GET", "maxmemory")

	node, err := os.FindProcess(pid)
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Kill(); err != nil {
		t.Fatal(err)
	}
	d.read(fmt.Sprintf(`^127.0.0.1:%d exited \(signal: killed\)`, port+2))
	again := d.read(`^  (\S+ --port \d+ .*--maxmemory 100mb)$`)[1]
	words := strings.Fields(again)
	command := exec.Command(words[0], words[1:]...)
	command.Env = append(os.Environ(), nodetest.AsCommand+"=1")
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	servertest.Await(t, "the printed command restarts the node", func() bool { return !closedPort(port + 2) })
	_ = command.Process.Kill()
	_ = command.Wait()

	if err := d.command.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	d.read("^Stopping.$")
	if err := d.command.Wait(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) || !closedPort(port) || !closedPort(port+1) {
		t.Errorf("the directory or a node remains: %v", err)
	}
}

// The printed port belongs to a replica, and leads clients and the tools to the primary.
func TestDevStandaloneHasAPrimaryPort(t *testing.T) {
	t.Parallel()
	port := servertest.FreePorts(t, 103)[0]
	d := startDev(t, "--standalone", "--port", strconv.Itoa(port))
	d.read(fmt.Sprintf(`^Connect +(?:redis-|.+ )cli -p %d$`, port+102))
	address := fmt.Sprint("127.0.0.1:", port+102)
	c := servertest.Dial(t, address)
	if info := c.Call("INFO", "replication"); !strings.Contains(info, "ember_in_sync_replicas:2") {
		t.Errorf("the cluster is announced before its replicas are in sync:\n%s", info)
	}
	c.Expect("OK", "SET", "key", "value")
	c.Expect("ERR This instance has cluster support disabled", "CLUSTER", "NODES")
	for want, args := range map[string][]string{
		"Nodes: 3 of 3 ready": {"status", address},
		"Backed up 1 keys":    {"backup-cluster", filepath.Join(t.TempDir(), "backup"), address},
		"is ready":            {"status", "--ready", "--port", strconv.Itoa(port)},
	} {
		if stdout, stderr, _ := runOnce(t, args...); !strings.Contains(stdout, want) {
			t.Errorf("%v prints:\n%s%s", args, stdout, stderr)
		}
	}
	if _, _, exit := runOnce(t, "status", "--ready", "--port", strconv.Itoa(port+3)); exit != 1 {
		t.Errorf("the health check of a closed port exits with %d", exit)
	}

	other := startDev(t, "--standalone", "--nodes", "1", "--port", strconv.Itoa(port+3), "--", "--bind", "127.0.0.1")
	other.read("^No primary port was added: the settings have --bind.$")
}

// With --dir, a second run restarts the same cluster.
func TestDevKeepsItsDirectory(t *testing.T) {
	dir, port := t.TempDir(), servertest.FreePorts(t, 2)[0]
	args := []string{"--nodes", "2", "--port", strconv.Itoa(port), "--dir", dir}
	id := ""
	for round := range 2 {
		d := startDev(t, args...)
		d.read(`\(kept\):$`)
		d.read("^Stop everything")
		c := servertest.Dial(t, fmt.Sprintf("127.0.0.1:%d", port))
		got := c.Call("CLUSTER", "MYID")
		if id != "" && got != id {
			t.Errorf("node %s was %s before", got, id)
		}
		id = got
		if round == 0 {
			c.Expect("OK", "SET", "bar", "value") // in a slot of the first node
		}
		c.Expect("value", "GET", "bar")
		if err := d.command.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if err := d.command.Wait(); err != nil {
			t.Error(err)
		}
	}
	if logs, _ := filepath.Glob(filepath.Join(dir, "node-*", "log")); len(logs) != 2 {
		t.Errorf("logs %v", logs)
	}
	expectError(t, devFails(t, "--nodes", "3", "--port", strconv.Itoa(port), "--dir", dir), "contains a different cluster: 2 nodes")
	expectError(t, devFails(t, "--nodes", "0"), "--nodes must be between 1 and 100")
	taken, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port+1))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	expectError(t, devFails(t, args...), fmt.Sprintf("node 127.0.0.1:%d exited (exit status 1): client port %d", port+1, port+1))
	if !closedPort(port) {
		t.Error("a node is still running")
	}
}

// devFails runs `embernode dev`, expects exit status 1, and returns its standard error.
func devFails(t *testing.T, args ...string) string {
	t.Helper()
	longtest.StartsPrograms(t)
	command := exec.CommandContext(t.Context(), os.Args[0], append([]string{"dev"}, args...)...)
	command.Env = append(os.Environ(), nodetest.AsCommand+"=1")
	var stderr strings.Builder
	command.Stderr = &stderr
	_ = command.Run() // the status is in ProcessState
	if code := command.ProcessState.ExitCode(); code != 1 {
		t.Errorf("exit status %d", code)
	}
	return stderr.String()
}
