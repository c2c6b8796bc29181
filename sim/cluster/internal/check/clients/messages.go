package clients

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// messages checks that a subscriber receives only messages that were published on its channel, at
// most once, and in order for each publishing node. It receives every message published on
// its own node. It receives those from another node of the cluster unless that node considers the
// subscriber's node failed, is deposed before it may send them, or a fault affects the two.
type messages struct {
	run *facts.Run
	// published has the messages by their text, which is unique.
	published map[string]*message
	// publishers has the latest boot of each node.
	publishers []*publisher
}

type message struct {
	*facts.SingleCommand
	// mayMiss has the indexes of the nodes that need not receive the message.
	mayMiss []int
	// inShard has the indexes of the nodes that were in the publisher's shard.
	inShard map[int]bool
	// forwardedAt is a time by which the node has sent it to its peers, or 0.
	forwardedAt time.Duration
}

// publisher follows the messages of one boot. The node holds a message until the writes that it may
// reveal are committed, and drops it if its term as the primary ends first.
type publisher struct {
	node   *facts.Node
	unsent []*message
	// term is the node's term as the primary after its last step, and repl its machine then.
	term uint64
	repl facts.Replication
}

// maxDeliveryDelay is how long a message may take to reach another node without faults.
const maxDeliveryDelay = time.Second

func watchMessages(run *facts.Run) {
	c := &messages{run: run, published: map[string]*message{}, publishers: make([]*publisher, len(run.IDs))}
	run.Booted.Subscribe(func(n *facts.Node) {
		p := &publisher{node: n}
		c.publishers[n.Index] = p
		n.Executed.Subscribe(func(e *facts.Execution) {
			if e.Connection != nil && e.Connection.Messages[e.Ordinal] != nil {
				m := &message{SingleCommand: e.Connection.Messages[e.Ordinal]}
				m.inShard = membersOf(n)
				c.published[m.Args[2]] = m
				p.recordMisses(m)
				p.unsent = append(p.unsent, m)
			}
		})
		n.StepReturns.Subscribe(p.track)
	})
	run.Ended.Subscribe(c.check)
}

func membersOf(n *facts.Node) map[int]bool {
	members := map[int]bool{}
	for _, id := range n.Shard().Members {
		members[slices.Index(n.Run.IDs, id)] = true
	}
	return members
}

func (p *publisher) track(*facts.Step) {
	n := p.node
	if p.term > 0 && n.Replication() == p.repl && n.PrimaryTerm() != p.term {
		p.unsent = nil
	}
	p.term = n.PrimaryTerm()
	p.repl = n.Replication()
	for _, m := range p.unsent {
		p.recordMisses(m)
	}
	if len(p.unsent) == 0 || n.ScriptSuspended() || n.HoldsMessages() {
		return
	}
	for _, m := range p.unsent {
		m.forwardedAt = n.Run.Now()
	}
	p.unsent = nil
}

// recordMisses records which peers may miss a message if the node forwards it now.
func (p *publisher) recordMisses(m *message) {
	for i, peer := range p.node.Run.Nodes {
		if !slices.Contains(m.mayMiss, i) && (peer == nil || !reaches(p.node, peer)) {
			m.mayMiss = append(m.mayMiss, i)
		}
	}
}

// reaches reports whether a node must forward a message to a peer. The two must be members of one
// cluster, by their own configurations and by the newest one.
func reaches(n, peer *facts.Node) bool {
	run, own := n.Run, n.State()
	for _, state := range []*topology.State{own, peer.State(), cmp.Or(run.LastCommitted(own), own)} {
		_, hasNode := state.Node(n.ID())
		_, hasPeer := state.Node(peer.ID())
		if !hasNode || !hasPeer || !facts.SameGroup(state, own) {
			return false
		}
	}
	// A node stops using a stream after half of its own idle timeout. That is early enough for a
	// peer of the same release, but another release may have a shorter timeout.
	roundTrip := 2 * (run.Network.Latency + run.Network.Jitter)
	mayBeClosed := n.Options.Limits.StreamIdle/2+roundTrip > peer.Options.Limits.StreamIdle
	return n.BootDurable() && n.Health(run.IDs[peer.Index]) != topology.Failed && !mayBeClosed
}

