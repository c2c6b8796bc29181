package clients

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// This file closes a client whose input has ended. The node cannot tell whether the client has
// gone, or has only closed its sending side and still reads, as nc -N does. So the client gets the
// replies that a server without replicas would have sent at once. But it pops nothing more, and a
// command that waits for a pause or a lease never runs, because the client may have given up on it
// and sent a newer one on another connection.

// endedClient is an open client whose input has ended.
type endedClient struct {
	client *Client
	// executed is the client's Ordinal at its last progress, and until is when it is closed unless
	// it makes more.
	executed uint64
	until    time.Duration
}

// lastReplyWait is how long such a client may wait for a reply. It is enough for the primary to
// remove a silent replica. Without a limit, clients that have gone would use up maxclients.
const lastReplyWait = 3 * time.Second

// heldBriefly are the reasons to hold a client that only share the node's time, or wait for the
// client's own command.
const heldBriefly = HeldByYield | HeldByCommand | HeldByScript | HeldByProposal

// EndInput closes a client once it has its replies.
func (t *Table) EndInput(c *Client) {
	e := &endedClient{c, c.Ordinal, t.at.Now + lastReplyWait}
	if !t.closeIfDone(e) {
		t.ended = append(t.ended, e)
	}
}

// HasEnded reports whether CloseEnded has clients to look at.
func (t *Table) HasEnded() bool { return len(t.ended) > 0 }

// CloseEnded closes the clients whose input has ended and that have nothing left to wait for.
func (t *Table) CloseEnded() { t.ended = slices.DeleteFunc(t.ended, t.closeIfDone) }

// closeIfDone reports whether the client is closed, or is about to be returned to the driver.
func (t *Table) closeIfDone(e *endedClient) bool {
	c := e.client
	if c.Closed || c.Held&HeldByMove != 0 {
		return true
	}
	if awaitsTurn := c.Held == HeldByYield; awaitsTurn || c.Ordinal != e.executed {
		e.executed = c.Ordinal
		e.until = t.at.Now + lastReplyWait
	}
	continues := c.Waits() && c.Held&^heldBriefly == 0
	switch {
	case e.until <= t.at.Now, c.Held&HeldByExport != 0:
		t.Close(c)
	case !continues:
		if c.Held&HeldByKeys != 0 {
			t.host.Unblock(c)
		}
		c.Session.CloseAfterReply = true
		t.CloseOnceAnswered(c)
	}
	return c.Closed
}

// firstEndedDeadline returns when CloseEnded must run next, or Never.
func (t *Table) firstEndedDeadline() time.Duration {
	deadline := step.Never
	for _, e := range t.ended {
		deadline = min(deadline, e.until)
	}
	return deadline
}
