package core

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// Owned returns the slots that this node serves.
func (n *Node) Owned() slots.Set { return n.slots.owned }

// Check verifies the invariants of the node and its parts, and that every cached value is current.
// It visits all state, so it is meant for tests and simulations.
func (n *Node) Check() error {
	if err := errors.Join(n.cluster.Check(), n.handover.check(), n.finisher.check(), n.store.Check(), n.checkMigration(), n.checkBlocking(), n.checkWaits(), n.checkExports()); err != nil {
		return err
	}
	if len(n.batch.inputs) != 0 || len(n.batch.window) != 0 {
		return fmt.Errorf("core: %d inputs and %d commands are left over between steps", len(n.batch.inputs), len(n.batch.window))
	}
	if n.Joining() && n.serving {
		return errors.New("core: the node serves while it joins another cluster")
	}
	if n.proposer.draft.ahead != nil {
		return fmt.Errorf("core: %d changes are drafted and not proposed", len(n.proposer.draft.parts))
	}
	if err := n.checkClients(); err != nil {
		return err
	}
	if err := n.checkSessions(); err != nil {
		return err
	}
	if err := n.checkCaches(); err != nil {
		return err
	}
	return n.space.Check()
}

// checkCaches recomputes the cached values, to find a change that was not followed by an update.
func (n *Node) checkCaches() error {
	if !n.started {
		return nil
	}
	owned := n.slots.ownedNow()
	return errors.Join(
		checkCache("gates", n.gates, n.computeGates()),
		checkCache("observed", n.observed, n.computeObserved()),
		checkCache("view.Outdated", n.view.Outdated, n.viewOutdated()),
		checkCache("serving", n.serving, n.view.Serving() && !n.Joining()),
		checkCache("slots.owned", n.slots.owned, owned),
		checkCache("slots.stable", n.slots.stable, owned.Subtract(n.slots.migrating)),
		checkCache("blocking.nextTimeout", n.blocking.nextTimeout, n.blocking.timeouts.first()),
	)
}

func checkCache[T comparable](name string, cached, current T) error {
	if cached != current {
		return fmt.Errorf("core: %s is cached as %+v, but is %+v", name, cached, current)
	}
	return nil
}

// checkSessions checks that the session registry matches the open clients, that no client is
// current between steps, and that every held client has a reason to be.
func (n *Node) checkSessions() error {
	if n.current != nil || len(n.pushes.deferred)+len(n.pushes.closing) != 0 {
		return fmt.Errorf("core: client %v is current between steps, with %d deferred pushes and %d clients to close", n.current, len(n.pushes.deferred), len(n.pushes.closing))
	}
	queued := 0
	for _, c := range n.clients.byID {
		if c == nil {
			continue
		}
		queued += c.queueBytes + c.session.Waiting
		if err := n.checkSession(c); err != nil {
			return err
		}
	}
	if queued != n.clients.queued || n.sessions.Len() != n.clients.connected {
		return fmt.Errorf("core: %d bytes are queued, counted %d; %d sessions of %d clients", queued, n.clients.queued, n.sessions.Len(), n.clients.connected)
	}
	return n.sessions.Check()
}

func (n *Node) checkSession(c *client) error {
	s := &c.session
	t := &s.Transaction
	switch {
	case n.sessions.Find(s.ID) != s || n.clients.byID[s.Connection] != c:
		return fmt.Errorf("core: the session of client %d is not its own", c.id)
	case len(c.queue) != t.Commands || c.queueBytes != t.Bytes || len(c.queue) > 0 && !t.Open:
		return fmt.Errorf("core: client %d has queued %d commands of %d bytes, its session %+v", c.id, len(c.queue), c.queueBytes, *t)
	case (c.held&heldByCommand != 0) != slices.ContainsFunc(n.continued, func(rest continued) bool { return rest.client == c }):
		return fmt.Errorf("core: client %d is held for %b, which disagrees with the long-running commands", c.id, c.held)
	case c.held&heldByProposal != 0 && len(c.changes)+c.repliesOwed == 0:
		return fmt.Errorf("core: client %d waits for a proposal but has none", c.id)
	case len(c.changes)+c.repliesOwed > c.out.Len():
		return fmt.Errorf("core: client %d has proposed %d changes, and %d replies are parked", c.id, len(c.changes), c.out.Len())
	case c.held&heldByPause != 0 && !n.gates.mayBlock && n.pause.end > n.at.Now:
		return fmt.Errorf("core: client %d waits for the end of a pause that is over", c.id)
	}
	return nil
}

func (n *Node) checkClients() error {
	connected, unexecuted, reserved := 0, 0, 0
	for id, c := range n.clients.byID {
		if c == nil {
			continue
		}
		connected++
		unexecuted += len(c.pending)
		reserved += c.reserved
		if int(c.id) != id || c.input != -1 {
			return fmt.Errorf("core: client %d is stored as %d, with input %d", c.id, id, c.input)
		}
		if err := n.out.Check(&c.out); err != nil {
			return err
		}
	}
	if reserved != n.clients.reserved || reserved > n.options.Limits.QueryBuffers {
		return fmt.Errorf("core: clients have reserved %d bytes, counted %d", reserved, n.clients.reserved)
	}
	if unexecuted > n.options.Limits.QueryBuffers {
		return fmt.Errorf("core: clients have %d bytes of input that waits, more than %d", unexecuted, n.options.Limits.QueryBuffers)
	}
	if connected != n.clients.connected || unexecuted != n.clients.unexecuted {
		return fmt.Errorf("core: %d clients with %d bytes of input, counted %d with %d", connected, unexecuted, n.clients.connected, n.clients.unexecuted)
	}
	return nil
}
