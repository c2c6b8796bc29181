package core

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/internal/info"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Options configure a node at its start. They do not change while it runs.
type Options struct {
	// Announce is how clients and peers reach this node, unless Settings override it.
	Announce Announce
	// RequireFullCoverage makes every keyed command fail while some slot is not served
	// (cluster-require-full-coverage).
	RequireFullCoverage bool
	// AllowReadsWhenDown lets reads pass while the cluster is down (cluster-allow-reads-when-down).
	AllowReadsWhenDown bool
	// Gossip tunes failure detection. Its intervals scale with the NodeTimeout setting.
	Gossip gossip.Config
	// MaxDatagram is the maximum size of a bus datagram, including its envelope. Longer messages go
	// over a stream. It is at most wire.MaxDatagram, and less on an encrypted bus.
	MaxDatagram int
	// Consensus tunes raft. The node sets Generation and MaxState itself.
	Consensus consensus.Config
	// VoterReplacement is how long a voter must have been failed before another node replaces it.
	// Self-repair waits as long before it gives a failed replica's place to another node. Any
	// value but the default overrides cluster-replacement-delay at the start. With the default, a
	// voter is replaced at once if one more failure would end the majority.
	VoterReplacement time.Duration
	// ExpiryInterval is the minimum time between two cycles of active expiry when few keys expire,
	// so that one cycle handles several.
	ExpiryInterval time.Duration
	// ScriptPause is the time between two slices of a long script. It must be positive if time
	// passes only between steps, as in a simulation.
	ScriptPause time.Duration
	// ScriptSlice is how many units of work, roughly instructions, a script does in one step.
	// Simulations lower it to suspend scripts cheaply. 0 selects a few milliseconds' worth.
	ScriptSlice int
	// SeedPeers are the bus addresses of the nodes that a single node tries to join, preferring the
	// first. All nodes may be given the same list. Optional.
	SeedPeers []netip.AddrPort
	// ClusterInit makes the node take all slots if its cluster has none and it finds no existing
	// cluster at its address or at its seed peers. Optional.
	ClusterInit *ClusterInit
	// Databases, if not 0, selects standalone mode with that many databases: clients see one Redis
	// server with replicas and Sentinel. It must be what it was at the node's first start. A new
	// node also needs ClusterInit, or a cluster to join.
	Databases int
	// SentinelPort is the local port of the connections that see the node as a Sentinel. Optional.
	SentinelPort uint16
	// TLSSentinelPort is a second such port, for clients that use TLS. Optional.
	TLSSentinelPort uint16
	// Placement holds the counts of shards, replicas and voters that the node commits if it founds
	// the cluster. A member of a cluster with other counts warns about the difference. Optional.
	Placement Policy
	// Limits bound what clients and peers can make the node hold.
	Limits Limits
	// Replication tunes replication. All members of a shard must use the same durations. Any
	// Backlog but the default overrides repl-backlog-size at the start.
	Replication replication.Options
	// Random is the node's only source of randomness. It must differ from node to node and from
	// boot to boot.
	Random *random.Stream
	// Parameters are read-only values that CONFIG GET shows besides Settings, sorted by name.
	Parameters []settings.Parameter
	// Settings are the initial values of what CONFIG SET can change. RequireFullCoverage,
	// AllowReadsWhenDown and Limits.QueryBuffer override theirs. Optional: Redis's defaults.
	Settings *settings.Settings
	// Users is the access control list, made by command.NewUsers. The node modifies it. Optional:
	// only the default user, with the RequirePass setting.
	Users *acl.List
	// UserFile backs ACL LOAD and ACL SAVE. Optional.
	UserFile UserFile
	// UsersChanged is called when users change. open says that the default user accepts any
	// password. Optional.
	UsersChanged func(open bool)
	// Secret fills a slice with unpredictable bytes, for ACL GENPASS, the cluster's ID and the
	// admission of nodes. Optional: Random, which is predictable.
	Secret func([]byte)
	// Names holds renamed commands (rename-command). Optional.
	Names *command.Names
	// Reconfigure lets the driver apply changed settings before the node does. It rejects them by
	// returning a command.SettingRefused. It must not call the node. Optional.
	Reconfigure func(*settings.Settings) error
	// Queued returns the bytes in the driver's output queue for a client, for CLIENT LIST.
	// Optional.
	Queued func(ClientID) int
	// Unread returns the sum of Queued over all clients, which counts toward maxmemory and
	// maxmemory-clients. Optional.
	Unread func() int
	// Rewrite writes the configuration file (CONFIG REWRITE). It gets the settings, followed by the
	// foreign parameters that have a value. Optional: there is no file.
	Rewrite func([]settings.Parameter) error
	// News enables Log effects, which report cluster and disk events to operators.
	News bool
	// ShareOffsets makes a primary send its replication offset to the nodes of other shards, for
	// CLUSTER SHARDS.
	ShareOffsets bool
	// ShareClocks makes a node send its wall time to the other members. They then warn if it is
	// ahead, and move no slot with TTLs to it if it is far ahead.
	ShareClocks bool
	// NoClientPort and NoBus say that the driver does not listen on that port of Announce. INFO
	// then shows the client port as 0, and CLUSTER MEET is refused, respectively.
	NoClientPort, NoBus bool
	// Standby makes the node a replica whose clients know only its primary's address, as with
	// Redis's replicaof. It takes over only when a client tells it to, or when the primary has lost
	// writes. In the second case it hands back as soon as it can.
	Standby bool
	// ExcludesHost returns why the driver refuses a host's clients whatever password they have, or
	// "". The node then refuses that host's unknown nodes too, and logs the reason. Optional.
	ExcludesHost func(host netip.Addr) string
	// KeepsSoleVote makes the only voter keep its vote if it stops as the primary of all slots. It
	// can then start without its replica, but that replica cannot be promoted meanwhile.
	KeepsSoleVote bool
	// RedirectsScripts makes a replica answer MOVED instead of READONLY to a script that declares no
	// flags, and fails because it writes.
	RedirectsScripts bool
	// AwaitsReplicas is for a node whose host is still topology.UnknownHost. While it returns true,
	// the node does not register its address, and so does not serve. Optional.
	AwaitsReplicas func() bool
	// Listed are the nodes without slots that such a node adds to the configuration first. Optional.
	Listed []membership.Listed
	// NoClusterHint is appended to the CLUSTERDOWN error of a node that is alone and has no slots.
	// It tells the user how to get a cluster, and must be one line. A Standby appends it to LOADING.
	NoClusterHint string
	// Elapsed reads a clock that advances during a step. It is used only for StepBudget, and for the
	// durations in the slow log, LATENCY and INFO. Optional: all durations are 0, as in a simulation.
	Elapsed func() time.Duration
	// StepBudget is for how long, by Elapsed, a step goes on executing commands. The others wait
	// until after the next DeadlineReached, which the driver should report only after the messages
	// that have arrived. Optional: there is no limit.
	StepBudget time.Duration
	// DelaySince returns for how long the driver has kept events waiting since a time of Clock.Now.
	// It is used only to name the cause of a client's wait in INFO. Optional.
	DelaySince func(time.Duration) time.Duration
	// DataLog says that the driver keeps a data log: it delivers DataRecords after Start and
	// carries out effects on that log. The appendonly setting decides whether changes are written
	// to it.
	DataLog bool
	// RecordBytes is the approximate size at which a step's changes are split into several data log
	// records. It also limits the pages of a rewrite, and changes no result. 0 selects 16 MiB.
	RecordBytes int
	// MemoryLimit caps maxmemory, in bytes, even if maxmemory is 0. A driver derives it from its
	// container's limit. 0 means no cap.
	MemoryLimit int64
	// PurgeMemory makes the driver return free memory to the system (MEMORY PURGE). It must not
	// block. Optional.
	PurgeMemory func()
	// CollectGarbage makes the driver free unused memory before it returns. The node calls it
	// before it copies an element that is a large part of its data, because the buffers in which
	// the element arrived would otherwise add to the peak. Optional.
	CollectGarbage func()
	// MeasureResident returns the resident memory of the process, without mapped files. The node
	// calls it, and CollectGarbage, before it stops a script that seems too large for the
	// container. Optional.
	MeasureResident func() (bytes int64, ok bool)
	// Sleep blocks the driver, and with it the node (DEBUG SLEEP). Optional: the command is
	// refused.
	Sleep func(time.Duration)
	// SaveDump makes the driver fetch all keys with SYNC, write them to a file and report the
	// outcome with DumpSaved (SAVE, BGSAVE). It must not block. Optional: a save then only waits
	// until the data log is synced.
	SaveDump func()
	// SaveAtStop, if not nil, reports whether a shutdown saves a dump even without save points.
	SaveAtStop func() bool
	// SaveDiscarded makes the driver write all keys into a new file, like SaveDump, and report the
	// outcome with DiscardedSaved. The node calls it before it deletes all its keys although they
	// may be the last copy. If it is nil, the node just deletes them.
	SaveDiscarded func()
	// ReadLog makes the driver read about that many bytes of the data log, from the record at
	// position first on, and report them with DataRead. The driver must first carry out the step's
	// effects. ReadLog must not block. If it is nil, a replica that needs older writes than the
	// backlog has gets a full sync.
	ReadLog func(request, first uint64, bytes int)
	// MeasureLog returns the size of the data log's files, and whether the driver has yet to carry
	// out a Release. It must not wait for the disk. If it is nil, writes never wait for that.
	MeasureLog func() (size int64, removing bool)
	// Restart makes the driver shut the node down, as after a Stop effect, and start it again. A
	// replica calls it to load the keys that it had before a full sync that cannot finish. It must
	// not block. If it is nil, only an operator's restart loads them.
	Restart func()
	// TableHomes makes hash tables split early, so that simulations exercise splitting. Values from
	// 1 to 64 split at about 10 to 700 keys per slot. 0 selects the default.
	TableHomes int
	// ChunkUnits shrinks the chunks of memory that hold keys, so that simulations exercise
	// compaction. It ranges from 256 to 65536 units of 16 bytes. 0 selects the default.
	ChunkUnits int
	// SmallCollections makes collections become trees after a few elements, for simulations.
	SmallCollections bool
	// Allocated is called with each large chunk of memory before data are stored in it, so that a
	// driver can advise the operating system. It must not read the chunk. Optional.
	Allocated func(chunk []byte)
	// Process describes the host process for INFO. Optional.
	Process ProcessInfo
	// Marks counts the rare paths that the node takes. A node that has it also asserts its
	// invariants, and panics if one is broken. Optional; simulations and tests set it.
	Marks *marks.Set
	// Pool lets nodes that step in the same goroutine share their configurations, which saves time
	// and memory in a simulation. Optional.
	Pool *topology.Pool
	// Statistics is where the node counts its commands, for a driver that reads the counts.
	// Optional.
	Statistics *command.Statistics
	// Points forces rare branches (buggify points). Optional; only simulations set it.
	Points marks.Buggify
	// Scale makes the size thresholds that are not options small. Optional; only simulations set
	// it.
	Scale marks.Scale
	// Observer sees every mutation and every committed configuration change. Optional; the
	// simulator's checkers use it.
	Observer Observer
}

