package command

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func (n *testNode) mustRun(t *testing.T, line, part string) {
	t.Helper()
	if reply := n.run(line); !strings.Contains(reply, part) {
		t.Errorf("%q: %q lacks %q", line, reply, part)
	}
}

func TestIdempotentIDsExpireAndAreRemoved(t *testing.T) {
	n := newTestNode()
	first := n.run("XADD s IDMP p a * f v")
	n.wait(99 * time.Second)
	n.mustRun(t, "XADD s IDMP p a * f v", first)
	n.wait(time.Second)
	if n.run("XADD s IDMP p a * f v") == first {
		t.Error("an expired IID still suppresses its entry")
	}
	for i := range 300 { // short-lived producers, ten of them unexpired at a time
		n.run("XADD s IDMP " + strconv.Itoa(i*7919%1000) + " a * f v")
		n.wait(10 * time.Second)
	}
	if groups := n.context.currentStream([]byte("s")).GroupCount(); groups > 30 {
		t.Errorf("the stream keeps %d producers", groups)
	}
	n.check(t)
}

func TestIDOfADeletedEntryIsNotReused(t *testing.T) {
	n := newTestNode()
	n.run("XADD s 5-1 f v")
	last := n.run("XADD s 5-* f v")
	n.mustRun(t, "XDEL s 5-2", ":1\r\n")
	if next := n.run("XADD s 5-* f v"); next == last {
		t.Errorf("two entries have got the ID %q", next)
	}
}

func TestReservedStateSurvivesDumpAndStaysHidden(t *testing.T) {
	n := newTestNode()
	id := n.run("XADD s IDMP p a * f v")
	n.run("XGROUP CREATE s g 0")
	n.run("XREADGROUP GROUP g c STREAMS s >")
	n.mustRun(t, "XNACK s g FAIL IDS 1 "+strconv.FormatInt(startWall, 10), ":1")
	payload := n.run("DUMP s")
	n.do([]byte("RESTORE"), []byte("s"), []byte("0"), []byte(payload[strings.Index(payload, "\n")+1:len(payload)-2]), []byte("REPLACE"))
	n.mustRun(t, "XADD s IDMP p a * f v", id)
	n.mustRun(t, "XINFO STREAM s FULL", "nacked-count\r\n:1")
	for _, line := range []string{"XINFO STREAM s FULL", "XINFO GROUPS s", "XINFO CONSUMERS s g", "XPENDING s g", "XPENDING s g - + 9"} {
		if reply := n.run(line); strings.Contains(reply, reservedPrefix) {
			t.Errorf("%s: %q", line, reply)
		}
	}
	for _, line := range []string{"XGROUP CREATE s # 0", "XGROUP CREATECONSUMER s g #", "XREADGROUP GROUP g # STREAMS s 0", "XCLAIM s g # 0 1-1"} {
		n.mustRun(t, strings.Replace(line, "#", string(releasedConsumer), 1), string(errReservedName))
	}
	n.mustRun(t, "XGROUP DESTROY s "+string(idempotenceGroup), ":0")
	n.check(t)
}

func TestClaimDeliversReleasedThenIdleThenNewEntries(t *testing.T) {
	n := newTestNode()
	for i := range 7 {
		n.run("XADD s " + strconv.Itoa(i+1) + " f v")
	}
	n.run("XGROUP CREATE s g 0")
	n.run("XREADGROUP GROUP g c COUNT 6 STREAMS s >")
	n.run("XCLAIM s g c 0 5 IDLE 500")
	n.run("XNACK s g FAIL IDS 2 4 2")
	n.run("XDEL s 1")
	n.wait(time.Second)
	n.run("XCLAIM s g c 0 3")
	var ids []string
	for _, count := range []string{"1", "2", "9"} {
		for line := range strings.Lines(n.run("XREADGROUP GROUP g d CLAIM 1000 COUNT " + count + " STREAMS s >")) {
			if id, ok := strings.CutSuffix(line, "-0\r\n"); ok {
				ids = append(ids, id)
			}
		}
	}
	if got := strings.Join(ids, " "); got != "4 2 5 6 7" {
		t.Errorf("delivered %s", got)
	}
}
