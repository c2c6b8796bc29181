package clients

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/waits"
	"github.com/ember-cluster/ember/core/step"
)

// This file finishes a client whose input has ended. The node cannot tell whether the client has
// gone, or has only closed its sending side and still reads, as nc -N does. So it runs the client's
// commands in their turns, sends the replies, and then closes the connection.
//
// There are three exceptions. Such a client pops nothing more, and does not wait for the end of CLIENT
// PAUSE, both as in Redis. And if it ends its input while a command has been stalled for a while, it
// has probably given up, and may have sent a newer command on another connection. The stalled command
// would overwrite that, so it never runs.

// endedClient is an open client whose input has ended.
type endedClient struct {
	client *Client
	intent intent
	// executed is the client's Ordinal at its last progress, and until is when it is closed unless
	// it makes more.
	executed uint64
	until    time.Duration
}

// intent is what a client presumably meant by ending its input.
type intent uint8

const (
	hasSentAll    intent = iota // it expects its commands to run, even if it has gone
	hasGivenUp                  // its commands must not run
	unknownIntent               // its commands run unless a probe shows that it has gone
)

// lastReplyWait is how long such a client may wait for a reply or in a stall. It is enough for the
// primary to remove a silent replica. Without a limit, clients that have gone would use up maxclients.
const lastReplyWait = 3 * time.Second

// longStall is the shortest stall after which a client may have given up.
const longStall = 100 * time.Millisecond

const (
	// turns are the reasons to hold a client that only share the node's time.
	turns = HeldByYield | HeldByRest | HeldByCommand | HeldByScript
	// stalls are those that wait for the disk, for other nodes or for an export.
	stalls = HeldByPause | HeldByConfig | HeldByMigration | HeldByValue
)

// EndInput closes a client once its commands have run and it has their replies.
func (t *Table) EndInput(c *Client) {
	e := &endedClient{client: c, intent: t.intentOf(c), executed: c.Ordinal, until: t.at.Now + lastReplyWait}
	if t.closeIfDone(e) {
		return
	}
	t.ended = append(t.ended, e)
	t.probeAfterShortStalls(e)
}

// probeAfterShortStalls probes a client whose stalls are long only in sum, as they are under eviction. Newer
// writes may have run between them, so no command runs first. The replies that the client already has must
// cause the reset.
func (t *Table) probeAfterShortStalls(e *endedClient) {
	c := e.client
	stalled := c.earlierStalls + t.stalledFor(c, listed)
	if e.intent == hasSentAll && stalled >= longStall && t.continues(e) {
		e.intent = unknownIntent
		t.beginProbe(c, stalled)
	}
}

// intentOf judges a client whose input ends now. The wait for the commit of many earlier replies is a stall
// too. But a bulk load on a slow disk spends most of its time in that wait, so the end of its input there
// does not mean that it has given up.
func (t *Table) intentOf(c *Client) intent {
	awaitsCommit := c.Out.FullFor(t.at.Now) >= longStall
	switch {
	case t.stalledFor(c, stalls) >= longStall, awaitsCommit && !c.InputWaits():
		return hasGivenUp
	case awaitsCommit, c.Out.Probing(), t.stalledFor(c, listed) >= longStall:
		return unknownIntent
	}
	return hasSentAll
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
	// A slow command of any client also delays the end of a stall.
	isDelayed := c.AwaitsTurn() || (len(c.Pending) > 0 && t.host.IsOutOfTime())
	if isDelayed || c.Ordinal != e.executed || c.awaitsReader() {
		e.executed = c.Ordinal
		e.until = t.at.Now + lastReplyWait
	}
	switch {
	case e.until <= t.at.Now, c.Held&HeldByExport != 0:
		t.Close(c)
	case !t.continues(e):
		if c.Held&HeldByKeys != 0 {
			t.host.Unblock(c)
		}
		c.Session.CloseAfterReply = true
		t.CloseOnceAnswered(c)
	}
	return c.Closed
}

// awaitsReader reports whether a client's commands wait only until it has read its replies. A client
// that has gone answers them with a reset, and the driver then reports them as drained.
func (c *Client) awaitsReader() bool { return c.Held == 0 && c.Out.Draining() }

// continues reports whether the client may still execute a command.
func (t *Table) continues(e *endedClient) bool {
	c := e.client
	awaited := turns | HeldByProposal
	isPaused := c.Held&HeldByPause != 0 && t.host.Condition(HeldByPause).Cause == waits.Pause
	if !isPaused {
		awaited |= stalls
	}
	return e.intent != hasGivenUp && c.Waits() && c.Held&^awaited == 0
}

// firstEndedDeadline returns when CloseEnded must run next, or Never.
func (t *Table) firstEndedDeadline() time.Duration {
	deadline := step.Never
	for _, e := range t.ended {
		deadline = min(deadline, e.until)
	}
	return deadline
}
