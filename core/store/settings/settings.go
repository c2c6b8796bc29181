package settings

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// Settings holds the values that CONFIG SET can change. The comment on each field names its entry
// in table.go, which describes it. Sizes are in bytes.
type Settings struct {
	SentinelPass string // sentinel-requirepass
	SentinelAuth bool   // sentinel-auth
	IgnoreShared bool   // ignore-shared-settings
	// InitSharesUsers is cluster-init-shares-users.
	InitSharesUsers bool
	// SentinelName is the name of the primary for the SENTINEL commands.
	SentinelName          string
	Endpoint              string // cluster-preferred-endpoint-type
	RequirePass           string // requirepass; ACL SETUSER may have changed the password since
	AccessLogLength       int64  // acllog-max-len
	NewUserChannels       string // acl-pubsub-default
	FullCoverage          bool   // cluster-require-full-coverage
	ReadsWhenDown         bool   // cluster-allow-reads-when-down
	ShardChannelsWhenDown bool   // cluster-allow-pubsubshard-when-down
	BusSettings
	MaxMemory          int64             // maxmemory
	Eviction           keyspace.Eviction // maxmemory-policy, maxmemory-samples, lfu-*
	EvictionTenacity   int64             // maxmemory-eviction-tenacity
	SlowlogSlowerThan  int64             // slowlog-log-slower-than, in microseconds
	SlowlogMaxLength   int64             // slowlog-max-len
	LargeRequest       int64             // commandlog-request-larger-than
	LargeReply         int64             // commandlog-reply-larger-than
	LargeRequestsKept  int64             // commandlog-large-request-max-len
	LargeRepliesKept   int64             // commandlog-large-reply-max-len
	BusyReplyThreshold int64             // busy-reply-threshold, in milliseconds
	ScriptMemory       int64             // lua-memory-limit
	LatencyThreshold   int64             // latency-monitor-threshold, in milliseconds
	SlotMetrics        SlotMetrics       // cluster-slot-stats-enabled
	MaxBulk            int64             // proto-max-bulk-len
	QueryBuffer        int64             // client-query-buffer-limit
	AppendSettings
	ReplicationSettings
	TrackedKeys    int64        // tracking-table-max-keys
	ClientMemory   int64        // maxmemory-clients; if negative, a percentage of MaxMemory
	MoveBandwidth  int64        // cluster-slot-migration-max-bandwidth, in bytes per second
	KeyspaceEvents EventClasses // notify-keyspace-events
	// NewerEvents holds the letters of notify-keyspace-events that Redis 8 has added, for which
	// EventClasses has no room.
	NewerEvents           string
	RedisVersion          string         // redis-version
	SlowlogArguments      int64          // slowlog-entry-max-argc
	SlowlogArgumentLength int64          // slowlog-entry-max-string-len
	Foreign               *ForeignValues // the foreign parameters that were given a value
	TypeSettings
	ProcessSettings
}

// BusSettings are those that package membership reads.
type BusSettings = membership.Settings

// AppendSettings control persistence.
type AppendSettings struct {
	AppendOnly        bool   // appendonly
	AppendFsync       string // appendfsync: FsyncAlways, FsyncEverySecond or FsyncNever
	RewritePercentage int64  // auto-aof-rewrite-percentage
	RewriteMinSize    int64  // auto-aof-rewrite-min-size
	DiskReserve       bool   // aof-disk-reserve
	Save              string // save; see Settings.SavePoints
	StopWrites        bool   // stop-writes-on-bgsave-error
	// DefaultSave is set while Save has points that the user has not asked for, and StopWritesGiven
	// once stop-writes-on-bgsave-error has been set explicitly.
	DefaultSave, StopWritesGiven bool
}

