package core

import (
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// learn gives a node a configuration as another member would: a notice, the node's request, and the
// answer.
func (h *harness) learn(state *topology.State) {
	h.t.Helper()
	h.learnt++
	stream := InboundStream | StreamID(1<<20+h.learnt)
	h.step(&StreamOpened{Stream: stream, Peer: peerAddress})
	var peer topology.Node
	for _, node := range h.node.State().Nodes() {
		if node.ID != h.node.ID() {
			peer = node
		}
	}
	tell := func(kind wire.Kind, payload []byte) {
		envelope := wire.Envelope{Kind: kind, Cluster: state.Cluster, Sender: peer.ID, Boot: peer.Boot, Stamp: state.Stamp(), Payload: payload}
		h.step(&StreamData{Stream: stream, Bytes: envelope.Append(nil)})
	}
	const notice, part = 3, 2 // the messages of package membership
	tell(wire.KindSlot, []byte{0, notice})
	update := topology.NewArchive(1).AppendUpdate(nil, topology.Stamp{}, state)
	tell(wire.KindConfiguration, topology.CutChunk(state.Stamp(), update, 0, len(update)).Append([]byte{part}))
	h.persist()
	if h.node.State().Stamp() != state.Stamp() {
		h.t.Fatalf("the node has configuration %v, want %v", h.node.State().Stamp(), state.Stamp())
	}
}
