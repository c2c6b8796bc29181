package clients

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/waits"
	"github.com/ember-cluster/ember/core/step"
)

// This file holds and resumes clients. A held client's input stays buffered, and is executed once
// no reason to hold it is left. Several reasons may apply at once.
//
//	command ─► postpone ─► held ─► its Condition changes, or it times out ─► Retest ─► postpone
//
// No code has to release a client. Retest and NextDeadline compare conditions instead.

// Hold is a set of reasons for which a client's next commands must wait.
type Hold uint16

// The reasons for holding a client.
const (
	HeldByProposal  Hold = 1 << iota // its configuration change has no outcome yet
	HeldByPause                      // CLIENT PAUSE, a lost lease, or backpressure
	HeldByCommand                    // its command runs in pieces
	HeldByYield                      // it lets other clients or the next step go first
	HeldByConfig                     // a configuration update is about to arrive
	HeldByKeys                       // it is blocked on keys, as by BLPOP
	HeldByMigration                  // its slot or key is changing owner
	HeldByExport                     // it is receiving an RDB file
	HeldByValue                      // it would change a value that an export needs
	HeldByScript                     // a script is suspended
	HeldByMove                       // it is leaving for the next primary
	HeldByRest                       // its last command was slow, so other clients go first
)

// Waits reports whether the client's next commands must wait, because it is held or has too much
// unread output (see replies.Queue).
func (c *Client) Waits() bool { return c.Held != 0 || c.Out.Holds() }

// listed are the reasons that have a Condition. The others belong to one client's own command, and
// end with it.
const listed = HeldByPause | HeldByYield | HeldByConfig | HeldByMigration | HeldByValue | HeldByScript | HeldByRest

// Condition is the state of what a listed reason waits for; see Host.Condition. A held client's
// command is tested again once the condition differs from the one under which it was held.
type Condition struct {
	// Over is set if no client needs to wait for this reason.
	Over bool
	// Changes counts the changes of the configuration, of migrating slots, or of exports.
	Changes uint64
	// Pause is the mode of CLIENT PAUSE.
	Pause uint8
	// Store counts the changes of the store's status, such as its role and its lease.
	Store uint64
	// Cause is what the wait is recorded under.
	Cause waits.Cause
}

type wait struct {
	client *Client
	reason Hold
	// under is the reason's condition when the wait began.
	under Condition
	// began is when the wait began, and end when it times out, or Never.
	began, end time.Duration
	// stalledAt is when the command began to stall, in this wait or an earlier one, or Never.
	stalledAt time.Duration
}

// Hold holds a client for a listed reason, until end at the latest.
func (t *Table) Hold(reason Hold, c *Client, end time.Duration) {
	if c.Held&reason == 0 {
		c.Held |= reason
		under := t.host.Condition(reason)
		under.Over = false // a wait goes on if its condition ceases to be over
		stalledAt := step.Never
		if reason&stalls != 0 {
			stalledAt = t.at.Now
		}
		t.waits = append(t.waits, wait{c, reason, under, t.at.Now, end, stalledAt})
	}
}

// AnyHeld reports whether some client is held for a listed reason.
func (t *Table) AnyHeld() bool { return len(t.waits) > 0 }

// conditions asks the host for the current conditions, once for each run of waits with one reason.
type conditions struct {
	host   Host
	reason Hold
	now    Condition
}

// changed reports whether a wait's condition has changed.
func (c *conditions) changed(w *wait) bool {
	if w.reason != c.reason {
		c.reason = w.reason
		c.now = c.host.Condition(w.reason)
	}
	return c.now.Over || c.now != w.under
}

// Retest resumes the clients whose condition has changed or whose wait has timed out. Those that still
// have to wait are held again. It leaves the stalled commands first and in order of arrival, so that no
// newer write overtakes one whose client may have given up.
func (t *Table) Retest() {
	var released []wait
	current := conditions{host: t.host}
	t.waits = slices.DeleteFunc(t.waits, func(w wait) bool {
		changed := current.changed(&w)
		if !changed && w.end > t.at.Now {
			return false
		}
		if w.reason == HeldByConfig || w.reason == HeldByMigration {
			w.client.HasWaited = !changed
		}
		w.client.Held &^= w.reason
		released = append(released, w)
		return true
	})
	for i := range released {
		if t.host.IsOutOfTime() {
			t.holdAgain(released[i:])
			break
		}
		t.resume(&released[i])
	}
	if len(released) > 0 {
		slices.SortStableFunc(t.waits, func(a, b wait) int { return cmp.Compare(a.stalledAt, b.stalledAt) })
	}
}

