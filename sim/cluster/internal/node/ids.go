package node

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/transport"
)

// connectionNames maps between streams on the client port and the node's client IDs.
type connectionNames struct {
	clients map[transport.StreamID]core.ClientID
	streams []transport.StreamID // by client ID; 0 if the ID is free
	free    []core.ClientID
	logs    []*facts.Connection // by client ID; nil until the connection has a name
}

func (n *connectionNames) open(stream transport.StreamID) core.ClientID {
	if len(n.free) == 0 {
		n.free = append(n.free, core.ClientID(len(n.streams)))
		n.streams = append(n.streams, 0)
		n.logs = append(n.logs, nil)
	}
	client := n.free[len(n.free)-1]
	n.free = n.free[:len(n.free)-1]
	n.clients[stream] = client
	n.streams[client] = stream
	return client
}

func (n *connectionNames) close(stream transport.StreamID) (core.ClientID, bool) {
	client, ok := n.clients[stream]
	if ok {
		delete(n.clients, stream)
		n.streams[client] = 0
		n.logs[client] = nil
		n.free = append(n.free, client)
	}
	return client, ok
}

func (n *connectionNames) stream(client core.ClientID) transport.StreamID {
	if n.streams[client] == 0 {
		panic(fmt.Sprintf("cluster: the node wrote to client %d, which has disconnected", client))
	}
	return n.streams[client]
}

// streamNames maps between the bus's stream IDs and the node's.
type streamNames struct {
	toNode map[transport.StreamID]core.StreamID
	toBus  map[core.StreamID]transport.StreamID
}

func (n *streamNames) pair(node core.StreamID, bus transport.StreamID) {
	n.toNode[bus] = node
	n.toBus[node] = bus
}

// ofNode returns the bus's ID for a stream, or the invalid ID 0 if the peer has closed it.
func (n *streamNames) ofNode(node core.StreamID) transport.StreamID { return n.toBus[node] }

func (n *streamNames) forget(bus transport.StreamID) (core.StreamID, bool) {
	node, ok := n.toNode[bus]
	if ok {
		delete(n.toNode, bus)
		delete(n.toBus, node)
	}
	return node, ok
}
