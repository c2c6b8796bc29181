package search

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestFlagsOverrideVariablesAndThoseTheDefaults(t *testing.T) {
	for _, c := range []struct {
		variables, flags Texts
		want             string
	}{
		{nil, nil, "10 seeds for 1s"},
		{Texts{Seeds: "1..5"}, nil, "5 seeds for 0s"},
		{Texts{For: "2s"}, nil, "endless seeds for 2s"},
		{Texts{Seeds: "1..5", For: "2s"}, nil, "5 seeds for 2s"},
		{Texts{Seeds: "fresh"}, nil, "10 fresh seeds for 1s"},
		{Texts{Seeds: "fresh", For: "2s"}, Texts{For: "3s"}, "endless fresh seeds for 3s"},
		{Texts{Seeds: "fresh", For: "2s"}, Texts{Seeds: "1..7"}, "7 seeds for 0s"},
	} {
		for _, control := range AllControls {
			t.Setenv(control.Variable, c.variables[control])
		}
		controls, err := Resolve(Controls{Seeds: seedsTo(10), For: time.Second}, c.flags)
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(controls.Seeds.Count())
		if controls.Endless {
			got = "endless"
		}
		if controls.Seeds.First != 1 {
			got += " fresh"
		}
		if got += fmt.Sprint(" seeds for ", controls.For); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestAFlagForSeedsOverridesTheVariableForAReplay(t *testing.T) {
	t.Setenv(Replay.Variable, "7")
	if c, err := Resolve(Controls{}, Texts{Seeds: "1..100"}); err != nil || c.Replay != "" {
		t.Errorf("got %+v and %v, want no replay", c, err)
	}
}

// A CI matrix often divides the packages among its jobs, and each test must then run all its seeds.
func TestTheSchedulerChoosesAShardOnlyOnRequest(t *testing.T) {
	t.Setenv("JOB_COMPLETION_INDEX", "2")
	t.Setenv("EMBERSIM_SHARDS", "4")
	for text, want := range map[string]string{"": "1/1", "auto": "3/4", "1/2": "1/2"} {
		t.Setenv(ShardControl.Variable, text)
		if c, err := Resolve(Controls{}, nil); err != nil || c.Shard.String() != want {
			t.Errorf("%q: got %+v and %v, want the shard %s", text, c, err, want)
		}
	}
}

var rewrite = flag.Bool("rewrite", false, "update the table of controls in the manual")

func TestTheManualListsTheControls(t *testing.T) {
	const path = "../../docs/simulator/seeds.md"
	table := "| Variable | Flag | Effect |\n|---|---|---|\n"
	for _, c := range AllControls {
		value := c.Value
		if value == "" {
			value = "1"
		}
		table += fmt.Sprintf("| `%s=%s` | `--%s` | %s |\n", c.Variable, value, strings.TrimSpace(c.Flag+" "+c.Value), c.Help)
	}
	page, err := os.ReadFile(path)
	if err == nil && *rewrite {
		page = regexp.MustCompile(`\| Variable .*\n(\|.*\n)*`).ReplaceAllLiteral(page, []byte(table))
		err = os.WriteFile(path, page, 0o644)
	}
	if err != nil || !strings.Contains(string(page), table+"\n") {
		t.Errorf("%s lacks this table (%v; -rewrite updates it):\n%s", path, err, table)
	}
}
