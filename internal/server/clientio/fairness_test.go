package clientio

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// One client sends continuously and another occasionally. The light client is served within a few
// iterations, and the heavy one's share of each is bounded. With the net driver the Go scheduler
// decides when a reader runs, so the test requires only one turn before the end.
func TestHeavyPipelineStarvesNobody(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		const (
			iterationShare = maxChunks * largeBuffer // one client's maximum per iteration
		)
		total := 256 << 20
		maxDelay := total // heavy input allowed before the light client's turn
		if loop == config.LoopEpoll {
			total, maxDelay = 32<<20, 4*iterationShare
		}
		h := newDriverHarness(t, loop)
		heavy, heavyID := h.connect()
		light, lightID := h.connect()
		go func() {
			_, _ = heavy.Conn.Write(make([]byte, total)) // an error shows up as missing input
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
			if share > iterationShare {
				t.Fatalf("one iteration has %d bytes from one client", share)
			}
			if waiting && since > maxDelay {
				t.Fatalf("a light client waits while %d bytes of the heavy one are read", since)
			}
		}
		if words < total/maxDelay {
			t.Errorf("the light client had %d turns", words)
		}
	})
}