// Announce holds the addresses under which a node is known to others.
type Announce = membership.Announce

// Policy holds the counts that a cluster maintains by itself; see topology.Policy.
type Policy = topology.Policy

// ClusterInit says how a node begins a cluster; see membership.ClusterInit.
type ClusterInit = membership.ClusterInit

// ProcessInfo holds the facts about the process that INFO shows and only the driver knows.
type ProcessInfo = info.Process

// Observer is notified of executed commands, their mutations and committed configuration changes,
// at the moment when they happen.
//
// Applied gets only the mutations of keys. If the Observer has a method
// AppliedMetadata(*keyspace.Mutation), that gets the others; see keyspace.MutationKind.IsMetadata.
// If it has a method Refused(client ClientID, ordinal uint64, err error), that gets each command
// that is redirected or refused, at that moment and before its reply waits for anything.
type Observer interface {
	// Executed reports that the command with this ordinal, counted from 1 per connection, is being
	// executed and was not redirected or refused. A blocking command is reported on each attempt.
	Executed(client ClientID, ordinal uint64)
	// Applied reports a mutation by the command with this ordinal. Ordinal 0 means the node itself,
	// for example when a key expires.
	Applied(client ClientID, ordinal uint64, mutation *keyspace.Mutation)
	// Decided reports a committed configuration change when the node applies it. If the change was
	// refused or had no effect, after equals before.
	Decided(change topology.Command, before, after *topology.State)
}

