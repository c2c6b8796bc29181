package busy

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication/shardhost"
)

// A primary that took each pause of its machine for a long step would never hand over.
func TestStoppedProcessDoesNotReportALongStep(t *testing.T) {
	signal := &shardhost.BusySignal{Interval: 100 * time.Millisecond, Limit: time.Minute}
	for name, test := range map[string]struct {
		// ticks are in milliseconds since the step began.
		ticks []int
		long  bool
	}{
		"a long step":               {[]int{100, 200}, true},
		"a pause":                   {[]int{690, 700}, false},
		"a long step after a pause": {[]int{690, 700, 800}, true},
	} {
		var b Sender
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

func TestBusySignalCoversALargeWrite(t *testing.T) {
	signal := &shardhost.BusySignal{Interval: time.Millisecond, Limit: time.Hour}
	b := Sender{origin: time.Now(), done: make(chan struct{})}
	b.BeginStep(b.origin)
	b.BeginWrite(60 * slowestWrite)
	if !b.due(time.Minute-time.Second, signal) || b.due(2*time.Minute, signal) {
		t.Error("the signal does not last for as long as the write may take")
	}
	b.EndWrite()
	if !b.due(2*time.Minute, signal) {
		t.Error("the signal does not resume after the write")
	}
}
