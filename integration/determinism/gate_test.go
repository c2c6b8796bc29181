package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// TestReport checks which parts of the simulator's report are compared.
func TestReport(t *testing.T) {
	report := func(hash, events string) string {
		return fmt.Sprintf(`{"seed":1,"hash":%s,"verdict":"ok","events":%s,"wall_ns":12,"operations":{"ok":1}}`, hash, events)
	}
	outcomeOf := func(text string) outcome {
		t.Helper()
		o, err := simulatorOutcome([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	base := outcomeOf(report(`"ab"`, "7"))
	if base.hash != "ab" {
		t.Errorf("hash %q", base.hash)
	}
	if other := outcomeOf(strings.Replace(report(`"ab"`, "7"), "12", "13", 1)); other != base {
		t.Errorf("the wall time was compared: %v, %v", base, other)
	}
	if other := outcomeOf(report(`"ab"`, "8")); other == base {
		t.Error("the number of events was not compared")
	}
	for _, bad := range []string{"", "panic: no\n", `{"seed":1}`} {
		if _, err := simulatorOutcome([]byte(bad)); err == nil {
			t.Errorf("%q was accepted as a report", bad)
		}
	}
}

// TestUnchanged checks that the same source gives the same binary, and that an edit between two
// builds is detected.
func TestUnchanged(t *testing.T) {
	program, binaries := t.TempDir(), t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(program, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	write("go.mod", "module program\n")
	write("main.go", "package main\n\nfunc main() { println(1) }\n")
	native, err := compile(t.Context(), program, binaries, runtime.GOOS, runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
	if err := checkUnchanged(t.Context(), program, native); err != nil {
		t.Error(err)
	}
	write("main.go", "package main\n\nfunc main() { println(2) }\n")
	if err := checkUnchanged(t.Context(), program, native); err == nil {
		t.Error("an edit went unnoticed")
	}
}

func TestSeeds(t *testing.T) {
	got, err := parseSeeds("3,5..7,18446744073709551614..18446744073709551615")
	if want := "[3 5 6 7 18446744073709551614 18446744073709551615]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v; want %s", got, err, want)
	}
	for _, bad := range []string{"", "x", "1,", "2..1", "1..", "-1", "1..100001", "0..18446744073709551615"} {
		if got, err := parseSeeds(bad); err == nil {
			t.Errorf("%q gives %v", bad, got)
		}
	}
}

func TestFirstDifference(t *testing.T) {
	directory := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(directory, name)
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, test := range []struct {
		a, b string
		line int
		want [2]string
	}{
		{"", "", 0, [2]string{}},
		{"x\ny\n", "x\ny\n", 0, [2]string{}},
		{"x\ny\n", "x\nz\n", 2, [2]string{"y", "z"}},
		{"x\ny\n", "x\n", 2, [2]string{"y", "(end)"}},
		{"x", "", 1, [2]string{"x", "(end)"}},
	} {
		line, texts, err := firstDifference(write("a", test.a), write("b", test.b))
		if err != nil || line != test.line || line > 0 && texts != test.want {
			t.Errorf("%q, %q: line %d, %q, %v", test.a, test.b, line, texts, err)
		}
	}
}

// TestOptions checks that usage errors are reported before anything is built.
func TestOptions(t *testing.T) {
	for _, arguments := range [][]string{{"--seeds", "a"}, {"--nonsense"}} {
		var out bytes.Buffer
		if err := run(context.Background(), arguments, &out, &out); err == nil || errors.Is(err, errDifferent) {
			t.Errorf("%q: %v", arguments, err)
		}
	}
}
