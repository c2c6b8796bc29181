package membership

import (
	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

const errNoPeerToForwardTo errorreply.Error = "ERR No other node is available to propose the change"

// ProposeOwn is Propose for a change that only this node can know to be right, such as its address,
// its boot number or the imports that it has closed. A node whose log has failed cannot take part
// in raft, so it forwards the change to a live peer.
func (n *Node) ProposeOwn(change topology.Command, done func(topology.Result, error)) error {
	if n.log.err == nil {
		return n.Propose(change, done)
	}
	peers := n.view().livePeers()
	if len(peers) == 0 {
		return errNoPeerToForwardTo
	}
	n.requests.forwardCursor++
	n.SendRequest(peers[n.requests.forwardCursor%len(peers)], actionForward, topology.AppendCommand(nil, change),
		func(_ uint64, err error) {
			done(topology.Result{}, err)
		})
	// Writes wait for a change of a shard, and the peer may be out of reach. The caller can repeat such a change
	// through the next peer, because it names the revision that it replaces.
	if _, changesShard := change.(topology.Reconfigure); changesShard {
		request := &n.requests.outgoing[len(n.requests.outgoing)-1]
		request.end = min(request.end, n.at.Now+n.options.Consensus.ElectionTimeout)
	}
	return nil
}

// proposeForwarded proposes a change that another node has forwarded.
func (n *Node) proposeForwarded(from wire.NodeID, number uint64, data []byte) error {
	change, err := topology.DecodeCommand(data)
	if err != nil {
		return err
	}
	n.ProposeWithOutcome(change, func(version uint64, err error) { n.answer(from, number, version, err) })
	return nil
}
