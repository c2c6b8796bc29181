package cli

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

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/internal/server/servertest"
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
	d := &dev{t: t, command: exec.Command(os.Args[0], append([]string{"dev"}, args...)...)}
	d.command.Env = append(os.Environ(), asCommand+"=1")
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

// TestDev starts a cluster with one command, kills and restarts a node, and stops the cluster.
func TestDev(t *testing.T) {
	t.Parallel()
	port := servertest.FreePorts(t, 3)[0]
	d := startDev(t, "--nodes", "3", "--port", strconv.Itoa(port), "--", "--maxmemory", "100mb")
	dir := d.read(`^A cluster of 3 nodes, in (.*) \(removed on exit\):$`)[1]
	pid, _ := strconv.Atoi(d.read(`^Crash a node +kill -9 (\d+)$`)[1])
	d.read("^Stop everything +Ctrl-C$")

	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{fmt.Sprintf("127.0.0.1:%d", port)}})
	defer c.Close()
	for i := range 50 {
		if err := c.Set(t.Context(), fmt.Sprint("key:", i), i, 0).Err(); err != nil {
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
	command.Env = append(os.Environ(), asCommand+"=1")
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
	command := exec.CommandContext(t.Context(), os.Args[0], append([]string{"dev"}, args...)...)
	command.Env = append(os.Environ(), asCommand+"=1")
	var stderr strings.Builder
	command.Stderr = &stderr
	_ = command.Run() // the status is in ProcessState
	if code := command.ProcessState.ExitCode(); code != 1 {
		t.Errorf("exit status %d", code)
	}
	return stderr.String()
}
