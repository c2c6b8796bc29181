package clients

import (
	"slices"
	"time"
)

// This file keeps the buffered commands of a client that has given up during a stall from running
// afterwards, over the writes that the application has made since on another connection.
//
// The node usually sees such a client end its input (see input_end.go). It does not while the driver
// leaves the input unread (see InputWaits), and only a reply can then show whether the client is still
// there. So after a long stall, the commands that may have been overtaken wait for a probe: the node sends
// a reply and asks for a drain, which the driver reports only if the reply causes no reset in time.

// mayHaveGivenUp reports whether a probe may show that a client has given up in a stall of that length.
func (t *Table) mayHaveGivenUp(c *Client, stalled time.Duration) bool {
	if stalled < longStall || !c.sendsAhead() || c.Closed || c.Session.Muted() {
		return false
	}
	return !slices.ContainsFunc(t.ended, func(e *endedClient) bool { return e.client == c })
}

// resumeWithProbe executes the commands that no newer write can have overtaken, and makes the others wait
// for a probe. HeldByPause holds all writes in order of arrival, so that is true of the client's whole turn.
// The other stalls hold only the commands for some keys, so it is true only of the stalled one.
func (t *Table) resumeWithProbe(c *Client, reason Hold) {
	pending := len(c.Pending)
	if reason == HeldByPause {
		t.host.Resume(c)
	} else {
		t.host.ResumeOne(c)
	}
	hasRun := len(c.Pending) < pending
	isDone := c.Closed || len(c.Pending) == 0 || (reason == HeldByPause && !c.Waits())
	if hasRun && !isDone {
		t.out.Flush()
		t.out.Probe(&c.Out)
	}
}
