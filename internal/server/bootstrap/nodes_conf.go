package bootstrap

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/respclient"
)

// Layout is what the nodes.conf of Redis or Valkey says about a cluster.
//
// Each owner of slots derives the same first configuration from its own file, so they need no
// protocol to agree on one. It has only those owners. The cluster ID is a hash of their IDs and
// slots, so nodes whose files disagree on those are in different clusters and ignore each other.
// Addresses, epochs, health and the nodes without slots stay out, because they differ between the
// files of a sound cluster. The owners add those nodes later; see membership.Listed.
//
// Any client can read those IDs and slots, and a host that knows the cluster ID can pose as a
// member. So the hash also takes a salt that only the nodes and their operators know.
//
// Nodes of different releases must derive the same bytes. A change of State therefore needs a new
// layoutVersion.
type Layout struct {
	// State is the first configuration. A node without slots has a stand-in for it, which also has
	// that node, and is older than any configuration of the cluster.
	State *topology.State
	Self  wire.NodeID
	// Fingerprint is a hash of all nodes with their roles and slots. 0.6.0 used it as the cluster ID.
	Fingerprint wire.ClusterID
	// Slotless are the nodes without slots.
	Slotless []membership.Listed
	// Peers are the addresses that the file has for the other nodes.
	Peers map[wire.NodeID]Peer
	// Witnesses are the replicas whose files must agree before this node serves. Only a primary that
	// has all assigned slots has any, because no other primary can show that it has missed a
	// failover. They exclude the replicas that it has flagged as failed.
	Witnesses []wire.NodeID
}

// Peer is where a node was when Redis stopped.
type Peer struct {
	// Hosts are its IP address and its host name, as far as the file has them.
	Hosts   []string
	BusPort uint16
}

// The hashes begin with these versions.
const (
	layoutVersion      = "nodes.conf 2\n"
	fingerprintVersion = "nodes.conf 1\n"
)

// ErrNoSlots reports the file of a node whose cluster was never created.
var ErrNoSlots = errors.New("no node has slots")

// ParseLayout parses a nodes.conf. The salt, which may be empty, goes into the cluster ID. An error
// says what the operator can do.
func ParseLayout(text, salt string) (*Layout, error) {
	nodes, err := parseNodes(text)
	if err != nil {
		return nil, fmt.Errorf("%w. Repair the file, so that Redis would start with it", err)
	}
	if !slices.ContainsFunc(nodes, hasSlots) {
		return nil, ErrNoSlots
	}
	layout := &Layout{Peers: map[wire.NodeID]Peer{}}
	for _, n := range nodes {
		if len(n.OpenSlots) > 0 {
			return nil, fmt.Errorf("slot %s is being migrated, so its keys are on two nodes. "+
				"Start Redis on all nodes again, and finish the migration with its redis-cli --cluster fix", n.OpenSlots[0])
		}
		if n.Has("myself") {
			if !layout.Self.IsZero() {
				return nil, errors.New("two lines have the flag myself. Repair the file, so that Redis would start with it")
			}
			layout.Self = n.id
			continue
		}
		hosts := slices.DeleteFunc([]string{n.Host, n.Hostname}, func(host string) bool { return host == "" })
		layout.Peers[n.id] = Peer{Hosts: slices.Compact(hosts), BusPort: n.busPort()}
	}
	if layout.Self.IsZero() {
		return nil, errors.New("no line has the flag myself. Repair the file, so that Redis would start with it")
	}
	if err = layout.derive(nodes, salt); err != nil {
		return nil, fmt.Errorf("%w. Repair the file, so that Redis would start with it", err)
	}
	layout.Witnesses = layout.witnesses(nodes)
	return layout, nil
}

func (l *Layout) witnesses(nodes []fileNode) (ids []wire.NodeID) {
	if !l.IsSolePrimary() {
		return nil
	}
	for i, n := range nodes {
		hasFailed := n.Has("fail") || n.Has("fail?")
		if nodes[primaryOf(nodes, i)].id == l.Self && n.id != l.Self && !hasFailed {
			ids = append(ids, n.id)
		}
	}
	return ids
}

// IsSolePrimary reports whether the file gives all assigned slots to its own node.
func (l *Layout) IsSolePrimary() bool {
	owned := l.Slots()
	return !l.IsReplica() && owned.Len() == l.State.AssignedSlots()
}

// IsReplica reports whether the file makes its own node a replica.
func (l *Layout) IsReplica() bool {
	shard, _ := l.State.ShardOf(l.Self)
	return shard.Primary != l.Self
}

// Slots returns the slots of the shard of the file's own node.
func (l *Layout) Slots() slots.Set {
	shard, _ := l.State.ShardOf(l.Self)
	return l.State.SlotsOf(shard.ID)
}

// fileNode is a line of the file.
type fileNode struct {
	*respclient.Node
	id wire.NodeID
}

func hasSlots(n fileNode) bool { return !n.Slots.Empty() }

