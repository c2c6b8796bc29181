package core

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/command"
)

// Copies implements command.Replicator.
func (n *Node) Copies() command.ReplicationStatus {
	if n.copies == nil {
		return command.ReplicationStatus{Whole: !n.replicated, Linked: false}
	}
	own, _ := n.State().ShardOf(n.ID())
	copies := command.ReplicationStatus{Offset: n.copies.Applied().Number, Linked: n.copies.Hears(), Whole: !n.copies.Void(), InSync: len(own.InSync) - 1}
	for _, follower := range n.copies.Followers() {
		if node, ok := n.State().Node(follower.Node); ok {
			copies.Replicas = append(copies.Replicas, command.Replica{Node: node, Offset: follower.Has, Online: follower.Follows})
		}
	}
	return copies
}

// logTakeover logs the possible data loss if the count of unclean takeovers has risen above before.
func (n *Node) tellLoss(before uint64) {
	if takeovers, loss := n.copies.Takeovers(); takeovers > before {
		n.at.Log(News{Event: TakenOver, Details: []NewsDetail{{Name: "changes_lost_at_least", Value: strconv.FormatUint(loss.Effects, 10)}, {Name: "primary_unheard_for", Value: loss.Unheard.Round(time.Millisecond).String()}}})
	}
}

// infoReplication returns INFO replication.
func (n *Node) infoReplication() []command.Field {
	if !n.replicated {
		return nil
	}
	copies := n.Copies()
	own, _ := n.State().ShardOf(n.ID())
	fields := []command.Field{number("master_repl_offset", copies.Offset), number("ember_in_sync_replicas", uint64(copies.InSync)), number("ember_shard_epoch", own.Epoch),
		{Name: "ember_replication_ack", Value: n.settings.ReplicationAck}}
	if n.copies != nil {
		takeovers, loss := n.copies.Takeovers()
		fields = append(fields, number("ember_unclean_takeovers", takeovers), number("ember_takeover_lost_changes", loss.Effects),
			number("ember_takeover_unheard_ms", uint64(loss.Unheard.Milliseconds())))
	}
	if n.office {
		fields = append(fields, number("connected_slaves", uint64(len(copies.Replicas))))
		for i, replica := range copies.Replicas {
			state := "send_bulk"
			if replica.Online {
				state = "online"
			}
			fields = append(fields, command.Field{Name: "slave" + strconv.Itoa(i), Value: fmt.Sprintf("ip=%s,port=%d,state=%s,offset=%d,lag=0",
				replica.Node.Host, replica.Node.ClientPort, state, replica.Offset)})
		}
		return fields
	}
	primary, _ := n.State().Node(own.Primary)
	link, syncing := "down", uint64(0)
	if copies.Linked {
		link = "up"
	}
	if !copies.Whole {
		syncing = 1
	}
	return append(fields,
		command.Field{Name: "master_host", Value: primary.Host}, number("master_port", uint64(primary.ClientPort)), command.Field{Name: "master_link_status", Value: link},
		number("master_sync_in_progress", syncing), number("slave_read_repl_offset", copies.Offset), number("slave_repl_offset", copies.Offset),
		number("slave_priority", uint64(n.settings.ReplicaPriority)), number("slave_read_only", 1), number("replica_announced", 1))
}
