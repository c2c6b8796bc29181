package realnodetest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/cmd/embernode/internal/cli"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestBadDirectories(t *testing.T) {
	t.Parallel()
	t.Run("locked", func(t *testing.T) {
		dir := t.TempDir()
		p := nodetest.Start(t, dir)
		expectError(t, nodetest.StartFails(t, dir), dir, "in use by another process", fmt.Sprint(p.Command.Process.Pid))
	})
	t.Run("file", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		expectError(t, nodetest.StartFails(t, path), path, "not a directory")
	})
}

func TestDamagedLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		if code := nodetest.Start(t, dir).Stop(syscall.SIGTERM); code != 0 {
			t.Fatalf("exit status %d", code)
		}
	}
	path := filepath.Join(dir, "ember-000001.wal")
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	content[150] ^= 1 // in the first record
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	expectError(t, nodetest.StartFails(t, dir), path, "damaged", "offset")
	after, err := os.ReadFile(path)
	if err != nil || string(after) != string(content) {
		t.Errorf("the damaged log was changed (%v)", err)
	}
}

func TestUsedPorts(t *testing.T) {
	port := servertest.FreePorts(t, 1)[0]
	for what, taken := range map[string]int{"client port": port, "cluster port": port + config.BusPortOffset} {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", taken))
		if err != nil {
			t.Fatal(err)
		}
		expectError(t, nodetest.StartFails(t, t.TempDir(), "--port", fmt.Sprint(port)), what, fmt.Sprint(taken), "address already in use")
		listener.Close()
	}
	datagrams, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", port+config.BusPortOffset))
	if err != nil {
		t.Fatal(err)
	}
	defer datagrams.Close()
	expectError(t, nodetest.StartFails(t, t.TempDir(), "--port", fmt.Sprint(port)), "cluster port",
		fmt.Sprint(port+config.BusPortOffset), "address already in use")
}

func TestRefusedCommandLines(t *testing.T) {
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"--nosuch", "1"}, "unknown flag --nosuch"},
		{[]string{"--port", "65536"}, "argument must be between 0 and 65535"},
		{[]string{"--port", "60000"}, "leaves no room for the cluster port"},
		{[]string{"--port", "7000", "--cluster-port", "7000"}, "port and cluster-port are both 7000"},
		{[]string{"--aclfile=users.acl"}, "aclfile: Error loading ACLs, opening file 'users.acl': No such file or directory"},
		{[]string{"--SLAVEOF", "127.0.0.1", "6379"}, "--slaveof: slaveof directive not allowed in cluster mode"},
		{[]string{"--hz", "fast"}, "--hz: argument couldn't be parsed into an integer"},
		{[]string{"--maxclients", "0"}, "argument must be between 1 and 4294967295"},
		{[]string{"--client-output-buffer-limit", "pubsub", "1", "1"}, "Wrong number of arguments in buffer limit"},
		{[]string{"--client-output-buffer-limit"}, "missing value"},
		{[]string{"--bind", "nowhere.example"}, "argument must be IP addresses"},
		{[]string{"--bind"}, "missing value"},
		{[]string{"--cluster-announce-hostname", "a_b"}, "Hostnames may only contain"},
		{[]string{"--cluster-announce-ip", "0.0.0.0"}, "at which others reach this node"},
		{[]string{"--cluster-require-full-coverage", "maybe"}, "argument must be 'yes' or 'no'"},
		{[]string{"--client-query-buffer-limit", "1k"}, "argument must be between 1048576"},
		{[]string{"--loglevel", "loud"}, "argument(s) must be one of the following: debug"},
		{[]string{"--logfile", "/nonexistent/log"}, "logfile: open /nonexistent/log"},
		{[]string{"/nonexistent/ember.conf"}, "configuration file /nonexistent/ember.conf: no such file or directory"},
		{[]string{"a.conf", "b.conf"}, "a.conf"},
		{[]string{"--port", "7000", "a.conf"}, "the configuration file a.conf must come first"},
	} {
		var out, stderr strings.Builder
		if code := cli.Run(test.args, &out, &stderr); code != 1 {
			t.Errorf("%q: exit status %d, want 1", test.args, code)
		}
		expectError(t, stderr.String(), test.want)
		if out.Len() > 0 {
			t.Errorf("%q: unexpected standard output: %s", test.args, &out)
		}
	}
}

