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

// message is one that was published.
type message struct {
	*aside
	at time.Duration // when a node executed it, 0 if none has
}

// checkMessages checks what listeners have heard.
func (c *Cluster) checkMessages() error {
	var published map[string]message
	for _, e := range c.history.errands {
		l, ok := e.errand.(*listening)
		if !ok || l.log == nil {
			continue
		}
		if published == nil {
			published = c.history.messages()
		}
		if err := c.checkOrder(l, published); err != nil {
			return fmt.Errorf("%s, connected to %v: %w", l.describe(), l.log.to, err)
		}
		if err := c.checkHeard(l, published); err != nil {
			return fmt.Errorf("%s, connected to %v: %w", l.describe(), l.log.to, err)
		}
	}
	return nil
}

// messages returns what was published, by text, of which none is like another.
func (h *History) messages() map[string]message {
	published := map[string]message{}
	for _, a := range h.asides() {
		if a.args[0] == "PUBLISH" || a.args[0] == "SPUBLISH" {
			at, _ := a.executed()
			published[a.args[2]] = message{a, at}
		}
	}
	return published
}

// checkOrder checks what was heard. Messages of one connection may overtake each other only where a
// node had to give up its stream to the other.
func (c *Cluster) checkOrder(l *listening, published map[string]message) error {
	latest, heard := map[*connectionLog]message{}, map[string]bool{}
	for _, text := range l.heard {
		m, known := published[text]
		switch {
		case !known || m.args[1] != l.channel || m.at == 0:
			return fmt.Errorf("%q was never published there", text)
		case heard[text]:
			return fmt.Errorf("%q came twice", text)
		}
		if before, ok := latest[m.log]; ok && before.ordinal > m.ordinal && c.keepsOrder(m, before, l) {
			return fmt.Errorf("%q came behind %q, which was published after it on the same connection", text, before.args[2])
		}
		latest[m.log], heard[text] = m, true
	}
	return nil
}

// keepsOrder reports whether a message must come before a later one of the same connection: at the
// node that was told them; and at another one if nothing has broken the stream between the two
// nodes. A pause breaks none. But a stream that was silent for half of its idle time is not used
// again, and one who was paused meanwhile finds both when it goes on, and may read either first.
func (c *Cluster) keepsOrder(first, second message, l *listening) bool {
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

// streamIdle returns how long the streams of a node may be silent.
func (c *Cluster) streamIdle(host *sim.Host) time.Duration {
	return cmp.Or(c.configOf(host).StreamIdle, core.DefaultOptions().Limits.StreamIdle)
}

// checkHeard checks that no message is missing which must have reached a listener.
func (c *Cluster) checkHeard(l *listening, published map[string]message) error {
	if l.began == 0 || l.ended == 0 || l.turnedAway {
		return nil
	}
	from, to := l.log.command(l.began).executed, l.log.command(l.ended).executed
	// who has lost who it was is a cluster of its own
	among := func(log *connectionLog) bool { return !c.struck(log.by.index) }
	//unordered: any of the missing ones will do to tell that one is
	for text, m := range published {
		if m.at <= from || m.at >= to || m.args[1] != l.channel || slices.Contains(l.heard, text) {
			continue
		}
		if m.log.by == l.log.by || m.args[0] == "PUBLISH" && among(m.log) && among(l.log) && from+underWay < m.at && m.at < to-underWay &&
			!slices.Contains(m.deaf, l.log.by.index) && c.undisturbed(m.at, m.at, m.log.by.host.Name(), l.log.by.host.Name()) {
			return fmt.Errorf("%q, published at %v at %v, never came", text, m.log.to, m.at)
		}
	}
	return nil
}

// underWay is for how long a message may be on its way to another node, where nothing disturbs
// that.
const underWay = time.Second

// publishes notes which peers a node holds for failed as it is about to publish a message, or may
// write to on a stream that they have closed. It may be in doubt about one and send the message
// later, when that is durable of which the message may tell. A node that has just started tells
// nobody before its disk has the record of that.
func (d *driver) publishes(a *aside) {
	a.deaf = nil
	for i, id := range d.cluster.ids {
		health := d.node.Health(id)
		if !d.node.Open() || health == topology.Failed || health == topology.Suspected && d.data.policy == FsyncAlways || d.outlastsStreamsOf(d.cluster.nodes[i]) {
			a.deaf = append(a.deaf, i)
		}
	}
}

// outlastsStreamsOf reports whether a node may still write on a stream that a peer has closed since
// it was silent. A node leaves a stream after half of its own idle time, which is soon enough for a
// peer of the same release. One of another release may have a shorter one.
func (d *driver) outlastsStreamsOf(peer *driver) bool {
	if peer == nil {
		return false
	}
	c := d.cluster
	underWay := 2 * (c.Config.Network.Latency + c.Config.Network.Jitter)
	return c.streamIdle(d.host)/2+underWay > c.streamIdle(peer.host)
}
