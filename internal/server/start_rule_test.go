package server

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func expectTable(t *testing.T, name, rows string) {
	page, err := os.ReadFile("../../docs/store/" + name)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "|---|---|\n"+rows+"\n") {
		t.Errorf("docs/store/%s lacks these rows:\n%s", name, rows)
	}
}

func TestManualHasTheStartRule(t *testing.T) {
	rows := ""
	for _, row := range startRule {
		rows += fmt.Sprintf("| %s | %s |\n", row.when, row.then)
	}
	expectTable(t, "persistence.md", rows)
}

func TestManualHasTheClusterRule(t *testing.T) {
	rows := ""
	for _, row := range clusterRule {
		rows += fmt.Sprintf("| %s | %s |\n", row.when, row.then)
	}
	expectTable(t, "migrating.md", rows)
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
