package rediscli

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/client"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// This file has the subcommands of `embernode cli --cluster` that only read, and
// cluster_change.go has the others. They print the lines of redis-cli that scripts look for.

// clusterFlags are the flags of --cluster.
type clusterFlags struct {
	Subcommand    string `name:"cluster" placeholder:"SUBCOMMAND" help:"Manage a cluster. 'help' lists the subcommands."`
	Yes           bool   `name:"cluster-yes" help:"With create, do not ask."`
	Replicas      uint16 `name:"cluster-replicas" placeholder:"COUNT" help:"With create, the number of replicas of each primary."`
	AsReplica     bool   `name:"cluster-slave" aliases:"cluster-replica" help:"With add-node, add a replica."`
	PrimaryID     string `name:"cluster-master-id" aliases:"cluster-primary-id" placeholder:"ID" help:"The primary of that replica."`
	OnlyPrimaries bool   `name:"cluster-only-masters" aliases:"cluster-only-primaries" help:"With call, leave out the replicas."`
	OnlyReplicas  bool   `name:"cluster-only-replicas" help:"With call, leave out the primaries."`
	// SearchOwners changes nothing, because the nodes share one configuration, which gives a slot
	// one owner.
	SearchOwners bool `name:"cluster-search-multiple-owners" hidden:""`
}

// clusterSubcommand is a subcommand of redis-cli --cluster.
type clusterSubcommand struct {
	name, usage string
	// least and most bound the number of operands. most is 0 if there is no bound.
	least, most int
	run         func(m *clusterManager, operands []string) error
	// instead says what to use if run is nil.
	instead string
}

var clusterSubcommands = []clusterSubcommand{
	{name: "create", usage: "HOST:PORT... [--cluster-replicas COUNT] [--cluster-yes]", least: 1, run: (*clusterManager).create},
	{name: "check", usage: "HOST:PORT", least: 1, most: 2, run: (*clusterManager).check},
	{name: "info", usage: "HOST:PORT", least: 1, most: 2, run: (*clusterManager).info},
	{
		name: "call", usage: "HOST:PORT COMMAND... [--cluster-only-masters|--cluster-only-replicas]",
		least: 2, run: (*clusterManager).callAll,
	},
	{
		name: "add-node", usage: "NEW:PORT HOST:PORT [--cluster-slave [--cluster-master-id ID]]",
		least: 2, most: 2, run: (*clusterManager).addNode,
	},
	{name: "del-node", usage: "HOST:PORT ID", least: 2, most: 2, run: (*clusterManager).deleteNode},
	{name: "rebalance", instead: "use embernode rebalance"},
	{name: "reshard", instead: "use embernode rebalance --weight, embernode drain, or CLUSTER MIGRATESLOTS for certain slots"},
	{name: "fix", instead: "embernode status names each problem and its remedy. The redis-cli of Redis can also fix an Ember cluster"},
	{name: "backup", instead: "use embernode backup-cluster"},
	{name: "import", instead: "fetch a dump with --rdb, and load it with embernode restore-cluster"},
	{name: "set-timeout", instead: "use --cluster call HOST:PORT config set cluster-node-timeout MILLISECONDS"},
}

// findClusterSubcommand returns an error unless the subcommand can run.
func findClusterSubcommand(name string) (*clusterSubcommand, error) {
	at := slices.IndexFunc(clusterSubcommands, func(c clusterSubcommand) bool { return c.name == name })
	switch {
	case at < 0:
		return nil, fmt.Errorf("there is no --cluster %q: --cluster help lists the subcommands", name)
	case clusterSubcommands[at].run == nil:
		return nil, fmt.Errorf("--cluster %s is not supported: %s", name, clusterSubcommands[at].instead)
	}
	return &clusterSubcommands[at], nil
}

func printClusterHelp(out io.Writer) {
	for _, c := range clusterSubcommands {
		if c.run != nil {
			fmt.Fprintf(out, "%-12s %s\n", c.name, c.usage)
		} else {
			fmt.Fprintf(out, "%-12s Not supported: %s.\n", c.name, c.instead)
		}
	}
}

// clusterManager is a run of --cluster.
type clusterManager struct {
	*remote.Connections
	flags          *clusterFlags
	stdin          io.Reader
	stdout, stderr io.Writer
}

// clusterFinding is a failure that redis-cli prints on standard output.
type clusterFinding string

