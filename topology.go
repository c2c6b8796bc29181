package ember

import (
	"crypto/rand"
	"fmt"
	"net"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A NodeID identifies a node across restarts and address changes. It is comparable, and its String
// method returns 40 hexadecimal digits, as CLUSTER MYID does.
type NodeID = wire.NodeID

// NewNodeID returns a random node ID.
func NewNodeID() NodeID {
	var id NodeID
	rand.Read(id[:]) // never fails
	return id
}

// A Slot is a hash slot, an integer from 0 to 16383.
type Slot = slots.Slot

// KeySlot returns the slot of a key, as CLUSTER KEYSLOT does. If the key has a hash tag, such as
// "42" in "cart:{42}", only the tag is hashed.
func KeySlot(key string) Slot { return slots.Of([]byte(key)) }

// A Topology says which node owns each slot. It is an immutable snapshot, made by [Node.Topology]
// or [SingleNode].
type Topology struct{ state *topology.State }

// SingleNode returns the topology of a cluster whose only node owns all slots. addr is the node's
// address for clients, as host:port.
func SingleNode(id NodeID, addr string) (*Topology, error) {
	host, portText, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("ember: %w", err)
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 {
		return nil, fmt.Errorf("ember: address %s: invalid port", addr)
	}
	// A node must have a bus port, but a Topology does not show it.
	node := topology.Node{ID: id, Host: host, ClientPort: uint16(port), BusPort: 1}
	shard := topology.ShardSpec{Slots: slots.All(), Nodes: []topology.Node{node}}
	var cluster wire.ClusterID
	rand.Read(cluster[:]) // never fails
	rand.Read(shard.ID[:])
	state, err := topology.Build(cluster, shard)
	if err != nil {
		return nil, fmt.Errorf("ember: %w", err)
	}
	return &Topology{state}, nil
}

// Owner returns the primary of the shard that owns a slot, and its address for clients. ok is false
// if no shard owns the slot.
func (t *Topology) Owner(slot Slot) (id NodeID, addr string, ok bool) {
	if slot >= slots.Count {
		return NodeID{}, "", false
	}
	node, ok := t.state.PrimaryOf(slot)
	if !ok {
		return NodeID{}, "", false
	}
	return node.ID, joinHostPort(node.Host, node.ClientPort), true
}

// IsPrimaryOf reports whether a node is the primary of the shard that owns a slot.
func (t *Topology) IsPrimaryOf(slot Slot, id NodeID) bool {
	owner, _, ok := t.Owner(slot)
	return ok && owner == id
}

func joinHostPort(host string, port uint16) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
