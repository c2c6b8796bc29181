package realnodetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/cmd/embernode/internal/cli"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// clientCommand returns a command that runs a program under the name redis-cli.
func clientCommand(t *testing.T, program string, args ...string) *exec.Cmd {
	longtest.StartsPrograms(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	command := exec.CommandContext(ctx, program, args...)
	command.Args[0] = "redis-cli"
	command.Env = []string{nodetest.AsCommand + "=1", "GORACE=atexit_sleep_ms=0", "GOCOVERDIR=" + t.TempDir()}
	return command
}

// withBothClients runs a test with Ember's client, and again with Redis's, which shows that the
// test expects the right output.
func withBothClients(t *testing.T, test func(t *testing.T, program string)) {
	t.Run("embernode", func(t *testing.T) { test(t, os.Args[0]) })
	t.Run("redis-cli", func(t *testing.T) {
		longtest.External(t, "redis-cli")
		test(t, "redis-cli")
	})
}

// clientCase is a run of the client in a pipe. Each space in args ends an argument.
type clientCase struct {
	env, args, stdin string
	stdout, stderr   string
	status           int
}

func checkClient(t *testing.T, program string, node *nodetest.Process, cases []clientCase) {
	t.Helper()
	for _, want := range cases {
		command := clientCommand(t, program, strings.Split(strings.TrimSpace("-p "+portOf(node)+" "+want.args), " ")...)
		command.Env = append(command.Env, strings.Fields(want.env)...)
		var stdout, stderr strings.Builder
		command.Stdin, command.Stdout, command.Stderr = strings.NewReader(want.stdin), &stdout, &stderr
		_ = command.Run() // the status is in ProcessState
		got := want
		got.stdout, got.stderr, got.status = stdout.String(), stderr.String(), command.ProcessState.ExitCode()
		if got != want {
			t.Errorf("\n got %#v\nwant %#v", got, want)
		}
	}
}

func startStandalone(t *testing.T, args ...string) (*nodetest.Process, *servertest.Client) {
	t.Helper()
	p := nodetest.Start(t, t.TempDir(), append(args, "--standalone")...)
	c := servertest.Dial(t, p.Address())
	servertest.Await(t, "the node serves", func() bool { return c.Call("DEL", "k") == "0" })
	return p, c
}

const (
	notAnInteger = "ERR value is not an integer or out of range\n"
	needsLogin   = "NOAUTH Authentication required.\n"
	pipeEnded    = "All data transferred. Waiting for the last reply...\nLast reply received from server.\n"
)

func TestClientInAPipe(t *testing.T) {
	t.Parallel()
	withBothClients(t, func(t *testing.T, program string) {
		p, _ := startStandalone(t)
		checkClient(t, program, p, []clientCase{
			{args: "-h 127.0.0.1 --raw incr ping", stdout: "1\n"},
			{args: "-r 2 -i 0.01 incrby ping -1", stdout: "0\n-1\n"},
			{args: "-x set \xff", stdin: "a\x00\"\n", stdout: "OK\n"},
			{args: "mget \xff -h ping", stdout: "a\x00\"\n\n\n-1\n"},
			{args: "--no-raw", stdin: `get "\xff"`, stdout: `"a\x00\"\n"` + "\n"},
			{args: "incrby k x", stdout: notAnInteger + "\n"},
			{args: "-e incrby k x", stderr: notAnInteger, status: 1},
			{args: "--no-raw info errorstats", stdout: "# Errorstats\r\nerrorstat_ERR:count=2\r\n"},
			{args: "-n 2 hset h f v", stdout: "1\n"},
			{args: "-n 2 -3 hgetall h", stdout: "f v\n"},
			{args: "-n 2 -3 --no-raw", stdin: "hgetall h\nhgetall k\nsadd s m\nsmembers s\nzincrby z 1.5 m\n",
				stdout: "1# \"f\" => \"v\"\n(empty hash)\n(integer) 1\n1~ \"m\"\n(double) 1.5\n"},
			{stdin: "get 'a\n\n2 echo 'a b'\r\nquit\nping\n", stdout: "Invalid argument(s)\na b\na b\n"},
			{args: "--pipe", stdin: strings.Repeat(servertest.Encode("incr", "n"), 9999) + "incr n",
				stdout: pipeEnded + "errors: 0, replies: 10000\n"},
			{args: "--pipe", stdin: "incrby k x\n", stdout: pipeEnded + "errors: 1, replies: 1\n", stderr: notAnInteger, status: 1},
			{args: "eval for\ti=1,500\tdo\tredis.call('set',i,i)\tend 0", stdout: "\n"},
			{args: "--scan --pattern p*", stdout: "ping\n"},
			{args: "--scan --pattern \xff*", stdout: "\xff\n"},
			{args: "shutdown nosave"},
		})
		missing := filepath.Join(os.TempDir(), "no-such.sock")
		checkClient(t, program, p, []clientCase{
			{args: "-s " + missing + " ping",
				stderr: "Could not connect to Redis at " + missing + ": No such file or directory\n", status: 1},
		})
	})
}

func TestClientLogsIn(t *testing.T) {
	t.Parallel()
	withBothClients(t, func(t *testing.T, program string) {
		socket := filepath.Join(t.TempDir(), "s")
		p, c := startStandalone(t, "--unixsocket", socket)
		checkClient(t, program, p, []clientCase{
			{args: "--no-auth-warning -a  ping", stdout: "PONG\n", stderr: "AUTH failed: ERR AUTH <password> called without any " +
				"password configured for the default user. Are you sure your configuration is correct?\n"},
		})
		c.Expect("OK", "ACL", "SETUSER", "app", "on", ">a/b@", ">\xe9", "~*", "+@all")
		c.Expect("OK", "CONFIG", "SET", "requirepass", "-h")
		checkClient(t, program, p, []clientCase{
			{args: "ping", stdout: needsLogin + "\n"},
			{args: "-a -h ping", stdout: "PONG\n",
				stderr: "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.\n"},
			{env: "REDISCLI_AUTH=-h", args: "-s " + socket + " ping", stdout: "PONG\n"},
			{env: "REDISCLI_AUTH=wrong", args: "--user app --pass a/b@ --no-auth-warning acl whoami", stdout: "app\n"},
			{args: "--user app -a \xe9 --no-auth-warning acl whoami", stdout: "app\n"},
			{args: "--no-auth-warning -u redis://app:a/b%40@" + p.Address() + "/3 set k v", stdout: "OK\n"},
			{args: "-n 3", stdin: "auth -h\nget k\n", stdout: "OK\nv\n", stderr: "SELECT 3 failed: " + needsLogin},
			{env: "REDISCLI_AUTH=wrong", args: "-e ping", status: 1,
				stderr: "AUTH failed: WRONGPASS invalid username-password pair or user is disabled.\n" + needsLogin},
		})
	})
}

func TestClientFollowsRedirects(t *testing.T) {
	t.Parallel()
	nodes := nodetest.StartSteadyCluster(t, 2)
	first, second := servertest.Dial(t, nodes[0].Address()), servertest.Dial(t, nodes[1].Address())
	slot := fmt.Sprint(slots.Of([]byte("a")))
	first.Expect("OK", "CLUSTER", "SETSLOT", slot, "IMPORTING", second.Call("CLUSTER", "MYID"))
	second.Expect("OK", "CLUSTER", "SETSLOT", slot, "MIGRATING", first.Call("CLUSTER", "MYID"))
	moved := "MOVED " + slot + " " + nodes[1].Address() + "\n\n"
	to := func(i int) string {
		return "-> Redirected to slot [" + slot + "] located at " + nodes[i].Address() + "\n"
	}
	withBothClients(t, func(t *testing.T, program string) {
		checkClient(t, program, nodes[0], []clientCase{
			{args: "get a", stdout: moved},
			{args: "-c set a 1", stdout: "OK\n"},
			{args: "-c", stdin: "get a", stdout: to(1) + to(0) + "1\n"},
		})
	})
	// redis-cli would delete the key.
	checkClient(t, os.Args[0], nodes[0], []clientCase{{args: "-c", stdin: "multi\ndel a\ndiscard", stdout: "OK\n" + moved + "OK\n"}})
}

func TestClientDiffersFromRedisCLI(t *testing.T) {
	t.Parallel()
	p, c := startStandalone(t)
	checkClient(t, os.Args[0], p, []clientCase{
		{args: "--hotkeys", stderr: "embernode: the flag --hotkeys is not supported. --help lists those that are\n", status: 1},
		{args: "-n 99 flushdb", stderr: "SELECT 99 failed: ERR DB index is out of range\n", status: 1},
		{args: "-e", stdin: "incrby k x\nping", stdout: notAnInteger + "\nPONG\n", status: 1},
		{env: "EMBER_REQUIREPASS=pw", args: "ping", stdout: "PONG\n"},
	})
	c.Expect("OK", "CONFIG", "SET", "requirepass", "pw")
	checkClient(t, os.Args[0], p, []clientCase{
		{env: "EMBER_REQUIREPASS=pw", args: "ping", stdout: "PONG\n"},
		{env: "VALKEYCLI_AUTH=pw", args: "ping", stdout: "PONG\n"},
	})
}

func TestToolsShareTheClientsFlags(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	p, c := startStandalone(t, "--unixsocket", socket)
	isReady := func(flags ...string) {
		t.Helper()
		if out := subcommandOutput(t, append([]string{"status", "--ready"}, flags...)...); !strings.HasSuffix(out, " is ready.\n") {
			t.Errorf("%v: %s", flags, out)
		}
	}
	t.Setenv("EMBER_REQUIREPASS", "pw") // it does no harm while the node has no password
	isReady("-h", "127.0.0.1", "-p", portOf(p), "--pass", "")
	c.Expect("OK", "CONFIG", "SET", "requirepass", "pw")
	isReady("-s", socket)
	if out := subcommandOutput(t, "backup-cluster", t.TempDir(), "-s", socket); !strings.Contains(out, " from "+socket) {
		t.Errorf("the backup of a lone node does not use its socket:\n%s", out)
	}
	t.Setenv("REDISCLI_AUTH", "wrong")
	isReady("-u", "redis://:pw@"+p.Address(), "--no-auth-warning")
	subcommandFails(t, "rejected the password", "backup-cluster", t.TempDir(), "-h", "127.0.0.1", "-p", portOf(p))
	subcommandFails(t, "works on all databases", "restore-cluster", t.TempDir(), "--flush", "-u", "redis://"+p.Address()+"/1")
	for _, name := range cli.Subcommands() {
		if out := subcommandOutput(t, name, "-h"); !strings.HasPrefix(out, "Usage: embernode "+name) {
			t.Errorf("%s -h: %s", name, out)
		}
	}
}
