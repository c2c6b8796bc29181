package nodedir

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
)

func expectTable(t *testing.T, name, rows string) {
	page, err := os.ReadFile("../../../docs/store/" + name)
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
	expectTable(t, "directory.md", rows)
}

// With appendonly yes, no combination of facts makes a node pass over its data log. A restore keeps
// the log, and a new replica has no keys of its own.
func TestNoFactsDropTheDataLog(t *testing.T) {
	reached := map[startAction]bool{}
	for dump := dumpNone; dump <= dumpUnknown; dump++ {
		for bits := range 1 << 8 {
			f := startFacts{appendOnly: true, hasLog: true, dump: dump}
			for i, fact := range []*bool{
				&f.hasAOF, &f.standsIn, &f.redisAppended, &f.redisSaved, &f.placedAOF, &f.dumpBeatsAOF, &f.newReplica, &f.restoring,
			} {
				*fact = bits>>i&1 == 1
			}
			reached[f.action()] = true
		}
	}
	want := map[startAction]bool{loadLog: true, restoreDump: true, syncFromPrimary: true, refuseStart: true, refuseDump: true}
	if !maps.Equal(reached, want) {
		t.Errorf("the outcomes are %v, want %v", reached, want)
	}
}

func TestShellWord(t *testing.T) {
	for text, want := range map[string]string{
		"/data/dump.rdb": "/data/dump.rdb", "it's $x": `'it'\''s $x'`, "a\r\n": `$'\x61\x0d\x0a'`, "": "''",
	} {
		if got := ShellWord(text); got != want {
			t.Errorf("%q is quoted as %s, want %s", text, got, want)
		}
	}
}
