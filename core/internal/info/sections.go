package info

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/slotlock"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
)

// Append appends the fields of a section. They are in the order of Redis 7.2, followed by Ember's
// own.
func (r *Reporter) Append(fields []command.Field, section string) []command.Field {
	switch section {
	case "server":
		fields = r.appendServer(fields)
	case "clients":
		fields = r.appendClients(fields)
	case "persistence":
		fields = r.appendPersistence(fields)
	case "stats":
		fields = r.appendStats(fields)
	case "replication":
		fields = r.appendReplication(fields)
	case "cluster":
		fields = r.appendCluster(fields)
	case "waits": // not a section of INFO: a metric must exist before its first wait
		fields = r.parts.Waits.Append(fields, true)
	}
	if process := r.options.Process.Info; process != nil {
		fields = append(fields, process(section)...)
	}
	return fields
}

func number(name string, value uint64) command.Field {
	return command.Field{Name: name, Value: strconv.FormatUint(value, 10)}
}

func (r *Reporter) appendServer(fields []command.Field) []command.Field {
	process := &r.options.Process
	uptime := uint64(r.at.Now / time.Second)
	bits := strconv.IntSize
	if process.Architecture == "" { // a simulated node must reply the same on every platform
		bits = 64
	}
	return append(fields, []command.Field{
		{Name: "os", Value: process.OS},
		{Name: "arch_bits", Value: strconv.Itoa(bits)},
		number("process_id", uint64(process.ID)),
		{Name: "run_id", Value: r.cluster.ID().String()},
		number("tcp_port", uint64(r.options.Port)),
		{Name: "server_time_usec", Value: strconv.FormatInt(r.at.Wall*1000, 10)},
		number("uptime_in_seconds", uptime),
		number("uptime_in_days", uptime/(24*60*60)),
		number("lru_clock", uint64(r.at.Wall/1000)&lruClockMask),
		{Name: "executable", Value: process.Executable},
		{Name: "config_file", Value: process.ConfigFile},
		number("io_threads_active", 0),
		{Name: "ember_version", Value: process.Version},
	}...)
}

// lruClockMask has the bits of Redis's LRU clock, which counts seconds.
const lruClockMask = 1<<24 - 1

// appendCluster shows the configuration's version, its voters, the slots that need an operator
// after `recover`, and the state of placement.
func (r *Reporter) appendCluster(fields []command.Field) []command.Field {
	var votes uint64
	if slices.Contains(r.cluster.State().Voters(), r.cluster.ID()) {
		votes = 1
	}
	enabled := "1"
	if r.cluster.State().Databases() > 0 {
		enabled = "0"
	}
	fields = append(fields, []command.Field{
		{Name: "cluster_enabled", Value: enabled},
		{Name: "cluster_id", Value: r.cluster.State().Cluster.Public().String()},
		number("cluster_config_generation", r.cluster.State().Generation),
		number("cluster_config_version", r.cluster.State().Version),
		number("cluster_voters", uint64(r.countVoters())),
		number("cluster_voter", votes),
		number("cluster_format_level", uint64(r.cluster.State().Format())),
		number("cluster_newest_format_level", uint64(topology.NewestFormat())),
	}...)
	if problem := r.cluster.UDPProblem(); problem != "" {
		fields = append(fields, command.Field{Name: "cluster_udp_problem", Value: problem})
	}
	fields = r.appendRecovery(fields)
	return append(fields, r.parts.Placement.Info()...)
}

// appendRecovery shows the slots that need an operator. There are rarely any, and a set of slots
// takes long to search.
func (r *Reporter) appendRecovery(fields []command.Field) []command.Field {
	copies, orphaned, keys, missing := &r.parts.Store.Copies, "", 0, ""
	if set := copies.Orphans(); !set.Empty() {
		orphaned = set.String()
		keys = copies.OrphanedKeys()
	}
	if set := copies.Missing(); !set.Empty() {
		missing = set.String()
	}
	if slotlock.Any(r.space) {
		fields = append(fields, command.Field{Name: "cluster_locked_slots", Value: slotlock.Locked(r.space).String()})
	}
	return append(fields, command.Field{Name: "cluster_orphaned_slots", Value: orphaned},
		number("cluster_orphaned_keys", uint64(keys)), command.Field{Name: "cluster_missing_slots", Value: missing})
}

// countVoters returns the effective number of voters. A chosen voter counts only once raft has
// added it, because until then the cluster still depends on the old voters. Only raft's members
// know that.
func (r *Reporter) countVoters() int {
	count, group := len(r.cluster.State().Voters()), r.cluster.Consensus().Status()
	for _, voters := range [...]int{len(group.Voters), len(group.Outgoing)} {
		if voters > 0 {
			count = min(count, voters)
		}
	}
	return count
}

