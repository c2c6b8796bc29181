package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

// With -rewrite the test updates the manual instead of comparing it. That is needed after most
// changes to the core, because they change the run of every seed.
//
//	go test ./cmd/embersim -run TestTheManualShowsWhatCommandsPrint -rewrite
var rewrite = flag.Bool("rewrite", false, "update the command output in the manual")

// measured matches the output that depends on wall time.
var measured = regexp.MustCompile(`in [\d.]+m?s(, \d+ times|;)`)

// mainJob is the first command of the README.
const mainJob = "run --scenario reshard-failover --seed 3"

// zoneJob runs the file that the README shows.
const zoneJob = "run zone.sim --seed 1"

// readmeColumns is how much of a line of code GitHub shows in a README without a scroll bar.
const readmeColumns = 96

// shown locates the output of a command in a page: the text between before and after.
type shown struct {
	command, before, after string
	// lines has a pattern for each line of the output that the page shows, or is nil if the page
	// shows all. The page has "…" in place of each group of a pattern.
	lines []string
}

// outputs has what each command has printed, because several pages and tests use the same run.
type outputs map[string]string

func (o outputs) of(t *testing.T, command string) string {
	if _, found := o[command]; !found {
		code, printed, errors := execute(strings.Fields(command)...)
		if code != simcommand.ExitOK {
			t.Fatalf("%s: exit %d, %s", command, code, errors)
		}
		o[command] = printed
	}
	return o[command]
}

func TestTheManualShowsWhatCommandsPrint(t *testing.T) {
	longtest.Costly(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir()) // view writes its page here
	_, zoneFile, _ := strings.Cut(string(readme), "$ cat zone.sim\n")
	zoneFile, _, _ = strings.Cut(zoneFile, "$ ")
	if err := os.WriteFile("zone.sim", []byte(zoneFile), 0o644); err != nil {
		t.Fatal(err)
	}
	const prompt = "$ go run ./cmd/embersim "
	printed := outputs{}
	// The README's runs demonstrate the promise and its check. The patterns keep -rewrite from
	// replacing them with runs that show less.
	checkSamples(t, printed, filepath.Join(root, "README.md"), []shown{
		{command: mainJob, before: "will be this one:\n\n```text\n", after: "```"},
		{command: zoneJob, before: prompt + zoneJob + "\n", after: "```", lines: []string{
			`outages +\d+, up to [\d.]+s in all for a shard; (.*)`, `writes +[1-9]\d* acknowledged, 0 lost`,
		}},
		{command: "demo", before: prompt + "demo\n", after: "```", lines: []string{
			`.*  partition hosts=.*`,
			`.*  A client-\d SET .* → OK, .*`,
			`.*  A .*: replication entries (.*) with ‹A› .(?:never arrives|arrives at [\d.]+s).`,
			`.*  node-\d replaces node-\d as the primary .*`,
			`.*  B client-\d GET .* → nil, .*`,
			`.*  violation: acknowledged write`,
		}},
	})
	for _, pattern := range []string{
		`verdict +ok`,
		`faults .* × kill, .*\d+ × crash .power loss., .*`,
		`cluster +[1-9]\d* failovers, \d+ slots? moved in [1-9]\d* migrations?`,
		`redirects +[1-9]\d* MOVED, [1-9]\d* ASK followed; .* judged in \d+ MOVED, .* [1-9]\d* TRYAGAIN, [1-9]\d* CROSSSLOT`,
		`writes +[1-9]\d* acknowledged, 0 lost`,
		`porcupine +linearizable`,
		// The README credits porcupine, so it must have decided most operations without help.
		`decided +[1-9]\d{3} from the clients' history alone, \d{1,3} with facts from the nodes.*`,
	} {
		findLine(t, printed.of(t, mainJob+" --verbose"), pattern)
	}
	checkSamples(t, printed, filepath.Join(root, "docs/internals/simulator.md"), []shown{
		{command: "view --seed 42 -o run.html", before: prompt + "view --seed 42 -o run.html\n", after: "$"},
	})
}

// findLine returns the first line of output that matches pattern, with "…" in place of each group.
func findLine(t *testing.T, output, pattern string) string {
	at := regexp.MustCompile("(?m)^" + pattern + "\n").FindStringSubmatchIndex(output)
	if at == nil {
		t.Fatalf("no line matches %q, so choose another seed:\n%s", pattern, output)
	}
	line, from := "", at[0]
	for group := range slices.Chunk(at[2:], 2) {
		line += output[from:group[0]] + "…"
		from = group[1]
	}
	return line + output[from:at[1]]
}

// excerpt returns the part of the command's output that the page must show.
func (s shown) excerpt(t *testing.T, output string) string {
	if s.lines == nil {
		return output
	}
	var excerpt strings.Builder
	for _, pattern := range s.lines {
		excerpt.WriteString(findLine(t, output, pattern))
	}
	return excerpt.String()
}

// checkSamples compares the samples of a page with what their commands print, or rewrites them.
func checkSamples(t *testing.T, printed outputs, path string, samples []shown) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	for _, sample := range samples {
		start := strings.Index(page, sample.before) + len(sample.before)
		length := strings.Index(page[start:], sample.after)
		if start < len(sample.before) || length < 0 || !strings.Contains(page, sample.command) {
			t.Errorf("%s does not show %q", path, sample.command)
			continue
		}
		want := sample.excerpt(t, printed.of(t, sample.command))
		if measured.ReplaceAllString(page[start:start+length], "…") == measured.ReplaceAllString(want, "…") {
			continue
		}
		if !*rewrite {
			t.Errorf("%s does not show what %q prints (-rewrite brings it up to date):\n%s", path, sample.command, want)
		}
		page = page[:start] + want + page[start+length:]
	}
	if *rewrite {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheReadmeNeedsNoSidewaysScrolling(t *testing.T) {
	text, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	inBlock := false
	for line := range strings.SplitSeq(string(text), "\n") {
		if strings.HasPrefix(line, "```") {
			inBlock = !inBlock
		}
		if columns := utf8.RuneCountInString(strings.ReplaceAll(line, "\t", "        ")); inBlock && columns > readmeColumns {
			t.Errorf("this line has %d columns, and at most %d fit:\n%s", columns, readmeColumns, line)
		}
	}
}

func TestTheTutorialShowsWhatItsFilesPrint(t *testing.T) {
	longtest.Costly(t)
	path, err := filepath.Abs("../../docs/store/what-if.md")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```text\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	writeFiles(t, map[string]string{
		"ember.conf": blocks[0][1], "zone.sim": blocks[1][1],
		"fast.sim": strings.Replace(blocks[1][1], "nodes 9", "nodes 9 lease=400 grace=600", 1),
	})
	const run, compare = "run zone.sim --seed 1", "compare zone.sim fast.sim --seeds 1..3"
	checkSamples(t, outputs{}, path, []shown{
		{command: run, before: run + "\n", after: "```", lines: []string{
			`verdict +ok`, `setting .*`, ` +shard 1: .*`, ` +shard 2: .*`, ` +shard 3: .*`,
			`voters .*`, `service .*`, `outages .*(?:\n .*)*`, `clients .*(?:\n .*)*`, `writes .*`,
		}},
		{command: compare, before: compare + "\n", after: "```", lines: []string{`seeds .*`, `outage .*`, `p99 .*`, `client-outage .*`}},
	})
}
