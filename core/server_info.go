package core

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/session"
)

// Info implements command.Server. Fields are in the order of Redis 7.2, followed by Ember's own.
func (n *Node) Info(section string) []command.Field {
	fields := n.ownInfo(section)
	if process := n.options.Process.Info; process != nil {
		fields = append(fields, process(section)...)
	}
	return fields
}

// ownInfo returns the fields that do not come from the driver.
func (n *Node) ownInfo(section string) []command.Field {
	switch section {
	case "server":
		return n.infoServer()
	case "clients":
		return n.infoClients()
	case "persistence":
		return n.infoPersistence()
	case "stats":
		return n.infoStats()
	case "replication":
		return n.infoReplication()
	case "cluster":
		return n.infoCluster()
	}
	return nil
}

func number(name string, value uint64) command.Field {
	return command.Field{Name: name, Value: strconv.FormatUint(value, 10)}
}

func (n *Node) infoServer() []command.Field {
	process := &n.options.Process
	uptime := uint64(n.at.Now / time.Second)
	return []command.Field{
		{Name: "os", Value: process.OS},
		{Name: "arch_bits", Value: strconv.Itoa(strconv.IntSize)},
		number("process_id", uint64(process.ID)),
		{Name: "run_id", Value: n.ID().String()},
		number("tcp_port", uint64(n.options.Announce.ClientPort)),
		{Name: "server_time_usec", Value: strconv.FormatInt(n.at.Wall*1000, 10)},
		number("uptime_in_seconds", uptime),
		number("uptime_in_days", uptime/(24*60*60)),
		number("lru_clock", uint64(n.at.Wall/1000)&lruClockMask),
		{Name: "executable", Value: process.Executable},
		{Name: "config_file", Value: process.ConfigFile},
		number("io_threads_active", 0),
		{Name: "ember_version", Value: process.Version},
	}
}

// lruClockMask has the bits of Redis's LRU clock, which counts seconds.
const lruClockMask = 1<<24 - 1

// infoCluster shows the configuration's version and its voters.
func (n *Node) infoCluster() []command.Field {
	votes := uint64(0)
	if slices.Contains(n.State().Voters(), n.ID()) {
		votes = 1
	}
	return []command.Field{
		{Name: "cluster_enabled", Value: "1"},
		number("cluster_config_generation", n.State().Generation),
		number("cluster_config_version", n.State().Version),
		number("cluster_voters", uint64(n.countVoters())),
		number("cluster_voter", votes),
	}
}

// countVoters returns the effective number of voters. A chosen voter counts only once raft has
// added it, because until then the cluster still depends on the old voters. Only raft's members
// know that.
func (n *Node) countVoters() int {
	count, group := len(n.State().Voters()), n.Consensus().Status()
	for _, voters := range [...]int{len(group.Voters), len(group.Outgoing)} {
		if voters > 0 {
			count = min(count, voters)
		}
	}
	return count
}

func (n *Node) infoClients() []command.Field {
	tracking, _, _, _ := n.sessions.TrackingCounts()
	input, output := 0, 0
	for s := range n.sessions.All() {
		buffers := n.Describe(s)
		input, output = max(input, buffers.Input+buffers.InputRoom), max(output, buffers.Output, s.LargestSent)
	}
	return []command.Field{
		number("connected_clients", uint64(n.clients.connected)),
		number("cluster_connections", uint64(len(n.cluster.Links()))),
		number("maxclients", uint64(n.settings.MaxClients)),
		number("client_recent_max_input_buffer", uint64(input)),
		number("client_recent_max_output_buffer", uint64(output)),
		number("blocked_clients", uint64(n.waits.count(heldByPause)+n.blocking.count)),
		number("tracking_clients", uint64(tracking)),
		number("clients_in_timeout_table", uint64(len(n.blocking.timeouts))),
		number("total_blocking_keys", uint64(len(n.blocking.keys))),
		number("total_blocking_keys_on_nokey", uint64(n.blocking.gone)),
	}
}

