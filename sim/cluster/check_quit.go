package cluster

import "fmt"

// Invariant: a node closes the connection after it has replied to QUIT.

// checkQuits checks that nodes close the connections on which they were told QUIT.
func (c *Cluster) checkQuits() error {
	for _, e := range c.history.errands {
		if q, ok := e.errand.(*quitting); ok && q.late && c.undisturbed(q.left, q.left+replyTimeout, clientName(q.client), q.conn.log.by.host.Name()) {
			return fmt.Errorf("%v answered QUIT at %v, and %s had to close the connection", q.conn.address, q.left, clientName(q.client))
		}
	}
	return nil
}
