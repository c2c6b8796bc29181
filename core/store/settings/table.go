package settings

import (
	"math"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/store/session"
)

// table defines every setting, in the order of the documentation. To add one:
//
//  1. Add a field for its value. If CONFIG SET can change it, the field belongs in Settings
//     (settings.go). Otherwise it belongs in Flags (internal/server/config/flags.go), with a tag
//     that names the setting.
//  2. Add an entry here. Its kind is startOnly for a field of Flags. For a field of Settings it is
//     yesNo, number, between, memorySize, oneOf, text or checked, with a function that selects it.
//     Set Shared if it describes the service rather than one machine.
//  3. Run "go test ./internal/server/config -rewrite" to regenerate docs/store/settings.md.
//
// The flag, the directive, CONFIG GET, SET and REWRITE, and the help then work. Code that reads the
// field each time sees changes at once. Code that caches the value must refresh it in the core's
// SettingsChanged or the server's reconfigure, which CONFIG SET calls.
var table = []struct {
	topic    string
	settings []Definition
}{
	{"Network", networkSettings},
	{"Cluster", []Definition{{
		Name: "cluster-init", Default: "no", kind: startOnly("yes|no"),
		Help: `Create a cluster: take all slots if none are assigned. With seed-peers, the node takes them only
			after every peer has reported that its cluster has none. Without them, use embernode init instead, which a
			node that has lost its disk does not repeat. The flag without a value means yes.`,
	}, {
		Name: "cluster-init-shares-users", Default: "no",
		kind: yesNo(func(s *Settings) *bool { return &s.InitSharesUsers }),
		Help: `If this node creates a cluster, share its users as CLUSTER SHARED ADD users does. It has no effect on
			an existing cluster, or under cluster-hold-upgrade in cluster mode.`,
	}, {
		Name: "seed-peers", Common: true, List: true, kind: startOnly("HOST:PORT,..."),
		Help: `Nodes of the cluster to join, by client port. Write HOST:PORT@BUSPORT if the cluster port is not the
			client port + 10000. A member uses the list only to find members that have moved or failed.`,
	}, {
		Name: "cluster-port", Default: "0", Common: true, kind: startOnly("PORT"),
		Help: `Port of the cluster bus; 0 means port + 10000. The bus uses both UDP and TCP.`,
	}, {
		Name: "cluster-bus-udp", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.BusUDP }),
		Help: `Whether the node sends its datagrams over UDP. With no, it sends them over TCP, as it always does with
			tls-cluster. Set it on all nodes if a firewall opens the cluster port only for TCP. With Redis's name
			and command line, a node uses TCP by itself for a peer that never answers over UDP.`,
	}, {
		Name: "cluster-announce-ip", Common: true,
		kind: checked("ADDRESS", announcedIP, func(s *Settings) *string { return &s.AnnounceIP }),
		Help: `IP address at which clients and nodes reach this node. If empty, it is the first bind address,
			unless that is a wildcard. A host name is given only to clients.`,
	}, {
		Name: "cluster-announce-hostname",
		kind: checked("NAME", hostname, func(s *Settings) *string { return &s.AnnounceHostname }),
		Help: `Host name at which clients reach this node. The environment variable EMBER_CLUSTER_ANNOUNCE_HOSTNAME
			gives the default.`,
	}, {
		Name: "cluster-announce-port", Default: "0",
		kind: port(func(s *Settings) *int64 { return &s.AnnouncePort }),
		Help: `Client port to advertise. 0 means port.`,
	}, {
		Name: "cluster-announce-tls-port", Default: "0",
		kind: port(func(s *Settings) *int64 { return &s.AnnounceTLSPort }),
		Help: `TLS port to advertise. 0 means tls-port.`,
	}, {
		Name: "cluster-announce-bus-port", Default: "0",
		kind: port(func(s *Settings) *int64 { return &s.AnnounceBusPort }),
		Help: `Cluster bus port to advertise. 0 means cluster-port.`,
	}, {
		Name: "cluster-announce-client-ipv4",
		kind: checked("ADDRESS", address("IPv4", netip.Addr.Is4), func(s *Settings) *string { return &s.AnnounceClientIPv4 }),
		Help: `Address of this node for clients that connect over IPv4, if it differs from that for nodes.`,
	}, {
		Name: "cluster-announce-client-ipv6",
		kind: checked("ADDRESS", address("IPv6", netip.Addr.Is6), func(s *Settings) *string { return &s.AnnounceClientIPv6 }),
		Help: `The same for clients that connect over IPv6.`,
	}, {
		Name: "cluster-announce-client-port", Default: "0",
		kind: port(func(s *Settings) *int64 { return &s.AnnounceClientPort }),
		Help: `Port to advertise only to clients. 0 means cluster-announce-port.`,
	}, {
		Name: "cluster-announce-client-tls-port", Default: "0",
		kind: port(func(s *Settings) *int64 { return &s.AnnounceClientTLSPort }),
		Help: `TLS port to advertise only to clients. 0 means cluster-announce-tls-port.`,
	}, {
		Name: "cluster-announce-human-nodename",
		kind: checked("NAME", humanName, func(s *Settings) *string { return &s.AnnounceHumanName }),
		Help: `Name of this node in log messages.`,
	}, {
		Name: "cluster-preferred-endpoint-type", Default: "ip",
		kind: oneOf(endpointTypes[:], func(s *Settings) *string { return &s.Endpoint }),
		Help: `How redirects and CLUSTER SLOTS identify a node. With unknown-endpoint, clients reuse the host that
			they sent the command to.`,
	}, {
		Name: "availability-zone", kind: startOnly("NAME"),
		Help: `Failure domain of this node, such as a rack or a cloud zone. If empty, it is the node's host. Clients
			see it in HELLO, CLUSTER SLOTS and CLUSTER SHARDS. The environment variable EMBER_AVAILABILITY_ZONE gives the default.`,
	}, {
		Name: "cluster-shards", Default: "manual", Common: true, whyFixed: clusterWide, kind: startOnly("COUNT|auto|manual"),
		Help: `Shards over which a new cluster spreads its slots by itself. auto makes as many as there are nodes
			for. It needs cluster-replicas. CLUSTER PLACEMENT changes it later.`,
	}, {
		Name: "cluster-replicas", Default: "manual", Common: true, whyFixed: clusterWide, kind: startOnly("COUNT|manual"),
		Help: `Replicas that a new cluster gives each shard by itself, and replaces when they are lost. CLUSTER
			PLACEMENT changes it later.`,
	}, {
		Name: "cluster-voters", Default: "auto", whyFixed: clusterWide, kind: startOnly("1|3|5|7|auto"),
		Help: `Raft voters of a new cluster; auto means up to five. CLUSTER PLACEMENT changes it later.`,
	}, {
		Name: "cluster-voter", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.Voter }),
		Help: `Whether the cluster may choose this node as a raft voter.`,
	}, {
		Name: "cluster-replacement-delay", Default: "auto",
		kind: replacementDelay(),
		Help: `How long a voter or a replica must be down before another node takes its place, from one second to
			one week. auto means a minute, but replaces a voter at once if one more failure would end the majority.
			The raft leader's value applies, so give all nodes the same.`,
	}, {
		Name: "cluster-spread-primaries", Default: SpreadAuto,
		kind: oneOf([]string{SpreadAuto, SpreadAlways, SpreadNever}, func(s *Settings) *string { return &s.SpreadPrimaries }),
		Help: `Spread the primaries over the failure domains by handovers, between nodes that have been healthy for
			cluster-replacement-delay. auto does so if the cluster forms its own shards, as with cluster-shards. The raft
			leader's value applies, so give all nodes the same.`,
	}, {
		Name: "cluster-node-timeout", Default: formatInt(membership.DefaultNodeTimeout),
		kind: between("MILLISECONDS", 60, 60*60*1000, func(s *Settings) *int64 { return &s.NodeTimeout }),
		Help: `Approximate time for which a node of a small cluster must be unreachable to be declared failed, from
			60 ms to one hour. All failure detection intervals scale with it: at 6000, a node probes one peer
			per second.`,
	}, {
		Name: "cluster-require-full-coverage", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.FullCoverage }),
		Help: `Reject all commands on keys while any slot is not served.`,
	}, {
		Name: "cluster-allow-reads-when-down", Default: "no",
		kind: yesNo(func(s *Settings) *bool { return &s.ReadsWhenDown }),
		Help: `Serve reads while the cluster is down.`,
	}, {
		Name: "cluster-allow-pubsubshard-when-down", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.ShardChannelsWhenDown }),
		Help: `Serve sharded pub/sub while the cluster is down.`,
	}, {
		Name: "cluster-slot-migration-max-bandwidth", Default: "0",
		kind: memorySize(0, func(s *Settings) *int64 { return &s.MoveBandwidth }),
		Help: `Maximum bytes per second at which this node sends keys in an atomic slot migration. 0 means no
			limit.`,
	}}},
	{"Standalone mode", []Definition{{
		Name: "standalone", Default: "no", Common: true, kind: startOnly("yes|no"),
		Help: `Appear to clients as one Redis server with replicas and Sentinel, without slots. It implies
			cluster-init, and enables the directive databases (1 to 1024, by default 16). The mode cannot change
			later. The flag without a value means yes. For a new directory, cluster-enabled no means the same.`,
	}, {
		Name: "primary-port", Default: "0", kind: startOnly("PORT"),
		Help: `Additional TCP port on which a client always talks to the primary, whichever node it connects to.
			0 means none. Clients are relayed over the cluster bus, so that must be authenticated, unless the
			node binds only to loopback addresses.`,
	}, {
		Name: "tls-primary-port", Default: "0", kind: startOnly("PORT"),
		Help: `Like primary-port, for clients that use TLS.`,
	}, {
		Name: "ignore-shared-settings", Default: "no",
		kind: yesNo(func(s *Settings) *bool { return &s.IgnoreShared }),
		Help: `Use this node's own users and settings instead of those that clients have set for all members,
			for example to regain access.`,
	}, {
		Name: "shutdown-keeps-sole-vote", Default: "no", kind: startOnly("yes|no"),
		Help: `Whether a primary that is the only voter keeps its vote when it stops. With yes, it can start again without its
			replicaof replica. With no, that replica can be promoted while the primary is down.`,
	}, {
		Name: "sentinel-master-name", Shared: true, Default: "mymaster",
		kind: checked("NAME", humanName, func(s *Settings) *string { return &s.SentinelName }),
		Help: `Name under which the SENTINEL commands know the primary. Give all nodes the same.`,
	}, {
		Name: "sentinel-port", Default: "0", kind: startOnly("PORT"),
		Help: `Additional TCP port on which the node appears as a Sentinel, for clients that check that. 0 means
			none. The client port answers the SENTINEL commands too.`,
	}, {
		Name: "tls-sentinel-port", Default: "0", kind: startOnly("PORT"),
		Help: `Like sentinel-port, for clients that use TLS.`,
	}, {
		Name: "sentinel-requirepass", secret: true,
		kind: text("PASSWORD", func(s *Settings) *string { return &s.SentinelPass }),
		Help: `Password of the Sentinel ports, for new connections. It gives no access to data. The environment
			variable EMBER_SENTINEL_REQUIREPASS gives the default.`,
	}, {
		Name: "sentinel-auth", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.SentinelAuth }),
		Help: `Without sentinel-requirepass, the Sentinel ports have the users and passwords of the other ports.
			With no, they need no password instead, and refuse SENTINEL FAILOVER.`,
	}}},
	{"Replication", []Definition{{
		Name: "replication-ack", Shared: true, Default: AckInSync, Common: true,
		kind: oneOf([]string{AckInSync, AckAsync}, func(s *Settings) *string { return &s.ReplicationAck }),
		Help: `Whether writes wait for replicas. With in-sync, the primary replies once all in-sync replicas have
			the write. With async it does not wait, so a failover may lose acknowledged writes.`,
	}, {
		Name: "read-consistency", Shared: true, Default: ReadLease,
		kind: oneOf([]string{ReadLease, ReadQuorum}, func(s *Settings) *string { return &s.ReadConsistency }),
		Help: `How a primary makes sure that it has not been replaced before it serves a read. lease relies on
			bounded clock drift. quorum asks the in-sync replicas, which costs a round trip but does not depend
			on clocks.`,
	}, {
		Name: "min-in-sync", Shared: true, Default: "auto", Common: true, kind: minInSync(),
		Help: `Nodes that must have each write, counting the primary. With fewer in sync, writes are rejected. An
			unreachable replica that is needed for this number stays in the in-sync set and could take over, so
			reads wait for it too. auto is 2 in a shard of three or more members, unless the node has appendonly no
			or replication-ack async, and otherwise 1.`,
	}, {
		Name: "min-replicas-to-write", Shared: true, Default: "0", Aliases: []string{"min-slaves-to-write"},
		kind: between("COUNT", 0, MaxReplicas, func(s *Settings) *int64 { return &s.MinReplicas }),
		Help: `Reject writes with NOREPLICAS while fewer replicas than this are in sync. Reads continue.`,
	}, {
		Name: "repl-backlog-size", Default: "16mb",
		kind: memorySize(1, func(s *Settings) *int64 { return &s.BacklogSize }),
		Help: `Memory for the latest writes, in addition to maxmemory. A replica that has missed more catches up from
			the primary's data log, or else gets a full sync.`,
	}, {
		Name: "replica-priority", Default: "100", Aliases: []string{"slave-priority"},
		kind: number32("NUMBER", func(s *Settings) *int64 { return &s.ReplicaPriority }),
		Help: `Preference in a failover: the replica with the lowest number goes first. With 0, this replica never
			fails over automatically.`,
	}, {
		Name: "replica-serve-stale-data", Default: "yes", Aliases: []string{"slave-serve-stale-data"},
		kind: yesNo(func(s *Settings) *bool { return &s.ServeStaleData }),
		Help: `Whether a replica answers reads while it is cut off from its primary, or catches up with it.`,
	}, {
		Name: "replica-lag-timeout", Default: "0",
		kind: milliseconds(0, time.Hour, func(s *Settings) *time.Duration { return &s.ReplicaLagTimeout }),
		Help: `How long a primary waits for a replica after another replica has stored the same write. It then goes on
			without the late one, but never alone. With 0 it waits until the replica stalls, which takes a lease.`,
	}, {
		Name: "longest-log-timeout", Default: "0",
		kind: milliseconds(0, 7*24*time.Hour, func(s *Settings) *time.Duration { return &s.LongestLogTimeout }),
		Help: `How long a shard whose members may all have lost writes waits for one that does not return. It then takes
			the longest log of the others, and loses the writes that only that member had. 0 waits for an operator.`,
	}, {
		Name: "cluster-replica-no-failover", Default: "no", Aliases: []string{"cluster-slave-no-failover"},
		kind: yesNo(func(s *Settings) *bool { return &s.NoFailover }),
		Help: `Never fail over automatically. CLUSTER FAILOVER still works.`,
	}, {
		Name: "cluster-allow-replica-migration", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.ReplicaMigration }),
		Help: `Let this replica move to a primary that has lost all its replicas.`,
	}, {
		Name: "shutdown-timeout", Default: "10",
		kind: number32("SECONDS", func(s *Settings) *int64 { return &s.ShutdownTimeout }),
		Help: `Longest time that SIGTERM and SHUTDOWN wait for the node to hand over its roles. With 0, the node
			stops without handing over.`,
	}, {
		Name: "cluster-hold-upgrade", Default: "no",
		kind: yesNo(func(s *Settings) *bool { return &s.HoldUpgrade }),
		Help: `Keep the cluster at its format level, so that nodes can be downgraded. A cluster
			below level 8 rises to that level regardless, because this release serves at no lower one.`,
	}, {
		Name: "cluster-migration-barrier", Default: "1",
		kind: number32("COUNT", func(s *Settings) *int64 { return &s.MigrationBarrier }),
		Help: `Replicas that must remain with a primary when another one migrates away. At least as many remain as
			min-in-sync and min-replicas-to-write require.`,
	}, {
		Name: "lease", Default: "1000", whyFixed: leaseMustMatch, kind: startOnly("MILLISECONDS"),
		Help: `How long a primary may serve reads after it last heard from its replicas, and how long writes wait
			for an unresponsive replica. It must be the same on all nodes.`,
	}, {
		Name: "grace", Default: "1500", whyFixed: leaseMustMatch, kind: startOnly("MILLISECONDS"),
		Help: `How long a replica waits without hearing from its primary before it takes over. It must be the same
			on all nodes.`,
	}, {
		Name: "clock-drift-bound", Default: "100000", whyFixed: leaseMustMatch, kind: startOnly("PPM"),
		Help: `How much faster or slower than real time a clock may run, in parts per million. grace must be at
			least lease * (1 + drift) / (1 - drift). It must be the same on all nodes.`,
	}}},
	{"Persistence", []Definition{{
		Name: "dir", Default: "./", Common: true, kind: startOnly("PATH"),
		Help: `Data directory.`,
	}, {
		Name: "replace-original", Default: "no", kind: startOnly("yes|no"),
		Help: `If dir is a backup, take the original node's place even if its host cannot be reached. With no, the
			backup starts only if that host confirms that the original has stopped.`,
	}, {
		Name: "appendonly", Default: "no", ServerDefault: "yes", Common: true,
		kind: yesNo(func(s *Settings) *bool { return &s.AppendOnly }),
		Help: `Write every change to the data log. With no, a restart keeps only the keys in the last snapshot.
			Unlike in Redis, it is on by default.`,
	}, {
		Name: "appendfsync", Shared: true, Default: FsyncAlways, Common: true,
		kind: oneOf([]string{FsyncEverySecond, FsyncAlways, FsyncNever}, func(s *Settings) *string { return &s.AppendFsync }),
		Help: `When the data log is synced. always syncs before the reply, everysec about once a second, and no
			leaves it to the operating system. With Redis's name and command line, the default is Redis's, everysec.`,
	}, {
		Name: "auto-aof-rewrite-percentage", Default: "100",
		kind: number32("PERCENT", func(s *Settings) *int64 { return &s.RewritePercentage }),
		Help: `Rewrite the data log when it exceeds the size of the data by this much, or by half as much plus
			auto-aof-rewrite-min-size. 0 disables automatic rewrites.`,
	}, {
		Name: "auto-aof-rewrite-min-size", Default: "64mb",
		kind: memorySize(0, func(s *Settings) *int64 { return &s.RewriteMinSize }),
		Help: `Size below which the data log is not rewritten automatically.`,
	}, {
		Name: "aof-disk-reserve", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.DiskReserve }),
		Help: `Keep enough of the disk free to rewrite the data log. When only that is left, reject all writes but
			deletions.`,
	}, {
		Name: "dbfilename", Default: "dump.rdb",
		kind: checked("NAME", dumpFileName, func(s *Settings) *string { return &s.DumpFile }),
		Help: `RDB file in the data directory that SAVE and BGSAVE write. A node without a data log loads it at
			startup. It may come from Redis or Valkey.`,
	}, {
		Name: "rdb-skip-module-keys", Default: "no", kind: startOnly("yes|no"),
		Help: `Load a dump or an AOF without the keys that belong to modules, and log the name of each. Otherwise
			the node refuses such a file.`,
	}, {
		Name: "rdb-format", Default: "redis-7.0",
		kind: oneOf([]string{"redis-7.0", "redis-7.4", "valkey-9"}, func(s *Settings) *string { return &s.DumpFormat }),
		Help: `Format of snapshots, DUMP and MIGRATE. All newer servers read redis-7.0, except that Valkey needs
			valkey-9 for hashes with expiring fields.`,
	}, {
		Name: "save", List: true,
		kind: saveSetting(),
		Help: `Write a snapshot after SECONDS if there have been CHANGES writes, and at shutdown. Repeated
			directives add up, and "" clears them. The default is Redis's, 3600 1 300 100 60 10000, with Redis's
			name and command line, and with appendonly no under that name or in a configuration file.`,
	}, {
		Name: "stop-writes-on-bgsave-error", Default: "yes",
		kind: stopWritesSetting(),
		Help: `With appendonly no, reject writes after a snapshot for a save point has failed, until one succeeds.
			To a cache with an allkeys policy and the default save points, this applies only if you set it.`,
	}}},
	{"Memory", []Definition{{
		Name: "maxmemory", Shared: true, Default: "0", Common: true,
		kind: memorySize(0, func(s *Settings) *int64 { return &s.MaxMemory }),
		Help: `Memory limit for data, such as 4gb; 0 means none. At the limit the node evicts keys or rejects
			writes, depending on maxmemory-policy.`,
	}, {
		Name: "maxmemory-policy", Shared: true, Default: "noeviction", Common: true, kind: evictionPolicy,
		Help: `Which keys to evict at the limit. One of noeviction, allkeys-lru, allkeys-lfu, allkeys-lrm,
			allkeys-random, volatile-lru, volatile-lfu, volatile-lrm, volatile-random and volatile-ttl. lrm means
			least recently modified.`,
	}, {
		Name: "maxmemory-samples", Shared: true, Default: "5",
		kind: between("COUNT", 1, math.MaxInt32, func(s *Settings) *int64 { return &s.Eviction.Samples }),
		Help: `Keys sampled for each eviction. Values above 64 act as 64.`,
	}, {
		Name: "maxmemory-eviction-tenacity", Shared: true, Default: "10",
		kind: between("0-100", 0, 100, func(s *Settings) *int64 { return &s.EvictionTenacity }),
		Help: `How much eviction work a command may wait for. Higher values free memory sooner but add latency.`,
	}, {
		Name: "lfu-log-factor", Shared: true, Default: "10",
		kind: number32("FACTOR", func(s *Settings) *int64 { return &s.Eviction.LogFactor }),
		Help: `The higher it is, the more accesses it takes to increment the LFU counter of a key.`,
	}, {
		Name: "lfu-decay-time", Shared: true, Default: "1",
		kind: number32("MINUTES", func(s *Settings) *int64 { return &s.Eviction.DecayMinutes }),
		Help: `Idle time after which the LFU counter of a key is decremented. 0 disables decay.`,
	}}},
	{"Clients", []Definition{{
		Name: "maxclients", Default: "10000",
		kind: between("COUNT", 1, math.MaxUint32, func(s *Settings) *int64 { return &s.MaxClients }),
		Help: `Maximum number of client connections. It is lowered at startup if the open file limit is too low.`,
	}, {
		Name: "timeout", Shared: true, Default: "0",
		kind: number32("SECONDS", func(s *Settings) *int64 { return &s.Timeout }),
		Help: `Disconnect a client that has been idle for this long, unless it is a subscriber or is blocked.
			0 means never.`,
	}, {
		Name: "client-output-buffer-limit", Shared: true, Default: "normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60", List: true,
		kind: outputLimits,
		Help: `Disconnect a client whose unread replies exceed HARD bytes, or exceed SOFT bytes for SECONDS. CLASS
			is normal or pubsub; the class replica is accepted but unused. 0 means no limit.`,
	}, {
		Name: "client-query-buffer-limit", Shared: true, Default: "1gb",
		kind: memorySize(1<<20, func(s *Settings) *int64 { return &s.QueryBuffer }),
		Help: `Disconnect a client whose unprocessed input exceeds this size. The minimum is 1mb.`,
	}, {
		Name: "maxmemory-clients", Shared: true, Default: "0",
		kind: memoryOrPercent(func(s *Settings) *int64 { return &s.ClientMemory }),
		Help: `Memory limit for the input, transactions and unread replies of all clients together, as a size or a
			percentage of maxmemory. Above it, the client that uses the most is disconnected. 0 means no limit.`,
	}, {
		Name: "proto-max-bulk-len", Shared: true, Default: "512mb",
		kind: memorySize(1<<20, func(s *Settings) *int64 { return &s.MaxBulk }),
		Help: `Maximum size of a command argument or a string value. The minimum is 1mb. No key, string or element is
			stored above 512mb, so a larger limit serves only for arguments such as the payload of RESTORE.`,
	}, {
		Name: "tracking-table-max-keys", Shared: true, Default: formatInt(session.DefaultTrackedKeys),
		kind: number("COUNT", func(s *Settings) *int64 { return &s.TrackedKeys }),
		Help: `Maximum number of keys tracked for client-side caching. 0 means no limit.`,
	}, {
		Name: "busy-reply-threshold", Shared: true, Default: "5000", Aliases: []string{"lua-time-limit"},
		kind: number("MILLISECONDS", func(s *Settings) *int64 { return &s.BusyReplyThreshold }),
		Help: `How long a script may run before other clients get BUSY errors.`,
	}, {
		Name: "lua-memory-limit", Shared: true, Default: "1gb",
		kind: memorySize(1<<20, func(s *Settings) *int64 { return &s.ScriptMemory }),
		Help: `Maximum memory for the values of a script or function, and for its reply. The minimum is 1mb.`,
	}, {
		Name: "redis-version", Shared: true, Default: DefaultRedisVersion,
		kind: checked("MAJOR.MINOR.PATCH", version, func(s *Settings) *string { return &s.RedisVersion }),
		Help: `Version of Redis that INFO and HELLO report. Clients choose features by it. It changes no command,
			and scripts always see the default, so that a function library loads on every node.`,
	}, {
		Name: "notify-keyspace-events", Shared: true, kind: keyspaceEvents,
		Help: `Keyspace notifications to publish, as Redis's class letters, such as KEA or Ex. They are off unless
			the value includes K or E or, for the fields of hashes, S, T, I or V.`,
	}}},
	{"Security", []Definition{{
		Name: "requirepass", Shared: true, Common: true, secret: true,
		kind: text("PASSWORD", func(s *Settings) *string { return &s.RequirePass }),
		Help: `Password that clients must give with AUTH. It is the password of the default user. The
			environment variable EMBER_REQUIREPASS gives the default.`,
	}, {
		Name: "protected-mode", Default: "yes",
		kind: yesNo(func(s *Settings) *bool { return &s.ProtectedMode }),
		Help: `Accept only local clients and nodes while the default user has no password. A node with the cluster
			secret or a certificate for the bus is accepted. The environment variable EMBER_PROTECTED_MODE gives the default.`,
	}, {
		Name: "aclfile", kind: startOnly("PATH"),
		Help: `File of ACL users, for startup, ACL LOAD and ACL SAVE. A relative path starts at dir. It cannot be
			combined with user directives.`,
	}, {
		Name: "acl-pubsub-default", Shared: true, Default: "resetchannels",
		kind: oneOf([]string{AllChannels, "resetchannels"}, func(s *Settings) *string { return &s.NewUserChannels }),
		Help: `Whether new ACL users may use all pub/sub channels or none.`,
	}, {
		Name: "acllog-max-len", Shared: true, Default: "128",
		kind: number("COUNT", func(s *Settings) *int64 { return &s.AccessLogLength }),
		Help: `Maximum number of entries in ACL LOG.`,
	}, {
		Name: "cluster-secret", secret: true,
		kind: text("SECRET", func(s *Settings) *string { return &s.ClusterSecret }),
		Help: `Shared secret that authenticates and encrypts the cluster bus. To rotate it, give two in one quoted
			value. Prefer cluster-secret-file or the environment variable EMBER_CLUSTER_SECRET, because other
			users can see a command line.`,
	}, {
		Name: "cluster-secret-file", Common: true,
		kind: text("PATH", func(s *Settings) *string { return &s.ClusterSecretFile }),
		Help: `File with the secret that protects the cluster bus. During a rotation it has two secrets, one per
			line.`,
	}, {
		Name: "cluster-secret-mode", Default: "require",
		kind: oneOf([]string{"require", "prefer", "accept"}, func(s *Settings) *string { return &s.ClusterSecretMode }),
		Help: `For adding a secret to a running cluster: set all nodes to accept (send plain, receive both), then
			to prefer (send encrypted, receive both), then to require.`,
	}}},
	{"TLS", tlsSettings},
	{"Logging", []Definition{{
		Name: "loglevel", Default: "notice", Common: true,
		kind: checked("LEVEL", oneWord("debug", "verbose", "notice", "warning", "nothing"), func(s *Settings) *string { return &s.LogLevel }),
		Help: `debug, verbose, notice, warning or nothing. Less severe messages are not logged.`,
	}, {
		Name: "logfile", Common: true,
		kind: text("PATH", func(s *Settings) *string { return &s.LogFile }),
		Help: `File to log to instead of standard error. The node appends to it, and creates it again if it is
			moved away.`,
	}, {
		Name: "log-format", Default: "logfmt",
		kind: oneOf([]string{"logfmt", "legacy", "json"}, func(s *Settings) *string { return &s.LogFormat }),
		Help: `Format of log lines: name=value pairs, the format of Redis, or JSON objects with the same names.`,
	}, {
		Name: "slowlog-log-slower-than", Shared: true, Default: "10000", Aliases: []string{"commandlog-execution-slower-than"},
		kind: between("MICROSECONDS", -1, math.MaxInt64, func(s *Settings) *int64 { return &s.SlowlogSlowerThan }),
		Help: `Record commands that take at least this long in the slow log. 0 records all commands and -1 none.`,
	}, {
		Name: "slowlog-max-len", Shared: true, Default: "128", Aliases: []string{"commandlog-slow-execution-max-len"},
		kind: number("COUNT", func(s *Settings) *int64 { return &s.SlowlogMaxLength }),
		Help: `Maximum number of entries in the slow log.`,
	}, {
		Name: "slowlog-entry-max-argc", Shared: true, Default: "32",
		kind: between("COUNT", 2, math.MaxInt32, func(s *Settings) *int64 { return &s.SlowlogArguments }),
		Help: `Maximum number of arguments in an entry of the slow log, counting the command's name.`,
	}, {
		Name: "slowlog-entry-max-string-len", Shared: true, Default: "128",
		kind: between("BYTES", 1, math.MaxInt64, func(s *Settings) *int64 { return &s.SlowlogArgumentLength }),
		Help: `Length at which the slow log truncates an argument.`,
	}, {
		Name: "commandlog-request-larger-than", Shared: true, Default: "1048576",
		kind: between("BYTES", -1, math.MaxInt64, func(s *Settings) *int64 { return &s.LargeRequest }),
		Help: `Record commands whose request is larger than this for COMMANDLOG. -1 records none.`,
	}, {
		Name: "commandlog-large-request-max-len", Shared: true, Default: "128",
		kind: number("COUNT", func(s *Settings) *int64 { return &s.LargeRequestsKept }),
		Help: `Maximum number of entries in the log of large requests.`,
	}, {
		Name: "commandlog-reply-larger-than", Shared: true, Default: "1048576",
		kind: between("BYTES", -1, math.MaxInt64, func(s *Settings) *int64 { return &s.LargeReply }),
		Help: `Record commands whose reply is larger than this for COMMANDLOG. -1 records none.`,
	}, {
		Name: "commandlog-large-reply-max-len", Shared: true, Default: "128",
		kind: number("COUNT", func(s *Settings) *int64 { return &s.LargeRepliesKept }),
		Help: `Maximum number of entries in the log of large replies.`,
	}, {
		Name: "latency-monitor-threshold", Shared: true, Default: "0",
		kind: number("MILLISECONDS", func(s *Settings) *int64 { return &s.LatencyThreshold }),
		Help: `Record events that take at least this long for LATENCY. 0 disables the monitor.`,
	}, {
		Name: "cluster-slot-stats-enabled", Default: "no", List: true, kind: slotMetrics,
		Help: `Metrics that CLUSTER SLOT-STATS reports besides the number of keys: any of cpu, net and mem, or yes for
			all. embernode rebalance --by needs them.`,
	}}},
	{"Process", []Definition{{
		Name: "daemonize", Default: "no", ProcessWide: true, kind: startOnly("yes|no"),
		Help: `Continue in the background after startup, unless the node is supervised by systemd.`,
	}, {
		Name: "pidfile", ProcessWide: true, kind: startOnly("PATH"),
		Help: `File that holds the process ID while the node runs.`,
	}, {
		Name: "supervised", Default: "no", ProcessWide: true, kind: startOnly("no|auto|systemd"),
		Help: `Report readiness to systemd, for a unit with Type=notify. auto does so if NOTIFY_SOCKET is set.`,
	}, {
		Name: "loop", Default: "epoll", kind: startOnly("epoll|net"),
		Help: `I/O driver for clients. epoll uses less CPU but exists only on Linux. net is portable, and is the
			default on other systems and in an embedded node.`,
	}, {
		Name: "coalesce-input", Default: "no", kind: startOnly("yes|no"),
		Help: `Let the epoll driver pause for up to 150 microseconds while many clients keep it busy, so that it
			handles their requests in larger batches. That saves CPU time and adds to their latency.`,
	}, {
		Name: "io-threads", Default: "1", ProcessWide: true, kind: startOnly("COUNT"),
		Help: `Threads that run at once (GOMAXPROCS), up to 1024. One executes commands. More help with TLS, garbage
			collection and very many clients, but use more CPU. The epoll driver uses at least three.`,
	}, {
		Name: "disable-thp", Default: "no", ProcessWide: true, kind: startOnly("yes|no"),
		Help: `Do not request transparent huge pages for data. They speed up access, and Ember never forks, so they
			do not cause the latency that they do in Redis.`,
	}, {
		Name: "http-address", ProcessWide: true, kind: startOnly("ADDRESS:PORT"),
		Help: `Address at which to serve /livez, /readyz and Prometheus's /metrics over HTTP, without authentication.
			:PORT listens on all interfaces.`,
	}, {
		Name: "pprof", ProcessWide: true, kind: startOnly("ADDRESS:PORT"),
		Help: `Loopback address at which to serve Go profiles and runtime metrics over HTTP.`,
	}}},
	{"Encodings", encodings},
}
