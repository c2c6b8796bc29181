package server

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
)

// A primary that took each pause of its machine for a long step would never hand over.
func TestStoppedProcessDoesNotReportALongStep(t *testing.T) {
	signal := &core.BusySignal{Interval: 100 * time.Millisecond, Limit: time.Minute}
	for name, test := range map[string]struct {
		// ticks are in milliseconds since the step began.
		ticks []int
		long  bool
	}{
		"a long step":               {[]int{100, 200}, true},
		"a pause":                   {[]int{690, 700}, false},
		"a long step after a pause": {[]int{690, 700, 800}, true},
	} {
		var b busySender
		b.began.Store(1)
		signals := false
		for _, at := range test.ticks {
			signals = b.tick(time.Duration(at)*time.Millisecond, signal)
		}
		if !signals || b.sent.Load() != test.long {
			t.Errorf("%s: signals: %t, reports a long step: %t", name, signals, b.sent.Load())
		}
	}
}