// ReplicationSettings control replication and failover.
type ReplicationSettings struct {
	ReplicationAck   string // replication-ack: AckInSync or AckAsync
	ReadConsistency  string // read-consistency: ReadLease or ReadQuorum
	MinInSync        int64  // min-in-sync, or AutoMinInSync
	MinReplicas      int64  // min-replicas-to-write
	BacklogSize      int64  // repl-backlog-size
	NoFailover       bool   // cluster-replica-no-failover
	ReplicaPriority  int64  // replica-priority
	ServeStaleData   bool   // replica-serve-stale-data
	ReplicaMigration bool   // cluster-allow-replica-migration
	MigrationBarrier int64  // cluster-migration-barrier
	Voter            bool   // cluster-voter
	SpreadPrimaries  string // cluster-spread-primaries: SpreadAuto, SpreadAlways or SpreadNever
	ShutdownTimeout  int64  // shutdown-timeout, in seconds

	LongestLogTimeout time.Duration // longest-log-timeout
	ReplicaLagTimeout time.Duration // replica-lag-timeout
}

// TypeSettings are Redis's thresholds for compact encodings. Except for HyperLogLogSparse and
// StreamNodeEntries, they only determine the reply to OBJECT ENCODING.
type TypeSettings struct {
	HashEntries        int64 // hash-max-listpack-entries
	HashValue          int64 // hash-max-listpack-value
	IntsetEntries      int64 // set-max-intset-entries
	SetEntries         int64 // set-max-listpack-entries
	SetValue           int64 // set-max-listpack-value
	SortedSetEntries   int64 // zset-max-listpack-entries
	SortedSetValue     int64 // zset-max-listpack-value
	ListSize           int64 // list-max-listpack-size: elements or, if negative, 2^(1-ListSize) KiB
	HyperLogLogSparse  int64 // hll-sparse-max-bytes
	StreamNodeEntries  int64 // stream-node-max-entries
	IdempotenceSeconds int64 // stream-idmp-duration
	IdempotenceSize    int64 // stream-idmp-maxsize
}

// ProcessSettings are implemented by the server that runs the node, not by the node itself.
type ProcessSettings struct {
	Bind              string       // bind
	MaxClients        int64        // maxclients
	Timeout           int64        // timeout, in seconds
	TCPKeepalive      int64        // tcp-keepalive, in seconds
	ProtectedMode     bool         // protected-mode
	OutputLimits      OutputLimits // client-output-buffer-limit
	DumpFile          string       // dbfilename
	DumpFormat        string       // rdb-format
	LogLevel          string       // loglevel
	LogFile           string       // logfile
	LogFormat         string       // log-format
	ClusterSecret     string       // cluster-secret
	ClusterSecretFile string       // cluster-secret-file
	ClusterSecretMode string       // cluster-secret-mode
	TLSSettings
	// LastSet holds the canonical names of the parameters of the latest CONFIG SET, separated by
	// spaces. A client names a file again in order to reload it, so the values alone do not show
	// what it has asked for.
	LastSet string
}

// TLSSettings configure the TLS port, and TLS between nodes.
type TLSSettings struct {
	CertFile       string // tls-cert-file
	KeyFile        string // tls-key-file
	CACertFile     string // tls-ca-cert-file
	CACertDir      string // tls-ca-cert-dir
	AuthClients    string // tls-auth-clients
	ClientUser     string // tls-auth-clients-user
	Protocols      string // tls-protocols
	Ciphers        string // tls-ciphers
	ReloadInterval int64  // tls-auto-reload-interval

	ClientCertFile string // tls-client-cert-file
	ClientKeyFile  string // tls-client-key-file
}

// The values of AppendFsync.
const (
	// FsyncAlways syncs each write before replying to it.
	FsyncAlways = "always"
	// FsyncEverySecond syncs once a second, so a power failure loses about a second of writes.
	FsyncEverySecond = "everysec"
	// FsyncNever leaves syncing to the operating system.
	FsyncNever = "no"
)

// The values of ReplicationAck.
const (
	// AckInSync replies to a write once all in-sync replicas have acknowledged it.
	AckInSync = "in-sync"
	// AckAsync replies without waiting for replicas, so a failover may lose the write.
	AckAsync = "async"
)

