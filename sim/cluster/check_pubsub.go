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
// It receives those from another node of the cluster unless that node considers the subscriber's
// node failed, is deposed before it may send them, or a fault affects the two.

// message is a published message.
type message struct {
	*singleCommand
	at time.Duration // when a node executed the command, or 0
}

// checkMessages checks the messages that subscribers received.
func (c *Cluster) checkMessages() error {
	for _, d := range c.nodes {
		if d != nil && d.monitor != nil && d.host.Up() && len(d.monitor.unsent) > 0 && d.node.DataLog().Written() == 0 {
			return fmt.Errorf("%s still holds %q, although all its writes are committed", d.host.Name(), d.monitor.unsent[0].args)
		}
	}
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
		if m.log.by == l.log.by || m.args[0] == "PUBLISH" && among(m.log) && among(l.log) && from+maxDeliveryDelay < m.at && m.forwardedAt > 0 &&
			m.forwardedAt < to-maxDeliveryDelay && !slices.Contains(m.mayMiss, l.log.by.index) && c.undisturbed(m.at, m.forwardedAt, m.log.by.host.Name(), l.log.by.host.Name()) {
			return fmt.Errorf("%q, published on %v at %v, never arrived", text, m.log.to, m.at)
		}
	}
	return nil
}

// maxDeliveryDelay is how long a message may take to reach another node without faults.
const maxDeliveryDelay = time.Second

// recordPublish is called when the node is about to publish a message.
func (d *driver) recordPublish(a *singleCommand) {
	a.mayMiss = nil
	d.recordMisses(a)
	d.monitor.unsent = append(d.monitor.unsent, a)
}

// trackMessages is called after each step. The node holds a message until the writes that it may
// reveal are committed, and drops it if its term as the primary ends first.
func (m *monitor) trackMessages() {
	if m.before.term > 0 && m.now.term != m.before.term {
		m.unsent = nil
	}
	for _, a := range m.unsent {
		m.d.recordMisses(a)
	}
	if len(m.unsent) == 0 || m.d.node.ScriptSuspended() || core.Inspect(m.d.node).HoldsMessages() {
		return
	}
	for _, a := range m.unsent {
		a.forwardedAt = m.d.cluster.World.Now()
	}
	m.unsent = nil
}

// recordMisses records which peers may miss a message if the node forwards it now: those that it
// considers failed, those that may have closed the stream to them, and those that are not in its
// cluster. A node sends nothing to anyone until its boot record is durable.
func (d *driver) recordMisses(a *singleCommand) {
	for i, id := range d.cluster.ids {
		peer := d.cluster.nodes[i]
		if !slices.Contains(a.mayMiss, i) && (!d.node.BootDurable() || d.node.Health(id) == topology.Failed || !d.sharesCluster(peer) || d.mayUseClosedStream(peer)) {
			a.mayMiss = append(a.mayMiss, i)
		}
	}
}

// sharesCluster reports whether two nodes are members of one cluster, by their own configurations
// and by the newest one.
func (d *driver) sharesCluster(peer *driver) bool {
	if peer == nil || peer.node == nil {
		return false
	}
	own := d.node.State()
	for _, state := range []*topology.State{own, peer.node.State(), cmp.Or(d.cluster.commitsOf(own).state, own)} {
		_, hasNode := state.Node(d.node.ID())
		_, hasPeer := state.Node(peer.node.ID())
		if !hasNode || !hasPeer || groupOf(state) != groupOf(own) {
			return false
		}
	}
	return true
}

// mayUseClosedStream reports whether the node may write to a stream that peer has closed as idle. A
// node stops using a stream after half of its own idle timeout. That is early enough for a peer of
// the same release, but another release may have a shorter timeout.
func (d *driver) mayUseClosedStream(peer *driver) bool {
	c := d.cluster
	roundTrip := 2 * (c.Config.Network.Latency + c.Config.Network.Jitter)
	return c.streamIdle(d.host)/2+roundTrip > c.streamIdle(peer.host)
}
