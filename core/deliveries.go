package core

import "github.com/ember-cluster/ember/core/session"

// deliveries are messages on their way to clients that did not ask for them just now: those of channels, changes of keys
// that they track, commands that they monitor.
type deliveries struct {
	// deferred are messages for the current client, behind its reply. Empty between commands.
	deferred [][]byte
	// doomed are clients to be closed at the end of the command. Empty between commands.
	doomed []*client
	// aftermath says that there is something for followUp to do behind the command.
	aftermath bool
	// fanOut counts the messages of this Step.
	fanOut int
}

// maxFanOut limits the pushes that clients can cause in one step. Further commands wait for the
// next step. The last command may exceed the limit by one message per client.
const maxFanOut = 10_000

// Lend implements session.Outbox.
func (n *Node) Lend(message []byte) []byte { return n.at.CopyToArena(message) }

// Push implements session.Outbox. The driver closes a client that does not read its pushes, because
// holding the client would not stop them.
func (n *Node) Push(to *session.Session, lent []byte) {
	c := n.byID[to.Connection]
	if c == n.current {
		n.deferred = append(n.deferred, lent)
		return
	}
	n.push(c, lent)
}

func (n *Node) push(c *client, lent []byte) {
	n.fanOut++
	if !n.out.Push(&c.out, lent, n.cause) {
		n.counters.OutputOverruns++
		n.doom(c)
	}
}

// sendDeferred sends a client the pushes that its own command caused.
func (n *Node) sendDeferred(c *client) {
	for _, lent := range n.deferred {
		n.push(c, lent)
	}
	clear(n.deferred)
	n.deferred = n.deferred[:0]
}

// closeLater closes a client after the current command, which may be iterating over tables that
// contain the client.
func (n *Node) doom(c *client) {
	if !c.doomed {
		c.doomed = true
		n.doomed = append(n.doomed, c)
		n.aftermath = true
	}
}

func (n *Node) closeDoomed() {
	for len(n.doomed) > 0 {
		c := n.doomed[0]
		n.doomed = n.doomed[1:]
		if !c.closed {
			n.close(c)
		}
	}
	n.doomed = nil
}

// yield holds a client's next commands until the next step.
func (n *Node) yield(c *client) { n.holdFor(heldByTurn, c, n.at.Now) }

// resumeYielded resumes the clients that yielded, if this step may still send pushes.
func (n *Node) giveTurns() {
	if len(n.waits) > 0 && n.fanOut < maxFanOut {
		n.release(heldByTurn, func(*wait) bool { return true })
	}
}
