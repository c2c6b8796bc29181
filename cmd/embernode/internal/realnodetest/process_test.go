package realnodetest

import (
	"bytes"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/cmd/embernode/internal/cli"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// TestMain runs the tests, or cli.Main in the processes that they start.
//
// Tests call t.Parallel unless they set an environment variable, run a node's startup in this
// process, listen on a port that FreePorts has just probed, or keep the processors busy for
// seconds.
func TestMain(m *testing.M) { nodetest.Main(m, cli.Main) }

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
	longtest.StartsPrograms(t)
	command := exec.CommandContext(t.Context(), os.Args[0], args...)
	command.Env = append(os.Environ(), nodetest.AsCommand+"=1")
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
	if status := cli.Run(args, &out, &log); status != 0 || log.Len() > 0 {
		t.Fatalf("embernode %s: status %d\n%s%s", strings.Join(args, " "), status, out.String(), log.String())
	}
	return out.String()
}

// subcommandFails runs a subcommand that must fail with a one-line error.
func subcommandFails(t *testing.T, reason string, args ...string) {
	t.Helper()
	var out, log bytes.Buffer
	if status := cli.Run(args, &out, &log); status != 1 {
		t.Errorf("embernode %s: status %d\n%s", strings.Join(args, " "), status, out.String())
	}
	expectError(t, log.String(), reason)
}

// lastLine returns the last line of a process's output, which is its fatal error.
func lastLine(text string) string {
	text = strings.TrimSuffix(text, "\n")
	return text[strings.LastIndexByte(text, '\n')+1:] + "\n"
}

// startAndDial starts a node, waits until it serves all slots, and connects to it.
func startAndDial(t *testing.T, dir string, args ...string) (*nodetest.Process, *servertest.Client) {
	t.Helper()
	p := nodetest.Start(t, dir, args...)
	c := servertest.Dial(t, p.Address())
	nodetest.AwaitServed(t, c)
	return p, c
}

func portOf(p *nodetest.Process) string { return strconv.Itoa(p.Port) }
