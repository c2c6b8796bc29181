package config

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestDefaults(t *testing.T) {
	c := parse(t)
	if c.Port != 6379 || c.ClusterPort != 16379 || c.Bind.String() != "* -::*" {
		t.Errorf("%+v", c.Flags)
	}
	want := settings.Default()
	want.AppendOnly = true // the only ServerDefault
	if c.Settings != want {
		t.Errorf("%+v, want %+v", c.Settings, want)
	}
	if c := parse(t, "--requirepass", "secret"); localOnly(c) {
		t.Error("with --requirepass, remote clients are refused")
	}
	if !localOnly(c) {
		t.Error("without --bind, remote clients are accepted")
	}
	if c := parse(t, "--bind", "localhost", "-::1"); c.Bind.String() != "127.0.0.1 -::1" {
		t.Errorf("localhost is %s", c.Bind)
	}
	if c := parse(t, "--bind", "*"); !localOnly(c) {
		t.Error("with --bind, remote clients are accepted")
	}
}

func TestFlagsOverrideTheFile(t *testing.T) {
	path := servertest.WriteConfig(t,
		"# comment", "  PORT 7000  ", "port 7001", `dir "with space"`, "maxclients 5", "loglevel debug", "bind 127.0.0.1 -::1",
		"cluster-require-full-coverage no", "client-query-buffer-limit 2mb", "timeout 30", "save 900 1", "appendonly no",
		"client-output-buffer-limit normal 1mb 1k 5", "client-output-buffer-limit pubsub 3 0 0")
	c := parse(t, path, "--maxclients", "7", "--loglevel=warning")
	s := &c.Settings
	if c.Port != 7001 || c.ClusterPort != 17001 || c.Dir != "with space" || c.Bind.String() != "127.0.0.1 -::1" || c.ConfigFile != path {
		t.Errorf("%+v", c.Flags)
	}
	if s.MaxClients != 7 || s.LogLevel != "warning" || s.FullCoverage || s.QueryBuffer != 2<<20 || s.Timeout != 30 {
		t.Errorf("%+v", c.Settings)
	}
	want := settings.OutputLimits{
		settings.NormalOutput:  {Hard: 1 << 20, Soft: 1000, SoftSeconds: 5},
		settings.ReplicaOutput: {Hard: 256 << 20, Soft: 64 << 20, SoftSeconds: 60},
		settings.PubSubOutput:  {Hard: 3},
	}
	if s.OutputLimits != want {
		t.Errorf("%+v", s.OutputLimits)
	}
	if len(c.warnings) != 0 || s.Save != "900 1" {
		t.Errorf("save %q, warnings %v", s.Save, c.warnings)
	}
}

// TestForeignFlags uses a command line that was written for redis-server.
func TestForeignFlags(t *testing.T) {
	c := parse(t, "--port", "7000", "--cluster-enabled", "yes", "--save", "", "--appendonly", "no", "--daemonize", "no",
		"--cluster-config-file", "nodes.conf", "--bind", "127.0.0.1", "-::1", "--hz=10", "--maxclients", "5",
		"--client-output-buffer-limit", "pubsub", "1kb", "0", "0", "--slowlog-log-slower-than", "-1")
	if c.Port != 7000 || c.Bind.String() != "127.0.0.1 -::1" || c.Settings.MaxClients != 5 || c.Settings.SlowlogSlowerThan != -1 ||
		c.Settings.OutputLimits[settings.PubSubOutput] != (settings.OutputLimit{Hard: 1024}) {
		t.Errorf("%+v", c.Flags)
	}
	if len(c.warnings) > 0 {
		t.Errorf("unexpected warnings: %v", c.warnings)
	}
}

func TestFlagForms(t *testing.T) {
	for _, test := range []struct{ args, name, want string }{
		{"--PORT=7000", "port", "7000"},
		{"--port 1 --port 2", "port", "2"},
		{"--Slave-Priority 5", "replica-priority", "5"},
		{"--requirepass --Secret", "requirepass", "--Secret"},
		{"--requirepass=a=b", "requirepass", "a=b"},
		{"--cluster-init --port 1", "cluster-init", "yes"},
		{"--cluster-init NO", "cluster-init", "no"},
		{"--cluster-init=yes", "cluster-init", "yes"},
		{"--bind=127.0.0.1 -::1 -v", "bind", "127.0.0.1 -::1"},
		{"--save 1 2 --save 3 4", "save", "1 2 3 4"},
		{"--save 1 2 --save= --save 3 4", "save", "3 4"},
		{"--client-output-buffer-limit normal 1 1 1 --client-output-buffer-limit slave 2 2 2 pubsub 3 3 3",
			"client-output-buffer-limit", "normal 0 0 0 slave 2 2 2 pubsub 3 3 3"},
	} {
		if got := valuesOf(parse(t, strings.Fields(test.args)...))[test.name]; got != test.want {
			t.Errorf("%s: %s is %q, want %q", test.args, test.name, got, test.want)
		}
	}
}

