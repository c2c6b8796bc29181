package command

import (
	"testing"
	"time"
)

func TestConsumerTimesExceed32Bits(t *testing.T) {
	n := newTestNode()
	n.run("XADD s 1-1 f v")
	n.run("XGROUP CREATE s g 0")
	n.run("XREADGROUP GROUP g c STREAMS s >")
	n.mustRun(t, "XINFO STREAM s FULL", "seen-time\r\n:1700000000000\r\n")
	n.mustRun(t, "XINFO STREAM s FULL", "active-time\r\n:1700000000000\r\n")
	n.wait(3e9 * time.Millisecond)
	n.mustRun(t, "XINFO CONSUMERS s g", "idle\r\n:3000000000\r\n")
	n.mustRun(t, "XINFO CONSUMERS s g", "inactive\r\n:3000000000\r\n")
}