// Memory implements command.Server.
func (n *Node) Memory() command.MemoryReport {
	report := command.MemoryReport{
		Space: n.space.Memory(), Freeing: n.space.Working(), System: int64(n.options.Process.SystemMemory), Links: n.cluster.LinkMemory(),
	}
	for s := range n.sessions.All() {
		report.Clients += int64(n.Describe(s).Total)
	}
	// This is rare, so it can afford to measure each client, where maxmemory uses running totals.
	report.Used = n.memory.used() - int64(n.clients.memory()) + report.Clients + report.Links
	n.memory.peak = max(n.memory.peak, report.Used)
	report.Peak = n.memory.peak
	if read := n.options.Process.MemoryUsed; read != nil {
		report.Resident = int64(read())
	}
	if n.scripts.eval != nil {
		count, bytes := n.scripts.eval.Scripts()
		report.Scripts, report.ScriptBytes, report.LuaBytes = int64(count), int64(bytes), int64(n.scripts.eval.Memory())
	}
	return report
}

// infoStats shows what was counted since the last CONFIG RESETSTAT.
func (n *Node) infoStats() []command.Field {
	c, since, counts := &n.counters, &n.baseline, &n.context.Counts
	recent := n.rates.recent()
	_, keys, items, prefixes := n.sessions.TrackingCounts()
	fields := []command.Field{
		number("total_connections_received", c.Connections-since.Connections),
		number("total_commands_processed", n.context.Statistics.TotalCalls()),
		number("instantaneous_ops_per_sec", perSecond(recent.commands)),
		number("total_net_input_bytes", c.InputBytes-since.InputBytes),
		number("total_net_output_bytes", c.OutputBytes-since.OutputBytes),
		{Name: "instantaneous_input_kbps", Value: kilobytes(recent.input)},
		{Name: "instantaneous_output_kbps", Value: kilobytes(recent.output)},
		number("rejected_connections", n.options.rejectedConnections()),
		number("expired_keys", c.ExpiredKeys-since.ExpiredKeys+counts.Expired),
		number("expired_subkeys", c.ExpiredFields-since.ExpiredFields+counts.ExpiredFields),
		number("evicted_keys", c.EvictedKeys-since.EvictedKeys),
		number("evicted_clients", c.EvictedClients-since.EvictedClients),
		number("keyspace_hits", counts.Hits),
		number("keyspace_misses", counts.Misses),
		number("pubsub_channels", uint64(n.sessions.NameCount(session.Channel))),
		number("pubsub_patterns", uint64(n.sessions.NameCount(session.Pattern))),
		number("pubsubshard_channels", uint64(n.sessions.NameCount(session.ShardChannel))),
		number("tracking_total_keys", uint64(keys)),
		number("tracking_total_items", uint64(items)),
		number("tracking_total_prefixes", uint64(prefixes)),
		number("total_error_replies", n.context.Statistics.TotalErrors()),
		number("total_reads_processed", c.Inputs-since.Inputs),
		number("total_writes_processed", c.Outputs-since.Outputs),
		number("acl_access_denied_auth", n.access.users.Denials(acl.DeniedLogin)),
		number("acl_access_denied_cmd", n.access.users.Denials(acl.DeniedCommand)),
		number("acl_access_denied_key", n.access.users.Denials(acl.DeniedKey)),
		number("acl_access_denied_channel", n.access.users.Denials(acl.DeniedChannel)),
		number("client_query_buffer_limit_disconnections", c.QueryBufferOverruns-since.QueryBufferOverruns),
		number("client_output_buffer_limit_disconnections", c.OutputOverruns-since.OutputOverruns),
		number("client_protocol_errors", c.ProtocolErrors-since.ProtocolErrors),
		number("cluster_redirections", c.Redirects-since.Redirects),
		number("cluster_bus_dropped", c.Bus.Dropped()-since.Bus.Dropped()),
	}
	if stats := n.options.Process.Stats; stats != nil {
		fields = append(fields, stats()...)
	}
	return fields
}

func (o *Options) rejectedConnections() uint64 {
	if o.Process.Refused == nil {
		return 0
	}
	return o.Process.Refused()
}
