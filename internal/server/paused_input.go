package server

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/clientio"
)

// While commands wait, the node buffers what their clients send. A client that does not wait for its
// replies, such as redis-cli --pipe, would fill the memory, so the loop stops reading from it.

// pausedClient is a client whose input the driver leaves unread.
type pausedClient struct {
	id    core.ClientID
	pause clientio.Pause
}

// pauseOf returns whether and why a client's input should stay unread.
func (l *loop) pauseOf(client core.ClientID) clientio.Pause {
	switch node := core.Inspect(l.node); {
	case !node.InputWaits(client):
		return clientio.NotPaused
	case node.AwaitsTurn(client):
		return clientio.AwaitingTurn
	}
	return clientio.Stalled
}

// pauseInputs pauses the clients of a batch that have much input waiting.
func (l *loop) pauseInputs(batch *core.ClientBatch) {
	for i := range batch.Inputs {
		client := batch.Inputs[i].Client
		if !core.Inspect(l.node).InputWaits(client) || slices.ContainsFunc(l.paused, func(p pausedClient) bool { return p.id == client }) {
			continue
		}
		pause := l.pauseOf(client)
		l.paused = append(l.paused, pausedClient{client, pause})
		l.clients.PauseInput(client, pause)
	}
}

// resumeInputs resumes the paused clients whose input no longer waits, updates the reasons of the
// others, and lets all changes take effect.
func (l *loop) resumeInputs() {
	for i := range l.paused {
		client := &l.paused[i]
		if pause := l.pauseOf(client.id); pause != client.pause {
			client.pause = pause
			l.clients.PauseInput(client.id, pause)
		}
	}
	l.paused = slices.DeleteFunc(l.paused, func(client pausedClient) bool { return client.pause == clientio.NotPaused })
	l.clients.Flush()
}
