package core

// This file accounts for client memory: unexecuted input, transactions, watched keys, subscriptions
// and unread replies. It counts toward maxmemory. maxmemory-clients limits it separately, by
// closing the largest client first.

// memory returns the bytes held for all clients.
func (ct *clientTable) memory() int {
	return ct.unexecuted + ct.queued + ct.sessions.Retained() + ct.unread
}

// pollUnread asks the driver for the size of its output queues, if a limit depends on it.
func (m *memoryLimit) pollUnread() {
	if m.options.Unread != nil && (m.limit > 0 || m.settings.ClientMemory != 0) {
		m.clients.unread = m.options.Unread()
	}
}

// clientLimit returns maxmemory-clients in bytes, or 0 if there is no limit.
func (m *memoryLimit) clientLimit() int64 {
	if part := -m.settings.ClientMemory; part > 0 {
		return m.limit / 100 * part
	}
	return m.settings.ClientMemory
}

// evictClients closes clients until client memory is within its limit or no evictable client is
// left.
func (n *Node) evictClients() {
	bound := n.memory.clientLimit()
	for bound > 0 && int64(n.clients.memory()) > bound {
		largest, most := (*client)(nil), 0
		for _, c := range n.clients.byID {
			if c != nil && !c.session.NoEvict {
				if kept := n.clients.memoryOf(c); kept > most {
					largest, most = c, kept
				}
			}
		}
		if largest == nil {
			return
		}
		n.clients.unread -= min(n.clients.unread, n.clients.unreadBy(largest))
		n.counters.EvictedClients++
		n.out.Flush()
		n.at.Emit(Effect{Kind: CloseClient, Client: largest.id, Abort: true})
		n.removeClient(largest)
	}
}

// memoryOf returns the bytes held for one client.
func (ct *clientTable) memoryOf(c *client) int {
	return len(c.pending) + c.queueBytes + c.out.Size() + c.session.Retained() + ct.unreadBy(c)
}

// unreadBy returns the size of the driver's output queue for a client.
func (ct *clientTable) unreadBy(c *client) int {
	if ct.options.Queued == nil {
		return 0
	}
	return ct.options.Queued(c.id)
}