// The values of ReadConsistency.
const (
	// ReadLease lets a primary serve reads while its lease is valid.
	ReadLease = "lease"
	// ReadQuorum makes a primary confirm each read with its in-sync replicas. It does not depend on
	// clocks.
	ReadQuorum = "quorum"
)

// The values of SpreadPrimaries.
const (
	// SpreadAuto spreads the primaries only if self-repair maintains several shards. In any other
	// cluster the operator has placed them.
	SpreadAuto   = "auto"
	SpreadAlways = "yes"
	SpreadNever  = "no"
)

// DefaultRedisVersion is the default of RedisVersion, and the version that scripts see.
const DefaultRedisVersion = "7.4.6"

// AllChannels is the value of NewUserChannels that gives new users access to all channels.
const AllChannels = "allchannels"

// MaxSamples is the most keys that are sampled per eviction, whatever maxmemory-samples is.
const MaxSamples = 64

// MaxReplicas is the most replicas that min-in-sync and min-replicas-to-write can require.
const MaxReplicas = 15

// AutoMinInSync is the value of MinInSync for auto.
const AutoMinInSync = -1

// AdaptsMinInSync reports whether a write needs two members if the shard has three. A node without a
// data log, or with asynchronous replication, has chosen availability, so auto means 1 for it.
func (s *Settings) AdaptsMinInSync() bool {
	return s.MinInSync == AutoMinInSync && s.AppendOnly && s.ReplicationAck == AckInSync
}

// UsualSavePoints is Redis's default for save.
const UsualSavePoints = "3600 1 300 100 60 10000"

// SavePoint triggers a snapshot once there have been at least Changes writes and Seconds have
// passed since the last one.
type SavePoint struct{ Seconds, Changes int64 }

// SavePoints returns Save in parsed form.
func (s *Settings) SavePoints() (points []SavePoint) {
	words := strings.Fields(s.Save)
	for i := 0; i+1 < len(words); i += 2 {
		seconds, _ := keyspace.ParseInteger([]byte(words[i])) // validated by Set
		changes, _ := keyspace.ParseInteger([]byte(words[i+1]))
		points = append(points, SavePoint{Seconds: seconds, Changes: changes})
	}
	return points
}

// endpointTypes are the values of cluster-preferred-endpoint-type.
var endpointTypes = [...]string{
	topology.EndpointIP: "ip", topology.EndpointHostname: "hostname", topology.EndpointUnknown: "unknown-endpoint",
}

// EndpointType returns Endpoint in parsed form.
func (s *Settings) EndpointType() topology.EndpointType {
	return topology.EndpointType(slices.Index(endpointTypes[:], s.Endpoint))
}

// Takeover reports whether this replica fails over automatically, and how many extra beats
// it waits first so that replicas with a lower replica-priority win.
func (s *ReplicationSettings) Takeover() (delay int, automatic bool) {
	return int(min(max(s.ReplicaPriority-1, 0)/100, 10)), !s.NoFailover && s.ReplicaPriority > 0
}

// ReplicasToKeep returns how many replicas must remain with a primary when another one migrates
// away: enough for the migration barrier, and enough for the primary to accept writes.
func (s *ReplicationSettings) ReplicasToKeep() int {
	return int(max(s.MigrationBarrier, s.MinInSync-1, s.MinReplicas))
}

// RequiresSecret reports whether a peer needs the cluster secret to use the bus.
func (s *Settings) RequiresSecret() bool {
	return (s.ClusterSecret != "" || s.ClusterSecretFile != "") && s.ClusterSecretMode == "require"
}

// AuthenticatesBus reports whether a peer needs the cluster secret or a certificate to use the bus.
func (s *Settings) AuthenticatesBus() bool {
	hasTLS := s.BusTLS || s.ReplicationTLS
	return s.RequiresSecret() || (hasTLS && s.BusTLSMode == "require")
}
