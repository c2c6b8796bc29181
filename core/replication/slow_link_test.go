package replication

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// partCounter is a Node that only counts the messages that are sent in parts.
type partCounter struct {
	Node
	parted int
}

func (*partCounter) Send(wire.NodeID, []byte)                {}
func (c *partCounter) BeginParts(wire.NodeID, int)           { c.parted++ }
func (*partCounter) SendPart(wire.NodeID, []byte, bool) bool { return true }

// primaryWithLink returns a primary that has just probed its only replica.
func primaryWithLink(t *testing.T) (*Machine, *follower, *partCounter) {
	m, replicas := primaryWithReplicas(t, 1)
	node := &partCounter{}
	m.node = node
	m.now = time.Minute
	m.primary.stamp = m.now
	replicas[0].phase = followerProbing
	m.sendFrom(replicas[0], followerStreaming, 0)
	return m, replicas[0], node
}

// acknowledge has a replica answer the latest message, with the entries up to a number.
func acknowledge(m *Machine, f *follower, match uint64) {
	m.handleState(f.id, f.boot, &message{stamp: m.primary.stamp, matched: true, match: match, durable: match})
}

func TestLongEntriesGoInPartsUntilTheLinkHasProvedFast(t *testing.T) {
	for took, want := range map[time.Duration]int{time.Millisecond: 1, time.Second: 3} {
		m, f, node := primaryWithLink(t)
		for range 3 {
			end := m.Append(m.now, make([]byte, 900_000), 1)
			m.replicateTo(f)
			m.now += took
			acknowledge(m, f, end.Number)
		}
		if node.parted != want {
			t.Errorf("if an entry takes %v, %d of 3 go in parts, want %d", took, node.parted, want)
		}
	}
}

// narrowStream is a Node whose stream stops at the first part that exceeds an MTU.
type narrowStream struct {
	Node
	mtu int
	// redialed is set if the stream is newer than the message that is being sent in parts.
	stopped, redialed bool
	// arriving has the stamps of the messages that the replica has yet to answer.
	arriving []time.Duration
	primary  *primaryState
}

func (s *narrowStream) Send(wire.NodeID, []byte) {
	if !s.stopped {
		s.arriving = append(s.arriving, s.primary.stamp)
	}
}

func (s *narrowStream) BeginParts(wire.NodeID, int) { s.redialed = false }

func (s *narrowStream) SendPart(_ wire.NodeID, part []byte, _ bool) bool {
	if s.redialed {
		return false
	}
	s.stopped = s.stopped || len(part) > s.mtu
	return true
}

// The primary opens a new stream once in a lease, and the replica answers one message in each beat.
func TestRepeatedPartsExcuseAReplicaOnlyIfTheyArrive(t *testing.T) {
	for _, test := range []struct {
		size, mtu int
		stalls    bool
	}{{300_000, 1450, true}, {1_500_000, 1450, true}, {3_000_000, 1450, true}, {3_000_000, 1 << 20, false}} {
		m, f, _ := primaryWithLink(t)
		stream := &narrowStream{mtu: test.mtu, stopped: true, primary: m.primary}
		m.node = stream
		acknowledge(m, f, 0)
		m.Append(m.now, make([]byte, test.size), 1)
		m.replicateTo(f)
		for beat := 1; beat <= 4*beats && !f.health.Stalls(); beat++ {
			if stream.stopped && beat%beats == 0 {
				stream.stopped = false
				stream.redialed = true
			}
			beatWithReport(m)
			m.primary.stamp = m.now
			m.sendBeacons()
			if len(stream.arriving) > 0 {
				m.handleState(f.id, f.boot, &message{stamp: stream.arriving[0], matched: true})
				stream.arriving = stream.arriving[1:]
			}
			m.primary.stamp++
			m.replicateTo(f)
		}
		if f.health.Stalls() != test.stalls {
			t.Errorf("with an entry of %d bytes and an MTU of %d, the replica stalls: %t", test.size, test.mtu, f.health.Stalls())
		}
	}
}
