package daemon

// infoMetric is a metric that shows a field of INFO or CLUSTER INFO.
type infoMetric struct {
	field string
	// is, if not empty, makes the metric 1 if the field has this value, and 0 otherwise.
	is string
	// name lacks the prefix ember_.
	name, help string
}

// infoMetrics lists those metrics. A node omits a metric if it does not have the field.
var infoMetrics = []infoMetric{
	{"ember_ready", "", "ready", "1 if /readyz succeeds."},
	{"loading", "", "loading", "1 while the node loads its keys."},
	{"ember_loop_delay_seconds", "", "loop_delay_seconds_total", "Time by which the event loop was late, in delays of 20 ms or more."},
	{"cluster_state", "ok", "cluster_ok", "1 if cluster_state is ok."},
	{"cluster_known_nodes", "", "cluster_nodes", "Members of the cluster."},
	{"cluster_slots_assigned", "", "cluster_assigned_slots", "Slots that have an owner."},
	{"cluster_slots_fail", "", "cluster_failed_slots", "Slots whose primary has failed."},
	{"cluster_voters", "", "cluster_voters", "Voters of the cluster."},
	{"cluster_voter", "", "voter", "1 if the node is a voter."},
	{"cluster_config_version", "", "cluster_config_version", "Version of the configuration that the node has applied."},
	{"cluster_placement_warnings", "", "cluster_placement_warnings", "Warnings about placement, which embernode status shows."},
	{"cluster_orphaned_keys", "", "orphaned_keys", "Keys that are hidden because a recovered configuration does not list their slots."},
	{"cluster_redirections", "", "redirections_total", "Commands redirected to another node."},
	{"cluster_bus_dropped", "", "bus_dropped_total", "Bus messages that were received and discarded."},
	{"cluster_bus_refused", "", "bus_refused_total", "Bus messages that the cluster secret's checks rejected."},
	{"cluster_bus_unexpected", "", "bus_unexpected_total", "Rejected bus messages that no restart of a node explains."},
	{"cluster_bus_tls_failures", "", "bus_tls_failures_total", "Failed TLS handshakes between nodes, and refused plain messages."},
	{"tls_certificate_status", "valid", "tls_certificate_ok", "0 if a TLS certificate of the node has expired, or is about to."},
	{"tls_certificate_expires_in_seconds", "", "tls_certificate_expires_in_seconds", "Time until the first TLS certificate expires."},
	{"relay_clients", "", "relay_clients", "Clients of the primary port that the node relays, or that wait for a primary."},
	{"relay_moves", "", "relay_moves_total", "Clients of the primary port that have moved to a new primary."},
	{"relay_timeouts", "", "relay_timeouts_total", "Clients of the primary port that were closed because they found no primary."},
	{"relay_protocol_errors", "", "relay_protocol_errors_total", "Links of the primary port that were closed because of invalid bytes."},

	{"ember_in_sync_replicas", "", "shard_in_sync_replicas", "In-sync replicas of the node's shard."},
	{"ember_shard_epoch", "", "shard_epoch", "Epoch of the node's shard, which rises with each failover."},
	{"master_repl_offset", "", "replication_offset", "Changes that the node has applied."},
	{"ember_in_sync", "", "replica_in_sync", "1 if the replica has all acknowledged writes."},
	{"ember_replica_lag", "", "replica_lag_changes", "Changes that the replica knows of and has not applied."},
	{"master_link_status", "up", "replica_link_up", "1 if the replica hears its primary and is not catching up."},
	{"master_sync_in_progress", "", "replica_full_sync_in_progress", "1 until the replica has finished its full sync."},
	{"ember_promotions", "", "promotions_total", "Promotions of the node to primary."},
	{"ember_unclean_takeovers", "", "unclean_takeovers_total", "Promotions while the node was not in sync, which may have lost writes."},
	{"ember_in_sync_removals", "", "in_sync_removals_total", "Members that left the in-sync set while the node was the primary."},
	{"sync_full", "", "full_syncs_total", "Full syncs that the node began as the primary."},
	{"sync_partial_ok", "", "partial_syncs_total", "Replicas that continued from the backlog."},
	{"total_net_repl_input_bytes", "", "replication_received_bytes_total", "Bytes received from the members of the shard."},
	{"total_net_repl_output_bytes", "", "replication_sent_bytes_total", "Bytes sent to the members of the shard."},

	{"aof_last_write_status", "err", "disk_failed", "1 while a log cannot be written."},
	{"aof_current_size", "", "data_log_bytes", "Size of the data log."},
	{"aof_delayed_fsync", "", "slow_fsyncs_total", "Syncs of the data log that took over a second."},
	{"disk_free_bytes", "", "disk_free_bytes", "Free space of the file system that has the node's directory."},
	{"disk_total_bytes", "", "disk_size_bytes", "Size of that file system."},
	{"aof_rewrite_in_progress", "", "data_log_rewrite_in_progress", "1 while the data log is rewritten."},
	{"aof_rewrites", "", "data_log_rewrites_total", "Rewrites of the data log."},
	{"current_cow_size", "", "snapshot_buffer_bytes", "Old values that running backups and saves have yet to send."},
	{"rdb_last_bgsave_status", "err", "last_save_failed", "1 if the last save failed."},

	{"connected_clients", "", "clients", "Connected clients."},
	{"maxclients", "", "clients_max", "The setting maxclients."},
	{"blocked_clients", "", "clients_blocked", "Clients that wait in a blocking command."},
	{"total_connections_received", "", "connections_total", "Connections accepted."},
	{"rejected_connections", "", "connections_rejected_total", "Connections refused because of maxclients."},
	{"total_net_input_bytes", "", "client_received_bytes_total", "Bytes received from clients."},
	{"total_net_output_bytes", "", "client_sent_bytes_total", "Bytes sent to clients."},
	{"keyspace_hits", "", "keyspace_hits_total", "Lookups that found their key."},
	{"keyspace_misses", "", "keyspace_misses_total", "Lookups that did not find their key."},
	{"expired_keys", "", "expired_keys_total", "Keys that expired."},
	{"evicted_keys", "", "evicted_keys_total", "Keys evicted because of maxmemory."},
	{"ember_evictable_keys", "", "evictable_keys", "Keys that maxmemory-policy allows the node to evict."},
	{"acl_access_denied_auth", "", "auth_failures_total", "Failed logins."},
}
