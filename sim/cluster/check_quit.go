package cluster

import "fmt"

// Invariant: a node closes the connection after it has replied to QUIT.

// checkQuits checks every QUIT that no fault can have affected.
func (c *Cluster) checkQuits() error {
	for _, e := range c.history.sideTasks {
		if q, ok := e.sideTask.(*quit); ok && q.late && c.undisturbed(q.answeredAt, q.answeredAt+replyTimeout, clientName(q.client), q.conn.log.by.host.Name()) {
			return fmt.Errorf("%v answered QUIT at %v, but %s had to close the connection", q.conn.address, q.answeredAt, clientName(q.client))
		}
	}
	return nil
}
