package search

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// A machine runs one of two shards, whose only seed is its index.
type machine struct {
	index                         uint64
	name, build, command, verdict string
	seeds                         *Range
	failure                       error
}

func (m machine) String() string {
	var text strings.Builder
	plan := Plan{
		Scenario: cmp.Or(m.name, "a"), Seeds: m.seeds, Shard: Shard{Index: m.index, Count: 2},
		Reproduce: cmp.Or(m.command, "sim --seed SEED"),
	}
	r, _ := new(Controls).Record(plan, func() string { return m.build }, &text)
	r.Add(&Outcome{Run: Run{Seed: m.index, Verdict: cmp.Or(m.verdict, "ok")}})
	r.Close(0, m.failure)
	return text.String()
}

func TestMerge(t *testing.T) {
	one, two := machine{index: 1}.String(), machine{index: 2}.String()
	const complete, apart = `^a map\[ok:2\] \[\]\n\[\]$`, `starting with 2/2 .*not merged.*\n.*starting with 1/2`
	const ofRelease040 = `{"sweep":{"scenario":"a","shard":"2/2","reproduce":"sim --seed SEED"}}
{"seed":2,"verdict":"ok"}
{"sweep_wall_ns":5}`
	for name, c := range map[string]struct {
		files []string
		want  string
	}{
		"all shards":      {[]string{two, one}, complete},
		"one log":         {[]string{one + "a warning\n" + two}, complete},
		"a log in JSON":   {[]string{one + `{"level":"INFO"}`, two}, complete},
		"an old file":     {[]string{one, ofRelease040}, complete},
		"another path":    {[]string{one, machine{index: 2, command: "./sim --seed SEED"}.String()}, complete},
		"a missing shard": {[]string{one}, `no results from 1 of 2 shards, starting with 2/2`},
		"a missing seed":  {[]string{machine{index: 1, seeds: new(seedsTo(3))}.String()}, `2 seeds were not run, starting with 2`},
		"a shard twice":   {[]string{one, two, two}, `the shards overlap`},
		"another build":   {[]string{one, machine{index: 2, build: "later"}.String()}, apart},
		"other settings":  {[]string{one, machine{index: 2, command: "sim --seed SEED --nodes 3"}.String()}, apart},
		"other flags of a test": {[]string{
			machine{index: 1, command: "test -seeds=SEED"}.String(), machine{index: 2, command: "test -short -seeds=SEED"}.String(),
		}, apart},
		"another test":   {[]string{one, two, machine{index: 1, name: "b"}.String()}, `^a map\[ok:2\] \[\]\nb map\[ok:1\] \[no results`},
		"an empty file":  {[]string{"", machine{index: 2, verdict: "crashed"}.String()}, `crashed:1.*\n.*0.jsonl: the file contains no`},
		"a torn file":    {[]string{one, two[:len(two)-3]}, `ok:2.*1.jsonl is truncated`},
		"a failed shard": {[]string{one, machine{index: 2, failure: errors.New("no answer")}.String()}, `1.jsonl: no answer`},
		"no files":       {nil, `the directory contains no results`},
	} {
		directory := t.TempDir()
		for i, text := range c.files {
			os.WriteFile(filepath.Join(directory, fmt.Sprint(i, resultsSuffix)), []byte(text), 0o600)
		}
		summaries, errs := Merge([]string{directory})
		got := ""
		for _, s := range summaries {
			got += fmt.Sprintln(s.Plan.Scenario, s.Verdicts, s.Problems)
		}
		if got += fmt.Sprint(errs); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%s: want a match of %s\n%s", name, c.want, got)
		}
	}
}

func TestPackageSweepStillReadsResults(t *testing.T) {
	var tally Tally
	err := tally.Read("file", strings.NewReader(machine{index: 1, build: "new"}.String()))
	if err != nil || tally.Runs() != 1 || tally.Unfinished != nil {
		t.Errorf("got %+v, %v", tally, err)
	}
}

func TestEachChangeOfTheCodeIsAnotherBuild(t *testing.T) {
	longtest.External(t, "git", "sh")
	t.Chdir(t.TempDir())
	const commit = "git add source && git -c user.name=a -c user.email=a@example.com commit -m change"
	last := ""
	for _, step := range []struct {
		command string
		differs bool
	}{
		{"echo 1 >binary", true},
		{"echo 2 >binary", true},
		{"git init && echo 1 >source && " + commit, true},
		{"echo 3 >binary && touch -t 200001010000 source", false}, // as on another machine
		{"echo 2 >source", true},
		{"echo 3 >source", true},
		{commit, true},
	} {
		if output, err := exec.Command("sh", "-c", step.command).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
		build := SourceBuild(".", "binary")
		if (build != last) != step.differs {
			t.Errorf("after %s, the build is %q, and was %q", step.command, build, last)
		}
		last = build
	}
}
