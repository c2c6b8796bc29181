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
	heldByProposal  hold = 1 << iota // its configuration change has no outcome yet
	heldByPause                      // CLIENT PAUSE, a lost lease, or backpressure
	heldByCommand                    // its command runs in pieces
	heldByYield                      // it yielded until the next step
	heldByConfig                     // a configuration update is about to arrive
	heldByKeys                       // it is blocked on keys, as by BLPOP
	heldByMigration                  // its slot or key is changing owner
	heldByExport                     // it is receiving an RDB file
	heldByValue                      // it would change a value that an export needs
	heldByScript                     // a script is suspended
)

// waits reports whether the client's next commands must wait, because it is held or has too much
// unread output (see replies.Queue).
func (c *client) waits() bool { return c.held != 0 || c.out.Holds() }

// listed are the reasons that waitList tracks, because they end for many clients at once.
const listed = heldByPause | heldByYield | heldByConfig | heldByMigration | heldByValue | heldByScript

// waitList owns the clients that are held for a listed reason.
type waitList struct {
	// list is in order of arrival. An open client has one entry for each listed reason that holds
	// it.
	list []wait
}

type wait struct {
	client *client
	reason hold
	// end is when the wait times out, or Never.
	end time.Duration
}

// add holds a client for a listed reason, until end at the latest.
func (wl *waitList) add(reason hold, c *client, end time.Duration) {
	if c.held&reason == 0 {
		c.held |= reason
		wl.list = append(wl.list, wait{c, reason, end})
	}
}

// release ends the waits for a reason that over selects, and resumes their clients in order of
// arrival.
func (n *Node) release(reason hold, over func(*wait) bool) {
	var released []*client
	n.waits.list = slices.DeleteFunc(n.waits.list, func(w wait) bool {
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
func (n *Node) releaseOrTimeOut(reason hold, changed bool) {
	n.release(reason, func(w *wait) bool {
		if !changed && w.end > n.at.Now {
			return false
		}
		w.client.hasWaited = !changed
		return true
	})
}

// count returns how many clients are held for a listed reason.
func (wl *waitList) count(reason hold) (count int) {
	for i := range wl.list {
		if wl.list[i].reason == reason {
			count++
		}
	}
	return count
}

// deadline returns when the first wait times out, or Never.
func (wl *waitList) deadline() time.Duration {
	deadline := Never
	for i := range wl.list {
		deadline = min(deadline, wl.list[i].end)
	}
	return deadline
}

// checkWaits checks that the wait list agrees with the clients' hold bits.
func (n *Node) checkWaits() error {
	held := map[*client]hold{}
	for _, w := range n.waits.list {
		if w.reason&listed != w.reason || held[w.client]&w.reason != 0 {
			return fmt.Errorf("core: client %d waits for %b, and is listed for %b", w.client.id, held[w.client], w.reason)
		}
		held[w.client] |= w.reason
	}
	for _, c := range n.clients.byID {
		if c != nil && c.held&listed != held[c] {
			return fmt.Errorf("core: client %d waits for %b, and is listed for %b", c.id, c.held&listed, held[c])
		}
		if c != nil && c.held&heldByMigration != 0 && !n.blockedSlots.any() {
			return fmt.Errorf("core: client %d waits for a migration, but no slot is blocked", c.id)
		}
	}
	return nil
}
