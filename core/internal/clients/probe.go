package clients

import (
	"slices"
	"time"
)

// This file keeps the pipeline of a client that has given up during a stall from running afterwards,
// over the writes that the application has made since on another connection.
//
// The node usually sees such a client end its input (see input_end.go). It does not while the driver
// leaves the input unread (see InputWaits): the end of a long pipeline then stays in the client's kernel,
// and so does the close after it. Reading on would take unbounded memory, and would not tell a client
// that has gone from one that has only closed its sending side. But only the first answers a reply with
// a reset. So after a long stall the pipeline waits for a probe:
//
//	stall ─► the commands that nothing has overtaken run ─► a reply is sent ─► no reset in time ─► drained
//
// A probe also follows the end of the input after many short stalls (see probeAfterShortStalls).
//
// The node alone measures the stall. It tells the driver how long to wait for the reset (see ResetWait).

// probe describes a client's current probe, or else its last one.
type probe struct {
	// afterStall is the length of the stall before it.
	afterStall time.Duration
	// resetWait is how long the driver waits for a reset, and passedAt when it reported none.
	resetWait, passedAt time.Duration
}

const (
	// The wait for a reset is this fraction of the stall.
	resetWaitDivisor = 4
	// A bulk load on a slow disk stalls again and again. A stall repeats the last one if it begins within
	// repeatGap and is at most twice as long. The client has just shown that it waits for about that long,
	// so the wait for a reset is divided by repeatDivisor.
	repeatGap     = time.Second
	repeatDivisor = 8
)

// mayHaveGivenUp reports whether a probe may show that a client has given up in a stall of that length.
func (t *Table) mayHaveGivenUp(c *Client, stall time.Duration) bool {
	if stall < longStall || !c.sendsAhead() {
		return false
	}
	if getsReplies := !c.Closed && !c.Session.Muted(); !getsReplies || c.Out.Probing() {
		return false
	}
	return !slices.ContainsFunc(t.ended, func(e *endedClient) bool { return e.client == c && e.intent != unknownIntent })
}

// resumeWithProbe executes the commands that no newer write can have overtaken, and makes the others wait
// for a probe. HeldByPause holds all writes in order of arrival, so that is true of the client's whole turn.
// The other stalls hold only the commands for some keys, so it is true only of the stalled one.
func (t *Table) resumeWithProbe(c *Client, reason Hold, stall time.Duration) {
	pending := len(c.Pending)
	if reason == HeldByPause {
		t.host.Resume(c)
	} else {
		t.host.ResumeOne(c)
	}
	if hasRun := len(c.Pending) < pending; hasRun && !c.Closed {
		t.out.Flush()
		t.beginProbe(c, stall)
	}
}

// beginProbe holds a client after a stall that has lasted until now.
func (t *Table) beginProbe(c *Client, stall time.Duration) {
	began := t.at.Now - stall
	repeats := began-c.passedAt < repeatGap && stall <= 2*c.afterStall
	c.afterStall = stall
	c.resetWait = stall / resetWaitDivisor
	if repeats {
		c.resetWait /= repeatDivisor
	}
	t.out.Probe(&c.Out)
}

// ResetWait returns how long the driver must wait for a reset before it reports the client's output as
// drained. It is 0 except in a probe.
func (c *Client) ResetWait() time.Duration {
	if !c.Out.Probing() {
		return 0
	}
	return c.resetWait
}

// Drained resumes a client whose output has drained.
func (t *Table) Drained(c *Client) {
	if c.Out.Probing() {
		c.passedAt = t.at.Now
	}
	c.Out.Drained()
	t.host.Resume(c)
}
