package rediscli

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// joinTimeout is how long --cluster waits for a node to see a change that has been accepted.
const joinTimeout = time.Minute

func (m *clusterManager) create(operands []string) error {
	var nodes []*managedNode
	for _, operand := range operands {
		n, err := m.describeEmpty(operand)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(nodes, func(other *managedNode) bool { return other.ID == n.ID }) {
			return clusterFinding(fmt.Sprintf("Node %s is given twice.", n.address))
		}
		nodes = append(nodes, n)
	}
	primaries := len(nodes) / (int(m.flags.Replicas) + 1)
	if primaries == 0 {
		return clusterFinding(fmt.Sprintf("A primary with %d replicas needs more than %d nodes.", m.flags.Replicas, len(nodes)))
	}
	m.printf(">>> Performing hash slots allocation on %d nodes...", len(nodes))
	nodes = planCluster(nodes, primaries)
	for _, n := range nodes {
		m.printNode(n, 0)
	}
	if !m.confirm("Can I set the above configuration?") {
		return errors.New("nothing was changed: type yes, or add --cluster-yes")
	}
	m.printf(">>> Sending CLUSTER MEET messages to join the cluster")
	for _, n := range nodes {
		if err := m.place(n, nodes[0]); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if err := m.awaitServing(n, len(nodes)); err != nil {
			return err
		}
	}
	nodes, _, err := m.survey(nodes[0].address)
	if err != nil {
		return err
	}
	return m.checkNodes(nodes)
}

// describeEmpty is describe for a node that must be new.
func (m *clusterManager) describeEmpty(operand string) (*managedNode, error) {
	address, err := parseEntry(operand)
	if err != nil {
		return nil, err
	}
	replies, err := m.Pipeline(address, []string{"INFO", "cluster"}, []string{"DBSIZE"})
	if err != nil {
		return nil, err
	}
	if respclient.InfoField(string(replies[0].Str), "cluster_enabled") != "1" {
		return nil, clusterFinding(fmt.Sprintf("Node %s is not configured as a cluster node.", address))
	}
	n, err := m.describe(address)
	if err == nil && (len(n.view) > 1 || !n.Slots.Empty() || replies[1].Int > 0) {
		return nil, clusterFinding(fmt.Sprintf("Node %s is not empty. It has keys or slots, or knows other nodes.", address))
	}
	return n, err
}

func (n *managedNode) host() string {
	host, _, _ := net.SplitHostPort(n.address)
	return host
}

// planCluster gives each node slots or a primary, and returns the primaries first. It spreads the
// primaries over the hosts, and keeps a replica off the host of its primary if it can.
func planCluster(nodes []*managedNode, primaries int) []*managedNode {
	rank, onHost := map[*managedNode]int{}, map[string]int{}
	for _, n := range nodes {
		rank[n] = onHost[n.host()]
		onHost[n.host()]++
	}
	slices.SortStableFunc(nodes, func(a, b *managedNode) int { return cmp.Compare(rank[a], rank[b]) })
	border := func(i int) slots.Slot { return slots.Slot((2*i*slots.Count + primaries) / (2 * primaries)) } // rounded, as in redis-cli
	for i, n := range nodes[:primaries] {
		n.Slots.AddRange(slots.Range{First: border(i), Last: border(i+1) - 1})
	}
	for replicas := range slices.Chunk(nodes[primaries:], primaries) {
		shift := leastCrowdedShift(nodes[:primaries], replicas, nodes[primaries:])
		for i, replica := range replicas {
			replica.Primary = nodes[(i+shift)%primaries].ID
		}
	}
	return nodes
}

// leastCrowdedShift returns the number to add to a replica's index to get that of its primary, so
// that the fewest share a host with a member of their shard. placed includes the earlier replicas.
func leastCrowdedShift(primaries, replicas, placed []*managedNode) (best int) {
	type seat struct{ shard, host string }
	taken := map[seat]bool{}
	for _, n := range slices.Concat(primaries, placed) {
		taken[seat{cmp.Or(n.Primary, n.ID), n.host()}] = true
	}
	fewest := len(replicas) + 1
	for shift := range primaries {
		crowded := 0
		for i, replica := range replicas {
			if taken[seat{primaries[(i+shift)%len(primaries)].ID, replica.host()}] {
				crowded++
			}
		}
		if crowded < fewest {
			best, fewest = shift, crowded
		}
	}
	return best
}

func (m *clusterManager) confirm(question string) bool {
	if m.flags.Yes || os.Getenv("REDISCLI_CLUSTER_YES") == "1" {
		return true
	}
	fmt.Fprint(m.stdout, question, " (type 'yes' to accept): ")
	answer, _ := bufio.NewReader(m.stdin).ReadString('\n') // the end of the input declines
	return strings.TrimSpace(answer) == "yes"
}

// place gives a new node the slots or the primary that n names, in the cluster of member.
func (m *clusterManager) place(n, member *managedNode) error {
	if !n.Slots.Empty() {
		first, last, _ := strings.Cut(n.Slots.String(), "-")
		if _, err := m.Call(n.address, "CLUSTER", "ADDSLOTSRANGE", first, cmp.Or(last, first)); err != nil {
			return err
		}
	}
	if n == member {
		return nil
	}
	if err := m.meet(n, member); err != nil {
		return err
	}
	if n.isPrimary() {
		return nil
	}
	_, err := m.Call(n.address, "CLUSTER", "REPLICATE", n.Primary)
	return err
}

