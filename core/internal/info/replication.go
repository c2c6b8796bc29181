package info

import (
	"fmt"
	"strconv"

	"github.com/ember-cluster/ember/core/command"
)

// infoReplication returns INFO replication.
func (r *Reporter) infoReplication() []command.Field {
	if !r.parts.Store.Status.Replicated {
		return nil
	}
	status := r.parts.Store.Replicas()
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	fields := []command.Field{number("master_repl_offset", status.Offset), number("ember_in_sync_replicas", uint64(status.InSync)), number("ember_shard_epoch", own.Epoch),
		{Name: "ember_replication_ack", Value: r.settings.ReplicationAck}}
	if r.parts.Store.Replication() != nil {
		takeovers, loss := r.parts.Store.Replication().Takeovers()
		fields = append(fields, number("ember_unclean_takeovers", takeovers), number("ember_takeover_lost_changes", loss.Effects),
			number("ember_takeover_unheard_ms", uint64(loss.Unheard.Milliseconds())))
	}
	if r.parts.Store.Status.Primary {
		fields = append(fields, number("connected_slaves", uint64(len(status.Replicas))))
		for i, replica := range status.Replicas {
			state := "send_bulk"
			if replica.Online {
				state = "online"
			}
			fields = append(fields, command.Field{Name: "slave" + strconv.Itoa(i), Value: fmt.Sprintf("ip=%s,port=%d,state=%s,offset=%d,lag=0",
				replica.Node.Host, replica.Node.ClientPort, state, replica.Offset)})
		}
		return fields
	}
	primary, _ := r.cluster.State().Node(own.Primary)
	link, syncing := "down", uint64(0)
	if status.Linked {
		link = "up"
	}
	if !status.Whole {
		syncing = 1
	}
	return append(fields,
		command.Field{Name: "master_host", Value: primary.Host}, number("master_port", uint64(primary.ClientPort)), command.Field{Name: "master_link_status", Value: link},
		number("master_sync_in_progress", syncing), number("slave_read_repl_offset", status.Offset), number("slave_repl_offset", status.Offset),
		number("slave_priority", uint64(r.settings.ReplicaPriority)), number("slave_read_only", 1), number("replica_announced", 1))
}
