package clients

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// This file holds and resumes clients. A held client's input stays buffered, and is executed once
// no reason to hold it is left. Several reasons may apply at once.
//
//	command ─► postpone ─► held ─► the reason ends or times out ─► release ─► resume

// Hold is a set of reasons for which a client's next commands must wait.
type Hold uint16

// The reasons for holding a client.
const (
	HeldByProposal  Hold = 1 << iota // its configuration change has no outcome yet
	HeldByPause                      // CLIENT PAUSE, a lost lease, or backpressure
	HeldByCommand                    // its command runs in pieces
	HeldByYield                      // it yielded until the next step
	HeldByConfig                     // a configuration update is about to arrive
	HeldByKeys                       // it is blocked on keys, as by BLPOP
	HeldByMigration                  // its slot or key is changing owner
	HeldByExport                     // it is receiving an RDB file
	HeldByValue                      // it would change a value that an export needs
	HeldByScript                     // a script is suspended
)

// Waits reports whether the client's next commands must wait, because it is held or has too much
// unread output (see replies.Queue).
func (c *Client) Waits() bool { return c.Held != 0 || c.Out.Holds() }

// listed are the reasons that the table lists, because they end for many clients at once.
const listed = HeldByPause | HeldByYield | HeldByConfig | HeldByMigration | HeldByValue | HeldByScript

type wait struct {
	client *Client
	reason Hold
	// end is when the wait times out, or Never.
	end time.Duration
}

// Hold holds a client for a listed reason, until end at the latest.
func (t *Table) Hold(reason Hold, c *Client, end time.Duration) {
	if c.Held&reason == 0 {
		c.Held |= reason
		t.waits = append(t.waits, wait{c, reason, end})
	}
}

// Release resumes all clients that are held for a listed reason.
func (t *Table) Release(reason Hold) { t.release(reason, func(wait) bool { return true }) }

// TimeOut resumes the clients whose wait for a listed reason has timed out.
func (t *Table) TimeOut(reason Hold) {
	t.release(reason, func(w wait) bool { return w.end <= t.at.Now })
}

// AnyHeld reports whether some client is held for a listed reason.
func (t *Table) AnyHeld() bool { return len(t.waits) > 0 }

// release ends the waits for a reason that over selects, and resumes their clients in order of
// arrival.
func (t *Table) release(reason Hold, over func(wait) bool) {
	var released []*Client
	t.waits = slices.DeleteFunc(t.waits, func(w wait) bool {
		if w.reason != reason || !over(w) {
			return false
		}
		w.client.Held &^= reason
		released = append(released, w.client)
		return true
	})
	for _, c := range released {
		t.host.Resume(c)
	}
}

// ReleaseOrTimeOut resumes all clients held for a reason if changed is set, and otherwise those
// that have timed out.
func (t *Table) ReleaseOrTimeOut(reason Hold, changed bool) {
	t.release(reason, func(w wait) bool {
		if !changed && w.end > t.at.Now {
			return false
		}
		w.client.HasWaited = !changed
		return true
	})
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

// NextDeadline returns when the first wait times out, or Never.
func (t *Table) NextDeadline() time.Duration {
	deadline := step.Never
	for i := range t.waits {
		deadline = min(deadline, t.waits[i].end)
	}
	return deadline
}

// Yield holds a client's next commands until the next step.
func (t *Table) Yield(c *Client) { t.Hold(HeldByYield, c, t.at.Now) }

// ResumeYielded resumes the clients that yielded, if this step may still send pushes.
func (t *Table) ResumeYielded() {
	if len(t.waits) > 0 && t.room > 0 {
		t.Release(HeldByYield)
	}
}
