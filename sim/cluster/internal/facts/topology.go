package facts

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// AllSlots is the range of all slots.
var AllSlots = slots.Range{Last: slots.Count - 1}

// Group identifies a raft group. There is one for each generation of a cluster.
type Group struct {
	Cluster    topology.ClusterID
	Generation uint64
}

// GroupOf returns the raft group that commits a configuration.
func GroupOf(state *topology.State) Group { return Group{state.Cluster, state.Generation} }

// SameGroup reports whether two configurations belong to the same raft group.
func SameGroup(a, b *topology.State) bool { return GroupOf(a) == GroupOf(b) }

// ListedBoot returns the boot with which a member is in the in-sync set, or 0.
func ListedBoot(shard *topology.Shard, id topology.NodeID) uint64 {
	listed, _ := shard.InSyncReplica(id)
	return listed.Boot
}

// Precedes reports whether a log that ends at p is shorter than one that ends at q.
func Precedes(p, q replication.Position) bool {
	return p.Epoch < q.Epoch || (p.Epoch == q.Epoch && p.Number < q.Number)
}

// DomainsOf returns the distinct failure domains of some nodes.
func DomainsOf(state *topology.State, ids []topology.NodeID) (domains []topology.Domain) {
	for _, id := range ids {
		if node, _ := state.Node(id); !slices.Contains(domains, node.Domain()) {
			domains = append(domains, node.Domain())
		}
	}
	return domains
}

// Namesakes returns the other members that announce a node's port, and its hostname or else its
// address.
func Namesakes(state *topology.State, id topology.NodeID) (ids []topology.NodeID) {
	node, _ := state.Node(id)
	for _, other := range state.Nodes() {
		sameHost := cmp.Or(other.Hostname, other.Host) == cmp.Or(node.Hostname, node.Host)
		if other.ID != id && other.ClientPort == node.ClientPort && sameHost {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

// SlotsNamed returns the slots in the arguments of a CLUSTER command, such as ADDSLOTSRANGE.
func SlotsNamed(words []string) (set slots.Set) {
	var numbers []slots.Slot
	for _, word := range words[2:] {
		if number, err := strconv.Atoi(word); err == nil && number >= 0 && number < slots.Count {
			numbers = append(numbers, slots.Slot(number))
		}
	}
	size := 1
	if strings.HasSuffix(strings.ToUpper(words[1]), "RANGE") {
		size = 2
	}
	for bounds := range slices.Chunk(numbers, size) {
		set.AddRange(slots.Range{First: bounds[0], Last: slices.Max(bounds)})
	}
	return set
}

// Promotes reports whether a shard has got another primary, or another boot of the same one.
func Promotes(was, is *topology.Shard) bool {
	return is.Primary != was.Primary || ListedBoot(is, is.Primary) != ListedBoot(was, was.Primary)
}

// Words converts the arguments of a command to strings.
func Words(args [][]byte) []string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = string(arg)
	}
	return words
}

// OwnsStably reports whether a node is the primary of a slot that is not migrating.
func OwnsStably(state *topology.State, node topology.NodeID, slot slots.Slot) bool {
	_, open := state.OpenSlotOf(slot)
	return state.IsPrimaryOf(slot, node) && !open && state.MigrationOf(slot) == nil
}
