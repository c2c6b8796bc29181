package layout

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// Ports of every simulated node. It listens on PrimaryPort only in standalone mode.
const (
	ClientPort  = 7000
	PrimaryPort = 7001
	BusPort     = 17000
)

const (
	// RestartDelay is how soon a node that has exited is restarted, as by a service manager.
	RestartDelay = time.Second
	// MaxNodes bounds the numbers of nodes. Each node knows of every other, so the time and the
	// memory of a run grow with the square of their count. The limit is the largest size that is
	// known to run: 1,000 nodes that grow by a tenth.
	MaxNodes = 1100
	// MaxHosts bounds the numbers of clients and of operators.
	MaxHosts = 1000
)

// Node is the place of one node. Its fields are as in cluster.NodeConfig and cluster.NodePlacement.
type Node struct {
	Number, Share, Follows int
	Empty                  bool
	Name, Machine          int
	Seeds                  []int
	SeedNames              bool
	// Host has the clocks and the disk latency of the node's host.
	Host sim.HostOptions
}

// Layout has the nodes of a run. Its slices are indexed by node.
type Layout struct {
	Planned []Node
	Hosts   []*sim.Host
	// IDs has the zero ID for a node that is not an initial member, until it has started.
	IDs []topology.NodeID
	// Addresses are the nodes' client ports.
	Addresses []transport.Address
	// InitialMembers are those of them that clients know from the start. It is not indexed by node.
	InitialMembers []transport.Address
	// Initial is the configuration that the nodes start with, or nil if all of them are empty.
	Initial *topology.State
	// InitialShards has the shard of each node in Initial, or the zero ID.
	InitialShards []topology.ShardID
	// oldAddresses are the addresses that nodes have left, oldest first.
	oldAddresses []oldAddress
}

// New returns a layout that has no hosts yet.
func New(nodes []Node) *Layout {
	return &Layout{Planned: nodes, IDs: make([]topology.NodeID, len(nodes)), InitialShards: make([]topology.ShardID, len(nodes))}
}

// AddHosts adds a host for each node to a world.
func (l *Layout) AddHosts(world *sim.World, program func(index int) sim.Program) {
	for i, node := range l.Planned {
		options := node.Host
		options.RestartDelay = RestartDelay
		options.Address = NodeAddress(node.Number)
		l.Hosts = append(l.Hosts, world.AddHost(NodeName(node.Number), program(i), options))
		l.Addresses = append(l.Addresses, l.Announced(i, ClientPort))
		if !node.Empty {
			l.InitialMembers = append(l.InitialMembers, l.Addresses[i])
		}
	}
}

// Numbered returns the index of the node with a number, or -1.
func (l *Layout) Numbered(number int) int {
	return slices.IndexFunc(l.Planned, func(node Node) bool { return node.Number == number })
}

// NodeName returns the name of a node's host.
func NodeName(number int) string { return "node-" + strconv.Itoa(number) }

// CutNumber splits a host name such as "node-3" into its kind and number. The kind is empty if the
// name has another form.
func CutNumber(name string) (kind string, number int) {
	kind, digits, _ := strings.Cut(name, "-")
	number, err := strconv.Atoi(digits)
	if err != nil || strconv.Itoa(number) != digits {
		return "", 0
	}
	return kind, number
}
