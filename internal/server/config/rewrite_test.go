package config

import (
	"os"
	"testing"

	"pgregory.net/rapid"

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
