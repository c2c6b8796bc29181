package clients

import "github.com/ember-cluster/ember/core/store/session"

// This file delivers messages that are not replies: published messages, invalidations and MONITOR
// lines. It also closes clients after the current command, mostly for not reading them.

// BeginStep resets the limit on the pushes of a step, and records its time.
func (t *Table) BeginStep() {
	t.room = t.at.Scale.Of(MaxFanOut)
	t.WaitPosition = 0
	t.stepBegan = t.at.Now
}

// PushesFull reports whether further commands must wait for the next step; see MaxFanOut.
func (t *Table) PushesFull() bool { return t.room <= 0 }

// MaxFanOut limits the pushes that clients can cause in one step. Further commands wait for the
// next step. The last command may exceed the limit by one message per client.
const MaxFanOut = 10_000

// Push sends a client a message. The driver closes a client that does not read its pushes, because
// holding the client would not stop them.
func (t *Table) Push(to *session.Session, message []byte) {
	c := t.ByID[to.Connection]
	if c == t.Current || c == t.interrupted {
		t.deferred = append(t.deferred, message)
		return
	}
	t.send(c, message)
}

func (t *Table) send(c *Client, message []byte) {
	if c.Held&HeldByExport != 0 {
		return // the message would corrupt the file, and the connection ends with that file
	}
	t.room--
	if !t.out.Push(&c.Out, message, t.WaitPosition) {
		t.counters.OutputOverruns++
		t.CloseLater(c)
	}
}

// sendDeferred sends a client the pushes that its own command caused.
func (t *Table) sendDeferred(c *Client) {
	for _, message := range t.deferred {
		t.send(c, message)
	}
	clear(t.deferred)
	t.deferred = t.deferred[:0]
}

// CloseLater closes a client after the current command, which may be iterating over tables that
// contain the client.
func (t *Table) CloseLater(c *Client) {
	if !c.Closing {
		c.Closing = true
		t.closing = append(t.closing, c)
		t.dirty.PendingWork = true
	}
}

// ClosePending closes the clients that were passed to CloseLater.
func (t *Table) ClosePending() {
	for len(t.closing) > 0 {
		c := t.closing[0]
		t.closing = t.closing[1:]
		if !c.Closed {
			t.Close(c)
		}
	}
	t.closing = nil
}