// busPort returns the node's cluster port, or 0 if it is unknown. Redis 3 does not write it, because
// it is always the port plus 10000.
func (n fileNode) busPort() uint16 {
	const offset = 10000
	port, _ := strconv.ParseUint(n.Port, 10, 16) // 0 if malformed
	if n.BusPort != 0 || port == 0 || port+offset > math.MaxUint16 {
		return n.BusPort
	}
	return uint16(port + offset)
}

// parseNodes returns the members, sorted by ID. It leaves out the entries that Redis does not
// gossip, because only some files have them.
func parseNodes(text string) (nodes []fileNode, err error) {
	for line := range strings.Lines(strings.TrimRight(text, "\x00")) { // Redis may pad the file
		isWhole := strings.HasSuffix(line, "\n")
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "vars ") {
			continue
		}
		if !isWhole { // the rest may have had more slots and nodes
			return nil, errors.New("the file ends within the line of a node")
		}
		parsed, err := respclient.ParseNodes(line)
		if err != nil {
			return nil, err
		}
		n := fileNode{Node: parsed[0]}
		if n.id, err = wire.ParseNodeID(n.ID); err != nil {
			return nil, err
		}
		isLeftOver := n.Has("handshake") || n.Has("noaddr")
		if !isLeftOver || hasSlots(n) || n.Has("myself") {
			nodes = append(nodes, n)
		}
		if len(nodes) > topology.MaxNodes {
			return nil, fmt.Errorf("there are more than %d nodes", topology.MaxNodes)
		}
	}
	slices.SortFunc(nodes, func(a, b fileNode) int { return a.id.Compare(b.id) })
	return nodes, nil
}

// primaryOf returns the index of a node's primary. That is its own if it has slots, or if its
// primary is unknown.
func primaryOf(nodes []fileNode, i int) int {
	at := i
	for range nodes { // after a failover, a replica may still name the former primary
		if hasSlots(nodes[at]) || nodes[at].Primary == "" {
			return at
		}
		next, found := slices.BinarySearchFunc(nodes, nodes[at].Primary, func(n fileNode, id string) int { return cmp.Compare(n.ID, id) })
		if !found {
			break
		}
		at = next
	}
	return i
}

// derive sets State, Fingerprint and Slotless.
func (l *Layout) derive(nodes []fileNode, salt string) error {
	var specs []topology.ShardSpec
	var owners []wire.NodeID
	cluster, fingerprint := sha256.New(), sha256.New()
	fmt.Fprint(cluster, layoutVersion)
	fmt.Fprint(cluster, salt)
	fmt.Fprint(fingerprint, fingerprintVersion)
	ownPrimary := l.Self
	for i, n := range nodes {
		primary := nodes[primaryOf(nodes, i)]
		fmt.Fprintln(fingerprint, n.ID, primary.ID, n.Slots.String())
		switch {
		case i > 0 && n.id == nodes[i-1].id:
			return fmt.Errorf("two lines have the node %s", n.ID)
		case hasSlots(n):
			fmt.Fprintln(cluster, n.ID, n.Slots.String())
			specs, owners = append(specs, shardOfOne(n.id, len(specs), n.Slots)), append(owners, n.id)
		default:
			l.Slotless = append(l.Slotless, membership.Listed{Node: n.id, Primary: primary.id})
		}
		if n.id == l.Self {
			ownPrimary = primary.id
		}
	}
	l.Fingerprint = wire.ClusterID(fingerprint.Sum(nil))
	if len(nodes) == 1 {
		specs[0].Nodes[0].Host = "" // no peer will report it
	}
	for _, id := range slices.Compact([]wire.NodeID{ownPrimary, l.Self}) {
		if !slices.Contains(owners, id) {
			specs = append(specs, shardOfOne(id, len(specs), slots.Set{}))
		}
	}
	primaries := make([]int, len(specs))
	indexOf := func(id wire.NodeID) int {
		return slices.IndexFunc(specs, func(spec topology.ShardSpec) bool { return spec.Nodes[0].ID == id })
	}
	for i := range primaries {
		primaries[i] = i
	}
	primaries[indexOf(l.Self)] = indexOf(ownPrimary)
	state, err := topology.Build(wire.ClusterID(cluster.Sum(nil)), specs...)
	if err != nil {
		return err
	}
	if state, err = addReplicas(state.WithFormat(topology.Format8), specs, primaries); err != nil {
		return err
	}
	// Only the owners are sure to start. The leader soon makes a better choice.
	state, result := state.Apply(topology.SetVoters{Voters: owners[:topology.VoterCount(len(owners))]})
	if len(specs) > len(owners) {
		state.Version = StandInVersion
	}
	l.State = state
	return result.Err
}

// StandInVersion is the version of the configuration with which a node without slots waits for the
// owners to add it.
const StandInVersion = 1

// shardOfOne returns the i'th shard of the first configuration.
func shardOfOne(id wire.NodeID, i int, owned slots.Set) topology.ShardSpec {
	node := membership.Listed{Node: id}.Describe()
	return topology.ShardSpec{ID: node.Shard, Epoch: uint64(i + 1), Nodes: []topology.Node{node}, Slots: owned}
}