func (f clusterFinding) Error() string { return string(f) }

// runCluster runs --cluster and returns the exit status.
func (c *Command) runCluster(operands []string, stdin io.Reader, stdout, stderr io.Writer) int {
	m := &clusterManager{flags: &c.Cluster, stdin: stdin, stdout: stdout, stderr: stderr}
	subcommand, err := findClusterSubcommand(c.Cluster.Subcommand)
	if err == nil && (len(operands) < subcommand.least || (subcommand.most > 0 && len(operands) > subcommand.most)) {
		err = fmt.Errorf("usage: --cluster %s %s", subcommand.name, subcommand.usage)
	}
	hasOtherMode := c.Scan || c.Pipe || c.BigKeys || c.Latency || c.RDB != "" || c.Eval != ""
	if err == nil && (hasOtherMode || (c.FromStdin && subcommand.name != "call")) {
		err = errors.New("--cluster does not go with --scan, --pipe, --bigkeys, --latency, --rdb or --eval, and only call takes -x")
	}
	if err == nil {
		_, err = c.Complete(stdin, stderr)
	}
	if err == nil && c.FromStdin {
		var last []byte
		last, err = io.ReadAll(stdin)
		operands = append(operands, string(last))
	}
	if err == nil {
		m.Connections = remote.NewConnections(&remote.Dialer{Flags: c.Flags})
		defer m.Close()
		err = subcommand.run(m, operands)
	}
	switch {
	case err == nil:
		return 0
	case errors.As(err, new(clusterFinding)):
		fmt.Fprintln(stdout, "[ERR]", err)
	default:
		fmt.Fprintln(stderr, err)
	}
	return 1
}

func (m *clusterManager) printf(format string, args ...any) {
	fmt.Fprintf(m.stdout, format+"\n", args...)
}

// parseEntry reads HOST:PORT, or HOST and PORT. As in CLUSTER NODES, a cluster port may follow, and
// an IPv6 address needs no brackets.
func parseEntry(words ...string) (string, error) {
	text, _, _ := strings.Cut(strings.Join(words, ":"), "@")
	host, port, _ := strings.CutLast(text, ":")
	if host == "" || port == "" {
		return "", fmt.Errorf("%q is not HOST:PORT", text)
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), port), nil
}

// managedNode is a node as it describes itself.
type managedNode struct {
	*respclient.Node
	address string
	// view is its reply to CLUSTER NODES.
	view []*respclient.Node
}

func (n *managedNode) isPrimary() bool { return n.Primary == "" }

