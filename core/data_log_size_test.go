package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
)

func TestWritesWaitForTheRemovalOfReleasedRecords(t *testing.T) {
	files, removing := int64(0), false
	options := dataOptions(settings.FsyncEverySecond)
	options.Scale = 50 // the files may grow by 8 KiB
	options.MeasureLog = func() (int64, bool) { return files, removing }
	h := openHarness(t, options)
	h.open(1)
	h.do(0, "BGREWRITEAOF")
	h.endRewrite()
	removing = true
	for h.do(0, "SET a "+strings.Repeat("v", 1000)) == replyOK {
		h.persistData()
		if files += 1000; files > 11_000 {
			t.Fatalf("the files have grown by %d bytes, and writes go on", files)
		}
	}
	if files < 8000 {
		t.Fatalf("writes wait after only %d bytes", files)
	}
	h.expect(1, "STRLEN a", ":1000\r\n")
	files -= 5000 // one segment is enough
	for range 2 {
		h.clock.Now += 5 * time.Millisecond
		h.step(&DeadlineReached{})
	}
	if got := h.take(0); got != replyOK {
		t.Errorf("after a removal the waiting write got %q", got)
	}
}

func TestPagesWaitForTheRemovalOfReleasedRecords(t *testing.T) {
	files, removing := int64(0), false
	options := dataOptions(settings.FsyncEverySecond)
	options.Scale = 50
	options.MeasureLog = func() (int64, bool) { return files, removing }
	h := openHarness(t, options)
	h.open(1)
	h.do(0, "BGREWRITEAOF")
	h.endRewrite()
	removing = true
	for i := 0; i < 20 && h.do(0, "SET a "+strings.Repeat("v", 1000)) == replyOK; i++ {
		h.persistData()
		files += 1000
	}
	rewrites := func() uint64 {
		for range 20 {
			h.clock.Now += 5 * time.Millisecond
			h.step(&DeadlineReached{})
			h.persistData()
		}
		return h.node.store.Rewriter.Progress().Count
	}
	h.do(1, "BGREWRITEAOF")
	if got := rewrites(); got != 1 {
		t.Errorf("%d rewrites have ended while the files were too large, want only the first", got)
	}
	removing = false
	if got := rewrites(); got != 2 {
		t.Errorf("%d rewrites have ended after the removal, want 2", got)
	}
}

func TestRewriteSoonAfterAnotherIsDelayedWithinLimits(t *testing.T) {
	const least = 20 << 10
	h := dataHarness(t, settings.FsyncEverySecond)
	h.expect(0, fmt.Sprint("CONFIG SET auto-aof-rewrite-min-size ", least), replyOK)
	for _, test := range []struct {
		pause time.Duration
		times int64
	}{{0, 1}, {0, 3}, {3 * time.Second, 1}} {
		h.clock.Now += test.pause
		for !h.node.store.Rewriter.Progress().Running {
			h.expect(0, "SET a "+strings.Repeat("v", 500), replyOK)
		}
		if size := h.node.store.Rewriter.Progress().Size; size/least != test.times {
			t.Errorf("after %v, a rewrite begins at %d bytes, want %d times %d", test.pause, size, test.times, least)
		}
		h.endRewrite()
	}
}

func TestRequestedRewriteUsesTheTimeBetweenCommands(t *testing.T) {
	duration := func(command string) time.Duration {
		h := dataHarness(t, settings.FsyncEverySecond)
		for i := range 900 {
			h.expect(0, fmt.Sprintf("SET k%d %s", i%300, strings.Repeat("x", 10_000)), replyOK)
		}
		h.do(0, command)
		for tick := 0; h.node.store.Rewriter.Progress().Running; tick++ {
			if tick%10 == 0 {
				h.do(0, "PING")
			}
			h.clock.Now += 50 * time.Microsecond
			h.persistData()
		}
		return h.node.store.Rewriter.Progress().Took
	}
	automatic, requested := duration("CONFIG SET auto-aof-rewrite-min-size 1"), duration("BGREWRITEAOF")
	if requested == 0 || requested > automatic/5 {
		t.Errorf("at 2,000 commands a second, BGREWRITEAOF takes %v, and an automatic rewrite %v", requested, automatic)
	}
}