func TestInvalidFlags(t *testing.T) {
	for args, want := range map[string]string{
		"--prot 1":            "unknown flag --prot: did you mean --port?",
		"-x":                  "unknown flag -x",
		"--include a.conf":    "--include: configuration file a.conf: no such file or directory",
		"--dir --port 1":      "--dir: missing value, expected PATH",
		"--cluster-init=true": "--cluster-init: argument must be 'yes' or 'no'",
		"--save 1":            "--save: Invalid save parameters",
	} {
		if _, err := Parse(strings.Fields(args), nil); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestFlagRestoresAForeignDefault(t *testing.T) {
	c := parse(t, servertest.WriteConfig(t, "enable-debug-command yes"), "--enable-debug-command", "no")
	if c.Settings.AllowsDebug(true) {
		t.Error("the flag did not override the file")
	}
}

func TestNewUsersAreIndependent(t *testing.T) {
	c := parse(t, "--user", "alice", "on")
	c.NewUsers().Delete("alice")
	if c.NewUsers().Find("alice") == nil {
		t.Error("changing the list changed the configuration")
	}
}

func TestParameters(t *testing.T) {
	c := parse(t, "--port", "7000", "--client-query-buffer-limit", "2mb", "--bind", "::1,127.0.0.1")
	if got := c.Settings.Bind; got != "::1 127.0.0.1" {
		t.Errorf("bind is %q", got)
	}
	all := c.Parameters(7000, 17000)
	values := map[string]string{}
	for i, p := range all {
		if i > 0 && all[i-1].Name >= p.Name {
			t.Errorf("%s comes after %s", p.Name, all[i-1].Name)
		}
		values[p.Name] = p.Value
	}
	for name, want := range map[string]string{
		"port": "7000", "cluster-port": "17000", "dir": "./", "tcp-backlog": "511",
	} {
		if got, ok := values[name]; !ok || got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestAnnouncedAddress(t *testing.T) {
	for _, test := range []struct {
		args                string
		host                string
		clientPort, busPort uint16
	}{
		{"", "", 6379, 16379},
		{"--bind 10.0.0.5", "10.0.0.5", 6379, 16379},
		{"--bind *", "", 6379, 16379},
		{"--bind fe80::1", "fe80::1", 6379, 16379},
		{"--bind 10.0.0.5 --cluster-announce-ip 1.2.3.4 --cluster-announce-port 80 --cluster-announce-bus-port 81", "1.2.3.4", 80, 81},
	} {
		c := parse(t, strings.Fields(test.args)...)
		a := c.Announce(uint16(c.Port), uint16(c.ClusterPort)).Override(&c.Settings.BusSettings)
		if a.Host != test.host || a.ClientPort != test.clientPort || a.BusPort != test.busPort {
			t.Errorf("%s: %+v", test.args, a)
		}
	}
}

func parse(t *testing.T, args ...string) *Config {
	t.Helper()
	c, err := Parse(args, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRenameCommandIsAFlagToo(t *testing.T) {
	c := parse(t, "--rename-command", "FAILOVER", "", "--rename-command", "FLUSHALL", "wipe", "--port", "7000")
	if spec := c.Names.Resolve([][]byte{[]byte("wipe")}); spec == nil || spec.Name != "flushall" || c.Port != 7000 {
		t.Errorf("wipe is %v, and the port is %v", spec, c.Port)
	}
}

// TestProtectedModeWithUsers checks when the default user counts as having no password.
func TestProtectedModeWithUsers(t *testing.T) {
	for _, test := range []struct {
		lines []string
		local bool
		warns string
	}{
		{nil, true, ""},
		{[]string{"requirepass secret"}, false, ""},
		{[]string{"bind 0.0.0.0", "protected-mode yes"}, true, ""},
		{[]string{"bind 0.0.0.0", "protected-mode yes", "requirepass secret"}, false, ""},
		{[]string{"user default on " + hashOfSecret + " ~* &* +@all"}, false, ""},
		{[]string{"user default on " + hashOfSecret + " ~* &* +@all", "requirepass secret"}, false, ""},
		{[]string{"user default on " + hashOfSecret + " ~* &* +@all", "requirepass other"}, false, "do not accept this password"},
		{[]string{"user default on nopass ~* &* +@all", "requirepass other"}, false, "requirepass overrides nopass"},
		{[]string{"user default on nopass ~* &* +@all"}, true, ""},
		{[]string{"user alice nopass"}, true, "user alice is disabled"},
	} {
		c := parse(t, servertest.WriteConfig(t, test.lines...))
		warned := ""
		for _, w := range c.warnings {
			warned += w.text
		}
		if localOnly(c) != test.local || !strings.Contains(warned, test.warns) || (warned == "") != (test.warns == "") {
			t.Errorf("%q: local only %t, warnings %q", test.lines, localOnly(c), warned)
		}
	}
	if _, err := Parse([]string{"--user", "foo", "--user", "foo"}, nil); err == nil || !strings.Contains(err.Error(), "Duplicate user") {
		t.Errorf("duplicate user: %v", err)
	}
}

func TestLimitClients(t *testing.T) {
	c := parse(t)
	c.warnings = nil
	c.limitClients(10_000)
	if len(c.warnings) != 0 || c.Settings.MaxClients != 10_000 {
		t.Errorf("%v, %d clients", c.warnings, c.Settings.MaxClients)
	}
	c.limitClients(500)
	if len(c.warnings) != 1 || c.Settings.MaxClients != 500 {
		t.Errorf("%v, %d clients", c.warnings, c.Settings.MaxClients)
	}
}

// valuesOf returns the settings and the listed foreign parameters, as CONFIG GET * reports them.
func valuesOf(c *Config) map[string]string {
	return c.values(settings.WithSynonyms(slices.SortedFunc(
		slices.Values(append(c.Settings.Parameters(), c.Settings.ForeignParameters()...)),
		func(a, b settings.Parameter) int { return strings.Compare(a.Name, b.Name) })))
}

func localOnly(c *Config) bool {
	return c.Settings.ProtectedMode && c.NewUsers().Default().AnyPassword()
}

const hashOfSecret = "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"
