package client

import (
	"errors"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/netsim"
)

// Policy makes a client behave as an application's library does, with the settings that
// docs/store/connecting.md describes. Such a client sends a SET again if its reply is lost. With
// the zero value, a client retries eight times, and only what certainly had no effect.
type Policy struct {
	// Backoff is the longest pause before a retry. The other fields apply only if it is positive.
	Backoff time.Duration
	// The client retries a request while it is younger than RetryFor, and at least Retries times.
	RetryFor time.Duration
	Retries  int
	// ConnectTimeout, if not 0, is how long the client waits for a node to accept a connection.
	ConnectTimeout time.Duration
	// The client reloads its slot map after MOVED. With ReloadOnFailure it also does so after a failed
	// connection or CLUSTERDOWN, and with ReloadEvery when a request finds the map that old.
	ReloadOnFailure bool
	ReloadEvery     time.Duration
}

// CheckPolicy returns an error if a policy is invalid.
func CheckPolicy(p Policy) error {
	if min(p.Backoff, p.RetryFor, p.ConnectTimeout, p.ReloadEvery) < 0 || p.Retries < 0 {
		return errors.New("cluster: a client's retries and timeouts cannot be negative")
	}
	if p != (Policy{}) && p.Backoff < time.Millisecond {
		return errors.New("cluster: a client's backoff must be at least 1ms")
	}
	return nil
}

// hasPolicy reports whether the client follows its Policy. The final reads do not, because they
// must succeed.
func (c *client) hasPolicy() bool { return c.policy.Backoff > 0 && !c.env.Reading }

// replyTimeout returns how long the client waits for a reply. An application's timeout may be too
// short for any reply, which must not fail the final reads.
func (c *client) replyTimeout() time.Duration {
	if c.policy.Backoff > 0 && c.env.Reading {
		return max(c.timeout, ReplyTimeout)
	}
	return c.timeout
}

// useTCPIfPatient gives a client the sockets of Linux if a simulated stream would give up on a
// silent node before the client's own timeouts do.
func (c *client) useTCPIfPatient() {
	streams := netsim.DefaultStreamProfile()
	isPatient := c.timeout > streams.ResetAfter || c.policy.ConnectTimeout > streams.ConnectTimeout
	if c.hasPolicy() && isPatient {
		c.env.World.Network().UseTCP(c.host.Address())
	}
}

// keepAlive applies to those sockets. It ends the wait for a reply that a crash has lost.
var keepAlive = netsim.TCP{KeepAliveIdle: 30 * time.Second, KeepAliveInterval: 5 * time.Second, KeepAliveCount: 3}

// policyRetries reports whether the policy allows the task's next retry, which t.retries includes.
func (c *client) policyRetries(t *task) bool {
	return t.retries <= c.policy.Retries || c.env.Now() < t.op.asked+c.policy.RetryFor
}

// resend handles a write whose reply is lost. The node may have executed it, so the history gets a
// second operation. It reports false if the client gives the write up instead.
func (c *client) resend(t *task) bool {
	next := c.newTask(t.op.Args)
	next.op.asked = t.op.asked
	next.op.repeats = t.op
	next.retries = t.retries + 1
	if isPlainSet := t.op.Args[0] == "SET" && len(t.op.Args) == 3; !isPlainSet || !c.policyRetries(next) {
		return false
	}
	c.finish(t, Unknown)
	c.begin(next)
	c.sendAfter(c.backoff(next), next)
	return true
}

// onOpened sends the commands that have waited for a node to accept their connection.
func (c *client) onOpened(conn *connection) {
	conn.connectBy = 0
	if conn.unconfirmed && !c.env.Standalone() {
		conn.confirm()
	}
}

// onConnectionFailed reloads the slot map if the policy says so, or if the failure has ended a reload.
func (c *client) onConnectionFailed(conn *connection, lostRequest bool) {
	lostReload := slices.ContainsFunc(conn.waiting, func(w waiter) bool { return w.task != nil && w.task.op == nil && w.task.side == nil })
	if !lostRequest && !lostReload {
		return
	}
	if !slices.Contains(c.unreachable, conn.address) {
		c.unreachable = append(c.unreachable, conn.address)
	}
	allFailed := len(c.reachable()) == 0
	if allFailed {
		c.unreachable = nil
	}
	if (lostReload && !allFailed) || (lostRequest && c.policy.ReloadOnFailure) {
		c.reload()
	}
}

// reachable returns the members to which no connection has failed since the last reload.
func (c *client) reachable() []transport.Address {
	isUnreachable := func(a transport.Address) bool { return slices.Contains(c.unreachable, a) }
	return slices.DeleteFunc(slices.Clone(c.env.InitialMembers), isUnreachable)
}

// reload asks a random reachable member for the slot map.
func (c *client) reload() {
	if members := c.reachable(); len(members) > 0 && !c.refreshing && c.keepsMap() {
		c.refresh(members[c.random.At(c.env.Now()).IntN(len(members))])
	}
}

// reloadIfOld implements Policy.ReloadEvery. The first map counts as loaded at the first request.
func (c *client) reloadIfOld() {
	if c.loadedAt == 0 {
		c.loadedAt = c.env.Now()
	}
	if every := c.policy.ReloadEvery; every > 0 && c.env.Now() > c.loadedAt+every {
		c.reload()
	}
}

// onReloaded is called when a node has answered a request for the slot map.
func (c *client) onReloaded() {
	c.loadedAt = c.env.Now()
	c.unreachable = nil
}

// Served returns the requests before the final reads as the applications have seen them, given the
// result of Facts. With a policy, a request includes its wait in the client's queue, and all the
// operations that have repeated it.
func (g *Group) Served(operations []facts.Operation) []facts.Operation {
	all := slices.Clone(operations[:g.beforeFinalReads()])
	isRepeated := make([]bool, len(all))
	for i := range all {
		op := g.History.Operations[i]
		if op.asked > 0 {
			all[i].Call = op.asked
		}
		if op.repeats != nil {
			all[i].Attempts = slices.Concat(all[op.repeats.ID].Attempts, all[i].Attempts)
			isRepeated[op.repeats.ID] = true
		}
	}
	return slices.DeleteFunc(all, func(op facts.Operation) bool { return isRepeated[op.ID] })
}
