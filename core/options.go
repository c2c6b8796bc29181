package core

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Options are what a node is told at its start. They do not change while it runs.
type Options struct {
	// Announce is how clients and peers reach this node, unless the Settings say otherwise.
	Announce Announce
	// RequireFullCoverage makes every keyed command fail while some slot is not served (cluster-require-full-coverage).
	RequireFullCoverage bool
	// AllowReadsWhenDown lets reads pass while the cluster is down (cluster-allow-reads-when-down).
	AllowReadsWhenDown bool
	// Gossip tunes failure detection. Its times scale with the setting NodeTimeout.
	Gossip gossip.Config
	// MaxDatagram is how many bytes a datagram of the bus may have, with its envelope. What is longer goes over a stream. At most
	// wire.MaxDatagram; a bus that seals what it sends carries less.
	MaxDatagram int
	// Consensus tunes how the configuration is decided. Its Generation and MaxState are the node's own affair.
	Consensus consensus.Config
	// VoterReplacement is for how long a voter must have failed before another votes in its place.
	VoterReplacement time.Duration
	// ExpiryInterval is the least time between two looks for keys whose time has passed, so that keys which end one by one share a look.
	ExpiryInterval time.Duration
	// ScriptPause is the time between two slices of a script that takes long. 0: none. Where time passes only between Steps, it must be more.
	ScriptPause time.Duration
	// ScriptSlice is how much a script does in one Step, in units of work such as an instruction, so that a simulation meets suspended scripts
	// without that work. 0: the usual, some milliseconds.
	ScriptSlice int
	// SeedPeers are the buses of nodes that a node which is alone tries to become one cluster with, the first one above all. The same list
	// may be given to all. Optional.
	SeedPeers []netip.AddrPort
	// ClusterInit makes the node take all slots if its cluster has none and it finds no existing
	// cluster at its address or at its seed peers. Optional.
	ClusterInit *ClusterInit
	// Limits bound what clients and peers can make the node hold.
	Limits Limits
	// Replication is how the copies of a shard's data are kept the same. All members of a shard must have the same times.
	Replication replication.Options
	// System is a number of the start of the operating system, which has all that was written to a log since. 0: not known.
	System uint64
	// Random is the node's only source of randomness. It must differ from node to node and from boot to boot.
	Random *random.Stream
	// Parameters are what CONFIG GET shows beside the Settings, sorted by name. They cannot be changed.
	Parameters []settings.Parameter
	// Settings are what CONFIG SET can change, but for those that other options give at the start: RequireFullCoverage,
	// AllowReadsWhenDown, Limits.QueryBuffer. Optional: Redis's defaults.
	Settings *settings.Settings
	// Users are those who may log in, as command.NewUsers makes them; the node changes them. Optional: the default user, with the settings' RequirePass.
	Users *acl.List
	// UserFile is where ACL LOAD and ACL SAVE have the users from and to. Optional.
	UserFile UserFile
	// UsersChanged is told that users have changed, and whether every password is right for the default one. Optional.
	UsersChanged func(open bool)
	// Secret fills a slice with bytes that nobody can guess, for passwords (ACL GENPASS). Optional: Random, which one can.
	Secret func([]byte)
	// Names are the names of commands, where they are not their own (rename-command). Optional.
	Names *command.Names
	// Reconfigure makes the driver take on settings that a client changes, before they are in force; those that it refuses
	// with a command.SettingRefused are not changed. It must not depend on the node. Optional: there is nothing to take on.
	Reconfigure func(*settings.Settings) error
	// Queued returns how much has been sent to a client and has not left yet, in bytes, for CLIENT LIST. Optional.
	Queued func(ClientID) int
	// Unread returns the sum of that for all clients, which counts against maxmemory and maxmemory-clients. Optional.
	Unread func() int
	// Rewrite writes the settings to the configuration file, from which the next start takes them (CONFIG REWRITE). Behind them come the
	// foreign parameters that were given a value. Optional: there is no file.
	Rewrite func([]settings.Parameter) error
	// News asks for Tell effects, by which the node lets those who run it know of what happens to the cluster and to the disk.
	News bool
	// Elapsed reads a stopwatch that runs while the node works, for the durations that the slow log, LATENCY and INFO show; no
	// other thing depends on it. Optional: every duration is 0. A simulation has none.
	Elapsed func() time.Duration
	// DataLog says that the driver keeps a DataLog, from which the keys come back at the next start: it hands the node DataRecords behind Start,
	// and carries out effects on that log. Whether changes are written there is a matter of the settings (appendonly).
	DataLog bool
	// RecordBytes is about how large a record of the DataLog gets before the changes of a Step are cut into several, in bytes; 0: 16 MiB. The
	// pages by which the log is written anew are no larger. It changes no result.
	RecordBytes int
	// MemoryLimit bounds what the data and what is kept for clients take, in bytes, also if maxmemory is 0 or more: a driver gives what
	// the limit of its container leaves. 0: only maxmemory does.
	MemoryLimit int64
	// PurgeMemory has the driver give memory that is free back to the system (MEMORY PURGE). It must not wait for that. Optional.
	PurgeMemory func()
	// Sleep has the driver stand still, and with it the node (DEBUG SLEEP). Optional: then the node refuses to.
	Sleep func(time.Duration)
	// SaveDump has the driver write all keys into a file, which it gets by SYNC, and report that by a DumpSaved (SAVE, BGSAVE). It must not wait for
	// that. Optional: then to save means that the DataLog has all changes.
	SaveDump func()
	// SaveDiscarded makes the driver write all keys into a new file, like SaveDump, and report the
	// outcome with DiscardedSaved. A replica calls it before a full sync erases committed data that
	// its primary may lack. If it is nil, the data are erased.
	SaveDiscarded func()
	// TableHomes makes the tables of keys divide with fewer keys than is usual, so that a simulation meets what many keys do: from 10 to
	// 700 keys of one slot on for 1 to 64. 0: the usual.
	TableHomes int
	// ChunkUnits makes the pieces of memory in which keys lie smaller than usual, so that a simulation meets the closing of gaps between
	// keys: from 256 to 65536 units of 16 bytes. 0: the usual.
	ChunkUnits int
	// SmallCollections makes collections trees with a few elements, so that a simulation meets what those with many do.
	SmallCollections bool
	// Allocated is told of each large piece of memory that data will lie in, before it is used: a driver may advise the
	// operating system about it. It must not look into it. Optional.
	Allocated func(chunk []byte)
	// Process describes the process around the node to INFO. Optional.
	Process ProcessInfo
	// Marks counts the rare paths that the node takes. Optional; the simulator's sweeps use it.
	Marks *marks.Set
	// Points says where the node takes unlikely turns. Optional; only simulations do.
	Points points.Turns
	// Observer is told of every change to the data and of every decision on the configuration. Optional; the simulator's checkers use it.
	Observer Observer
}