// describe asks a node about itself.
func (m *clusterManager) describe(address string) (*managedNode, error) {
	reply, err := m.Call(address, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	view, err := respclient.ParseNodes(string(reply.Str))
	at := slices.IndexFunc(view, func(n *respclient.Node) bool { return n.Has("myself") })
	if err != nil || at < 0 {
		return nil, errors.Join(fmt.Errorf("%s does not list itself in CLUSTER NODES", address), err)
	}
	return &managedNode{Node: view[at], address: address, view: view}, nil
}

// survey returns the nodes of a cluster that answer, starting with the given one. It reports the
// others on standard error, and counts them.
func (m *clusterManager) survey(entry ...string) (nodes []*managedNode, silent int, err error) {
	address, err := parseEntry(entry...)
	if err != nil {
		return nil, 0, err
	}
	first, err := m.describe(address)
	if err != nil {
		return nil, 0, err
	}
	nodes = append(nodes, first)
	for _, peer := range first.view {
		if peer.Has("myself") {
			continue
		}
		node, err := (*managedNode)(nil), fmt.Errorf("node %s has failed", peer.ID)
		if !peer.Has("fail") {
			node, err = m.describe(peer.Address(address))
		}
		if err == nil && node.ID != peer.ID {
			err = fmt.Errorf("another node has the address of node %s", peer.ID)
		}
		if err != nil {
			fmt.Fprintln(m.stderr, err)
			silent++
			continue
		}
		nodes = append(nodes, node)
	}
	return nodes, silent, nil
}

func countReplicas(nodes []*managedNode, primary *managedNode) (count int) {
	for _, n := range nodes {
		if n.Primary == primary.ID {
			count++
		}
	}
	return count
}

func (m *clusterManager) info(operands []string) error {
	nodes, _, err := m.survey(operands...)
	if err != nil {
		return err
	}
	return m.printKeys(nodes)
}

func (m *clusterManager) printKeys(nodes []*managedNode) error {
	keys, primaries := int64(0), 0
	for _, n := range nodes {
		if !n.isPrimary() {
			continue
		}
		size, err := m.Call(n.address, "DBSIZE")
		if err != nil {
			return err
		}
		keys, primaries = keys+size.Int, primaries+1
		m.printf("%s (%.8s...) -> %d keys | %d slots | %d slaves.", n.address, n.ID, size.Int, n.Slots.Len(), countReplicas(nodes, n))
	}
	m.printf("[OK] %d keys in %d masters.\n%.2f keys per slot on average.", keys, primaries, float64(keys)/slots.Count)
	return nil
}

func (m *clusterManager) check(operands []string) error {
	nodes, _, err := m.survey(operands...)
	if err == nil {
		err = m.printKeys(nodes)
	}
	if err != nil {
		return err
	}
	return m.checkNodes(nodes)
}

// checkNodes prints the nodes, and fails unless they agree, have no open slot, and have all slots.
func (m *clusterManager) checkNodes(nodes []*managedNode) error {
	m.printf(">>> Performing Cluster Check (using node %s)", nodes[0].address)
	var covered slots.Set
	var open []string
	for _, n := range nodes {
		m.printNode(n, countReplicas(nodes, n))
		covered = covered.Union(n.Slots)
		open = append(open, n.OpenSlots...)
	}
	if slices.ContainsFunc(nodes, func(n *managedNode) bool { return slotMap(n) != slotMap(nodes[0]) }) {
		return clusterFinding("Nodes don't agree about configuration!")
	}
	m.printf("[OK] All nodes agree about slots configuration.\n>>> Check for open slots...")
	if len(open) > 0 {
		return clusterFinding("The following slots are open: " + strings.Join(open, " "))
	}
	m.printf(">>> Check slots coverage...")
	if covered.Len() < slots.Count {
		return clusterFinding("Not all 16384 slots are covered by nodes.")
	}
	m.printf("[OK] All 16384 slots covered.")
	return nil
}

func (m *clusterManager) printNode(n *managedNode, replicas int) {
	if !n.isPrimary() {
		m.printf("S: %s %s\n   slots: (0 slots) slave\n   replicates %s", n.ID, n.address, n.Primary)
		return
	}
	ranges := ""
	if !n.Slots.Empty() {
		ranges = "[" + strings.ReplaceAll(n.Slots.String(), " ", "],[") + "]"
	}
	m.printf("M: %s %s\n   slots:%s (%d slots) master", n.ID, n.address, ranges, n.Slots.Len())
	if replicas > 0 {
		m.printf("   %d additional replica(s)", replicas)
	}
}

// slotMap returns a text that is equal for nodes that agree on the owners of the slots.
func slotMap(n *managedNode) string {
	var owners []string
	for _, peer := range n.view {
		if !peer.Slots.Empty() {
			owners = append(owners, peer.ID+" "+peer.Slots.String())
		}
	}
	slices.Sort(owners)
	return strings.Join(owners, "\n")
}

// callAll sends a command to every node. It fails if it has missed one, because the command may be
// one that all nodes need, such as ACL SETUSER.
func (m *clusterManager) callAll(operands []string) error {
	nodes, missed, err := m.survey(operands[0])
	if err != nil {
		return err
	}
	command := operands[1:]
	m.printf(">>> Calling %s", strings.Join(command, " "))
	for _, n := range nodes {
		if (m.flags.OnlyPrimaries && !n.isPrimary()) || (m.flags.OnlyReplicas && n.isPrimary()) {
			continue
		}
		err := m.Use(n.address, func(node *respclient.Client) error {
			if err := node.Send(respclient.AppendCommand(nil, command...)); err != nil {
				return err
			}
			_ = node.Conn.SetDeadline(time.Time{}) // the command may take long, and Next reports a closed connection
			reply, err := node.Next()
			if err == nil {
				m.printf("%s: %s", n.address, client.AppendRaw(nil, &reply))
			}
			return err
		})
		if err != nil {
			m.printf("%s: Failed!", n.address)
			fmt.Fprintln(m.stderr, err)
			missed++
		}
	}
	if missed > 0 {
		return fmt.Errorf("%d of the nodes have not answered", missed)
	}
	return nil
}
