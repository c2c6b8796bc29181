package clientio

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// TestHeavyPipelineStarvesNobody has one client send without a pause, and others a little now and then: what they have sent is in
// one of the next rounds, and no round is full of the heavy one's. With the net loop it is the Go scheduler that decides when a
// reader learns of its input, so that a turn comes before the end is all that can be asked.
func TestHeavyPipelineStarvesNobody(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		const (
			roundShare = maxChunks * largeBuffer // what one client has of a round at most
		)
		total := 256 << 20
		patience := total // how much is taken of the heavy one before a light one's turn
		if loop == config.LoopEpoll {
			total, patience = 32<<20, 4*roundShare
		}
		h := newDriverHarness(t, loop)
		heavy, heavyID := h.connect()
		light, lightID := h.connect()
		go func() {
			_, _ = heavy.Conn.Write(make([]byte, total)) // what is missing shows
		}()
		word := []byte("word")
		received, since, waiting, words := 0, 0, false, 0
		for received < total {
			if !waiting {
				light.Send(string(word))
				waiting, since = true, 0
			}
			share := 0
			for _, input := range h.Wait(core.Never).Batch.Inputs {
				switch input.Client {
				case heavyID:
					share += len(input.Bytes)
				case lightID:
					if !bytes.Equal(input.Bytes, word) {
						t.Fatalf("the light client's input is %q", input.Bytes)
					}
					waiting = false
					words++
				}
			}
			received += share
			since += share
			if share > roundShare {
				t.Fatalf("a round has %d bytes of one client", share)
			}
			if waiting && since > patience {
				t.Fatalf("a light client waits while %d bytes of the heavy one are taken", since)
			}
		}
		if words < total/patience {
			t.Errorf("the light client had %d turns", words)
		}
	})
}
