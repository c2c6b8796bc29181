package server

import (
	"slices"

	"github.com/ember-cluster/ember/core"
)

// While commands wait, the node buffers what their clients send. A client that does not wait for its
// replies, such as redis-cli --pipe, would fill the memory, so the loop stops reading from it.

// pauseInputs pauses the clients of a batch that have much input waiting.
func (l *loop) pauseInputs(batch *core.ClientBatch) {
	for i := range batch.Inputs {
		client := batch.Inputs[i].Client
		if core.Inspect(l.node).InputWaits(client) && !slices.Contains(l.paused, client) {
			l.paused = append(l.paused, client)
			l.clients.PauseInput(client, true)
		}
	}
}

// resumeInputs resumes the paused clients whose input no longer waits, and lets all changes take effect.
func (l *loop) resumeInputs() {
	l.paused = slices.DeleteFunc(l.paused, func(client core.ClientID) bool {
		waits := core.Inspect(l.node).InputWaits(client)
		if !waits {
			l.clients.PauseInput(client, false)
		}
		return !waits
	})
	l.clients.Flush()
}
