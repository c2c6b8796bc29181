package config

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/textfile"
)

// TestAllRedisDirectivesAreKnown tries the directives of Redis 2.2 to 8 and Valkey 7.2 to 9.
func TestAllRedisDirectivesAreKnown(t *testing.T) {
	names, err := textfile.Read("testdata/directives.txt")
	if err != nil {
		t.Fatal(err)
	}
	defaults := valuesOf(parse(t))
	for _, name := range names {
		if name == "" {
			continue
		}
		canonical := settings.CanonicalName(name)
		value := defaults[canonical]
		if f, foreign := settings.FindForeign(canonical); foreign {
			value = f.Value
		}
		switch canonical {
		case "bind":
			value = "127.0.0.1"
		case "client-output-buffer-limit":
			value = "normal 0 0 0"
		case "include":
			value = "/nonexistent/*.conf"
		case "loadmodule":
			value = "/usr/lib/module.so argument"
		case "rename-command":
			value = `DEBUG ""`
		case "replicaof", "slaveof":
			value = "no one"
		case "sentinel":
			continue // Redis rejects it too, unless it runs as a Sentinel
		case "user":
			value = "default on nopass sanitize-payload ~* &* +@all"
		case "oom-score-adj-values", "latency-tracking-info-percentiles", "loop":
		default:
			value = quoteWord(value)
		}
		if _, err := Parse([]string{servertest.WriteConfig(t, strings.ToUpper(name)+" "+value)}, nil); err != nil {
			t.Errorf("%s %s: %v", name, value, err)
		}
	}
}

// TestRedisDirectives checks the warnings for directives that Ember does not implement.
func TestRedisDirectives(t *testing.T) {
	c := parse(t, servertest.WriteConfig(t,
		"daemonize yes", "supervised systemd", "pidfile /run/redis/redis-server.pid", "save 900 1", "save 300 10", "save 60 10000",
		"slave-serve-stale-data yes", "slave-read-only no", "maxmemory-samples 100", "maxmemory-clients 5%", "acl-pubsub-default allchannels",
		"bind-source-addr 10.0.0.1", "hide-user-data-from-log yes", "commandlog-execution-slower-than 5000", "cluster-enabled no",
		"loadmodule ./redisearch.so", "loadmodule ./rejson.so", "search-timeout 500", "rename-command CONFIG \"\"", "rename-command FLUSHALL wipe",
		"notify-keyspace-events Ex", "maxmemory 2GB", "TIMEOUT 30"))
	s := &c.Settings
	if c.Daemonize != "yes" || c.PidFile != "/run/redis/redis-server.pid" || s.SlowlogSlowerThan != 5000 || s.ClientMemory != -5 || s.MaxMemory != 2<<30 || s.Timeout != 30 {
		t.Errorf("%+v", c.Flags)
	}
	if row := c.Names.Resolve([][]byte{[]byte("Wipe")}); row == nil || row.Name != "flushall" || c.Names.Resolve([][]byte{[]byte("config")}) != nil {
		t.Errorf("WIPE is %v", row)
	}
	var noted []string
	for _, w := range c.warnings {
		if strings.Contains(w.text, "\n") || w.text == "" {
			t.Errorf("%s: %q is not one line", w.directive, w.text)
		}
		noted = append(noted, strings.Fields(w.directive)...)
	}
	slices.Sort(noted)
	want := "bind-source-addr loadmodule maxmemory-samples replica-read-only search-timeout"
	if got := strings.Join(noted, " "); got != want {
		t.Errorf("got warnings for\n%s, want\n%s", got, want)
	}
}

