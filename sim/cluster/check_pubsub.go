package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: a subscriber receives only messages that were published on its channel, at most once,
// and in order for each publishing connection. It receives every message published on its own node.
// It receives those from another node unless that node considers the subscriber's node failed or a
// fault affects the two.

// message is a published message.
type message struct {
	*singleCommand
	at time.Duration // when a node executed the command, or 0
}

// checkMessages checks the messages that subscribers received.
func (c *Cluster) checkMessages() error {
	var published map[string]message
	for _, e := range c.history.sideTasks {
		l, ok := e.sideTask.(*subscription)
		if !ok || l.log == nil {
			continue
		}
		if published == nil {
			published = c.history.messages()
		}
		if err := c.checkOrder(l, published); err != nil {
			return fmt.Errorf("%s, connected to %v: %w", l.describe(), l.log.to, err)
		}
		if err := c.checkDelivered(l, published); err != nil {
			return fmt.Errorf("%s, connected to %v: %w", l.describe(), l.log.to, err)
		}
	}
	return nil
}

// messages returns the published messages by their text, which is unique.
func (h *History) messages() map[string]message {
	published := map[string]message{}
	for _, a := range h.singleCommands() {
		if a.args[0] == "PUBLISH" || a.args[0] == "SPUBLISH" {
			at, _ := a.executed()
			published[a.args[2]] = message{a, at}
		}
	}
	return published
}

// checkOrder checks the messages that one subscriber received. Messages from one connection may be
// reordered only if the stream between the nodes was replaced.
func (c *Cluster) checkOrder(l *subscription, published map[string]message) error {
	latest, heard := map[*connectionLog]message{}, map[string]bool{}
	for _, text := range l.received {
		m, known := published[text]
		switch {
		case !known || m.args[1] != l.channel || m.at == 0:
			return fmt.Errorf("%q was never published on that channel", text)
		case heard[text]:
			return fmt.Errorf("%q arrived twice", text)
		}
		if before, ok := latest[m.log]; ok && before.ordinal > m.ordinal && c.keepsOrder(m, before, l) {
			return fmt.Errorf("%q arrived after %q, which was published after it on the same connection", text, before.args[2])
		}
		latest[m.log], heard[text] = m, true
	}
	return nil
}

// keepsOrder reports whether two messages from one connection must arrive in order. That holds on
// the publishing node, and on another node if no fault broke the stream to it. A pause breaks no
// stream. But a stream that was idle for half its timeout is replaced, and a paused receiver may
// then read the two streams in either order.
func (c *Cluster) keepsOrder(first, second message, l *subscription) bool {
	from, to := first.log.by, l.log.by
	if from == to {
		return true
	}
	harmless := []sim.FaultKind{sim.FaultPause}
	if second.at-first.at >= c.streamIdle(from.host)/2 {
		harmless = nil
	}
	return c.undisturbed(first.at, second.at, from.host.Name(), to.host.Name(), harmless...)
}

// streamIdle returns the idle timeout of a node's streams.
func (c *Cluster) streamIdle(host *sim.Host) time.Duration {
	return cmp.Or(c.configOf(host).StreamIdle, core.DefaultOptions().Limits.StreamIdle)
}

// checkDelivered checks that a subscriber received every message that had to reach it.
func (c *Cluster) checkDelivered(l *subscription, published map[string]message) error {
	if l.began == 0 || l.ended == 0 || l.slotMoved {
		return nil
	}
	from, to := l.log.command(l.began).executed, l.log.command(l.ended).executed
	// a node that lost its identity is a separate cluster
	among := func(log *connectionLog) bool { return !c.lostSynced(log.by.index) }
	//unordered: any missing message proves the violation
	for text, m := range published {
		if m.at <= from || m.at >= to || m.args[1] != l.channel || slices.Contains(l.received, text) {
			continue
		}
		if m.log.by == l.log.by || m.args[0] == "PUBLISH" && among(m.log) && among(l.log) && from+maxDeliveryDelay < m.at && m.at < to-maxDeliveryDelay &&
			!slices.Contains(m.mayMiss, l.log.by.index) && c.undisturbed(m.at, m.at, m.log.by.host.Name(), l.log.by.host.Name()) {
			return fmt.Errorf("%q, published on %v at %v, never arrived", text, m.log.to, m.at)
		}
	}
	return nil
}

// maxDeliveryDelay is how long a message may take to reach another node without faults.
const maxDeliveryDelay = time.Second

// recordPublish records which peers may miss a message that the node is about to publish: those
// that it considers failed, and those that may have closed the stream to them. With appendfsync
// always, the node holds the message until earlier writes are durable, so a suspected peer may have
// failed by then. A node sends nothing to anyone until its boot record is durable.
func (d *driver) recordPublish(a *singleCommand) {
	a.mayMiss = nil
	for i, id := range d.cluster.ids {
		health := d.node.Health(id)
		if !d.node.BootDurable() || health == topology.Failed || health == topology.Suspected && d.data.policy == FsyncAlways || d.mayUseClosedStream(d.cluster.nodes[i]) {
			a.mayMiss = append(a.mayMiss, i)
		}
	}
}

// mayUseClosedStream reports whether the node may write to a stream that peer has closed as idle. A
// node stops using a stream after half of its own idle timeout. That is early enough for a peer of
// the same release, but another release may have a shorter timeout.
func (d *driver) mayUseClosedStream(peer *driver) bool {
	if peer == nil {
		return false
	}
	c := d.cluster
	roundTrip := 2 * (c.Config.Network.Latency + c.Config.Network.Jitter)
	return c.streamIdle(d.host)/2+roundTrip > c.streamIdle(peer.host)
}
