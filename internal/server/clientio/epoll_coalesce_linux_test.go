package clientio

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
)

func TestPausesOnlyWhereItPays(t *testing.T) {
	const us = time.Microsecond
	tests := []struct {
		name           string
		clients, batch int
		gap            time.Duration // between two inputs
		hot, disturbed bool
		want           time.Duration
	}{
		{name: "many clients", clients: 64, batch: 2, gap: 20 * us, want: maxPause},
		{name: "fast clients", clients: 64, batch: 2, gap: 5 * us, want: 64 * us},
		{name: "a light load", clients: 64, batch: 1, gap: 50 * us},
		{name: "few clients", clients: 8, batch: 1, gap: 20 * us},
		{name: "one client much busier than the others", clients: 64, batch: 2, gap: 20 * us, hot: true},
		{name: "a saturated loop", clients: 16, batch: 8, gap: 30 * us},
		{name: "full batches", clients: 256, batch: 16, gap: 20 * us},
		{name: "writes that wait for a replica", clients: 64, batch: 2, gap: 20 * us, disturbed: true},
	}
	for _, test := range tests {
		var c coalescer
		var now time.Duration
		batch := make([]core.ClientInput, test.batch)
		for sent := 0; sent < 4*sampleSize; {
			for i := range batch {
				batch[i].Client = core.ClientID(sent % test.clients)
				sent, now = sent+1, now+test.gap
			}
			if test.hot {
				batch[0].Client = 0
			}
			if test.disturbed && sent%100 == 0 {
				c.disturb()
			}
			c.onInputs(batch, func() time.Duration { return now })
		}
		if got := c.pauseAfter(test.batch); got != test.want {
			t.Errorf("%s: a pause of %v, want %v", test.name, got, test.want)
		}
	}
}