// meet makes a node join, and waits until it knows its primary, or else the member.
func (m *clusterManager) meet(n, member *managedNode) error {
	var at *net.TCPAddr // CLUSTER MEET takes no host name
	if err := m.Use(member.address, func(node *respclient.Client) error {
		at = node.Conn.RemoteAddr().(*net.TCPAddr)
		return nil
	}); err != nil {
		return err
	}
	port, busPort := strconv.Itoa(at.Port), strconv.Itoa(int(member.BusPort))
	if _, err := m.Call(n.address, "CLUSTER", "MEET", at.IP.String(), port, busPort); err != nil {
		return err
	}
	wanted := cmp.Or(n.Primary, member.ID)
	return await(n.address+" has not joined", func() (bool, error) {
		now, err := m.describe(n.address)
		return err == nil && slices.ContainsFunc(now.view, func(peer *respclient.Node) bool { return peer.ID == wanted }), err
	})
}

// awaitServing waits until a node of a new cluster knows all others and serves.
func (m *clusterManager) awaitServing(n *managedNode, nodes int) error {
	return await(n.address+" does not serve", func() (bool, error) {
		replies, err := m.Pipeline(n.address, []string{"CLUSTER", "INFO"}, []string{"INFO", "server"})
		if err != nil {
			return false, err
		}
		field := func(reply int, name string) string { return respclient.InfoField(string(replies[reply].Str), name) }
		knowsAll := field(0, "cluster_known_nodes") == strconv.Itoa(nodes)
		return knowsAll && field(0, "cluster_state") == "ok" && field(1, "ember_ready") != "0", nil
	})
}

// await polls a condition for up to joinTimeout. failure describes its opposite.
func await(failure string, holds func() (bool, error)) error {
	for end := time.Now().Add(joinTimeout); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		if ok, err := holds(); ok || err != nil {
			return err
		}
	}
	return fmt.Errorf("%s after %v: embernode status says why", failure, joinTimeout)
}

func (m *clusterManager) addNode(operands []string) error {
	m.printf(">>> Adding node %s to cluster %s", operands[0], operands[1])
	nodes, _, err := m.survey(operands[1])
	if err == nil {
		err = m.checkNodes(nodes)
	}
	if err != nil {
		return err
	}
	n, err := m.describeEmpty(operands[0])
	if err != nil {
		return err
	}
	switch id := strings.ToLower(m.flags.PrimaryID); {
	case !m.flags.AsReplica && id != "":
		return errors.New("--cluster-master-id needs --cluster-slave")
	case !m.flags.AsReplica:
		if err := m.copyLibraries(nodes[0], n); err != nil {
			return err
		}
	case id == "":
		n.Primary = primaryWithFewestReplicas(nodes).ID
	case slices.ContainsFunc(nodes, func(other *managedNode) bool { return other.ID == id && other.isPrimary() }):
		n.Primary = id
	default:
		return clusterFinding("No such master ID " + id)
	}
	m.printf(">>> Send CLUSTER MEET to node %s to make it join the cluster.", n.address)
	if err := m.place(n, nodes[0]); err != nil {
		return err
	}
	m.printf("[OK] New node added correctly.")
	return nil
}

// copyLibraries gives a new primary the function libraries of a member.
func (m *clusterManager) copyLibraries(from, to *managedNode) error {
	replies, err := m.Pipeline(from.address, []string{"FUNCTION", "LIST"}, []string{"FUNCTION", "DUMP"})
	if err == nil && len(replies[0].Array) > 0 {
		_, err = m.Call(to.address, "FUNCTION", "RESTORE", string(replies[1].Str))
	}
	return err
}

// primaryWithFewestReplicas considers the primaries with slots. It returns nil if there is none.
func primaryWithFewestReplicas(nodes []*managedNode) (best *managedNode) {
	for _, n := range nodes {
		if !n.Slots.Empty() && (best == nil || countReplicas(nodes, n) < countReplicas(nodes, best)) {
			best = n
		}
	}
	return best
}

func (m *clusterManager) deleteNode(operands []string) error {
	id := strings.ToLower(operands[1])
	m.printf(">>> Removing node %s from cluster %s", id, operands[0])
	nodes, _, err := m.survey(operands[0])
	if err != nil {
		return err
	}
	view := nodes[0].view
	listed := slices.IndexFunc(view, func(n *respclient.Node) bool { return n.ID == id })
	switch {
	case listed < 0:
		return clusterFinding("No such node ID " + id)
	case !view[listed].Slots.Empty():
		return clusterFinding(fmt.Sprintf("Node %s is not empty! Move its slots away with embernode drain, and try again.",
			view[listed].Address(nodes[0].address)))
	}
	isLeaving := func(n *managedNode) bool { return n.ID == id }
	others := slices.DeleteFunc(slices.Clone(nodes), isLeaving)
	if len(others) == 0 {
		return errors.New("no other node answers")
	}
	if err := m.moveReplicas(others, id); err != nil {
		return err
	}
	m.printf(">>> Sending CLUSTER FORGET messages to the cluster...")
	for _, n := range others {
		if _, err := m.Call(n.address, "CLUSTER", "FORGET", id); err != nil {
			return err
		}
	}
	if at := slices.IndexFunc(nodes, isLeaving); at >= 0 {
		m.printf(">>> Sending CLUSTER RESET SOFT to the deleted node.")
		_, err = m.Call(nodes[at].address, "CLUSTER", "RESET", "SOFT")
	}
	return err
}

// moveReplicas gives the replicas of a primary that is leaving to other primaries.
func (m *clusterManager) moveReplicas(nodes []*managedNode, leaving string) error {
	for _, n := range nodes {
		if n.Primary != leaving {
			continue
		}
		primary := primaryWithFewestReplicas(nodes)
		if primary == nil {
			return nil // they become primaries without slots
		}
		m.printf(">>> %s as replica of %s", n.address, primary.address)
		if _, err := m.Call(n.address, "CLUSTER", "REPLICATE", primary.ID); err != nil {
			return err
		}
		n.Primary = primary.ID
	}
	return nil
}
