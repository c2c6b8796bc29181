package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// Active expiry deletes hash fields a few at a time, also after a restart, and deletes the key with
// its last field.
func TestActiveExpiryOfFields(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	const fields = 20 * expiryBatch
	var pairs, names strings.Builder
	for i := range fields {
		fmt.Fprintf(&pairs, " f%d v", i)
		fmt.Fprintf(&names, " f%d", i)
	}
	h.expect(0, "HSET h last v"+pairs.String(), fmt.Sprintf(":%d\r\n", fields+1))
	h.do(0, fmt.Sprintf("HPEXPIRE h 1000 FIELDS %d%s", fields, names.String()))
	h.expect(0, "HSET gone a 1", ":1\r\n")
	h.expect(0, "HPEXPIRE gone 1000 FIELDS 1 a", "*1\r\n:1\r\n")
	h.persist()
	h.persistData()
	data := h.data
	h = h.reload(settings.FsyncEverySecond)
	h.load(data)
	steps := 0
	for ; h.node.expiry.next != Never; steps++ {
		if steps > 1000 {
			t.Fatalf("%d keys are left", h.node.Space().Len())
		}
		elapsed := max(h.node.NextDeadline()-h.clock.Now, 0)
		h.clock.Now += elapsed
		h.clock.Wall += int64((elapsed + time.Millisecond - 1) / time.Millisecond)
		h.step(&DeadlineReached{})
	}
	if got := h.node.Counters().ExpiredFields; got != fields || h.node.Space().Len() != 1 {
		t.Errorf("%d fields expired, %d keys are left", got, h.node.Space().Len())
	}
	if steps < fields/maxExpiryBatch {
		t.Errorf("%d fields expired in %d steps: the work per step is not bounded", fields, steps)
	}
	h.expect(0, "HGETALL h", "*2\r\n$4\r\nlast\r\n$1\r\nv\r\n")
	// Replaying the log gives the same data.
	h.persistData()
	after := h.data
	next := h.reload(settings.FsyncEverySecond)
	next.load(after)
	if next.node.Space().Digest() != h.node.Space().Digest() {
		t.Error("replaying the log gives other data")
	}
}