func TestIncludedFiles(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("1.conf", "timeout 1\nmaxclients 11")
	write("2.conf", "timeout 2")
	write("wrong.txt", "port 1\nport many")
	write("endless.txt", "include "+filepath.Join(dir, "endless.txt"))
	c := parse(t, servertest.WriteConfig(t, "maxclients 5", "include "+filepath.Join(dir, "*.conf"), "include "+filepath.Join(dir, "*.none"), "tcp-keepalive 7"))
	if s := &c.Settings; s.Timeout != 2 || s.MaxClients != 11 || s.TCPKeepalive != 7 {
		t.Errorf("%+v", c.Settings)
	}
	for name, want := range map[string]string{"wrong.txt": filepath.Join(dir, "wrong.txt") + ":2: port: ", "endless.txt": "include each other"} {
		if _, err := Parse([]string{servertest.WriteConfig(t, "include "+filepath.Join(dir, name))}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestFileEncodings reads the same text with the encodings and line endings that editors use.
func TestFileEncodings(t *testing.T) {
	const mark = "\ufeff"
	text := "# größer\nport 7001\nrequirepass \"gehe im\"\n\ntimeout 5"
	wide := func(order binary.AppendByteOrder, text string) string {
		var bytes []byte
		for _, unit := range utf16.Encode([]rune(mark + text)) {
			bytes = order.AppendUint16(bytes, unit)
		}
		return string(bytes)
	}
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	for form, content := range map[string]string{
		"BOM": mark + text, "CRLF": windows, "CR": strings.ReplaceAll(text, "\n", "\r"), "final newline": text + "\n",
		"Latin-1": strings.NewReplacer("ö", "\xf6", "ß", "\xdf").Replace(text), "UTF-16LE": wide(binary.LittleEndian, windows),
		"UTF-16BE": wide(binary.BigEndian, text),
	} {
		path := servertest.WriteConfig(t, content)
		c, err := Parse([]string{path}, nil)
		if err != nil {
			t.Errorf("%s: %v", form, err)
			continue
		}
		if c.Port != 7001 || c.Settings.RequirePass != "gehe im" || c.Settings.Timeout != 5 {
			t.Errorf("%s: port %d, password %q, timeout %d", form, c.Port, c.Settings.RequirePass, c.Settings.Timeout)
		}
		c.Settings.Timeout = 6
		if err := c.Rewrite(c.Settings.Parameters()); err != nil {
			t.Errorf("%s: %v", form, err)
		}
		if again := parse(t, path); again.Port != 7001 || again.Settings.RequirePass != "gehe im" || again.Settings.Timeout != 6 {
			t.Errorf("%s: after CONFIG REWRITE: port %d, %+v", form, again.Port, again.Settings)
		}
	}
	for content, want := range map[string]string{
		"\xff\xfe\x00\x00p\x00\x00\x00": "in UTF-8", "p\x00o\x00": "in UTF-8",
		"# first\n" + mark + text:  ":2: the line begins with a byte order mark",
		"port 7000\ntimeout\x00 5": "line 2 contains a NUL byte",
	} {
		if _, err := Parse([]string{servertest.WriteConfig(t, content)}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", content, err)
		}
	}
}

func TestACLFileEncodings(t *testing.T) {
	for _, content := range []string{"\ufeffuser a on\r\n", "\xff\xfeu\x00s\x00e\x00r\x00 \x00a\x00\r\x00\n\x00", "user b on\ruser a on"} {
		if parse(t, "--aclfile", servertest.WriteConfig(t, content)).NewUsers().Find("a") == nil {
			t.Errorf("%q declares no user a", content)
		}
	}
}

func TestArbitraryFilesDoNotPanic(t *testing.T) {
	path := servertest.WriteConfig(t)
	rapid.Check(t, func(t *rapid.T) {
		content := rapid.SliceOf(rapid.OneOf(rapid.Byte(), rapid.SampledFrom([]byte("\x00\xff\xfe\r\n \"'\\#*port")))).Draw(t, "content")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := Parse([]string{path}, nil); err == nil && c == nil || err != nil && strings.ContainsAny(err.Error(), "\n\x00") {
			t.Fatalf("%v", err)
		}
	})
}

func TestStockRedisConf(t *testing.T) {
	c := parse(t, "testdata/redis.conf")
	if c.Port != 6379 || c.Bind.String() != "127.0.0.1 -::1" || c.Dir != "./" || c.Settings.AppendOnly || c.Settings.Save != settings.UsualSavePoints ||
		c.Settings.OutputLimits[settings.PubSubOutput].Soft != 8<<20 {
		t.Errorf("%+v %+v", c.Flags, c.Settings)
	}
}
