package topology

import (
	"bytes"
	"encoding/hex"
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Limits on a configuration, which bound the cost of decoding one.
const (
	// MaxNodes is the maximum number of nodes in a cluster.
	MaxNodes = 10000
	// MaxShards is the maximum number of shards. Each needs a member, but not a slot.
	MaxShards = MaxNodes
	// MaxHost is the maximum length of a host name or address (RFC 1035, section 2.3.4).
	MaxHost = 255
	// MaxZone is the maximum length of a zone label.
	MaxZone = 64
	// MaxVoters is the maximum number of raft voters.
	MaxVoters = 7
	// MaxSettings is the maximum number of cluster-wide settings. MaxSettingName and
	// MaxSettingValue are the maximum lengths of a name and a value.
	MaxSettings, MaxSettingName, MaxSettingValue = 64, 64, 256
	// MaxJoins and MaxTombstones are the numbers of join records and tombstones that are kept. The
	// oldest are evicted first.
	MaxJoins, MaxTombstones = 1024, 1024
)

// The slot table stores a shard's index plus one in 16 bits.
const _ = uint16(MaxShards)

// NodeID is the identity of a node: 160 bits, shown as 40 hex digits.
type NodeID = wire.NodeID

// ClusterID is the identity of a cluster: 128 bits.
type ClusterID = wire.ClusterID

// ShardID is the identity of a shard: 160 bits, shown as 40 hex digits.
type ShardID [20]byte

// ParseShardID reads 40 lower-case hex digits.
func ParseShardID(text string) (ShardID, error) {
	var id ShardID
	if len(text) != hex.EncodedLen(len(id)) {
		return ShardID{}, fmt.Errorf("topology: a shard id has 40 hex digits, got %d characters", len(text))
	}
	if _, err := hex.Decode(id[:], []byte(text)); err != nil {
		return ShardID{}, fmt.Errorf("topology: shard id: %w", err)
	}
	if id.String() != text {
		return ShardID{}, fmt.Errorf("topology: shard id %q is not in lower case", text)
	}
	return id, nil
}

// String returns the 40 hex digits.
func (id ShardID) String() string { return hex.EncodeToString(id[:]) }

// Compare orders IDs by their bytes.
func (id ShardID) Compare(other ShardID) int { return bytes.Compare(id[:], other[:]) }

// IsZero reports whether the ID names no shard.
func (id ShardID) IsZero() bool { return id == ShardID{} }

// UnknownHost is the Host of a founding member that has not registered its address yet.
const UnknownHost = "unknown.invalid"

// Node is a member of the cluster.
type Node struct {
	// Invariant: not zero.
	ID NodeID
	// Host is the address used in redirects and CLUSTER replies. Invariant: not empty, except in a
	// single-node cluster that does not know its own address.
	Host string
	// Hostname is an optional DNS name (cluster-announce-hostname).
	Hostname string
	// Zone is an optional failure domain.
	Zone string
	// ClientPort and BusPort are TCP ports. The bus also uses the UDP port with the same number.
	ClientPort, BusPort uint16
	// TLSPort is the TCP port for TLS clients, or 0 if there is none.
	TLSPort uint16
	// Clients overrides the host and the ports that clients are given.
	Clients ClientAddress
	// Boot is the node's latest registered boot number. It never decreases.
	Boot uint64
	// Shard is the shard that the node belongs to.
	Shard ShardID
}

// Shard is a primary and its replicas.
type Shard struct {
	// Invariant: not zero.
	ID ShardID
	// Epoch increases with every change of primary and never decreases.
	Epoch uint64
	// Primary is the member that serves the shard's slots.
	// Invariant: in InSync.
	Primary NodeID
	// Members are the primary and all replicas, in sync or not. Invariant: sorted and unique;
	// exactly the nodes whose Shard is this one.
	Members []NodeID
	// InSync are the members that have every acknowledged write.
	// Invariant: sorted, unique, a subset of Members.
	InSync []NodeID
	// Revision counts the changes to InSync since the first Reconfigure and, once labels are
	// enabled, each AddMember. It is 0 until the shard has been replicated and never decreases.
	Revision uint64
	// Starts[i] is the boot number in which InSync[i] had every acknowledged write. Invariant:
	// parallel to InSync, but empty while Revision is 0.
	Starts []uint64
	// Unsynced is set if the primary was chosen for a log that its disk lacks, until another member
	// is in sync or is chosen. Invariant: it is set only from Format7 on, if Revision is not 0 and
	// InSync has only the primary.
	Unsynced bool
}

// OpenSlot is a slot that is being migrated key by key (CLUSTER SETSLOT): MIGRATING on the source
// and IMPORTING on the target. The target serves the keys that the source does not have.
type OpenSlot struct {
	Slot slots.Slot
	// Source owns the slot, and Target will own it. Invariant: they differ.
	Source, Target ShardID
	// Version is the configuration version in which the slot was opened.
	Version uint64
}

// Setting is a cluster-wide setting.
type Setting struct{ Name, Value string }

// JoinToken identifies one join attempt. The joining node draws it at random and keeps it until it
// knows the outcome.
type JoinToken [16]byte

// JoinRecord is the outcome of a join attempt. Whichever of Join and AbortJoin is applied first
// wins.
type JoinRecord struct {
	Token   JoinToken
	Node    NodeID
	Aborted bool
	Version uint64 // configuration version that recorded the outcome
}

// Tombstone records a forgotten node, so that forgetting it again is not an error.
type Tombstone struct {
	Node    NodeID
	Version uint64 // configuration version that removed the node
}

// ShardSpec describes a shard to Build.
type ShardSpec struct {
	ID    ShardID
	Epoch uint64
	// Nodes are the members, primary first. All are in sync. Build sets their Shard field.
	Nodes []Node
	Slots slots.Set
}