// holdAgain puts back the waits that a step had no time to end. They come before those of the
// clients that have just had their turn.
func (t *Table) holdAgain(released []wait) {
	released = slices.DeleteFunc(released, func(w wait) bool { return w.client.Closed || w.client.Held&w.reason != 0 })
	for _, w := range released {
		w.client.Held |= w.reason
		t.contended = t.contended || len(w.client.Pending) > 0
	}
	t.waits = append(released, t.waits...)
}

// resume resumes a released client, and records its wait. If the same command is held again for the
// same cause, the wait goes on instead, so that a long one does not look like many short ones.
func (t *Table) resume(w *wait) {
	ordinal := w.client.Ordinal
	stall := t.at.Now - w.stalledAt
	if t.mayHaveGivenUp(w.client, stall) {
		t.resumeWithProbe(w.client, w.reason, stall)
	} else {
		t.host.Resume(w.client)
	}
	if last := len(t.waits) - 1; last >= 0 && t.waits[last].client == w.client && w.client.Ordinal == ordinal {
		next := &t.waits[last]
		next.stalledAt = min(next.stalledAt, w.stalledAt)
		if next.under.Cause == w.under.Cause {
			next.began = w.began
			return
		}
	} else if len(w.client.Pending) > 0 {
		w.client.earlierStalls += max(stall, 0)
	}
	t.options.Waits.Record(w.under.Cause, t.at.Now-w.began)
}

// CountHeld returns how many clients are held for a listed reason.
func (t *Table) CountHeld(reason Hold) (count int) {
	for i := range t.waits {
		if t.waits[i].reason == reason {
			count++
		}
	}
	return count
}

// HeldWithoutTimeout reports whether some client is held for one of the listed reasons until it is
// released.
func (t *Table) HeldWithoutTimeout(reasons Hold) bool {
	return slices.ContainsFunc(t.waits, func(w wait) bool { return w.reason&reasons != 0 && w.end == step.Never })
}

// NextDeadline returns when Retest has a client to resume or CloseEnded one to close, or Never.
func (t *Table) NextDeadline() time.Duration {
	if len(t.waits)+len(t.ended) == 0 {
		return step.Never
	}
	return t.firstDeadline()
}

func (t *Table) firstDeadline() time.Duration {
	deadline := t.firstEndedDeadline()
	current := conditions{host: t.host}
	for i := range t.waits {
		if current.changed(&t.waits[i]) {
			return t.at.Now
		}
		deadline = min(deadline, t.waits[i].end)
	}
	return deadline
}

// Yield holds a client's next commands until the next Retest, so that other clients go first.
func (t *Table) Yield(c *Client) {
	t.contended = true
	t.Hold(HeldByYield, c, t.at.Now)
}

// A client rests for 1/restDivisor of the time of its slow command, and at most for maxRest.
const (
	restDivisor = 8
	maxRest     = 100 * time.Millisecond
)

// Rest holds a client whose slow command has made the current step take that long. Without the
// rest, the commands that have waited meanwhile would also wait for its next one before they could
// commit, and so would the renewal of the lease.
func (t *Table) Rest(c *Client, took time.Duration) {
	t.contended = false
	t.Hold(HeldByRest, c, t.stepBegan+took+min(took/restDivisor, maxRest))
}

// Contended reports whether a client has had to wait for its turn since the last Rest.
func (t *Table) Contended() bool { return t.contended }

// stalledFor returns how long ago the client's next command began to stall, if it is held for one of the
// listed reasons.
func (t *Table) stalledFor(c *Client, reasons Hold) (longest time.Duration) {
	if c.Held&reasons == 0 {
		return 0
	}
	for i := range t.waits {
		if w := &t.waits[i]; w.client == c && w.reason&reasons != 0 {
			longest = max(longest, t.at.Now-w.stalledAt)
		}
	}
	return longest
}
