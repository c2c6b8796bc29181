package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

const smallScenario = "nodes 3 port=7000\nclients 2 rate=20/s keys=5\n6s kill primary\n6s pause node-3 for=10ms\nduration 9s\n"

func writeFiles(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCommandsTakeAScenarioFile(t *testing.T) {
	longtest.Costly(t)
	writeFiles(t, map[string]string{
		"ok.sim":     smallScenario + "expect outage<3s\n",
		"missed.sim": smallScenario + "expect outage<1s\n",
		"idle.sim":   smallScenario + "6s disk-read-error node-2 amount=50% for=1s\n",
		"faster.sim": strings.Replace(smallScenario, "port=7000", "lease=200 grace=300", 1),
	})
	for _, c := range []struct {
		command string
		code    int
		prints  string
	}{
		{"run ok.sim", simcommand.ExitOK,
			`(?s)shard 1: node-1, node-2, node-3.*run --seed \d+ ok.sim.*does not model these settings: port`},
		{"run missed.sim --seed 1 --save one.sim", simcommand.ExitViolation, `expected outage<1s, but measured 1\.\d+s`},
		{"run idle.sim --seed 1", simcommand.ExitOK, `no effect +"6s disk-read-error hosts=node-2 [^"]*" struck nothing`},
		{"replay one.sim", simcommand.ExitViolation, `expected outage<1s`},
		{"run one.sim --seed 2", simcommand.ExitViolation, `run --seed 2 one.sim\n`},
		{"sweep missed.sim --seeds 1..2", simcommand.ExitViolation, `(?s)expect outage<1s.*run --seed \w+ missed.sim`},
		{"view ok.sim --seed 1", simcommand.ExitOK, `run.html: ok, seed 1`},
		{"shrink missed.sim --seed 1 -o small.sim", simcommand.ExitOK, `to 1 fault, \d operations?, 3 nodes, 1 client`},
		{"replay small.sim", simcommand.ExitViolation, `(?s)expected outage<1s.* from 6(\.\d+)?s, after kill`},
		{"compare ok.sim faster.sim --seeds 1..3", simcommand.ExitOK, `(?s)3 of 3 seeds pass.*\noutage +1\.\d+s [^\n]* 3, 0\n`},
		{"compare ok.sim missed.sim --seeds 1..1", simcommand.ExitViolation, `missed.sim: 0 of 1 seeds pass`},

		{"run ok.sim --nodes 5", simcommand.ExitUsage, `--nodes has no effect with a file`},
		{"sweep ok.sim --seeds 1..2 --explore", simcommand.ExitUsage, `need a named scenario`},
		{"run ok.sim --save ok.sim", simcommand.ExitUsage, `would overwrite`},
		{"shrink missed.sim --seed 1 -o missed.sim", simcommand.ExitUsage, `would overwrite`},
		{"view ok.sim -o ok.sim", simcommand.ExitUsage, `would overwrite`},
		{"replay ok.sim", simcommand.ExitUsage, `has no seed`},
		{"run failover", simcommand.ExitUsage, `use --scenario failover`},
	} {
		code, out, errors := execute(strings.Fields(c.command)...)
		if code != c.code || !regexp.MustCompile(c.prints).MatchString(out+errors) {
			t.Errorf("%s: exit %d\n%s%s", c.command, code, out, errors)
		}
	}
}

func TestFilesAsEditorsSaveThem(t *testing.T) {
	utf16 := "\xff\xfe"
	for _, c := range []byte(smallScenario) {
		utf16 += string([]byte{c, 0})
	}
	files := map[string]string{
		"plain.sim": smallScenario, "utf16.sim": utf16,
		"windows.sim": "\ufeff" + strings.ReplaceAll(strings.TrimSpace(smallScenario), "\n", " \r\n"),
		"spaces.sim":  strings.NewReplacer(" ", "\t\u00a0", "\n", "  # a comment\n\n  ").Replace(smallScenario),
	}
	writeFiles(t, files)
	hashes := map[string]bool{}
	for name := range files {
		code, out, errors := execute("run", name, "--seed", "1")
		if code != simcommand.ExitOK {
			t.Errorf("%s: exit %d, %s", name, code, errors)
		}
		hashes[regexp.MustCompile(`hash \w+`).FindString(out)] = true
	}
	if len(hashes) != 1 {
		t.Errorf("the runs differ: %v", hashes)
	}
}
