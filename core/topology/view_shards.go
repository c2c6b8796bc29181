package topology

import (
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// WriteShards writes the reply to CLUSTER SHARDS. For each shard, in ID order, it lists the slots
// as pairs of first and last slot, and the nodes, primary first.
func (v *View) WriteShards(w *resp.Writer) {
	ranges := v.State.rangesByShard()
	w.Array(len(v.State.shards))
	for i := range v.State.shards {
		shard := &v.State.shards[i]
		w.Map(2)
		w.BulkString("slots")
		writeRanges(w, ranges[i])
		w.BulkString("nodes")
		w.Array(len(shard.Members))
		for _, id := range primaryFirst(shard) {
			v.writeShardNode(w, shard, &v.State.nodes[v.State.nodePosition(id)])
		}
	}
}

func writeRanges(w *resp.Writer, ranges []slots.Range) {
	w.Array(2 * len(ranges))
	for _, r := range ranges {
		w.Int(int64(r.First))
		w.Int(int64(r.Last))
	}
}

// writeShardNode writes a node with the fields of Redis 7.2, in its order, and with its zone as in
// Valkey 9.1.
func (v *View) writeShardNode(w *resp.Writer, shard *Shard, node *Node) {
	node = v.forClient(node)
	fields := 7
	if node.Hostname != "" {
		fields++
	}
	if node.TLSPort != 0 {
		fields++
	}
	if node.Zone != "" {
		fields++
	}
	w.Map(fields)
	w.BulkString("id")
	w.Bulk(node.ID.AppendHex(nil))
	w.BulkString("port")
	w.Int(int64(node.ClientPort))
	if node.TLSPort != 0 {
		w.BulkString("tls-port")
		w.Int(int64(node.TLSPort))
	}
	w.BulkString("ip")
	w.BulkString(node.Host)
	w.BulkString("endpoint")
	w.BulkString(v.EndpointOf(node))
	if node.Hostname != "" {
		w.BulkString("hostname")
		w.BulkString(node.Hostname)
	}
	w.BulkString("role")
	if node.ID == shard.Primary {
		w.BulkString("master")
	} else {
		w.BulkString("replica")
	}
	w.BulkString("replication-offset")
	w.Int(v.offset(node.ID))
	w.BulkString("health")
	w.BulkString(v.healthWord(shard, node.ID))
	if node.Zone != "" {
		w.BulkString("availability-zone")
		w.BulkString(node.Zone)
	}
}

func (v *View) healthWord(shard *Shard, id NodeID) string {
	switch {
	case v.health(id) == Failed:
		return "fail"
	case v.loading(shard, id):
		return "loading"
	}
	return "online"
}
