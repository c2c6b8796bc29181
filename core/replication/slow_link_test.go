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
	m.sendFrom(replicas[0], 0, "")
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

func TestWritesGoOnWhileAReturnedReplicaCatchesUp(t *testing.T) {
	const missed = 100
	m, f, _ := primaryWithLink(t)
	m.shard.InSync = m.shard.InSync[:1]
	m.options.Lag = 1 << 20
	value := make([]byte, 60_000)
	for range missed {
		m.Append(m.now, value, 1)
	}
	written := 0
	for match := range uint64(missed / 2) {
		m.replicateTo(f)
		acknowledge(m, f, match+1)
		for ; !m.WritesPaused() && written < missed; written++ {
			m.Append(m.now, value, 1)
		}
	}
	if written < missed/5 || written > missed/3 {
		t.Errorf("while the replica received %d entries, clients wrote %d, want half as many", missed/2, written)
	}
}
