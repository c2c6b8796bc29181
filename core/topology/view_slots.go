package topology

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
)

// WriteSlots writes the reply to CLUSTER SLOTS. For each run of slots with the same owner, in
// ascending order, it writes
//
//	[first, last, primary, replica...]    where each node is [endpoint, port, id, {metadata}]
//
// Failed and loading replicas are omitted, so that clients do not read from them.
func (v *View) WriteSlots(w *resp.Writer) {
	reply := v.newSlotsReply(w.Protocol)
	if !v.CachesSlots || len(reply.runs) < minCachedRuns {
		reply.write(w)
		return
	}
	if v.lastSlots == nil || !v.lastSlots.equal(&reply) {
		var whole resp.Writer
		reply.write(&whole)
		reply.encoded = whole.Buf
		v.lastSlots = new(reply)
	}
	for piece := range slices.Chunk(v.lastSlots.encoded, slotsPiece) {
		w.Raw(piece)
	}
}

const (
	// minCachedRuns is the number of runs from which a view keeps its last reply. Every client asks
	// for it after a failover.
	minCachedRuns = 256
	// slotsPiece is how much of that reply is written at once, so that the writer can begin new pieces.
	slotsPiece = 8 << 10
)

// slotsReply is all that a reply to CLUSTER SLOTS depends on.
type slotsReply struct {
	runs []run
	// nodes says, for each shard, where text has its nodes. A shard may have thousands of runs, so
	// its nodes are encoded only once.
	nodes []encodedNodes
	text  []byte
	// encoded is the whole reply, if the view keeps it.
	encoded []byte
}

type encodedNodes struct{ count, from, to int }

func (v *View) newSlotsReply(protocol int) slotsReply {
	s := v.State
	nodes, text := make([]encodedNodes, len(s.shards)), resp.Writer{Protocol: protocol}
	for i := range s.shards {
		if s.owned[i] == 0 {
			continue
		}
		from, available := text.Len(), v.availableNodes(&s.shards[i])
		for _, node := range available {
			v.writeEndpoint(&text, node)
		}
		nodes[i] = encodedNodes{len(available), from, text.Len()}
	}
	return slotsReply{runs: s.runs, nodes: nodes, text: text.Buf}
}

// equal reports whether two replies are known to be the same. Versions with the same slot table
// share their runs.
func (r *slotsReply) equal(other *slotsReply) bool {
	return &r.runs[0] == &other.runs[0] && slices.Equal(r.nodes, other.nodes) && bytes.Equal(r.text, other.text)
}

func (r *slotsReply) write(w *resp.Writer) {
	assigned := 0
	for i := range r.runs {
		if r.runs[i].shard >= 0 {
			assigned++
		}
	}
	w.Array(assigned)
	for _, run := range r.runs {
		if run.shard < 0 {
			continue
		}
		nodes := r.nodes[run.shard]
		w.Array(2 + nodes.count)
		w.Int(int64(run.First))
		w.Int(int64(run.Last))
		w.Raw(r.text[nodes.from:nodes.to])
	}
}

// availableNodes returns a shard's primary, whatever its health, and the replicas that clients can
// read from.
func (v *View) availableNodes(shard *Shard) []*Node {
	var nodes []*Node
	for _, id := range primaryFirst(shard) {
		if id == shard.Primary || (v.health(id) != Failed && !v.loading(shard, id)) {
			nodes = append(nodes, &v.State.nodes[v.State.nodePosition(id)])
		}
	}
	return nodes
}

// writeEndpoint writes a node as CLUSTER SLOTS shows it. The metadata map holds the addresses other
// than the preferred endpoint and, as in Valkey, the zone. It is written even if empty.
func (v *View) writeEndpoint(w *resp.Writer, node *Node) {
	node = v.forClient(node)
	w.Array(4)
	if v.Endpoint == EndpointUnknown {
		w.Null()
	} else {
		w.BulkString(v.EndpointOf(node))
	}
	w.Int(int64(v.PortOf(node)))
	w.Bulk(node.ID.AppendHex(nil))

	showIP := v.Endpoint != EndpointIP
	showHostname := v.Endpoint != EndpointHostname && node.Hostname != ""
	names := 0
	if showIP {
		names++
	}
	if showHostname {
		names++
	}
	if node.Zone != "" {
		names++
	}
	w.Map(names)
	if showIP {
		w.BulkString("ip")
		w.BulkString(node.Host)
	}
	if showHostname {
		w.BulkString("hostname")
		w.BulkString(node.Hostname)
	}
	if node.Zone != "" {
		w.BulkString("availability-zone")
		w.BulkString(node.Zone)
	}
}

func (v *View) forClient(node *Node) *Node { return new(node.ForClient(v.IPv6)) }

// PortOf returns the port that clients are given for a node.
func (v *View) PortOf(node *Node) uint16 {
	if v.TLS {
		return node.TLSPort
	}
	return node.ClientPort
}

// EndpointOf returns the address that clients are given for a node, or "" if they should keep using
// the host that they are connected to.
func (v *View) EndpointOf(node *Node) string {
	switch v.Endpoint {
	case EndpointHostname:
		if node.Hostname == "" {
			return "?"
		}
		return node.Hostname
	case EndpointUnknown:
		return ""
	}
	return node.Host
}

// Replaces reports whether a client that is redirected to another node would come back to this one.
// That happens when this node has taken over the other's address, as after the loss of a disk.
func (v *View) Replaces(node *Node) bool {
	own, _ := v.State.Node(v.Self)
	self := v.forClient(&own)
	node = v.forClient(node)
	if node.ID == v.Self || node.ClientPort != self.ClientPort || node.TLSPort != self.TLSPort {
		return false
	}
	if v.Endpoint == EndpointHostname && node.Hostname != "" {
		return node.Hostname == self.Hostname
	}
	return node.Host == self.Host
}
