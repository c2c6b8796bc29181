package core

// This file accounts for client memory: unexecuted input, transactions, watched keys, subscriptions
// and unread replies. It counts toward maxmemory. maxmemory-clients limits it separately, by
// closing the largest client first.

// memory returns the bytes held for all clients.
func (n *Node) clientMemory() int {
	return n.unexecuted + n.queued + n.sessions.Retained() + n.unreadOutput
}

// pollUnread asks the driver for the size of its output queues, if a limit depends on it.
func (n *Node) noteUnread() {
	if n.options.Unread != nil && (n.memoryBound > 0 || n.settings.ClientMemory != 0) {
		n.unreadOutput = n.options.Unread()
	}
}

// clientLimit returns maxmemory-clients in bytes, or 0 if there is no limit.
func (n *Node) clientMemoryBound() int64 {
	if part := -n.settings.ClientMemory; part > 0 {
		return n.memoryBound / 100 * part
	}
	return n.settings.ClientMemory
}

// evictClients closes clients until client memory is within its limit or no evictable client is
// left.
func (n *Node) evictClients() {
	bound := n.clientMemoryBound()
	for bound > 0 && int64(n.clientMemory()) > bound {
		largest, most := (*client)(nil), 0
		for _, c := range n.byID {
			if c != nil && !c.session.NoEvict {
				if kept := n.keptFor(c); kept > most {
					largest, most = c, kept
				}
			}
		}
		if largest == nil {
			return
		}
		n.unreadOutput -= min(n.unreadOutput, n.unreadBy(largest))
		n.counters.EvictedClients++
		n.out.Flush()
		n.at.Emit(Effect{Kind: CloseClient, Client: largest.id, Abort: true})
		n.forget(largest)
	}
}

// memoryOf returns the bytes held for one client.
func (n *Node) keptFor(c *client) int {
	return len(c.pending) + c.queueBytes + c.out.Size() + c.session.Retained() + n.unreadBy(c)
}

// unreadBy returns the size of the driver's output queue for a client.
func (n *Node) unreadBy(c *client) int {
	if n.options.Queued == nil {
		return 0
	}
	return n.options.Queued(c.id)
}
