package topology

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/wire"
)

// Reconfigure sets a shard's primary and in-sync set. It is a compare-and-set on the shard's
// revision, so only one of two racing commands succeeds and a late one is refused. There are two
// cases:
//
//   - The primary, still in the boot in which it became primary, adds or removes in-sync replicas.
//     The epoch does not change.
//   - Any other node, or the same node after a restart, becomes the primary with a new epoch. It
//     must be in sync and may only shrink the set.
//
// An epoch therefore belongs to one boot of one node.
type Reconfigure struct {
	Shard    ShardID
	Epoch    uint64
	Revision uint64
	// Primary is the new primary. It must be in InSync.
	Primary NodeID
	// Since is the earliest boot of Primary since which its log has lost nothing. Having been in
	// sync in an earlier boot does not count.
	Since uint64
	// InSync is the new in-sync set, sorted by node.
	InSync []InSyncReplica
	// Unclean promotes a member that may lack acknowledged writes (CLUSTER FAILOVER TAKEOVER). It
	// must then be the only one in InSync.
	Unclean bool
	// Unsynced sets Shard.Unsynced. It needs Unclean, and must not be set below Format7.
	Unsynced bool
}

// The values of the byte that encodes Unclean and Unsynced.
const (
	cleanChange byte = iota
	uncleanChange
	unsyncedChange
)

// Kind implements Command.
func (Reconfigure) Kind() CommandKind { return KindReconfigure }

func (c Reconfigure) apply(s *State) (*State, *Refusal) {
	i, refusal := s.expectMember(c.Shard, c.Epoch, c.Primary)
	if refusal != nil {
		return nil, refusal
	}
	before := &s.shards[i]
	if before.Revision != c.Revision {
		return nil, &Refusal{Reason: StaleRevision, Shard: c.Shard, Expected: c.Revision, Actual: before.Revision}
	}
	next := *before
	next.Revision = c.Revision + 1
	next.Primary = c.Primary
	next.InSync = make([]NodeID, len(c.InSync))
	next.Starts = make([]uint64, len(c.InSync))
	for i, replica := range c.InSync {
		next.InSync[i] = replica.Node
		next.Starts[i] = replica.Boot
		if refusal := s.refuseInSync(before, replica); refusal != nil {
			return nil, refusal
		}
	}
	own, ok := next.InSyncReplica(c.Primary)
	if !ok || !sortedUnique(next.InSync, NodeID.Compare) {
		return nil, &Refusal{Reason: NotInSync, Node: c.Primary}
	}
	if serving, _ := before.InSyncReplica(before.Primary); serving == own {
		next.Unsynced = before.Unsynced && len(next.InSync) == 1
		return s.withShard(i, next), nil
	}
	next.Unsynced = c.Unclean && c.Unsynced && s.format >= Format7
	if refusal := c.refusePromotion(before); refusal != nil {
		return nil, refusal
	}
	return s.withNewEpoch(i, next)
}

// refuseInSync refuses a new in-sync replica that is not a member or has restarted since.
func (s *State) refuseInSync(shard *Shard, replica InSyncReplica) *Refusal {
	if known, ok := shard.InSyncReplica(replica.Node); ok && known == replica {
		return nil
	}
	if !contains(shard.Members, replica.Node) {
		return &Refusal{Reason: NotMember, Node: replica.Node, Shard: shard.ID}
	}
	if node, _ := s.Node(replica.Node); node.Boot > replica.Boot {
		return &Refusal{Reason: StaleBoot, Node: replica.Node, Expected: replica.Boot, Actual: node.Boot}
	}
	return nil
}

// refusePromotion returns why the command's primary cannot replace the current one, or nil.
func (c Reconfigure) refusePromotion(before *Shard) *Refusal {
	if c.Unclean {
		if len(c.InSync) > 1 {
			return &Refusal{Reason: NotInSync, Node: c.Primary}
		}
		return nil
	}
	own, ok := before.InSyncReplica(c.Primary)
	// The only in-sync replica may continue even if it has lost writes, because no other member has
	// more.
	if !ok || (own.Boot < c.Since && len(before.InSync) > 1) {
		return &Refusal{Reason: NotInSync, Node: c.Primary}
	}
	for _, replica := range c.InSync {
		if known, ok := before.InSyncReplica(replica.Node); replica.Node != c.Primary && (!ok || known != replica) {
			return &Refusal{Reason: NotInSync, Node: replica.Node}
		}
	}
	return nil
}

func (c Reconfigure) appendBody(dst []byte) []byte {
	dst = wire.AppendUvarint(appendShard(dst, c.Shard, c.Epoch), c.Revision)
	dst = wire.AppendUvarint(append(dst, c.Primary[:]...), c.Since)
	switch {
	case !c.Unclean:
		dst = append(dst, cleanChange)
	case !c.Unsynced:
		dst = append(dst, uncleanChange)
	default:
		dst = append(dst, unsyncedChange)
	}
	dst = wire.AppendUvarint(dst, uint64(len(c.InSync)))
	for _, replica := range c.InSync {
		dst = wire.AppendUvarint(append(dst, replica.Node[:]...), replica.Boot)
	}
	return dst
}

// replicationCommand decodes a Reconfigure. It returns nil for other kinds.
func (d *decoder) replicationCommand(kind CommandKind) Command {
	if kind != KindReconfigure {
		return nil
	}
	c := Reconfigure{Shard: d.shardID(), Epoch: d.Uvarint(), Revision: d.Uvarint(), Primary: d.NodeID(), Since: d.Uvarint()}
	how := d.Uint8()
	if how > unsyncedChange {
		d.Fail(wire.Malformed)
	}
	c.Unclean = how != cleanChange
	c.Unsynced = how == unsyncedChange
	for range d.Count(MaxInSync, len(NodeID{})+1) {
		c.InSync = append(c.InSync, InSyncReplica{Node: d.NodeID(), Boot: d.Uvarint()})
	}
	return c
}

// String returns the command on one line, for traces.
func (c Reconfigure) String() string {
	words := make([]string, len(c.InSync))
	for i, replica := range c.InSync {
		words[i] = fmt.Sprintf("%s/%d", shortNode(replica.Node), replica.Boot)
	}
	text := fmt.Sprintf("reconfigure shard %s at epoch %d, revision %d: primary %s, whole since boot %d, in sync %s",
		shortShard(c.Shard), c.Epoch, c.Revision,
		shortNode(c.Primary), c.Since, strings.Join(words, ","))
	if c.Unclean {
		text += ", unclean"
	}
	if c.Unsynced {
		text += ", unsynced"
	}
	return text
}
