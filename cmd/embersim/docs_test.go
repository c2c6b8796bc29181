package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/simcommand"
)

// With -rewrite the test updates the manual instead of comparing it. That is needed after most
// changes to the core, because they change the run of every seed.
//
//	go test ./cmd/embersim -run TestTheManualShowsWhatCommandsPrint -rewrite
var rewrite = flag.Bool("rewrite", false, "update the command output in the manual")

// measured matches the output that depends on wall time.
var measured = regexp.MustCompile(`in [\d.]+m?s(, \d+ times|;)|"wall_ns":\d+`)

// mainJob is the first command of the README.
const mainJob = "run --scenario reshard-failover --seed 3"

// shown locates the output of a command in a page: the text between before and after.
type shown struct {
	command, before, after string
	// omitted matches the part of the output that the page leaves out. It may be nil.
	omitted *regexp.Regexp
}

func TestTheManualShowsWhatCommandsPrint(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir()) // view writes its page here
	const prompt = "$ go run ./cmd/embersim "
	checkSamples(t, filepath.Join(root, "README.md"), []shown{{
		command: mainJob, before: prompt + mainJob + "\n", after: "...\n",
		omitted: regexp.MustCompile(`(?s)events .*`),
	}})
	checkSamples(t, filepath.Join(root, "docs/internals/simulator.md"), []shown{
		{command: "demo", before: prompt + "demo\n", after: "```"},
		{command: "run --seed 42 --json", before: "```json\n", after: "```"},
		{command: "view --seed 42 -o run.html", before: prompt + "view --seed 42 -o run.html\n", after: "$"},
	})
}

// checkSamples compares the samples of a page with what their commands print, or rewrites them.
func checkSamples(t *testing.T, path string, samples []shown) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	for _, sample := range samples {
		start := strings.Index(page, sample.before) + len(sample.before)
		length := strings.Index(page[start:], sample.after)
		if start < len(sample.before) || length < 0 {
			t.Errorf("%s does not show %q", path, sample.command)
			continue
		}
		code, printed, errors := execute(strings.Fields(sample.command)...)
		if code != simcommand.ExitOK {
			t.Fatalf("%s: exit %d, %s", sample.command, code, errors)
		}
		if sample.omitted != nil {
			printed = sample.omitted.ReplaceAllString(printed, "")
		}
		if measured.ReplaceAllString(page[start:start+length], "…") == measured.ReplaceAllString(printed, "…") {
			continue
		}
		if !*rewrite {
			t.Errorf("%s does not show what %q prints (-rewrite brings it up to date):\n%s", path, sample.command, printed)
		}
		page = page[:start] + printed + page[start+length:]
	}
	if *rewrite {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// The README's first run is there to demonstrate the promise, so -rewrite must not replace it with
// one that shows less.
func TestTheMainJobShowsThePromise(t *testing.T) {
	_, out, _ := execute(strings.Fields(mainJob)...)
	for _, row := range []string{
		`verdict +ok`,
		`cluster +[1-9]\d* failovers, \d+ slots? moved in [1-9]\d* migrations?`,
		`redirects +[1-9]\d* MOVED, [1-9]\d* ASK`,
		`writes +[1-9]\d* acknowledged, 0 lost`,
		`porcupine +linearizable`,
		`decided +[1-9]\d{3} from the clients' history alone, \d{1,3} with facts from the nodes.*`,
	} {
		if !regexp.MustCompile("(?m)^" + row + "$").MatchString(out) {
			t.Errorf("no line matches %q, so choose another seed:\n%s", row, out)
		}
	}
}
