package membership

import (
	"errors"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// bus is the node's side of its conversation with other nodes. A message is an envelope (package wire), alone in a datagram
// or one behind the other on a stream.
type bus struct {
	streams streamTable
	// nextStreamSweep is when some stream may have been silent for too long.
	nextStreamSweep time.Duration
}

// Datagram takes a datagram of the bus.
func (n *Node) Datagram(from netip.AddrPort, bytes []byte) {
	n.counters.DatagramsReceived++
	envelope, err := wire.OpenDatagram(bytes)
	if err != nil {
		n.options.Marks.Hit(marks.DatagramDamaged)
		n.countDamage(err)
		return
	}
	n.message(&envelope, from, false)
}

func (n *Node) countDamage(err error) {
	var damage *wire.Error
	if !errors.As(err, &damage) {
		panic("membership: wire reports an error that is not its own: " + err.Error())
	}
	n.counters.Damaged[damage.Kind]++
}

// message handles one opened envelope and reports whether its sender may go on: what is not of this cluster, or not of a
// member, is dropped and counted.
func (n *Node) message(envelope *wire.Envelope, from netip.AddrPort, reliable bool) bool {
	counters := n.counters
	if envelope.Kind == wire.KindWhereabouts && envelope.Sender == n.self && !reliable && n.persisted >= n.openingPosition {
		return n.understood(n.receiveOwn(envelope.Payload, from))
	}
	if !n.maySpeak {
		n.options.Marks.Hit(marks.MessageBeforeBoot)
		return true // nothing may be answered yet; the sender repeats itself
	}
	counters.Received[messageTypeOf(envelope.Kind, envelope.Payload)]++
	if envelope.Kind == wire.KindMeet {
		return n.understood(n.receiveMeet(envelope, from, reliable))
	}
	if n.fromNewCluster(envelope, reliable) {
		return n.understood(n.receiveConfiguration(envelope.Sender, envelope.Payload))
	}
	if envelope.Cluster != n.state.Cluster {
		n.heardHost(envelope, from, reliable)
		n.checkConflict(envelope, from, reliable)
		counters.ForeignCluster++
		return n.isAwaited(envelope.Cluster)
	}
	sender, member := n.state.Node(envelope.Sender)
	if envelope.Sender == n.self && envelope.Boot <= n.boot && (reliable || from.Port() == n.announced().BusPort) {
		// What it has sent, perhaps before it started anew, to a member whose address it has now.
		n.misdirected()
		return false
	}
	if !member || envelope.Sender == n.self {
		counters.Strangers++
		return n.tellForgotten(envelope, from, reliable)
	}
	if !reliable { // on a stream the peer sends from any port
		n.sight(&sender, envelope.Boot, from)
	}
	n.heardStamp(envelope.Sender, envelope.Boot, envelope.Stamp)
	var err error
	switch {
	case envelope.Kind == wire.KindGossip:
		err = n.receiveGossip(envelope, reliable)
	case envelope.Kind == wire.KindAddressed:
		err = n.receiveAddressed(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindConsensus:
		err = n.receiveUnaddressed(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindConfiguration:
		err = n.receiveConfiguration(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindSlot && reliable:
		err = n.receiveSlot(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindWhereabouts && !reliable:
		err = n.receiveWhereabouts(&sender, envelope.Payload, from)
	default:
		var known bool
		if known, err = n.host.Receive(envelope, reliable); !known {
			counters.UnknownKind++
			return false
		}
	}
	if err == errMisdirected {
		n.misdirected()
		return false // so that a stream ends, and its sender looks for the other node elsewhere
	}
	return n.understood(err)
}

// understood counts a message that could not be read, and reports whether its sender may go on.
func (n *Node) understood(err error) bool {
	if err != nil {
		n.counters.Unreadable++
	}
	return err == nil
}

// fromNewCluster reports whether a message brings the configuration of the cluster that this node has joined and does not have yet.
func (n *Node) fromNewCluster(envelope *wire.Envelope, reliable bool) bool {
	return n.isAwaited(envelope.Cluster) && envelope.Sender == n.attempt.host && envelope.Kind == wire.KindConfiguration && reliable
}

// isAwaited reports whether this node has joined a cluster, and does not have its configuration yet. Members who know of that speak to it already, and the
// configuration may come on any of their streams.
func (n *Node) isAwaited(cluster wire.ClusterID) bool {
	return n.attempt != nil && n.attempt.joined && n.attempt.cluster == cluster
}

// takeGossip carries out what failure detection wants done and puts its news into force.
func (n *Node) takeGossip() {
	sends, changes := n.gossip.Take()
	for i := range sends {
		send := &sends[i]
		if send.Reliable {
			n.Send(send.To, wire.KindGossip, send.Payload)
		} else {
			n.sendDatagram(send.To, wire.KindGossip, send.Payload)
		}
	}
	for i := range changes {
		if changes[i].Kind == gossip.HealthChanged {
			n.watchHealth(&changes[i])
			n.host.ServingChanged()
			n.scheduleNotices()
			n.lookAt = n.at.Now
		}
	}
}

// sendDatagram wraps a payload and sends it to a member wherever that may be, or drops it if that is not known.
func (n *Node) sendDatagram(to wire.NodeID, kind wire.Kind, payload []byte) {
	first, second := n.busAddresses(to)
	if !first.IsValid() || !n.maySpeak {
		return
	}
	sealed := n.Seal(kind, payload)
	for _, at := range [...]netip.AddrPort{first, second} {
		if at.IsValid() {
			n.counters.DatagramsSent++
			n.at.Emit(step.Effect{Kind: step.SendDatagram, To: at, Bytes: sealed})
		}
	}
}

// datagramRoom is how many bytes of payload a datagram may carry.
func (n *Node) datagramRoom() int { return n.options.MaxDatagram - wire.Overhead }

// Seal wraps a payload in an envelope of this node.
func (n *Node) Seal(kind wire.Kind, payload []byte) []byte {
	cluster := n.state.Cluster
	if n.attempt != nil && n.attempt.joined && kind == wire.KindConfiguration {
		cluster = n.attempt.cluster
	}
	envelope := wire.Envelope{Kind: kind, Cluster: cluster, Sender: n.self, Boot: n.boot, Stamp: n.stamp, Payload: payload}
	return n.at.LendFrom(envelope.Append)
}
