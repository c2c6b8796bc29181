package config

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestRewriteWithoutChangesAddsNoLines(t *testing.T) {
	path := servertest.WriteConfig(t, "port 7000", "maxmemory 1gb", "")
	c := parse(t, path)
	if err := c.Rewrite(c.Settings.Parameters()); err != nil {
		t.Fatal(err)
	}
	if content, err := os.ReadFile(path); string(content) != "port 7000\nmaxmemory 1073741824\n" || err != nil {
		t.Errorf("%v:\n%s", err, content)
	}
}

// CONFIG REWRITE syncs the new content before it replaces the file, and the directory after that.
// It reports a failure of either sync.
func TestRewriteSyncs(t *testing.T) {
	t.Cleanup(func() { syncFile = (*os.File).Sync })
	const before, after = "maxmemory 1gb\n", "maxmemory 1073741824\n"
	describe := func(synced, installed string) string {
		return fmt.Sprintf("%q while the file has %q", synced, installed)
	}
	all := []string{describe(after, before), describe("the directory", after)}
	for failing := range len(all) + 1 {
		path := servertest.WriteConfig(t, "maxmemory 1gb", "")
		var syncs []string
		syncFile = func(file *os.File) error {
			installed, _ := os.ReadFile(path)
			synced, _ := os.ReadFile(file.Name())
			if file.Name() == filepath.Dir(path) {
				synced = []byte("the directory")
			}
			if syncs = append(syncs, describe(string(synced), string(installed))); len(syncs) == failing+1 {
				return syscall.EIO
			}
			return nil
		}
		c := parse(t, path)
		err := c.Rewrite(c.Settings.Parameters())
		if want := all[:min(failing+1, len(all))]; !slices.Equal(syncs, want) || (err != nil) != (failing < len(all)) {
			t.Errorf("with sync %d failing, the error is %v, after the syncs %v; want %v", failing, err, syncs, want)
		}
	}
}

// TestRewriteKeepsSnapshotsOff covers save, whose default depends on appendonly.
func TestRewriteKeepsSnapshotsOff(t *testing.T) {
	path := servertest.WriteConfig(t, "appendonly no")
	c := parse(t, path)
	current := c.Settings
	current.Save = ""
	if err := c.Rewrite(current.Parameters()); err != nil {
		t.Fatal(err)
	}
	if got := parse(t, path).Settings.Save; got != "" {
		t.Errorf("save is %q after a restart, want it empty", got)
	}
}

func TestQuoteWordRoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := string(rapid.SliceOf(rapid.Byte()).Draw(t, "value"))
		words, err := splitWords([]byte("requirepass " + quoteWord(value)))
		if err != nil || len(words) != 2 || words[1] != value {
			t.Fatalf("%q is written as %s and read as %q, %v", value, quoteWord(value), words, err)
		}
	})
}

func TestOnlyRedisCommandLineHasRedisDefaultForSyncs(t *testing.T) {
	file := servertest.WriteConfig(t, "maxmemory 1gb")
	expect := func(want, program string, flags ...string) *Config {
		t.Helper()
		c, err := ParseAs(program, append([]string{file}, flags...), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if c.Settings.AppendFsync != want {
			t.Errorf("%s %q has appendfsync %s, want %s", program, flags, c.Settings.AppendFsync, want)
		}
		return c
	}
	expect("always", "embernode")
	expect("always", "redis-server", "--cluster-init")
	c := expect("everysec", "redis-server")
	changed := c.Settings
	changed.AppendFsync = "always"
	if err := c.Rewrite(changed.Parameters()); err != nil {
		t.Fatal(err)
	}
	expect("always", "redis-server")
}

// A user that an included file or a flag declares must not be declared again.
func TestRewriteWithUsersDeclaredElsewhere(t *testing.T) {
	included := servertest.WriteConfig(t, "user app on >first ~* +@all", "user default on >admin ~* &* +@all")
	for _, test := range []struct {
		user, rule string
		// refusal is a part of the error, or empty if the rewrite succeeds.
		refusal string
	}{
		{"app", "on", ""},
		{"own", ">second", ""},
		{"new", "on", ""},
		{"app", ">second", "user app has changed, but is declared at " + included + ":1."},
		{"app", "", "user app has changed"},
		{"default", "nopass", "user default has changed"},
		{"flag", ">second", "is declared on the command line"},
	} {
		path := servertest.WriteConfig(t, "user own on", "include "+included)
		args := []string{path, "--user", "flag", "on", ">third"}
		c := parse(t, args...)
		users, current := c.NewUsers(), c.Settings.Parameters()
		if _, err := users.Set(test.user, strings.Fields(test.rule)); err != nil {
			t.Fatal(err)
		}
		for _, user := range users.Users() {
			if isDeleted := test.rule == "" && user.Name() == test.user; !isDeleted {
				current = append(current, settings.Parameter{Name: "user", Value: strings.TrimPrefix(user.Describe(), "user ")})
			}
		}
		err := c.Rewrite(current)
		restarted := parse(t, args...).NewUsers().Text()
		switch {
		case test.refusal == "" && (err != nil || restarted != users.Text()):
			t.Errorf("%+v: %v, and a restart gives:\n%s", test, err, restarted)
		case test.refusal != "" && (err == nil || !strings.Contains(err.Error(), test.refusal) || restarted != c.NewUsers().Text()):
			t.Errorf("%+v: %v, and a restart gives:\n%s", test, err, restarted)
		}
	}
}
