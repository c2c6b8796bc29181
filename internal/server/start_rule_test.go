package server

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestManualHasTheStartRule(t *testing.T) {
	page, err := os.ReadFile("../../docs/store/persistence.md")
	if err != nil {
		t.Fatal(err)
	}
	table := "|---|---|\n"
	for _, row := range startRule {
		table += fmt.Sprintf("| %s | %s |\n", row.when, row.then)
	}
	if !strings.Contains(string(page), table+"\n") {
		t.Errorf("docs/store/persistence.md lacks these rows:\n%s", table)
	}
}

func TestShellWord(t *testing.T) {
	for text, want := range map[string]string{
		"/data/dump.rdb": "/data/dump.rdb", "it's $x": `'it'\''s $x'`, "a\r\n": `$'\x61\x0d\x0a'`, "": "''",
	} {
		if got := shellWord(text); got != want {
			t.Errorf("%q is quoted as %s, want %s", text, got, want)
		}
	}
}
