package config

// Flags are the parameters of a node that a command line can have. The flag names are Redis's configuration directives, so this one declaration
// serves the command line, the configuration file, the help and CONFIG GET.
type Flags struct {
	ConfigFile string `arg:"" optional:"" name:"ember.conf" help:"Configuration file, with Redis's directives. It comes first; flags override it."`

	Port            PortNumber `name:"port" default:"6379" group:"network" placeholder:"PORT" help:"Port for clients. 0 is any free one, which the log tells, or none if --tls-port is given."`
	Bind            BindList   `name:"bind" group:"network" placeholder:"ADDRESS ..." help:"Addresses to listen on, for clients and for other nodes. * is any IPv4 address, ::* any IPv6 address; one that begins with - may be missing. Default: * -::*."`
	ProtectedMode   setting    `name:"protected-mode" default:"yes" group:"network" placeholder:"yes|no" help:"Without --bind and without --requirepass, refuse clients of other hosts."`
	TCPBacklog      count      `name:"tcp-backlog" default:"511" group:"network" placeholder:"COUNT" help:"Connections that may wait to be accepted."`
	TCPKeepalive    setting    `name:"tcp-keepalive" default:"300" group:"network" placeholder:"SECONDS" help:"Silence after which a client is asked whether it is still there. 0 is never."`
	UnixSocket      string     `name:"unixsocket" default:"" group:"network" placeholder:"PATH" help:"Unix socket to listen on as well."`
	UnixSocketPerm  permission `name:"unixsocketperm" default:"0" group:"network" placeholder:"MODE" help:"Permissions of the Unix socket, octal, such as 770. 0: as the umask has it."`
	UnixSocketGroup string     `name:"unixsocketgroup" default:"" group:"network" placeholder:"GROUP" help:"Group that the Unix socket belongs to. Default: that of the process."`
	Timeout         setting    `name:"timeout" default:"0" group:"network" placeholder:"SECONDS" help:"Silence after which a client is closed, unless it listens to channels. 0 is never."`
	RequirePass     setting    `name:"requirepass" default:"" group:"network" placeholder:"PASSWORD" help:"Password that clients have to give (AUTH)."`
	AccessFile      string     `name:"aclfile" default:"" group:"network" placeholder:"PATH" help:"File with the users and what each may do, for ACL LOAD and ACL SAVE. Default: users are in the configuration file."`

	TLSPort        PortNumber `name:"tls-port" default:"0" group:"tls" placeholder:"PORT" help:"Port for clients that use TLS. 0 is none. With --port 0 it is the only one."`
	TLSCertFile    setting    `name:"tls-cert-file" default:"" group:"tls" placeholder:"PATH" help:"Certificate of this node, in PEM."`
	TLSKeyFile     setting    `name:"tls-key-file" default:"" group:"tls" placeholder:"PATH" help:"Key of the certificate, in PEM."`
	TLSCACertFile  setting    `name:"tls-ca-cert-file" default:"" group:"tls" placeholder:"PATH" help:"Certificates of those who vouch for clients, in PEM."`
	TLSCACertDir   setting    `name:"tls-ca-cert-dir" default:"" group:"tls" placeholder:"PATH" help:"Directory of such files."`
	TLSAuthClients setting    `name:"tls-auth-clients" default:"yes" group:"tls" placeholder:"yes|no|optional" help:"Whether clients need a certificate."`
	TLSProtocols   setting    `name:"tls-protocols" default:"" group:"tls" placeholder:"VERSIONS" help:"Versions of TLS, such as 'TLSv1.2 TLSv1.3'. Default: these two."`

	MaxClients       setting      `name:"maxclients" default:"10000" group:"limits" placeholder:"COUNT" help:"Connections of clients at one time."`
	OutputLimits     outputLimits `name:"client-output-buffer-limit" default:"normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60" group:"limits" placeholder:"CLASS HARD SOFT SECONDS ..." help:"What may wait to be read by a client of a class (normal or pubsub): who passes the hard limit, or is beyond the soft one for so many seconds, is closed. 0 is no limit."`
	QueryBufferLimit setting      `name:"client-query-buffer-limit" default:"1gb" group:"limits" placeholder:"BYTES" help:"Unexecuted input of one client, such as 512mb. Who passes it is closed."`
	MaxBulk          setting      `name:"proto-max-bulk-len" default:"512mb" group:"limits" placeholder:"BYTES" help:"Largest argument of a command."`
	TrackedKeys      setting      `name:"tracking-table-max-keys" default:"1000000" group:"limits" placeholder:"COUNT" help:"Keys that clients have in their caches with tracking. 0 is without limit."`
	MaxMemory        setting      `name:"maxmemory" default:"0" group:"limits" placeholder:"BYTES" help:"Memory for keys and values, such as 4gb. Beyond it keys are evicted, or writes are refused. 0 is without limit."`
	MaxMemoryClients setting      `name:"maxmemory-clients" default:"0" group:"limits" placeholder:"BYTES" help:"Memory for all clients together: input, transactions, replies that they do not read. Beyond it the largest is closed. 5% is a part of maxmemory, 0 without limit."`
	MaxMemoryPolicy  setting      `name:"maxmemory-policy" default:"noeviction" group:"limits" placeholder:"POLICY" help:"Which keys are evicted: noeviction, or allkeys- or volatile- with lru, lfu or random, or volatile-ttl."`
	MaxMemorySamples setting      `name:"maxmemory-samples" default:"5" group:"limits" placeholder:"COUNT" help:"Keys that are compared for each one that is evicted."`
	EvictionTenacity setting      `name:"maxmemory-eviction-tenacity" default:"10" group:"limits" placeholder:"0-100" help:"Effort for evicting keys at one time."`
	LFUDecayTime     setting      `name:"lfu-decay-time" default:"1" group:"limits" placeholder:"MINUTES" help:"Time in which a key that is not used loses one from its counter of use."`
	LFULogFactor     setting      `name:"lfu-log-factor" default:"10" group:"limits" placeholder:"FACTOR" help:"How slowly the counters of use grow."`
	BusyReply        setting      `name:"busy-reply-threshold" default:"5000" group:"limits" placeholder:"MILLISECONDS" help:"For how long a script may keep clients waiting before they are told that the node is busy."`
	Loop             LoopKind     `name:"loop" default:"${loop}" group:"limits" help:"How clients are served: by epoll, which Linux has and which costs the least, or by net, which runs everywhere. Default here: ${loop}."`
	IOThreads        count        `name:"io-threads" default:"1" group:"limits" placeholder:"COUNT" help:"Threads that run at one time (GOMAXPROCS). The node itself is one; more help the garbage collector and very many clients, and cost CPU. With the loop epoll there are at least two."`
	DisableTHP       yesNo        `name:"disable-thp" default:"no" group:"limits" placeholder:"yes|no" help:"Do not ask the system for large pages where data lies. They make access faster; there is no fork that they could slow down."`

	ClusterPort         PortNumber `name:"cluster-port" default:"0" group:"cluster" placeholder:"PORT" help:"Port for other nodes, UDP and TCP. 0 is the port for clients + 10000."`
	AnnounceIP          setting    `name:"cluster-announce-ip" default:"" group:"cluster" placeholder:"ADDRESS" help:"Address at which others reach this node. Default: the first of --bind, if it is one."`
	AnnounceHostname    setting    `name:"cluster-announce-hostname" default:"" group:"cluster" placeholder:"NAME" help:"Name at which clients reach this node."`
	EndpointType        setting    `name:"cluster-preferred-endpoint-type" default:"ip" group:"cluster" placeholder:"TYPE" help:"What clients are told of where a node is: ip, hostname, or unknown-endpoint, which is the host that they have asked."`
	AnnouncePort        setting    `name:"cluster-announce-port" default:"0" group:"cluster" placeholder:"PORT" help:"Port at which clients reach this node. 0 is --port."`
	AnnounceTLSPort     setting    `name:"cluster-announce-tls-port" default:"0" group:"cluster" placeholder:"PORT" help:"Port at which clients that use TLS reach this node. 0 is --tls-port."`
	AnnounceBusPort     setting    `name:"cluster-announce-bus-port" default:"0" group:"cluster" placeholder:"PORT" help:"Port at which other nodes reach this node. 0 is --cluster-port."`
	AnnounceHumanName   setting    `name:"cluster-announce-human-nodename" default:"" group:"cluster" placeholder:"NAME" help:"Name of this node in the log."`
	AvailabilityZone    zoneName   `name:"availability-zone" default:"" group:"cluster" placeholder:"NAME" help:"Failure domain of this node."`
	ClusterInit         answer     `name:"cluster-init" default:"no" group:"cluster" help:"Take all slots if the cluster has none. With seed-peers: join their cluster if they have one, and take the slots only once all of them have answered that they have none."`
	SeedPeers           seedPeers  `name:"seed-peers" default:"" group:"cluster" placeholder:"HOST:PORT,..." help:"Nodes of the cluster to join, one of which must answer, by their ports for clients; HOST:PORT@BUSPORT if the port for other nodes is not 10000 above. For a node that is alone."`
	ClusterSecret       setting    `name:"cluster-secret" default:"" group:"cluster" placeholder:"SECRET" help:"Secret that all nodes share: only those who know it are heard on the cluster port. Two, in quotes, while it is changed: the first one seals, both are accepted. Better in a file: others see the command line."`
	ClusterSecretFile   setting    `name:"cluster-secret-file" default:"" group:"cluster" placeholder:"PATH" help:"File with the secret, or with both on a line each."`
	ClusterSecretMode   setting    `name:"cluster-secret-mode" default:"require" group:"cluster" placeholder:"require|prefer|accept" help:"To bring a secret into a running cluster: first all nodes accept what is sealed, then they prefer to seal, then they require it."`
	FullCoverage        setting    `name:"cluster-require-full-coverage" default:"yes" group:"cluster" placeholder:"yes|no" help:"Serve nothing while any slot is not served."`
	AllowReadsWhenDown  setting    `name:"cluster-allow-reads-when-down" default:"no" group:"cluster" placeholder:"yes|no" help:"Serve reads while the cluster is down."`
	AllowPubSubWhenDown setting    `name:"cluster-allow-pubsubshard-when-down" default:"yes" group:"cluster" placeholder:"yes|no" help:"Serve sharded channels while the cluster is down."`
	NodeTimeout         setting    `name:"cluster-node-timeout" default:"6000" group:"cluster" placeholder:"MILLISECONDS" help:"About how long a node of a small cluster is silent before it is declared failed. All times of failure detection scale with it: at 6000 a node probes another one each second."`

	ReplicationAck    setting   `name:"replication-ack" default:"in-sync" group:"replicas" placeholder:"in-sync|async" help:"When a write is answered: when all replicas have it that could take over, or at once. With async a failover may lose writes."`
	ReadConsistency   setting   `name:"read-consistency" default:"lease" group:"replicas" placeholder:"lease|quorum" help:"How a primary knows that no other node has taken its place when it answers a read: by its clock, or by asking the replicas each time, which trusts no clock."`
	MinInSync         setting   `name:"min-in-sync" default:"1" group:"replicas" placeholder:"COUNT" help:"Nodes of a shard that must have a write, the primary among them. With fewer in sync, writes are refused."`
	MinReplicas       setting   `name:"min-replicas-to-write" default:"0" group:"replicas" placeholder:"COUNT" help:"The same without the primary."`
	ReplicaPriority   setting   `name:"replica-priority" default:"100" group:"replicas" placeholder:"NUMBER" help:"Of several replicas the one with the lowest takes over. With 0 this one never does by itself."`
	ReplicaNoFailover setting   `name:"cluster-replica-no-failover" default:"no" group:"replicas" placeholder:"yes|no" help:"Never take over by itself."`
	ReplicaMigration  setting   `name:"cluster-allow-replica-migration" default:"yes" group:"replicas" placeholder:"yes|no" help:"Let this replica go to a primary that has lost all its own."`
	MigrationBarrier  setting   `name:"cluster-migration-barrier" default:"1" group:"replicas" placeholder:"COUNT" help:"Replicas that must stay with a primary for another one to leave it."`
	Lease             shortTime `name:"lease" default:"1000" group:"replicas" placeholder:"MILLISECONDS" help:"For how long a primary answers reads once its replicas have been heard, and how long a replica may be silent before writes do without it. The same on all nodes, as the two that follow."`
	Grace             shortTime `name:"grace" default:"1500" group:"replicas" placeholder:"MILLISECONDS" help:"For how long a replica does not hear its primary before it takes over."`
	ClockDrift        partsPer  `name:"clock-drift-bound" default:"100000" group:"replicas" placeholder:"PPM" help:"How much faster or slower than time itself a node's clock may run, in parts per million. The grace must be that much longer than the lease on either side."`

	Dir         string  `name:"dir" default:"./" group:"disk" placeholder:"PATH" help:"Directory for what the node keeps."`
	AppendOnly  setting `name:"appendonly" default:"yes" group:"disk" placeholder:"yes|no" help:"Keep the keys on disk. With no they are in memory only, and gone when the node ends."`
	AppendFsync setting `name:"appendfsync" default:"everysec" group:"disk" placeholder:"always|everysec|no" help:"When a write is safe from a loss of power: before it is answered, within about a second, or when the system likes."`
	DumpFile    setting `name:"dbfilename" default:"dump.rdb" group:"disk" placeholder:"NAME" help:"File in the directory to which SAVE and BGSAVE write all keys, as Redis does. A node that has no log of keys yet begins with those of this file, which may be from Redis or Valkey."`

	LogLevel          setting `name:"loglevel" default:"notice" group:"process" placeholder:"LEVEL" help:"debug, verbose, notice, warning or nothing."`
	LogFile           setting `name:"logfile" default:"" group:"process" placeholder:"PATH" help:"File that log messages are appended to. One that was moved away is made anew. Default: standard error."`
	LogFormat         setting `name:"log-format" default:"logfmt" group:"process" placeholder:"logfmt|legacy" help:"How a line of the log looks: pairs of name=value, or as Redis has it."`
	SlowlogSlowerThan setting `name:"slowlog-log-slower-than" default:"10000" group:"process" placeholder:"MICROSECONDS" help:"Least duration of a command in the slow log. 0 is every command, -1 none."`
	SlowlogMaxLength  setting `name:"slowlog-max-len" default:"128" group:"process" placeholder:"COUNT" help:"Entries of the slow log."`
	LatencyThreshold  setting `name:"latency-monitor-threshold" default:"0" group:"process" placeholder:"MILLISECONDS" help:"Least duration that LATENCY takes notice of. 0 is none."`

	Daemonize  yesNo      `name:"daemonize" default:"no" group:"process" placeholder:"yes|no" help:"Go on in the background once the node serves, unless a service manager is told of that."`
	PidFile    string     `name:"pidfile" default:"" group:"process" placeholder:"PATH" help:"File for the number of the process, while it serves."`
	Supervised Supervised `name:"supervised" default:"no" group:"process" placeholder:"no|auto|systemd" help:"Whom to tell that the node serves: systemd, for a unit of type notify, or with auto whoever asks."`

	Pprof LoopbackAddr `name:"pprof" default:"" group:"process" placeholder:"ADDRESS:PORT" help:"Serve Go's profiles, and its runtime's metrics, by HTTP at this address of the loopback interface."`

	Version bool `name:"version" short:"v" group:"process" help:"Print the version."`
}