// Limits bound the memory that others can make a node hold. All are in bytes unless they say
// otherwise.
type Limits struct {
	// QueryBuffer bounds the unexecuted input of one client (client-query-buffer-limit). Beyond it
	// the client is closed.
	QueryBuffer int
	// QueryBuffers bounds the unexecuted input of all clients together. The client that exceeds it
	// is closed.
	QueryBuffers int
	// ReplyBurst is how much one client may be sent before its next commands wait for the output to
	// drain.
	ReplyBurst int
	// ParkedPushes bounds the pushes queued for one client while its replies wait. Beyond it the
	// client is closed. The driver bounds output that has been sent.
	ParkedPushes int
	// ParkedReplies is how much one client's waiting replies may hold before its next commands
	// wait.
	ParkedReplies int
	// Unpersisted bounds the changes that are not on disk yet. Beyond it writes wait. 0 selects 256
	// MiB.
	Unpersisted int
	// Streams bounds the number of bus streams, inbound and outbound.
	Streams int
	// StreamIdle is how long a stream may be silent before the node closes it.
	StreamIdle time.Duration
}

// DefaultLimits returns the bounds of a production node.
func DefaultLimits() Limits {
	return Limits{
		QueryBuffer:   1 << 30,
		QueryBuffers:  3 << 29,
		ReplyBurst:    1 << 20,
		ParkedPushes:  32 << 20,
		ParkedReplies: 1 << 20,
		Streams:       4096,
		StreamIdle:    15 * time.Second,
	}
}

