package membership

import (
	"errors"
	"net/netip"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// This file receives and sends the messages of the cluster bus. Each message is an envelope
// (package wire), sent as a datagram or as a frame on a stream (see stream.go).

// Datagram handles a datagram from the cluster bus.
func (n *Node) Datagram(from netip.AddrPort, bytes []byte) {
	n.counters.DatagramsReceived++
	envelope, err := wire.OpenDatagram(bytes)
	if err != nil {
		n.options.Marks.Hit(marks.DatagramDamaged)
		n.counters.countDamage(err)
		return
	}
	n.envelope = envelope
	n.dispatch(&n.envelope, from, false)
	n.envelope.Payload = nil // it is borrowed
}

func (c *Counters) countDamage(err error) {
	var damage *wire.Error
	if !errors.As(err, &damage) {
		panic("membership: not a *wire.Error: " + err.Error())
	}
	c.Damaged[damage.Kind]++
}

// dispatch handles one envelope and reports whether the sender's stream may stay open. Messages
// from other clusters and from non-members are counted and dropped.
func (n *Node) dispatch(envelope *wire.Envelope, from netip.AddrPort, reliable bool) bool {
	counters := n.counters
	mayBeUnknown := envelope.Cluster != n.state.Cluster || envelope.Kind == wire.KindMeet
	// Until the node can send, it reads no datagram but the answer to its own identity claim.
	if mayBeUnknown && (n.canSend || reliable) && !n.admit(envelope, from, reliable) {
		return false
	}
	if envelope.Kind == wire.KindDiscovery && envelope.Sender == n.self && !reliable &&
		n.log.persisted >= n.log.bootPosition {
		return n.counters.countUnreadable(n.receiveOwn(envelope.Payload, from))
	}
	if !n.canSend {
		n.options.Marks.Hit(marks.MessageBeforeBoot)
		return isRetried(envelope.Kind) // the node cannot answer yet
	}
	counters.Received[messageTypeOf(envelope.Kind, envelope.Payload)]++
	if envelope.Kind == wire.KindMeet {
		return n.counters.countUnreadable(n.receiveMeet(envelope, from, reliable))
	}
	if n.join.fromNewCluster(envelope, reliable) {
		return n.counters.countUnreadable(n.receiveConfiguration(envelope.Sender, envelope.Payload))
	}
	if envelope.Cluster != n.state.Cluster {
		n.join.heardHost(n.at.Now, envelope, from, reliable)
		n.checkConflict(envelope, from, reliable, n.sendMeet)
		counters.ForeignCluster++
		return n.join.awaitsCluster(envelope.Cluster) && isRetried(envelope.Kind)
	}
	sender, member := n.state.Node(envelope.Sender)
	if envelope.Sender == n.self && envelope.Boot <= n.boot && (reliable || from.Port() == n.announced().BusPort) {
		// This node sent the message, perhaps in an earlier boot, to a member whose address it now
		// has.
		n.countMisdirected()
		return false
	}
	if !member || envelope.Sender == n.self {
		counters.Strangers++
		mayBeNew := !n.state.Forgotten(envelope.Sender) || (!reliable && n.mayHaveRejoined(envelope.Stamp))
		if !member && mayBeNew {
			return pullFromNewMember(n, envelope, from, reliable)
		}
		return n.notifyForgotten(envelope, from, reliable)
	}
	if !reliable { // a stream's source port is not the peer's bus port
		n.observeAddr(&sender, envelope.Boot, from)
	}
	n.recordStamp(envelope.Sender, envelope.Boot, envelope.Stamp)
	var err error
	switch {
	case envelope.Kind == wire.KindGossip:
		if gossip.IsPong(envelope.Payload) {
			n.udp.onPong(n.at, n.settings, reliable)
		}
		err = n.receiveGossip(envelope, reliable)
	case envelope.Kind == wire.KindAddressed:
		err = n.receiveAddressed(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindConsensus:
		err = n.receiveUnaddressed(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindConfiguration:
		err = n.receiveConfiguration(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindSlot && reliable:
		err = n.receiveRequest(envelope.Sender, envelope.Payload)
	case envelope.Kind == wire.KindDiscovery && !reliable:
		err = n.receiveDiscovery(&sender, envelope.Payload, from)
	default:
		var known bool
		known, err = n.host.Receive(envelope, reliable)
		if !known {
			counters.UnknownKind++
			return false
		}
	}
	if err == errMisdirected {
		n.countMisdirected()
		return false // close the stream, so that the sender looks for its peer elsewhere
	}
	return n.counters.countUnreadable(err)
}

// isRetried reports whether a stream may stay open after a message of this kind was dropped. A
// library is sent only once per stream, so the sender repeats it only if that stream ends.
func isRetried(kind wire.Kind) bool { return kind != wire.KindLibrary }

// countUnreadable counts a message that failed to decode, and reports whether err is nil.
func (c *Counters) countUnreadable(err error) bool {
	if err != nil {
		c.Unreadable++
	}
	return err == nil
}

// fromNewCluster reports whether a message carries the configuration that a joining node waits for.
func (j *joining) fromNewCluster(envelope *wire.Envelope, reliable bool) bool {
	return j.awaitsCluster(envelope.Cluster) && envelope.Sender == j.attempt.host &&
		envelope.Kind == wire.KindConfiguration && reliable
}

// awaitsCluster reports whether this node has joined a cluster but lacks its configuration. That
// cluster's members already send to it, and the configuration may arrive on any of their streams.
func (j *joining) awaitsCluster(cluster wire.ClusterID) bool {
	return j.attempt != nil && j.attempt.joined && j.attempt.cluster == cluster
}

// drainGossip sends the failure detector's messages and handles its health changes.
func (n *Node) drainGossip() {
	sends, changes := n.gossip.Take()
	for i := range sends {
		send := &sends[i]
		if send.Reliable {
			if gossip.IsPing(send.Payload) { // the datagram has had no answer
				n.doubtStreams(send.To)
			}
			n.Send(send.To, wire.KindGossip, send.Payload)
		} else {
			n.sendDatagram(send.To, wire.KindGossip, send.Payload)
		}
	}
	reacted := false
	for i := range changes {
		if changes[i].Kind != gossip.HealthChanged {
			continue
		}
		if changes[i].Health == gossip.Alive && n.monitor.unhealthy[changes[i].Node] != gossip.Unknown {
			n.doubtStreams(changes[i].Node)
		}
		n.monitor.watchHealth(n.view(), &changes[i])
		// These visit every member, and the view has all of the changes already.
		if !reacted {
			reacted = true
			n.host.ServingChanged()
			n.conflict.scheduleNotices(n.at.Now, n.view())
			n.voting.reviewAt = n.at.Now
		}
	}
}

// sendDatagram sends a payload to each known address of a member.
func (n *Node) sendDatagram(to wire.NodeID, kind wire.Kind, payload []byte) {
	first, second := n.busAddresses(to)
	if !first.IsValid() || !n.canSend {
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

// datagramRoom returns the largest payload that fits into a datagram.
func (o *Options) datagramRoom() int { return o.MaxDatagram - wire.Overhead }

// Seal wraps a payload in an envelope from this node. The result is valid until the next step.
func (n *Node) Seal(kind wire.Kind, payload []byte) []byte {
	cluster := n.state.Cluster
	if n.join.attempt != nil && n.join.attempt.joined && kind == wire.KindConfiguration {
		cluster = n.join.attempt.cluster
	}
	envelope := wire.Envelope{
		Kind: kind, Cluster: cluster, Sender: n.self, Boot: n.boot, Stamp: n.stamp, Payload: payload,
	}
	return n.at.AppendToArena(envelope.Append)
}
