package config

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestModeOfANewDirectory(t *testing.T) {
	for line, standalone := range map[string]bool{
		"embernode":                      false,
		"embernode --cluster-enabled no": true,
		"embernode --cluster-enabled no --standalone no": false,
		"/usr/bin/redis-server":                          true,
		"valkey-server --appendonly yes":                 true,
		"redis-server --cluster-enabled yes":             false,
		"redis-server --cluster-init":                    false,
		"redis-server --seed-peers a:6379":               false,
		"redis-server --seed-peers a:6379 --standalone":  true,

		"embernode --cluster-enabled no --cluster-shards 3 --cluster-replicas 0": false,
		"embernode --cluster-enabled no --cluster-shards 1 --cluster-replicas 2": true,
	} {
		words := strings.Fields(line)
		if c, err := ParseAs(words[0], words[1:], io.Discard); err != nil || bool(c.Standalone) != standalone {
			t.Errorf("%s: standalone is not %t: %v", line, standalone, err)
		}
	}
}

func TestFlagsInTheFormsOfRedis(t *testing.T) {
	file, included := servertest.WriteConfig(t, "save 60 1"), servertest.WriteConfig(t, "timeout 7")
	s := parse(t, file, "--loglevel warning", "--save", "--include", included, `--requirepass "a =b"`, "--logfile=a b").Settings
	if s.LogLevel != "warning" || s.Save != "" || s.Timeout != 7 || s.RequirePass != "a =b" || s.LogFile != "a b" {
		t.Errorf("%+v", s)
	}
	for _, arg := range []string{"-- ", "--requirepass two words", `--requirepass "open`, `--"a b" c`, "--* a"} {
		if _, err := Parse([]string{arg}, io.Discard); err == nil || strings.Contains(err.Error(), "words") {
			t.Errorf("%q: %v", arg, err)
		}
	}
}

func TestMeaningOfPortZero(t *testing.T) {
	file := servertest.WriteConfig(t, "port 0")
	for line, onlyUnix := range map[string]bool{
		"redis-server --port 0 --unixsocket s":                 true,
		"embernode FILE --unixsocket s":                        true,
		"embernode --include FILE --unixsocket s":              true,
		"embernode --port 0 --unixsocket s":                    false,
		"embernode FILE --port 0 --unixsocket s":               false,
		"redis-server --port 0":                                false,
		"redis-server --unixsocket s":                          false,
		"redis-server --port 0 --unixsocket s --tls-port 7000": false,
	} {
		words := strings.Fields(strings.Replace(line, "FILE", file, 1))
		if c, err := ParseAs(words[0], words[1:], io.Discard); err != nil || c.OnlyUnixSocket() != onlyUnix {
			t.Errorf("%s: OnlyUnixSocket is not %t: %v", line, onlyUnix, err)
		}
	}
}

func TestWarningsWhereRedisDiffers(t *testing.T) {
	for line, want := range map[string]string{
		`--save ""`:                 "add --appendonly no",
		`--save '' --appendonly no`: "",
		`--save= --appendonly yes`:  "",
		`--appendonly no`:           "",
		`--databases 1025`:          "only the first 1024",
		`--port 60000`:              "",
	} {
		c, err := ParseAs("redis-server", strings.Fields(line+" --maxclients 10"), io.Discard)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if (len(c.warnings) == 0) != (want == "") || !strings.Contains(fmt.Sprint(c.warnings), want) {
			t.Errorf("%s: the warnings are %v, want %q", line, c.warnings, want)
		}
	}
}
