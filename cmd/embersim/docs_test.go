package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/simulator"
)

// With -rewrite the test updates the manual instead of comparing it. That is needed after most
// changes to the core, because they change the run of every seed.
//
//	go test ./cmd/embersim -run TestTheManualShowsWhatCommandsPrint -rewrite
var rewrite = flag.Bool("rewrite", false, "update the command output in the manual")

// measured matches the output that depends on wall time.
var measured = regexp.MustCompile(`in [\d.]+m?s(, \d+ times|;)|"wall_ns":\d+`)

// shown locates the output of a command in the manual: the text between before and after.
type shown struct{ command, before, after string }

func TestTheManualShowsWhatCommandsPrint(t *testing.T) {
	manual, err := filepath.Abs("../../docs/internals/simulator.md")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	t.Chdir(t.TempDir()) // view writes its page here
	for _, sample := range []shown{
		{"run --seed 42", "$ go run ./cmd/embersim run --seed 42\n", "```"},
		{"demo", "$ go run ./cmd/embersim demo\n", "```"},
		{"run --seed 42 --json", "```json\n", "```"},
		{"view --seed 42 -o run.html", "$ go run ./cmd/embersim view --seed 42 -o run.html\n", "$"},
	} {
		start := strings.Index(page, sample.before) + len(sample.before)
		length := strings.Index(page[start:], sample.after)
		if start < len(sample.before) || length < 0 {
			t.Errorf("the manual does not show %q", sample.command)
			continue
		}
		code, printed, errors := execute(strings.Fields(sample.command)...)
		if code != simulator.ExitOK {
			t.Fatalf("%s: exit %d, %s", sample.command, code, errors)
		}
		if measured.ReplaceAllString(page[start:start+length], "…") == measured.ReplaceAllString(printed, "…") {
			continue
		}
		if !*rewrite {
			t.Errorf("the manual does not show what %q prints (-rewrite brings it up to date):\n%s", sample.command, printed)
		}
		page = page[:start] + printed + page[start+length:]
	}
	if *rewrite {
		if err := os.WriteFile(manual, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
