package main

import (
	"strings"
	"testing"
)

func TestFiguresAreReadAsWritten(t *testing.T) {
	f := figures{platform: "go1.26 linux/amd64", rows: []figure{{command: "GET", count: 1300}, {command: "MGET of 10, journal", count: 14_000}}}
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
	before := figures{rows: []figure{{command: "GET", count: 1000}, {command: "SET", count: 1000}, {command: "HGET", count: 1000}}}
	if err := judge(before, figures{rows: []figure{{command: "GET", count: 1020}, {command: "SET", count: 500}}}); err != nil {
		t.Errorf("within what is tolerated: %v", err)
	}
	err := judge(before, figures{rows: []figure{{command: "GET", count: 1000}, {command: "SET", count: 1021}, {command: "ZADD", count: 1}}})
	if err == nil || !strings.Contains(err.Error(), "SET: the count is 1021") || !strings.Contains(err.Error(), "ZADD has no accepted") ||
		strings.Contains(err.Error(), "GET") {
		t.Errorf("got %v", err)
	}
}

// One more call in every write is tolerated, as are many more in most windows. A hop between
// goroutines in every write is not.
func TestSystemCallsAreJudged(t *testing.T) {
	const write = "7 epoll_pwait(0x4, 0x1 <unfinished ...>\n8 nanosleep(0x1, 0) = 0\n7 <... epoll_pwait resumed>) = 0x1\n7 read(0x5) = 0x9\n"
	const hop = "7     futex(0x1, 0x81) = 0x1\n10008 epoll_pwait(0x3) = 0\n10008 futex(0x1, 0x80 <unfinished ...>\n"
	count := func(quiet, busy string) figures {
		var windows [][]string
		for _, each := range []string{busy, quiet, busy, busy, quiet, busy} {
			windows = append(windows, callsIn([]byte("0x2) = 0\n"+strings.Repeat(each, writesPerWindow))))
		}
		return figures{rows: []figure{{command: callsPrefix + "primary", count: len(typicalWindow(windows))}}}
	}
	accepted := count(write, write)
	if got := accepted.rows[0].count; got != 2*writesPerWindow {
		t.Errorf("counted %d calls", got)
	}
	if err := judge(accepted, count(write+"7 read(0x5) = 0\n", write+hop+hop)); err != nil {
		t.Errorf("on a busy machine: %v", err)
	}
	if judge(accepted, count(write+hop, write+hop)) == nil {
		t.Error("a hop in every write is tolerated")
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
