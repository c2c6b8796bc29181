package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// sentinel is what a node knows as a Sentinel, in standalone mode, besides the configuration. It
// publishes Sentinel's events when that changes. It implements command.Sentinel.
type sentinel struct {
	node *Node
	// members are the nodes of the shard as they were last announced.
	members []sentinelMember
	// trustedUntil is how long a new primary counts as up although this node has yet to hear it.
	trustedUntil time.Duration
	// watchAt and helloAt are the earliest times of the next watch and the next hello.
	watchAt, helloAt time.Duration
}

type sentinelMember struct {
	id wire.NodeID
	// replica and down describe it as a server, and unreachable as a Sentinel.
	replica, down, unreachable bool
	// port and tlsPort are its Sentinel ports, or 0 if it has sent none.
	port, tlsPort uint16
}

const (
	// watchInterval and helloInterval are minimums. A replica and a primary step at every beacon,
	// so neither needs a timer.
	watchInterval = 100 * time.Millisecond
	helloInterval = time.Second
)

// PrimaryUp implements command.Sentinel.
func (s *sentinel) PrimaryUp() bool {
	n := s.node
	if n.store.Status.Primary {
		return !n.view.Outdated && !n.store.Status.LeaseLost
	}
	return !n.view.Outdated && (n.at.Now < s.trustedUntil || commandHost{n}.Copies().Linked)
}

// InTouch implements command.Sentinel.
func (s *sentinel) InTouch() bool {
	n := s.node
	own, _ := n.State().ShardOf(n.ID())
	if owner, _ := n.State().Owner(0); owner.ID != own.ID || n.view.Outdated {
		return false
	}
	return s.PrimaryUp() || 2*s.UsableVoters() > len(n.State().Voters())
}

// UsableVoters implements command.Sentinel.
func (s *sentinel) UsableVoters() (count int) {
	for _, id := range s.node.State().Voters() {
		if s.node.view.Reaches(id) {
			count++
		}
	}
	return count
}

// Port implements command.Sentinel.
func (s *sentinel) Port(id wire.NodeID, tls bool) uint16 {
	switch m := s.member(id); {
	case m == nil:
		return 0
	case tls:
		return m.tlsPort
	default:
		return m.port
	}
}

func (s *sentinel) member(id wire.NodeID) *sentinelMember {
	if i := slices.IndexFunc(s.members, func(m sentinelMember) bool { return m.id == id }); i >= 0 {
		return &s.members[i]
	}
	return nil
}

// onPrimaryChanged announces a new primary. A client that the old one has just closed asks for it
// at once, before any replica has heard it.
func (s *sentinel) onPrimaryChanged(old, now *topology.Node) {
	n := s.node
	command.AnnouncePrimary(&n.context, old, now)
	if old.ID != now.ID {
		s.trustedUntil = n.at.Now + n.options.Replication.Grace
		s.watchAt = n.at.Now
	}
}

// advance publishes what has changed, and sends the hello when it is due.
func (s *sentinel) advance() {
	n := s.node
	if n.at.Now < s.watchAt {
		return
	}
	s.watchAt = n.at.Now + watchInterval
	shard, _ := n.State().ShardOf(n.ID())
	s.members = slices.DeleteFunc(s.members, func(m sentinelMember) bool { return !slices.Contains(shard.Members, m.id) })
	for _, id := range shard.Members {
		if s.member(id) == nil {
			s.members = append(s.members, sentinelMember{id: id})
		}
		s.watch(s.member(id), &shard)
	}
	hasPort := n.options.SentinelPort != 0 || n.options.TLSSentinelPort != 0
	if hasPort && n.at.Now >= s.helloAt && n.BootDurable() {
		s.helloAt = n.at.Now + helloInterval
		s.sendHello(&shard)
	}
}

// watch publishes the events of one member.
func (s *sentinel) watch(m *sentinelMember, shard *topology.Shard) {
	n, before := s.node, *m
	m.replica = m.id != shard.Primary
	m.unreachable = !n.view.Reaches(m.id)
	role := "slave"
	m.down = m.unreachable || !slices.Contains(shard.InSync, m.id)
	if !m.replica {
		role = "master"
		m.down = !s.PrimaryUp()
	}
	if m.replica && !before.replica {
		before.down = false // it is a new instance to the clients
		command.AnnounceEvent(&n.context, "+slave", role, m.id)
	}
	if m.down != before.down {
		command.AnnounceEvent(&n.context, downEvent(m.down), role, m.id)
	}
	if m.unreachable != before.unreachable {
		command.AnnounceEvent(&n.context, downEvent(m.unreachable), "sentinel", m.id)
	}
}

func downEvent(down bool) string {
	if down {
		return "+sdown"
	}
	return "-sdown"
}

// sendHello tells the other members this node's Sentinel ports, which the configuration does not
// have. The payload is the plain port and the TLS port, in two bytes each.
func (s *sentinel) sendHello(shard *topology.Shard) {
	n := s.node
	payload := wire.AppendUint16(wire.AppendUint16(nil, n.options.SentinelPort), n.options.TLSSentinelPort)
	for _, id := range shard.Members {
		if id == n.ID() {
			continue
		}
		for _, datagram := range n.cluster.PrepareDatagrams(nil, id, wire.KindSentinel, payload) {
			n.counters.Bus.DatagramsSent++
			n.at.Emit(datagram)
		}
	}
}

// receiveHello handles another member's hello. The error is a *wire.Error.
func (s *sentinel) receiveHello(envelope *wire.Envelope) error {
	reader := wire.NewReader(envelope.Payload)
	port, tlsPort := reader.Uint16(), reader.Uint16()
	if err := reader.Finish(); err != nil {
		return err
	}
	if m := s.member(envelope.Sender); m != nil && (m.port != port || m.tlsPort != tlsPort) {
		m.port = port
		m.tlsPort = tlsPort
		command.AnnounceEvent(&s.node.context, "+sentinel", "sentinel", m.id)
	}
	return nil
}
