package clients

// This file accounts for client memory: unexecuted input, transactions, watched keys, subscriptions
// and unread replies. It counts toward maxmemory. maxmemory-clients limits it separately, by
// closing the largest client first.

// Memory returns the bytes held for all clients.
func (t *Table) Memory() int {
	return t.unexecuted + t.queued + t.sessions.Retained() + t.unread
}

// Retained returns the sum of Session.Retained over all clients.
func (t *Table) Retained() int {
	retained := t.queued + t.sessions.Retained()
	if c := t.Current; c != nil { // EXEC resets the session before it drops the queue
		retained -= c.queueBytes - c.Session.Transaction.Bytes
	}
	return retained
}

// PollUnread asks the driver for the size of its output queues.
func (t *Table) PollUnread() {
	if t.options.Unread != nil {
		t.unread = t.options.Unread()
	}
}

// Evict closes clients until client memory is within maxmemory-clients or no evictable client is
// left. A negative setting is a percentage of maxMemory.
func (t *Table) Evict(maxMemory int64) {
	bound := t.settings.ClientMemory
	if bound < 0 {
		bound = maxMemory / 100 * -bound
	}
	for bound > 0 && int64(t.Memory()) > bound {
		largest, most := (*Client)(nil), 0
		for _, c := range t.ByID {
			if c != nil && !c.Session.NoEvict {
				if kept := t.memoryOf(c); kept > most {
					largest = c
					most = kept
				}
			}
		}
		if largest == nil {
			return
		}
		t.unread -= min(t.unread, t.unreadBy(largest))
		t.counters.EvictedClients++
		t.Abort(largest)
	}
}

// memoryOf returns the bytes held for one client.
func (t *Table) memoryOf(c *Client) int {
	return len(c.Pending) + c.queueBytes + c.Out.Size() + c.Session.Retained() + t.unreadBy(c)
}

// unreadBy returns the size of the driver's output queue for a client.
func (t *Table) unreadBy(c *Client) int {
	if t.options.Queued == nil {
		return 0
	}
	return t.options.Queued(c.ID)
}

// SetBlocked records that a client is blocked on keys, with a command of size bytes. A size of 0
// unblocks it.
func (t *Table) SetBlocked(c *Client, size int) {
	t.queued += size - c.Session.Waiting
	c.Session.Waiting = size
	c.HasBlocked = true
	c.Held |= HeldByKeys
	if size == 0 {
		c.Held &^= HeldByKeys
	}
}
