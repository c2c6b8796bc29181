package core

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/slotlock"
	"github.com/ember-cluster/ember/core/slots"
)

// Owned returns the slots that this node serves.
func (n *Node) Owned() slots.Set { return n.slots.Owned }

// Check verifies the invariants of the node and its parts, and that every cached value is current.
// It visits all state, so it is meant for tests and simulations.
func (n *Node) Check() error {
	if err := n.checkAllButKeys(); err != nil {
		return err
	}
	return n.space.Check()
}

func (n *Node) checkAllButKeys() error {
	suspended := n.scripts.Suspended()
	err := errors.Join(n.cluster.Check(), n.proposer.Check(), n.store.Check(), n.reshard.Check(),
		n.blocking.Check(suspended), n.clients.Check(suspended), n.exports.Check(), n.batch.Check())
	if err != nil {
		return err
	}
	if n.Joining() && n.serving {
		return errors.New("core: the node serves while it joins another cluster")
	}
	if err := n.checkHolds(); err != nil {
		return err
	}
	return n.checkCaches()
}

// checkCaches recomputes the cached values, to find a change that was not followed by an update.
func (n *Node) checkCaches() error {
	if !n.started {
		return nil
	}
	unusable := n.store.Copies.Unusable().Union(*n.cluster.Releasing())
	if n.store.Status.Primary && !n.Loading() {
		unusable = unusable.Union(slotlock.Locked(n.space))
	}
	return errors.Join(
		checkCache("gates", n.gates, n.computeGates()),
		checkCache("observed", n.observed, n.computeObserved()),
		checkCache("view.Outdated", n.view.Outdated, n.viewOutdated()),
		checkCache("serving", n.serving, n.view.Serving() && !n.Joining()),
		n.slots.Check(&unusable),
	)
}

func checkCache[T comparable](name string, cached, current T) error {
	if cached != current {
		return fmt.Errorf("core: %s is cached as %+v, but is %+v", name, cached, current)
	}
	return nil
}

// checkHolds checks that every held client has a reason to be.
func (n *Node) checkHolds() error {
	for _, c := range n.clients.ByID {
		continues := slices.ContainsFunc(n.continued, func(rest continued) bool { return rest.client == c })
		if c != nil && (c.Held&clients.HeldByCommand != 0) != continues {
			return fmt.Errorf("core: client %d is held for %b, which disagrees with the long-running commands", c.ID, c.Held)
		}
	}
	return checkReleases(n)
}

// checkReleases checks that no client is held for a reason that has ended, unless the next step is
// due at once. Such a client has missed its release, and nothing else would resume it.
func checkReleases(n *Node) error {
	if !n.clients.AnyHeld() {
		return nil
	}
	status := &n.store.Status
	awaitsLease := status.LeaseLost && !status.LeaseTimedOut
	backpressure := status.AwaitsDisk || status.WritesPaused || n.memory.Behind || n.exports.Behind
	paused := n.pause.mode != notPaused || awaitsLease || backpressure
	var problem string
	switch {
	case !paused && n.clients.CountHeld(clients.HeldByPause) > 0:
		problem = "the end of a pause that is over"
	case !n.blockedSlots.any() && n.clients.CountHeld(clients.HeldByMigration) > 0:
		problem = "a migration, but no slot is blocked"
	case !n.blockedSlots.anyKeys() && n.clients.HeldWithoutTimeout(clients.HeldByMigration):
		problem = "a migration, but no key is in transit"
	case !n.scripts.Suspended() && n.clients.CountHeld(clients.HeldByScript) > 0:
		problem = "a script that has ended"
	case n.exports.Len() == 0 && n.clients.CountHeld(clients.HeldByValue) > 0:
		problem = "an export that has ended"
	case n.clients.HeldWithoutTimeout(clients.HeldByConfig | clients.HeldByYield | clients.HeldByRest):
		problem = "a configuration or the next step, without a timeout"
	}
	if problem == "" || n.NextDeadline() <= n.at.Now {
		return nil
	}
	return errors.New("core: a client waits for " + problem)
}