// Announce holds the addresses under which a node is known to others.
type Announce = membership.Announce

// ClusterInit says how a node begins a cluster; see membership.ClusterInit.
type ClusterInit = membership.ClusterInit

// ProcessInfo is what INFO says of the process that the core cannot know.
type ProcessInfo struct {
	ID           int
	Version      string
	Executable   string
	ConfigFile   string
	OS           string
	Architecture string
	// MemoryUsed returns the bytes that the process has of the system's memory. Optional.
	MemoryUsed func() uint64
	// SystemMemory is how many bytes the system has in all, 0 if that is not known.
	SystemMemory uint64
	// Refused returns how many connections were not let in, since there were too many. Optional.
	Refused func() uint64
	// Info returns what else INFO shows in a section, such as "cpu". Optional.
	Info func(section string) []command.Field
	// Stats returns what else INFO shows in its section stats. Optional.
	Stats func() []command.Field
}

// Observer learns which commands were executed and what they did to the data, and what was decided about the configuration, at the
// moment at which it happens.
type Observer interface {
	// Executed reports that the command with this ordinal (counting from 1) on the client's connection is being executed:
	// it was not redirected or refused. One that waits is reported each time that it looks whether there is something for it.
	Executed(client ClientID, ordinal uint64)
	// Applied reports an effect of the command with this ordinal.
	// An effect with ordinal 0 is the node's own: a key that expired.
	Applied(client ClientID, ordinal uint64, effect *keyspace.Effect)
	// Decided reports a change of the configuration that the node's group has decided on, at the moment at which the node applies it
	// to the configuration before. If it was refused or changes nothing, after is before.
	Decided(change topology.Command, before, after *topology.State)
}

