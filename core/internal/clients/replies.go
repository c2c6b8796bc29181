package clients

import "github.com/ember-cluster/ember/core/store/replies"

// This file parks and releases replies. Package replies decides which of them may be sent.

// AnswerLater reserves the current client's next reply, to be filled in later.
func (t *Table) AnswerLater() *replies.Reply { return t.out.Promise(&t.Current.Out) }

// ReleaseReplies sends the replies that no longer have to wait, and resumes their clients.
func (t *Table) ReleaseReplies() {
	waiting := t.out.TakeWaiting()
	for _, q := range waiting {
		if c := t.ofQueue(q); c != nil {
			stalled := q.FullFor(t.at.Now)
			t.ReleaseTo(c)
			t.out.List(q)
			if q.Len() == 0 && t.mayHaveGivenUp(c, stalled) {
				t.beginProbe(c, stalled)
			}
		}
	}
	// Resume only after the list is rebuilt, because new commands may add to it.
	for _, q := range waiting {
		if c := t.ofQueue(q); c != nil {
			t.host.Resume(c)
		}
	}
}

// ofQueue returns the client that owns a queue, or nil if it has disconnected.
func (t *Table) ofQueue(q *replies.Queue) *Client {
	if c := t.ByID[q.Client()]; c != nil && &c.Out == q {
		return c
	}
	return nil
}

// ReleaseTo sends a client its ready replies, and closes it if the last one asks for that.
func (t *Table) ReleaseTo(c *Client) {
	open := !c.Closing && !c.Closed
	if t.cluster.BootDurable() && open && t.out.Release(&c.Out) && c.Session.CloseAfterReply {
		t.Close(c)
	}
}

// CloseOnceAnswered closes a client that has CloseAfterReply set, after its parked replies.
func (t *Table) CloseOnceAnswered(c *Client) {
	t.out.Flush()
	if c.Out.Len() == 0 {
		t.Close(c)
	} else {
		c.Out.End()
	}
}

// CloseWaiting closes the clients with a reply that waits for a position for which awaits is true,
// or for the confirmation of a read.
func (t *Table) CloseWaiting(awaits func(position uint64) bool) {
	t.out.Flush()
	for _, q := range t.out.Waiting() {
		if c := t.ofQueue(q); c != nil && (q.AwaitsAny(awaits) || q.Shows()) {
			t.CloseLater(c)
		}
	}
}