func TestRefusedConfigFiles(t *testing.T) {
	for line, want := range map[string]string{
		"foo bar":                         "unknown directive 'foo'",
		"maxmemroy 1gb":                   "unknown directive 'maxmemroy': did you mean 'maxmemory'?",
		"requirepas secret":               "unknown directive 'requirepas': did you mean 'requirepass'?",
		"apendonly no":                    "unknown directive 'apendonly': did you mean 'appendonly'?",
		"timeout 0 # for ever":            "timeout: wrong number of arguments (a comment needs a line of its own)",
		"port\u00a07000":                  `"port\u00a07000" has the character U+00A0`,
		"requirepass “secret”":            "requirepass: the value is in typographic quotes",
		"hz fast":                         "hz: argument couldn't be parsed into an integer",
		"rdbcompression maybe":            "rdbcompression: argument must be 'yes' or 'no'",
		"replicaof 127.0.0.1 6379":        "replicaof: replicaof directive not allowed in cluster mode",
		"replicaof 127.0.0.1":             "replicaof: wrong number of arguments",
		"user alice on +nothing":          "user: Error in ACL SETUSER modifier '+nothing': Unknown command or category name in ACL",
		"user alice on <secret":           "user: The password you are trying to remove from the user does not exist",
		"rename-command NOTHING x":        "No such command in rename-command",
		"include /nonexistent/other.conf": "configuration file /nonexistent/other.conf: no such file or directory",
		"*3":                              "unknown directive '*3'",
		"help yes":                        "unknown directive 'help'",
		"port many":                       `port: argument must be between 0 and 65535, not "many"`,
		"port":                            "port: wrong number of arguments",
		"port 1 2":                        "port: wrong number of arguments",
		`logfile "unfinished`:             "unbalanced quotes",
		"client-output-buffer-limit a":    "client-output-buffer-limit: Wrong number of arguments in buffer limit",
		"timeout 1 2":                     "timeout: wrong number of arguments",
		"client-query-buffer-limit 1tb":   "client-query-buffer-limit: argument must be a memory value",
		"maxmemory lots":                  "maxmemory: argument must be a memory value",
		"cluster-node-timeout 0":          "cluster-node-timeout: argument must be between",
		"bind 127.0.0.1 not-an-address":   "bind: argument must be IP addresses",
		"cluster-announce-ip 10.0.0.1:80": "cluster-announce-ip: argument must be an IP address",
	} {
		path := servertest.WriteConfig(t, "# a comment", "", line)
		var stderr strings.Builder
		if code := cli.Run([]string{path}, &stderr, &stderr); code != 1 {
			t.Errorf("%s: exit status %d, want 1", line, code)
		}
		expectError(t, stderr.String(), path+":3: "+want)
	}
}

// A bind address that the host lacks is fatal, unless it is optional and another address is
// available.
func TestMissingAddresses(t *testing.T) {
	t.Parallel()
	expectError(t, nodetest.StartFails(t, t.TempDir(), "--bind", "127.0.0.1", "192.0.2.1"), "client port 0", "192.0.2.1")
	expectError(t, nodetest.StartFails(t, t.TempDir(), "--bind", "-192.0.2.1", "-2001:db8::1"),
		"this host has none of the addresses -192.0.2.1 -2001:db8::1")
	servertest.Dial(t, nodetest.Start(t, t.TempDir(), "--bind", "127.0.0.1", "-192.0.2.1", "-2001:db8::1").Address()).Expect("PONG", "PING")
}