// Limits bound the memory that others can make a node hold. All are in bytes unless they say otherwise.
type Limits struct {
	// QueryBuffer bounds the unexecuted input of one client (client-query-buffer-limit). Beyond it the client is closed.
	QueryBuffer int
	// QueryBuffers bounds the unexecuted input of all clients together. Who passes it is closed.
	QueryBuffers int
	// ReplyBurst is how much one client may be sent before its next commands wait for what was sent to leave.
	ReplyBurst int
	// ParkedPushes is how much one client may be pushed, of channels and the like, while its replies wait. Beyond it the client
	// is closed. What has been sent is bounded by the driver.
	ParkedPushes int
	// ParkedReplies is how much one client's waiting replies may hold before its next commands wait.
	ParkedReplies int
	// Unpersisted bounds the changes of keys that the disk does not have yet. Beyond it clients that write wait. 0: 256 MiB.
	Unpersisted int
	// Streams bounds the streams of the bus, in and out. Count.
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

// DefaultOptions returns the options of a production node, which still needs its Announce and Random.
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

// DefaultConsensus suits a group that decides on a configuration; see membership.DefaultConsensus.
func DefaultConsensus() consensus.Config { return membership.DefaultConsensus() }

// minDatagram is what every bus carries: room for the envelope and for the least that gossip works with.
const minDatagram = 512

// validate reports a caller's mistake.
func (o *Options) validate() error {
	switch {
	case o.Random == nil:
		return errors.New("core: options lack a source of randomness")
	case o.Announce.ClientPort == 0 || o.Announce.BusPort == 0:
		return errors.New("core: options lack the announced ports")
	case o.Limits.QueryBuffer <= 0 || o.Limits.QueryBuffers < o.Limits.QueryBuffer:
		return fmt.Errorf("core: query buffer limits %d and %d are not usable", o.Limits.QueryBuffer, o.Limits.QueryBuffers)
	case o.Limits.ReplyBurst <= 0 || o.Limits.ParkedPushes <= 0 || o.Limits.ParkedReplies <= 0:
		return errors.New("core: reply limits must be positive")
	case o.Limits.Unpersisted < 0:
		return errors.New("core: a negative number of bytes that are not persisted is not usable")
	case o.Limits.Streams <= 0 || o.Limits.StreamIdle <= 0:
		return errors.New("core: stream limits must be positive")
	}
	if o.MaxDatagram < minDatagram || o.MaxDatagram > wire.MaxDatagram {
		return fmt.Errorf("core: datagrams of at most %d bytes are not usable", o.MaxDatagram)
	}
	if o.TableHomes < 0 || o.TableHomes > keyspace.MaxTableHomes || o.MemoryLimit < 0 {
		return fmt.Errorf("core: tables of %d homes in a memory of %d bytes are not usable", o.TableHomes, o.MemoryLimit)
	}
	if o.ChunkUnits != 0 && (o.ChunkUnits < keyspace.MinChunkUnits || o.ChunkUnits > keyspace.MaxChunkUnits) {
		return fmt.Errorf("core: pieces of memory of %d units are not usable", o.ChunkUnits)
	}
	if o.RecordBytes < 0 {
		return fmt.Errorf("core: data records of %d bytes are not usable", o.RecordBytes)
	}
	if o.ExpiryInterval <= 0 {
		return errors.New("core: the time between two looks for ended keys must be positive")
	}
	if o.VoterReplacement <= 0 {
		return errors.New("core: the time after which a voter is replaced must be positive")
	}
	if err := o.Consensus.Validate(); err != nil {
		return err
	}
	if err := o.Replication.Check(); err != nil {
		return err
	}
	return o.Gossip.Validate()
}
