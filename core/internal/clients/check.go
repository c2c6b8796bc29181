package clients

import (
	"errors"
	"fmt"
)

// Check verifies the invariants that hold between steps. While a script is suspended, the clients
// that were passed to CloseLater stay open.
func (t *Table) Check(scriptSuspended bool) error {
	if len(t.closing) > 0 && !scriptSuspended {
		return fmt.Errorf("core: %d clients are left to close between steps", len(t.closing))
	}
	return errors.Join(t.checkWaits(), t.checkClients(), t.checkSessions())
}

// checkSessions checks that the session registry matches the open clients, that no client is
// current between steps, and that every held client has a reason to be.
func (t *Table) checkSessions() error {
	if t.Current != nil || len(t.deferred) != 0 {
		return fmt.Errorf("core: client %v is current between steps, with %d deferred pushes", t.Current, len(t.deferred))
	}
	queued := 0
	for _, c := range t.ByID {
		if c == nil {
			continue
		}
		queued += c.queueBytes + c.Session.Waiting
		if err := t.checkSession(c); err != nil {
			return err
		}
	}
	if queued != t.queued || t.sessions.Len() != t.connected {
		return fmt.Errorf("core: %d bytes are queued, counted %d; %d sessions of %d clients",
			queued, t.queued, t.sessions.Len(), t.connected)
	}
	return t.sessions.Check()
}

func (t *Table) checkSession(c *Client) error {
	s := &c.Session
	multi := &s.Transaction
	switch {
	case t.sessions.Find(s.ID) != s || t.ByID[s.Connection] != c:
		return fmt.Errorf("core: the session of client %d is not its own", c.ID)
	case len(c.Queue) != multi.Commands || c.queueBytes != multi.Bytes || (len(c.Queue) > 0 && !multi.Open):
		return fmt.Errorf("core: client %d has queued %d commands of %d bytes, its session %+v", c.ID, len(c.Queue), c.queueBytes, *multi)
	case c.Held&HeldByProposal != 0 && len(c.Changes)+c.RepliesOwed == 0:
		return fmt.Errorf("core: client %d waits for a proposal but has none", c.ID)
	case len(c.Changes)+c.RepliesOwed > c.Out.Len():
		return fmt.Errorf("core: client %d has proposed %d changes, and %d replies are parked", c.ID, len(c.Changes), c.Out.Len())
	}
	return nil
}

func (t *Table) checkClients() error {
	connected, unexecuted, reserved := 0, 0, 0
	for id, c := range t.ByID {
		if err := t.checkSizes(id, c); err != nil {
			return err
		}
		if c == nil {
			continue
		}
		connected++
		unexecuted += len(c.Pending)
		reserved += c.reserved
		if int(c.ID) != id || c.Input != -1 {
			return fmt.Errorf("core: client %d is stored as %d, with input %d", c.ID, id, c.Input)
		}
		if err := t.out.Check(&c.Out); err != nil && !c.Closing {
			return err
		}
	}
	if reserved != t.reserved || reserved > t.options.QueryBuffers {
		return fmt.Errorf("core: clients have reserved %d bytes, counted %d", reserved, t.reserved)
	}
	if unexecuted > t.options.QueryBuffers {
		return fmt.Errorf("core: clients have %d bytes of input that waits, more than %d", unexecuted, t.options.QueryBuffers)
	}
	if connected != t.connected || unexecuted != t.unexecuted {
		return fmt.Errorf("core: %d clients with %d bytes of input, counted %d with %d", connected, unexecuted, t.connected, t.unexecuted)
	}
	return nil
}

// checkSizes checks the tallies of a client's buffers. They must be 0 if c is nil.
func (t *Table) checkSizes(id int, c *Client) error {
	var want [3]int
	if c != nil {
		want = [3]int{cap(c.Pending), c.Out.Size(), c.Session.LargestSent}
	}
	got := [3]int{t.InputRoom.At(id), t.out.Sizes.Parked.At(id), t.out.Sizes.LargestSent.At(id)}
	if got != want {
		return fmt.Errorf("core: the input, parked and largest sent sizes of client %d are %v, counted %v", id, want, got)
	}
	return nil
}

// checkWaits checks that the wait list agrees with the clients' hold bits.
func (t *Table) checkWaits() error {
	held := map[*Client]Hold{}
	for _, w := range t.waits {
		if w.reason&listed != w.reason || held[w.client]&w.reason != 0 {
			return fmt.Errorf("core: client %d waits for %b, and is listed for %b", w.client.ID, held[w.client], w.reason)
		}
		held[w.client] |= w.reason
	}
	for _, c := range t.ByID {
		if c != nil && c.Held&listed != held[c] {
			return fmt.Errorf("core: client %d waits for %b, and is listed for %b", c.ID, c.Held&listed, held[c])
		}
	}
	return nil
}