// DefaultOptions returns the options of a production node, which still needs its Announce and
// Random.
func DefaultOptions() Options {
	return Options{
		RequireFullCoverage: true,
		Gossip:              gossip.DefaultConfig(),
		MaxDatagram:         wire.MaxDatagram,
		Consensus:           DefaultConsensus(),
		VoterReplacement:    time.Minute,
		ExpiryInterval:      100 * time.Millisecond,
		Replication:         replication.DefaultOptions(),
		Limits:              DefaultLimits(),
	}
}

// DefaultConsensus returns the default raft settings; see membership.DefaultConsensus.
func DefaultConsensus() consensus.Config { return membership.DefaultConsensus() }

// minDatagram has room for the envelope and the smallest useful gossip message.
const minDatagram = 512

// validate reports a caller's mistake.
func (o *Options) validate() error {
	switch {
	case o.Random == nil:
		return errors.New("core: options lack a source of randomness")
	case o.Announce.ClientPort == 0 || o.Announce.BusPort == 0:
		return errors.New("core: options lack the announced ports")
	case o.Limits.QueryBuffer <= 0 || o.Limits.QueryBuffers < o.Limits.QueryBuffer:
		return fmt.Errorf("core: query buffer limits %d and %d must be positive and ascending", o.Limits.QueryBuffer, o.Limits.QueryBuffers)
	case o.Limits.ReplyBurst <= 0 || o.Limits.ParkedPushes <= 0 || o.Limits.ParkedReplies <= 0:
		return errors.New("core: reply limits must be positive")
	case o.Limits.Unpersisted < 0:
		return errors.New("core: Limits.Unpersisted must not be negative")
	case o.Limits.Streams <= 0 || o.Limits.StreamIdle <= 0:
		return errors.New("core: stream limits must be positive")
	}
	if o.MaxDatagram < minDatagram || o.MaxDatagram > wire.MaxDatagram {
		return fmt.Errorf("core: MaxDatagram %d is out of range", o.MaxDatagram)
	}
	if o.TableHomes < 0 || o.TableHomes > keyspace.MaxTableHomes || o.MemoryLimit < 0 {
		return fmt.Errorf("core: TableHomes %d or MemoryLimit %d is out of range", o.TableHomes, o.MemoryLimit)
	}
	if o.ChunkUnits != 0 && (o.ChunkUnits < keyspace.MinChunkUnits || o.ChunkUnits > keyspace.MaxChunkUnits) {
		return fmt.Errorf("core: ChunkUnits %d is out of range", o.ChunkUnits)
	}
	if o.Databases < 0 || o.Databases > keyspace.MaxDatabases {
		return fmt.Errorf("core: Databases %d is out of range", o.Databases)
	}
	if o.Scale > 100 {
		return fmt.Errorf("core: Scale %d is more than 100", o.Scale)
	}
	if o.RecordBytes < 0 {
		return fmt.Errorf("core: RecordBytes %d is negative", o.RecordBytes)
	}
	if o.ExpiryInterval <= 0 {
		return errors.New("core: ExpiryInterval must be positive")
	}
	if o.VoterReplacement <= 0 {
		return errors.New("core: VoterReplacement must be positive")
	}
	if err := o.Placement.Check(); err != nil {
		return fmt.Errorf("core: Placement: %w", err)
	}
	if o.Databases > 0 && o.Placement.Shards > 1 {
		return errors.New("core: standalone mode has one shard, so it takes no shard count (cluster-shards)")
	}
	if err := o.Consensus.Validate(); err != nil {
		return err
	}
	if err := o.Replication.Check(); err != nil {
		return err
	}
	return o.Gossip.Validate()
}