func (c *messages) check(end *facts.End) {
	for n := range c.run.Up {
		if unsent := c.publishers[n.Index].unsent; len(unsent) > 0 && n.DataLog().Written() == 0 {
			n.Failf("messages", "still holds %q, although all its writes are committed", unsent[0].Args)
		}
	}
	for _, single := range end.Singles {
		publishes := single.Args[0] == "PUBLISH" || single.Args[0] == "SPUBLISH"
		if publishes && c.published[single.Args[2]] == nil {
			c.published[single.Args[2]] = &message{SingleCommand: single}
		}
	}
	texts := slices.Sorted(maps.Keys(c.published))
	for _, s := range end.Subscriptions {
		if err := cmp.Or(c.checkOrder(s), c.checkDelivered(s, texts)); err != nil {
			c.run.Failf("messages", "%s, a subscriber of %s at %v: %v", s.Log.Name, s.Channel, s.Log.To, err)
		}
	}
}

func (c *messages) checkOrder(s *facts.Subscription) error {
	latest, heard := map[*facts.Node]*message{}, map[string]bool{}
	for _, text := range s.Received {
		m := c.published[text]
		switch {
		case m == nil || m.Args[1] != s.Channel || m.Executed() == 0:
			return fmt.Errorf("%q was never published on that channel", text)
		case heard[text]:
			return fmt.Errorf("%q arrived twice", text)
		}
		if before := latest[m.Log.By]; before != nil && before.Executed() > m.Executed() && c.keepsOrder(m, before, s.Log.By) {
			return fmt.Errorf("%q arrived after %q, which was published after it on the same node", text, before.Args[2])
		}
		latest[m.Log.By] = m
		heard[text] = true
	}
	return nil
}

// keepsOrder reports whether two messages from one node must arrive in order. That holds on
// the publishing node, and on another node if no fault broke the stream to it. A pause breaks no
// stream. But a node replaces one that was idle for half its timeout, or that leads to a silent
// member of its shard, and a paused receiver may then read the two streams in either order.
func (c *messages) keepsOrder(first, second *message, to *facts.Node) bool {
	from := first.Log.By
	if from == to {
		return true
	}
	arrived := max(second.Executed(), second.forwardedAt) + maxDeliveryDelay
	link := spec.Case{Node: from.Name, Peer: to.Name, From: first.Executed(), To: arrived}
	mayReplace := first.inShard[to.Index] || second.Executed()-first.Executed() >= from.Options.Limits.StreamIdle/2
	if !mayReplace {
		link.Despite = sim.FaultPause
	}
	return !c.run.Oracle.Excuses(spec.Messages, link)
}

// checkDelivered checks that a subscriber received every message that had to reach it. If its
// connection has broken, those are the ones before the last that it got from the same node.
func (c *messages) checkDelivered(s *facts.Subscription, texts []string) error {
	if s.Redirected && !s.SlotMoved {
		return errors.New("the slot has left the shard, but the node did not end the subscription")
	}
	if s.Began == 0 || s.SlotMoved {
		return nil
	}
	from, to := s.Log.Command(s.Began).Executed, cmp.Or(s.Log.Command(s.Ended).Executed, sim.Never)
	heardUntil := map[*facts.Node]time.Duration{}
	for _, text := range s.Received {
		if m := c.published[text]; m != nil {
			heardUntil[m.Log.By] = m.Executed()
		}
	}
	for _, text := range texts {
		m := c.published[text]
		concerns := from < m.Executed() && m.Executed() < to && m.Args[1] == s.Channel
		if !concerns || (s.Ended == 0 && m.Executed() > heardUntil[m.Log.By]) {
			continue
		}
		if c.mustArrive(m, s.Log.By, from, to) && !slices.Contains(s.Received, text) {
			return fmt.Errorf("%q, published on %v at %v, never arrived", text, m.Log.To, m.Executed())
		}
	}
	return nil
}

// mustArrive reports whether a message must reach a client that was subscribed at a node from one
// time to another. A message from another node is required only if the subscription covers
// maxDeliveryDelay before its publication and after its forwarding, so the check leaves out the
// messages near either end.
func (c *messages) mustArrive(m *message, at *facts.Node, from, to time.Duration) bool {
	if m.Log.By == at {
		return true
	}
	arrived := max(m.forwardedAt, m.Executed()) + maxDeliveryDelay
	inTime := from+maxDeliveryDelay < m.Executed() && arrived < to
	link := spec.Case{Node: m.Log.By.Name, Peer: at.Name, From: m.Executed(), To: arrived}
	link.Under = spec.Unreached.If(m.forwardedAt == 0 || slices.Contains(m.mayMiss, at.Index))
	return inTime && !c.run.Oracle.Excuses(spec.Messages, link)
}
