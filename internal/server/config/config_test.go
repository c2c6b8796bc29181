package config

import (
	"io"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestDefaults(t *testing.T) {
	c := parse(t)
	if c.Port != 6379 || c.ClusterPort != 16379 || c.Bind.String() != "* -::*" {
		t.Errorf("%+v", c.Flags)
	}
	want := settings.Default()
	want.AppendOnly = true // which Redis has off
	if c.Settings != want {
		t.Errorf("%+v, want %+v", c.Settings, want)
	}
	if c := parse(t, "--requirepass", "secret"); localOnly(c) {
		t.Error("with --requirepass, strangers are not let in")
	}
	if !localOnly(c) {
		t.Error("without --bind, strangers are let in")
	}
	if c := parse(t, "--bind", "localhost", "-::1"); c.Bind.String() != "127.0.0.1 -::1" {
		t.Errorf("localhost is %s", c.Bind)
	}
	if c := parse(t, "--bind", "*"); localOnly(c) {
		t.Error("with --bind, strangers are not let in")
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
		t.Errorf("warnings %v of what asks for nothing else than there is", c.warnings)
	}
}

func TestNoDirectiveIsBothForeignAndOurs(t *testing.T) {
	for _, p := range parse(t).parameters {
		if _, foreign := settings.FindForeign(p.name); foreign {
			t.Errorf("%s is both", p.name)
		}
	}
}

// TestParametersAreTheSettings checks that CONFIG GET shows what is in force, sorted and once.
func TestParametersAreTheSettings(t *testing.T) {
	c := parse(t, "--port", "7000", "--client-query-buffer-limit", "2mb", "--bind", "::1,127.0.0.1")
	all := c.Parameters(7000, 17000)
	values := map[string]string{}
	for i, p := range all {
		if i > 0 && all[i-1].Name >= p.Name {
			t.Errorf("%s comes behind %s", p.Name, all[i-1].Name)
		}
		values[p.Name] = p.Value
	}
	for name, want := range map[string]string{
		"port": "7000", "cluster-port": "17000", "bind": "::1 127.0.0.1", "dir": "./", "tcp-backlog": "511",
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
		a := c.Announce(uint16(c.Port), uint16(c.ClusterPort)).Override(&c.Settings)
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

// TestWhoNeedsNoPassword decides on whether clients of other hosts may come (protected-mode).
func TestWhoNeedsNoPassword(t *testing.T) {
	for _, test := range []struct {
		lines []string
		open  bool
		warns string
	}{
		{nil, true, ""},
		{[]string{"requirepass secret"}, false, ""},
		{[]string{"user default on " + hashOfSecret + " ~* &* +@all"}, false, ""},
		{[]string{"user default on " + hashOfSecret + " ~* &* +@all", "requirepass secret"}, false, ""},
		{[]string{"user default on " + hashOfSecret + " ~* &* +@all", "requirepass other"}, false, "rules of its own, and not this password"},
		{[]string{"user default on nopass ~* &* +@all", "requirepass other"}, false, "has the password of requirepass"},
		{[]string{"user default on nopass ~* &* +@all"}, true, ""},
		{[]string{"user alice nopass"}, true, "nobody can log in as alice"},
	} {
		c := parse(t, servertest.WriteConfig(t, test.lines...))
		warned := ""
		for _, w := range c.warnings {
			warned += w.text
		}
		if localOnly(c) != test.open || !strings.Contains(warned, test.warns) || (warned == "") != (test.warns == "") {
			t.Errorf("%q: open %t, warnings %q", test.lines, localOnly(c), warned)
		}
	}
	if _, err := Parse([]string{"--user", "foo", "--user", "foo"}, nil); err == nil || !strings.Contains(err.Error(), "Duplicate user") {
		t.Errorf("a user who is defined twice: %v", err)
	}
}

func TestClientsFitTheFiles(t *testing.T) {
	c := parse(t)
	c.warnings = nil
	c.fitClients(10_000)
	if len(c.warnings) != 0 || c.Settings.MaxClients != 10_000 {
		t.Errorf("%v, %d clients", c.warnings, c.Settings.MaxClients)
	}
	c.fitClients(500)
	if len(c.warnings) != 1 || c.Settings.MaxClients != 500 {
		t.Errorf("%v, %d clients", c.warnings, c.Settings.MaxClients)
	}
}

func localOnly(c *Config) bool { return c.LocalOnly(&c.Settings, c.Users.Default().AnyPassword()) }

const hashOfSecret = "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"