func (r *Reporter) appendClients(fields []command.Field) []command.Field {
	tracking, _, _, _ := r.sessions.TrackingCounts()
	timeouts, keys, orGone := r.parts.Blocking.Sizes()
	totals := r.sumClients()
	return append(fields, []command.Field{
		number("connected_clients", uint64(r.parts.Clients.Len())),
		number("cluster_connections", uint64(len(r.cluster.Links()))),
		number("maxclients", uint64(r.settings.MaxClients)),
		number("client_recent_max_input_buffer", uint64(totals.largestInput)),
		number("client_recent_max_output_buffer", uint64(totals.largestOutput)),
		number("blocked_clients", uint64(r.parts.Clients.CountHeld(clients.HeldByPause)+r.parts.Blocking.Count)),
		number("tracking_clients", uint64(tracking)),
		number("pubsub_clients", uint64(r.sessions.SubscribedSessions())),
		number("clients_in_timeout_table", uint64(timeouts)),
		number("total_blocking_keys", uint64(keys)),
		number("total_blocking_keys_on_nokey", uint64(orGone)),
	}...)
}

// Memory returns the figures of INFO memory and MEMORY STATS.
func (r *Reporter) Memory() command.MemoryReport {
	report := command.MemoryReport{
		Space: r.space.Memory(), Freeing: r.space.Working(), System: int64(r.options.Process.SystemMemory), Links: r.cluster.LinkMemory(),
	}
	report.Bound = r.parts.Memory.Limit
	report.Clients = r.sumClients().memory
	// This is rare, so it can afford to measure each client, where maxmemory uses running totals.
	report.Used = r.parts.Memory.Used() - int64(r.parts.Clients.Memory()) + report.Clients + report.Links
	report.Peak = r.parts.Memory.Peak(report.Used)
	if read := r.options.Process.MemoryUsed; read != nil {
		report.Resident = int64(read())
	}
	scripts, bytes, lua := r.parts.Scripts.Memory()
	report.Scripts = int64(scripts)
	report.ScriptBytes = int64(bytes)
	report.LuaBytes = int64(lua)
	report.Functions = r.parts.Scripts.FunctionMemory()
	return report
}

// appendStats shows what was counted since the last CONFIG RESETSTAT.
func (r *Reporter) appendStats(fields []command.Field) []command.Field {
	c, since, counts := r.counters, &r.baseline, r.context.Counts
	recent := r.Rates.recent()
	_, keys, items, prefixes := r.sessions.TrackingCounts()
	fields = append(fields, []command.Field{
		number("total_connections_received", c.Connections-since.Connections),
		number("total_commands_processed", r.context.Statistics.TotalCalls()),
		number("instantaneous_ops_per_sec", perSecond(recent.commands)),
		number("total_net_input_bytes", c.InputBytes-since.InputBytes),
		number("total_net_output_bytes", c.OutputBytes-since.OutputBytes),
		{Name: "instantaneous_input_kbps", Value: kilobytes(recent.input)},
		{Name: "instantaneous_output_kbps", Value: kilobytes(recent.output)},
		number("rejected_connections", r.rejectedConnections()),
		number("expired_keys", c.ExpiredKeys-since.ExpiredKeys+counts.Expired),
		number("expired_subkeys", c.ExpiredFields-since.ExpiredFields+counts.ExpiredFields),
		number("evicted_keys", c.EvictedKeys-since.EvictedKeys),
		number("evicted_clients", c.EvictedClients-since.EvictedClients),
		number("keyspace_hits", counts.Hits),
		number("keyspace_misses", counts.Misses),
		number("pubsub_channels", uint64(r.sessions.NameCount(session.Channel))),
		number("pubsub_patterns", uint64(r.sessions.NameCount(session.Pattern))),
		number("pubsubshard_channels", uint64(r.sessions.NameCount(session.ShardChannel))),
		number("tracking_total_keys", uint64(keys)),
		number("tracking_total_items", uint64(items)),
		number("tracking_total_prefixes", uint64(prefixes)),
		number("total_error_replies", r.context.Statistics.TotalErrors()),
		number("total_reads_processed", c.Inputs-since.Inputs),
		number("total_writes_processed", c.Outputs-since.Outputs),
		number("acl_access_denied_auth", r.context.Users.Denials(acl.DeniedLogin)),
		number("acl_access_denied_cmd", r.context.Users.Denials(acl.DeniedCommand)),
		number("acl_access_denied_key", r.context.Users.Denials(acl.DeniedKey)),
		number("acl_access_denied_channel", r.context.Users.Denials(acl.DeniedChannel)),
		number("acl_access_denied_tls_cert", r.context.Users.Denials(acl.DeniedCertificate)),
		number("client_query_buffer_limit_disconnections", c.QueryBufferOverruns-since.QueryBufferOverruns),
		number("client_output_buffer_limit_disconnections", c.OutputOverruns-since.OutputOverruns),
		number("expired_keys_active", c.ExpiredKeys-since.ExpiredKeys),
		number("expired_subkeys_active", c.ExpiredFields-since.ExpiredFields),
		number("client_protocol_errors", c.ProtocolErrors-since.ProtocolErrors),
		number("cluster_redirections", c.Redirects-since.Redirects),
		number("ember_evictable_keys", uint64(r.parts.Memory.Evictable())),
		number("cluster_bus_dropped", c.Bus.Dropped()-since.Bus.Dropped()),
	}...)
	fields = append(fields, r.replicationStats()...)
	fields = r.parts.Waits.Append(fields, false)
	if stats := r.options.Process.Stats; stats != nil {
		fields = append(fields, stats()...)
	}
	return fields
}

func (r *Reporter) rejectedConnections() uint64 {
	if r.options.Process.Refused == nil {
		return 0
	}
	return r.options.Process.Refused()
}
