//go:build long

package main

import (
	"strings"
	"testing"
)

func TestFiguresAreReadAsWritten(t *testing.T) {
	f := figures{platform: "go1.26 linux/amd64", rows: []figure{{command: "GET", instructions: 1300}, {command: "MGET of 10, journal", instructions: 14_000}}}
	read, err := parseFigures(f.String())
	if err != nil || read.String() != f.String() || read.of("GET") != 1300 || read.of("MGET of 10, journal") != 14_000 {
		t.Errorf("read %v, %v", read, err)
	}
	for _, broken := range []string{"go\nx GET\n", "go\n12\n", "go\n-5 GET\n"} {
		if _, err := parseFigures(broken); err == nil {
			t.Errorf("%q was read", broken)
		}
	}
}

func TestRegressionsAreReported(t *testing.T) {
	before := figures{rows: []figure{{command: "GET", instructions: 1000}, {command: "SET", instructions: 1000}, {command: "HGET", instructions: 1000}}}
	if err := judge(before, figures{rows: []figure{{command: "GET", instructions: 1020}, {command: "SET", instructions: 500}}}); err != nil {
		t.Errorf("within what is tolerated: %v", err)
	}
	err := judge(before, figures{rows: []figure{{command: "GET", instructions: 1000}, {command: "SET", instructions: 1021}, {command: "ZADD", instructions: 1}}})
	if err == nil || !strings.Contains(err.Error(), "SET takes 1021") || !strings.Contains(err.Error(), "ZADD has no accepted") ||
		strings.Contains(err.Error(), "GET") {
		t.Errorf("got %v", err)
	}
}

func TestTotalsOfAProfile(t *testing.T) {
	const profile = "version: 1\ndesc: Trigger: --dump-before=main.countingEnds\nevents: Ir Dr I1mr\nsummary: 7\n\nfn=(1)\n1 7\n\ntotals: 7 3\n"
	if total, err := totalsOf([]byte(profile)); total["Ir"] != 7 || total["Dr"] != 3 || total["I1mr"] != 0 || err != nil {
		t.Errorf("got %v, %v", total, err)
	}
	for _, broken := range []string{strings.Replace(profile, "Ends", "Begins", 1), strings.Replace(profile, "totals", "x", 1)} {
		if _, err := totalsOf([]byte(broken)); err == nil {
			t.Errorf("%q has a total", broken)
		}
	}
}

// All workloads run to completion without an error reply.
func TestTheLoadRuns(t *testing.T) {
	for _, dataLog := range []bool{false, true} {
		l, err := newLoad(dataLog)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range commands {
			if err := l.count(c); err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		}
	}
}
