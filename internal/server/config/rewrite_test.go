package config

import (
	"os"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// TestRewritingChangesNothingByItself has nothing to write for a node that is as its file has it.
func TestRewritingChangesNothingByItself(t *testing.T) {
	path := servertest.WriteConfig(t, "port 7000", "maxmemory 1gb", "")
	c := parse(t, path)
	if err := c.Rewrite(c.Settings.Parameters()); err != nil {
		t.Fatal(err)
	}
	if content, err := os.ReadFile(path); string(content) != "port 7000\nmaxmemory 1073741824\n" || err != nil {
		t.Errorf("%v:\n%s", err, content)
	}
}

// TestQuotedWords checks that what is written is read back.
func TestQuotedWords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := string(rapid.SliceOf(rapid.Byte()).Draw(t, "value"))
		words, err := splitWords([]byte("requirepass " + quoteWord(value)))
		if err != nil || len(words) != 2 || words[1] != value {
			t.Fatalf("%q is written as %s and read as %q, %v", value, quoteWord(value), words, err)
		}
	})
}
