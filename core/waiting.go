package core

import (
	"fmt"
	"slices"
	"time"
)

// This file holds and resumes clients. A held client's input stays buffered, and is executed once
// no reason to hold it is left. Several reasons may apply at once.
//
//	command ─► postpone ─► held ─► the reason ends or times out ─► release ─► resume

// hold is a set of reasons for which a client's next commands must wait.
type hold uint16

const (
	heldByProposal hold = 1 << iota // its configuration change has no outcome yet
	heldByPause                     // CLIENT PAUSE, a lost lease, or backpressure
	heldByCommand                   // its command runs in pieces
	heldByTurn                      // it yielded until the next step
	heldByNews                      // a configuration update is about to arrive
	heldByKeys                      // it is blocked on keys, as by BLPOP
	heldByMove                      // its slot or key is changing owner
	heldByFile                      // it is receiving an RDB file
	heldByValue                     // it would change a value that an export needs
	heldByScript                    // a script is suspended
)

// waits reports whether the client's next commands must wait, because it is held or has too much
// unread output (see replies.Queue).
func (c *client) waits() bool { return c.held != 0 || c.out.Holds() }

// listed are the reasons that waitList tracks, because they end for many clients at once.
const listed = heldByPause | heldByTurn | heldByNews | heldByMove | heldByValue | heldByScript

// waiting has the clients that wait for a listed reason.
type waiting struct {
	// waits are in the order in which they began. Invariant: an open client has one for each listed reason that holds it.
	waits []wait
}

type wait struct {
	client *client
	reason hold
	// end is when the wait times out, or Never.
	end time.Duration
}

// add holds a client for a listed reason, until end at the latest.
func (n *Node) holdFor(reason hold, c *client, end time.Duration) {
	if c.held&reason == 0 {
		c.held |= reason
		n.waits = append(n.waits, wait{c, reason, end})
	}
}

// release ends the waits for a reason that over selects, and resumes their clients in order of
// arrival.
func (n *Node) release(reason hold, over func(*wait) bool) {
	var released []*client
	n.waits = slices.DeleteFunc(n.waits, func(w wait) bool {
		if w.reason != reason || !over(&w) {
			return false
		}
		w.client.held &^= reason
		released = append(released, w.client)
		return true
	})
	for _, c := range released {
		n.resume(c)
	}
}

// releaseOrTimeOut resumes all clients held for a reason if changed is set, and otherwise those
// that have timed out.
func (n *Node) releaseTimely(reason hold, news bool) {
	n.release(reason, func(w *wait) bool {
		if !news && w.end > n.at.Now {
			return false
		}
		w.client.hasWaited = !news
		return true
	})
}

// count returns how many clients are held for a listed reason.
func (n *Node) heldFor(reason hold) (count int) {
	for i := range n.waits {
		if n.waits[i].reason == reason {
			count++
		}
	}
	return count
}

// deadline returns when the first wait times out, or Never.
func (n *Node) waitDeadline() time.Duration {
	deadline := Never
	for i := range n.waits {
		deadline = min(deadline, n.waits[i].end)
	}
	return deadline
}

// checkWaits checks that the wait list agrees with the clients' hold bits.
func (n *Node) checkWaits() error {
	held := map[*client]hold{}
	for _, w := range n.waits {
		if w.reason&listed != w.reason || held[w.client]&w.reason != 0 {
			return fmt.Errorf("core: client %d waits for %b, and is listed for %b", w.client.id, held[w.client], w.reason)
		}
		held[w.client] |= w.reason
	}
	for _, c := range n.byID {
		if c != nil && c.held&listed != held[c] {
			return fmt.Errorf("core: client %d waits for %b, and is listed for %b", c.id, c.held&listed, held[c])
		}
		if c != nil && c.held&heldByMove != 0 && !n.gated() {
			return fmt.Errorf("core: client %d waits for a slot that does not change hands", c.id)
		}
	}
	return nil
}
