package main

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/view"
)

// savedFailure saves a run in which nodes that own slots lose their keys, and returns its path.
func savedFailure(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "run.sim")
	execute("run", "--seed", "11", "--scenario", "steady", "--nodes", "3", "--duration", "3s", "--save", path)
	file, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = file.WriteString("2s crash hosts=node-1,node-2,node-3 for=500ms\n")
	if closed := file.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	return path
}

func TestShrinkSavesMinimalRun(t *testing.T) {
	path, output := savedFailure(t), filepath.Join(t.TempDir(), "small.sim")
	code, out, errors := execute("shrink", path, "-o", output, "--jobs", "2")
	if code != simcommand.ExitOK || errors != "" {
		t.Fatalf("exit %d, %s", code, errors)
	}
	for _, words := range []string{"crash hosts=", "violation: ", "to 1 fault, ", "1 node, 1 client by ", "nothing more can be removed"} {
		if !strings.Contains(out, words) {
			t.Errorf("the output lacks %q:\n%s", words, out)
		}
	}
	if code, replay, warnings := execute("replay", output); code != simcommand.ExitViolation || warnings != "" {
		t.Errorf("the smaller run: exit %d\n%s%s", code, warnings, replay)
	}
	if story := pageMeta(t, output).Story; !strings.Contains(story, "crash hosts=") {
		t.Errorf("the page of the smaller run does not open with the fault: %q", story)
	}
	if text, err := os.ReadFile(output); err != nil || !strings.HasPrefix(string(text), "# steady, seed 11, shrunk from 1 fault,") {
		t.Errorf("%v, the file begins %.80q", err, text)
	}
}

func TestShrinkUsageErrors(t *testing.T) {
	output := filepath.Join(t.TempDir(), "small.sim")
	for words, args := range map[string][]string{
		"does not fail":              {"--seed", "1", "--scenario", "steady", "--duration", "1s"},
		"either a file or --seed":    {},
		"many runs":                  {"--seed", "1", "--scenario", "detection"},
		`there is no scenario "odd"`: {"--seed", "1", "--scenario", "odd"},
	} {
		code, _, errors := execute(append([]string{"shrink", "-o", output}, args...)...)
		if code != simcommand.ExitUsage || !strings.Contains(errors, words) {
			t.Errorf("%q: exit %d, %s", args, code, errors)
		}
	}
}

func TestScriptSize(t *testing.T) {
	script := sim.Script{Hosts: []sim.Setting{{Name: "node-1"}, {Name: "client-1"}, {Name: "node-2"}}}
	script.Plan.Inputs = []sim.Input{{Host: "operator-1", Args: []string{"primary-1", "FAULT", "crash"}}}
	if got := fmt.Sprint(protocol{}.Size(&script)); got != "1 fault, 0 operations, 2 nodes, 1 client" {
		t.Error(got)
	}
}

// pageMeta writes the page of a saved run, and returns the description that the page holds.
func pageMeta(t *testing.T, run string) view.Meta {
	t.Helper()
	path := filepath.Join(t.TempDir(), "run.html")
	execute("view", run, "-o", path)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	packed := regexp.MustCompile(`packedRun = "([^"]*)"`).FindSubmatch(page)
	if packed == nil {
		t.Fatal("the page holds no run")
	}
	text, err := gzip.NewReader(base64.NewDecoder(base64.URLEncoding, bytes.NewReader(packed[1])))
	if err != nil {
		t.Fatal(err)
	}
	var content struct{ Meta view.Meta }
	if err := json.NewDecoder(text).Decode(&content); err != nil {
		t.Fatal(err)
	}
	return content.Meta
}
