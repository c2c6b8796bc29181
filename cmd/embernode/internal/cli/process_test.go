package cli

import (
	"bufio"
	"bytes"
	"flag"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// asCommand makes the test binary run Main, so that tests can start real processes without building
// another binary.
const asCommand = "EMBERNODE_AS_COMMAND"

// TestMain runs the tests, or Main if asCommand is set.
//
// Tests call t.Parallel unless they set an environment variable, run a node's startup in this
// process, listen on a port that FreePorts has just probed, or keep the processors busy for
// seconds.
func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		Main()
	}
	// Run more tests than there are cores, because they mostly wait for their nodes.
	flag.Parse()
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	servertest.KeepFilesInMemory()
	os.Exit(m.Run())
}

// process is a running embernode.
type process struct {
	t       *testing.T
	command *exec.Cmd
	dir     string
	port    int
	busPort int
	log     *lockedBuffer
	// exited is closed when the process has exited and command.ProcessState is set.
	exited chan struct{}
}

// lockedBuffer collects the output of a process.
type lockedBuffer struct {
	mutex sync.Mutex
	bytes bytes.Buffer
}

func (b *lockedBuffer) add(line string) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.bytes.WriteString(line + "\n")
}

func (b *lockedBuffer) String() string {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.bytes.String()
}

var servingLine = regexp.MustCompile(`msg=(?:listening|serving) .*client_port=(\d+) tls_port=\d+ cluster_port=(\d+)`)

// launch starts a node, by default on a free loopback port. It does not wait.
func launch(t *testing.T, dir string, args ...string) (*process, *bufio.Scanner) {
	t.Helper()
	var all []string
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		all, args = args[:1:1], args[1:] // the configuration file
	}
	all = append(append(all, "--port", "0", "--bind", "127.0.0.1", "--dir", dir), args...)
	p := &process{t: t, dir: dir, log: &lockedBuffer{}, exited: make(chan struct{}), command: exec.Command(os.Args[0], all...)}
	p.command.Env = append(os.Environ(), asCommand+"=1")
	stderr, err := p.command.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.command.Start(); err != nil {
		t.Fatal(err)
	}
	// Kill a process that hangs, so that the test ends.
	watchdog := time.AfterFunc(3*time.Minute, func() { _ = p.command.Process.Kill() })
	t.Cleanup(func() {
		watchdog.Stop()
		p.kill()
		if strings.Contains(p.log.String(), "WARNING: DATA RACE") { // reported only on its stderr
			t.Errorf("the process has a data race:\n%s", p.log)
		}
	})
	return p, bufio.NewScanner(stderr)
}

// start starts a node and waits until it listens.
func start(t *testing.T, dir string, args ...string) *process {
	t.Helper()
	p, lines := launch(t, dir, args...)
	listening := false
	for !listening && lines.Scan() {
		p.log.add(lines.Text())
		if match := servingLine.FindStringSubmatch(lines.Text()); match != nil {
			listening = true
			p.port, _ = strconv.Atoi(match[1])
			p.busPort, _ = strconv.Atoi(match[2])
		}
	}
	go func() {
		defer close(p.exited)
		for lines.Scan() {
			p.log.add(lines.Text())
		}
		_ = p.command.Wait() // the status is in ProcessState
	}()
	if !listening {
		<-p.exited
		t.Fatalf("the process exited before it listened:\n%s", p.log)
	}
	return p
}

// startFails starts a node, expects exit status 1, and returns its standard error.
func startFails(t *testing.T, dir string, args ...string) string {
	t.Helper()
	p, lines := launch(t, dir, args...)
	for lines.Scan() {
		p.log.add(lines.Text())
	}
	_ = p.command.Wait() // the status is in ProcessState
	close(p.exited)
	if code := p.command.ProcessState.ExitCode(); code != 1 {
		t.Errorf("exit status %d, want 1, after:\n%s", code, p.log)
	}
	return p.log.String()
}

// kill sends SIGKILL and waits for the process to exit.
func (p *process) kill() {
	if p.command.Process.Kill() == nil {
		<-p.exited
	}
}

// stop sends a signal, waits for the process to exit, and returns its exit status.
func (p *process) stop(s syscall.Signal) int {
	p.t.Helper()
	if err := p.command.Process.Signal(s); err != nil {
		p.t.Fatal(err)
	}
	<-p.exited
	return p.command.ProcessState.ExitCode()
}

func (p *process) address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(p.port)) }

// startWithAllSlots starts a node that owns all slots.
func startWithAllSlots(t *testing.T, args ...string) *process {
	t.Helper()
	p := start(t, t.TempDir(), args...)
	c := servertest.Dial(t, p.address())
	defer c.Close()
	c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	return p
}

// expectError checks that text is a single "embernode: " line that contains all the parts.
func expectError(t *testing.T, text string, parts ...string) {
	t.Helper()
	if strings.Count(text, "\n") != 1 || !strings.HasPrefix(text, "embernode: ") {
		t.Errorf("want a one-line error, got:\n%s", text)
	}
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

// runOnce runs embernode until it exits, and returns its output and exit status.
func runOnce(t *testing.T, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	command := exec.CommandContext(t.Context(), os.Args[0], args...)
	command.Env = append(os.Environ(), asCommand+"=1")
	var out, err strings.Builder
	command.Stdout, command.Stderr = &out, &err
	_ = command.Run() // the status is in ProcessState
	return out.String(), err.String(), command.ProcessState.ExitCode()
}

// runRecover runs `embernode recover` and returns its output and exit status.
func runRecover(t *testing.T, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	return runOnce(t, append([]string{"recover"}, args...)...)
}

// subcommandOutput runs a subcommand that must succeed, and returns its output.
func subcommandOutput(t *testing.T, args ...string) string {
	t.Helper()
	var out, log bytes.Buffer
	if status := run(args, &out, &log); status != 0 || log.Len() > 0 {
		t.Fatalf("embernode %s: status %d\n%s%s", strings.Join(args, " "), status, out.String(), log.String())
	}
	return out.String()
}

// subcommandFails runs a subcommand that must fail with a one-line error.
func subcommandFails(t *testing.T, reason string, args ...string) {
	t.Helper()
	var out, log bytes.Buffer
	if status := run(args, &out, &log); status != 1 {
		t.Errorf("embernode %s: status %d\n%s", strings.Join(args, " "), status, out.String())
	}
	expectError(t, log.String(), reason)
}

// lastLine returns the last line of a process's output, which is its fatal error.
func lastLine(text string) string {
	text = strings.TrimSuffix(text, "\n")
	return text[strings.LastIndexByte(text, '\n')+1:] + "\n"
}

// awaitLog waits until the process has logged a text.
func (p *process) awaitLog(text string) {
	p.t.Helper()
	servertest.Await(p.t, "the log has "+text, func() bool { return strings.Contains(p.log.String(), text) })
}

// startAndDial starts a node, waits until it serves all slots, and connects to it.
func startAndDial(t *testing.T, dir string, args ...string) (*process, *servertest.Client) {
	t.Helper()
	p := start(t, dir, args...)
	c := servertest.Dial(t, p.address())
	awaitServed(t, c)
	return p, c
}

func awaitServed(t *testing.T, c *servertest.Client) {
	t.Helper()
	servertest.Await(t, "all slots are served", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
}

func portOf(p *process) string { return strconv.Itoa(p.port) }
