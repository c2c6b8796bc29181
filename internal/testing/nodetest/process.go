package nodetest

import (
	"flag"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// AsCommand is the environment variable that makes the test binary run as embernode.
const AsCommand = "EMBERNODE_AS_COMMAND"

// Main runs the tests and exits. If AsCommand is set, it calls embernode instead, which must exit.
func Main(m *testing.M, embernode func()) {
	if os.Getenv(AsCommand) != "" {
		embernode()
	}
	// Run more tests than there are cores, because they mostly wait for their nodes.
	flag.Parse()
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	servertest.KeepFilesInMemory()
	os.Exit(m.Run())
}

// Process is a running embernode.
type Process struct {
	T       *testing.T
	Command *exec.Cmd
	Log     *Log
	// Start sets the directory and the ports.
	Dir           string
	Port, BusPort int
	// exited is closed when the process has exited and Command.ProcessState is set.
	exited chan struct{}
}

// Log collects the standard error of a process.
type Log struct {
	mutex sync.Mutex
	text  strings.Builder
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.text.Write(p)
}

// String returns the complete lines that have been written.
func (l *Log) String() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	text := l.text.String()
	return text[:strings.LastIndexByte(text, '\n')+1]
}

// tail returns the last lines that have been written.
func (l *Log) tail() string {
	const count = 30
	lines := slices.Collect(strings.Lines(l.String()))
	return strings.Join(lines[max(0, len(lines)-count):], "")
}

// Launch starts a command, and kills it when the test ends. It does not wait. A test that fails shows
// the end of the command's log.
func Launch(t *testing.T, command *exec.Cmd) *Process {
	t.Helper()
	longtest.StartsPrograms(t)
	p := &Process{T: t, Command: command, Log: &Log{}, exited: make(chan struct{})}
	command.Stderr = p.Log
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.exited)
		_ = command.Wait() // the status is in ProcessState
	}()
	t.Cleanup(func() {
		p.Kill()
		if strings.Contains(p.Log.String(), "WARNING: DATA RACE") { // reported only on its stderr
			t.Errorf("the process has a data race:\n%s", p.Log)
		} else if t.Failed() {
			t.Logf("the log of %q ends with:\n%s", command.Args[1:], p.Log.tail())
		}
	})
	return p
}

// launchSelf starts the test binary as a node, by default on a free loopback port.
func launchSelf(t *testing.T, dir string, args []string) *Process {
	t.Helper()
	var file []string // the configuration file must come first
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		file, args = args[:1], args[1:]
	}
	command := exec.Command(os.Args[0], slices.Concat(file, []string{"--port", "0", "--bind", "127.0.0.1", "--dir", dir}, args)...)
	command.Env = append(os.Environ(), AsCommand+"=1")
	p := Launch(t, command)
	p.Dir = dir
	// Kill a process that hangs, so that the test ends.
	watchdog := time.AfterFunc(3*time.Minute, p.Kill)
	t.Cleanup(func() { watchdog.Stop() })
	return p
}

var listening = regexp.MustCompile(`msg=(?:listening|serving) .*client_port=(\d+) tls_port=\d+ cluster_port=(\d+)`)

// Start starts a node, by default on a free loopback port, and waits until it listens.
func Start(t *testing.T, dir string, args ...string) *Process {
	t.Helper()
	p := TryStart(t, dir, args...)
	if !listening.MatchString(p.Log.String()) {
		t.Fatalf("the process exited before it listened:\n%s", p.Log)
	}
	return p
}

// TryStart is Start for a node that may exit instead. Its ports are then 0.
func TryStart(t *testing.T, dir string, args ...string) *Process {
	t.Helper()
	p := launchSelf(t, dir, args)
	servertest.Await(t, "the node listens", func() bool { return p.hasExited() || listening.MatchString(p.Log.String()) })
	if ports := listening.FindStringSubmatch(p.Log.String()); ports != nil {
		p.Port, _ = strconv.Atoi(ports[1])
		p.BusPort, _ = strconv.Atoi(ports[2])
	}
	return p
}

// StartFails starts a node, expects exit status 1, and returns its standard error.
func StartFails(t *testing.T, dir string, args ...string) string {
	t.Helper()
	p := launchSelf(t, dir, args)
	if status := p.Wait(); status != 1 {
		t.Errorf("exit status %d, want 1, after:\n%s", status, p.Log)
	}
	return p.Log.String()
}

// StartWithAllSlots starts a node that owns all slots.
func StartWithAllSlots(t *testing.T, args ...string) *Process {
	t.Helper()
	p := Start(t, t.TempDir(), args...)
	c := servertest.Dial(t, p.Address())
	defer c.Close()
	c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	return p
}

func (p *Process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// Wait waits for the process to exit, and returns its exit status, or -1 if a signal ended it.
func (p *Process) Wait() int {
	<-p.exited
	return p.Command.ProcessState.ExitCode()
}

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill() {
	_ = p.Command.Process.Kill() // it may have exited
	p.Wait()
}

// Signal sends a signal.
func (p *Process) Signal(s syscall.Signal) {
	p.T.Helper()
	if err := p.Command.Process.Signal(s); err != nil {
		p.T.Fatal(err)
	}
}

// Stop sends a signal, waits for the process to exit, and returns its exit status.
func (p *Process) Stop(s syscall.Signal) int {
	p.T.Helper()
	p.Signal(s)
	return p.Wait()
}

// Address returns the node's address for clients.
func (p *Process) Address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(p.Port)) }

// AwaitLog waits until the process has logged a text, and shows the log if it exits without.
func (p *Process) AwaitLog(text string) {
	p.T.Helper()
	logged := func() bool { return strings.Contains(p.Log.String(), text) }
	servertest.Await(p.T, "the log has "+text, func() bool { return p.hasExited() || logged() })
	if !logged() {
		p.T.Fatalf("the process exited before it logged %q:\n%s", text, p.Log)
	}
}

// ReplicationField returns a field of INFO replication, or "" if it is missing.
func (p *Process) ReplicationField(name string) string {
	p.T.Helper()
	c := servertest.Dial(p.T, p.Address())
	defer c.Close()
	return respclient.InfoField(c.Call("INFO", "replication"), name)
}
