package info

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// appendReplication appends INFO replication.
func (r *Reporter) appendReplication(fields []command.Field) []command.Field {
	if !r.parts.Store.Status.Replicated {
		return fields
	}
	status := r.parts.Store.Replicas()
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	fields = append(fields, number("master_repl_offset", status.Offset),
		number("ember_in_sync_replicas", uint64(status.InSync)), number("ember_shard_epoch", own.Epoch),
		command.Field{Name: "ember_replication_ack", Value: r.settings.ReplicationAck})
	if r.parts.Store.Replication() != nil {
		current := r.parts.Store.Replication().Status()
		takeovers, loss := current.Takeovers, current.LastLoss
		fields = append(fields, number("ember_unclean_takeovers", takeovers), number("ember_takeover_lost_changes", loss.Effects),
			number("ember_takeover_unheard_ms", uint64(loss.Unheard.Milliseconds())))
		fields = append(fields, r.infoBacklog(r.parts.Store.Replication())...)
	}
	if r.parts.Store.Status.BelowMinInSync {
		fields = append(fields, number("ember_too_few_in_sync", 1))
	}
	if r.parts.Store.Status.Primary {
		fields = append(fields, number("connected_slaves", uint64(len(status.Replicas))))
		for i, replica := range status.Replicas {
			state := "send_bulk"
			if replica.Online {
				state = "online"
			}
			fields = append(fields, command.Field{Name: "slave" + strconv.Itoa(i), Value: fmt.Sprintf("ip=%s,port=%d,state=%s,offset=%d,lag=%d",
				replica.Node.Host, r.portOf(&replica.Node), state, replica.Offset, replica.Silence/time.Second)})
		}
		return r.appendMembers(fields)
	}
	primary, _ := r.cluster.State().Node(own.Primary)
	machine := r.parts.Store.Replication()
	catchesUp := machine != nil && status.Whole && machine.Behind()
	link, syncing := "down", uint64(0)
	if status.Linked && !catchesUp {
		link = "up"
	}
	if !status.Whole {
		syncing = 1
	}
	fields = append(fields,
		command.Field{Name: "master_host", Value: primary.Host}, number("master_port", uint64(r.portOf(&primary))),
		command.Field{Name: "master_link_status", Value: link},
		number("master_sync_in_progress", syncing), number("slave_read_repl_offset", status.Offset), number("slave_repl_offset", status.Offset),
		number("slave_priority", uint64(r.settings.ReplicaPriority)), number("slave_read_only", 1), number("replica_announced", 1))
	if machine == nil {
		return append(fields, seconds("master_last_io_seconds_ago", 0, false), oneIf("ember_in_sync", false))
	}
	fields = append(fields, seconds("master_last_io_seconds_ago", machine.Status().Silence, status.Linked))
	if !status.Linked {
		fields = append(fields, seconds("master_link_down_since_seconds", machine.Status().Silence, true))
	}
	return append(fields, oneIf("ember_in_sync", machine.InSync()), number("ember_replica_lag", machine.Status().KnownEnd-status.Offset))
}

// appendMembers shows how long a primary's writes wait for each member of its shard.
func (r *Reporter) appendMembers(fields []command.Field) []command.Field {
	machine, first := r.parts.Store.Replication(), len(fields)
	if machine == nil {
		return fields
	}
	for _, m := range machine.Members() {
		node, _ := r.cluster.State().Node(m.Node)
		address := node.Host + ":" + strconv.Itoa(int(r.portOf(&node)))
		value := fmt.Sprintf("id=%v,addr=%s,wait_usec=%d,recent_wait_percent=%d,slow=%s,throttles=%s",
			m.Node, address, r.parts.Waits.Microseconds(m.Node), m.WaitPercent, oneIf("", m.Slow).Value, oneIf("", m.Throttles).Value)
		fields = append(fields, command.Field{Name: "ember_member" + strconv.Itoa(len(fields)-first), Value: value})
	}
	return fields
}

// portOf returns a node's port of the same kind as the asking client's connection, if it has one.
func (r *Reporter) portOf(node *topology.Node) uint16 {
	if c := r.parts.Clients.Current; c != nil && c.PortFor(node) != 0 {
		return c.PortFor(node)
	}
	return node.ClientPort
}

// infoBacklog describes the entries that the node keeps in memory. Offsets count changes, and sizes
// count bytes.
func (r *Reporter) infoBacklog(machine *replication.Machine) []command.Field {
	bytes, after := machine.Backlog()
	return []command.Field{
		number("repl_backlog_active", 1), number("repl_backlog_size", r.parts.Store.BacklogSize()),
		number("repl_backlog_first_byte_offset", after+1), number("repl_backlog_histlen", bytes),
	}
}

// replicationStats returns the fields of INFO stats that concern replication.
func (r *Reporter) replicationStats() []command.Field {
	c, since := &r.counters.Replication, &r.baseline.Replication
	return []command.Field{
		number("total_net_repl_input_bytes", c.InputBytes-since.InputBytes),
		number("total_net_repl_output_bytes", c.OutputBytes-since.OutputBytes),
		number("sync_full", c.FullSyncs-since.FullSyncs),
		number("sync_partial_ok", c.PartialSyncs-since.PartialSyncs),
		number("sync_partial_err", c.RefusedPartialSyncs-since.RefusedPartialSyncs),
		number("ember_promotions", c.Promotions-since.Promotions),
		number("ember_in_sync_removals", c.InSyncRemovals-since.InSyncRemovals),
	}
}
