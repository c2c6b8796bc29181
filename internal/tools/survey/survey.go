package survey

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// Answer is what one node says about itself and the cluster.
type Answer struct {
	// Address is where the node was asked.
	Address string
	// Err is set if it did not answer.
	Err error
	// Info holds INFO and CLUSTER INFO, and nodes CLUSTER NODES.
	Info, Nodes string
	// Zones are the zones of all members, by ID.
	Zones map[string]string
	// Exports are its running atomic migrations.
	Exports []Export
	// Marker is the value of the marker of an unfinished restore, or "".
	Marker string
	// Service is the result of readService in standalone mode.
	Service map[string]string
}

// Export is a running atomic migration, as its source reports it.
type Export struct{ Slots, Target, State, Message string }

// Field returns a field of INFO or CLUSTER INFO, or "" if it is missing.
func (a *Answer) Field(name string) string { return respclient.InfoField(a.Info, name) }

// Number returns a numeric field, or 0 if it is missing.
func (a *Answer) Number(name string) int64 {
	number, _ := strconv.ParseInt(a.Field(name), 10, 64)
	return number
}

// Part returns a number in a field of the form a=1,b=2, or 0 if it is missing.
func Part(field, name string) int64 {
	_, rest, _ := strings.Cut(","+field, ","+name+"=")
	text, _, _ := strings.Cut(rest, ",")
	number, _ := strconv.ParseInt(text, 10, 64)
	return number
}

// Ask asks one node, and gives up after the timeout.
func Ask(r *remote.Dialer, address string, timeout time.Duration) *Answer {
	if host, _, _ := net.SplitHostPort(address); host == topology.UnknownHost {
		return &Answer{Address: address, Err: errors.New("the cluster has not recorded its address yet")}
	}
	done := make(chan *Answer, 1)
	go func() {
		a := &Answer{Address: address}
		client, err := r.Connect(address)
		if err == nil {
			client.Timeout = timeout
			err = a.read(client)
			client.Close()
		}
		a.Err = err
		done <- a
	}()
	select {
	case a := <-done:
		return a
	case <-time.After(timeout):
		return &Answer{Address: address, Err: fmt.Errorf("%s does not answer within %v", address, timeout)}
	}
}

func (a *Answer) read(client *respclient.Client) error {
	var texts [3]string
	for i, request := range [][]string{{"INFO"}, {"CLUSTER", "INFO"}, {"CLUSTER", "NODES"}} {
		var err error
		if texts[i], err = client.Do(request...); err != nil {
			return fmt.Errorf("%s fails on %s: %w", strings.Join(request, " "), a.Address, remote.WithoutAddress(err))
		}
	}
	a.Info, a.Nodes = texts[0]+"\r\n"+texts[1], texts[2]
	// The rest is optional, because a node refuses it while it loads, or in standalone mode.
	shards, _ := client.Call("CLUSTER", "SHARDS")
	a.Zones = zonesOf(&shards)
	jobs, _ := client.Call("CLUSTER", "GETSLOTMIGRATIONS")
	for i := range jobs.Array {
		if job := &jobs.Array[i]; remote.FieldOf(job, "operation") == "EXPORT" && !remote.HasEnded(remote.FieldOf(job, "state")) {
			a.Exports = append(a.Exports, Export{
				Slots: remote.FieldOf(job, "slot_ranges"), Target: remote.FieldOf(job, "target_node"),
				State: remote.FieldOf(job, "state"), Message: remote.FieldOf(job, "message"),
			})
		}
	}
	if a.Field("redis_mode") == "standalone" {
		a.Service = readService(client)
	}
	a.Marker = a.readMarker(client)
	return nil
}

// zonesOf returns the zones in a reply to CLUSTER SHARDS.
func zonesOf(shards *resp.Value) map[string]string {
	zones := map[string]string{}
	for _, shard := range shards.Array {
		for _, value := range shard.Array {
			for i := range value.Array {
				if node := &value.Array[i]; remote.FieldOf(node, "id") != "" {
					zones[remote.FieldOf(node, "id")] = remote.FieldOf(node, "availability-zone")
				}
			}
		}
	}
	return zones
}

// Node is a line of CLUSTER NODES together with that node's own answer.
type Node struct {
	ID, Host, Address, Zone string
	// name is the hostname, or else the host, with the port.
	name string
	// Successor is the member that has taken the place of a node that does not answer, or nil.
	Successor *Node
	// Primary is the ID of a replica's primary, and empty on a primary.
	Primary string
	// Failed is set if the cluster has flagged it as failed.
	Failed bool
	// Displaced is set if another node answers at its address.
	Displaced bool
	Slots     slots.Set
	*Answer
}

func (n *Node) String() string { return n.Address }

// Answers reports whether the node itself has answered.
func (n *Node) Answers() bool { return n.Err == nil }

// Cluster is the newest configuration that any node has, with the answers of all nodes.
type Cluster struct {
	// Source is the answer that has that configuration.
	Source *Answer
	Nodes  []*Node
	// Shards lists each primary with its replicas, in the order of their slots.
	Shards [][]*Node
}

// Standalone reports whether the nodes run in standalone mode.
func (c *Cluster) Standalone() bool { return c.Source.Field("redis_mode") == "standalone" }

// Unassigned returns the slots that no shard owns.
func (c *Cluster) Unassigned() slots.Set {
	unassigned := slots.All()
	for _, shard := range c.Shards {
		unassigned = unassigned.Subtract(shard[0].Slots)
	}
	return unassigned
}

// SlotsOfSilentShards returns the slots whose primary has failed or is displaced, and whose
// replicas do not answer.
func (c *Cluster) SlotsOfSilentShards() (set slots.Set) {
	for _, shard := range c.Shards {
		if (shard[0].Failed || shard[0].Displaced) && !slices.ContainsFunc(shard, (*Node).Answers) {
			set = set.Union(shard[0].Slots)
		}
	}
	return set
}

// CountVoters returns the number of voters, and how many of them answer. It goes by those that
// answer, because a voter that does not cannot say that it is one.
func (c *Cluster) CountVoters() (voters, answering int) {
	voters = int(c.Source.Number("cluster_voters"))
	for _, n := range c.Nodes {
		if n.Number("cluster_voter") == 1 {
			answering++
			// Only raft's members know whom it has added.
			voters = min(voters, int(n.Number("cluster_voters")))
		}
	}
	return voters, answering
}

// CountAbstaining returns how many voters answer but do not vote, because they are restored from a
// backup and another voter is missing.
func (c *Cluster) CountAbstaining() (count int) {
	if voters, answering := c.CountVoters(); answering >= voters {
		return 0
	}
	for _, n := range c.Nodes {
		if n.Number("cluster_voter") == 1 && strings.Contains(n.Field("cluster_fail_reason"), "restored from a backup") {
			count++
		}
	}
	return count
}

// Take asks the given nodes, and then all members that it learns of. It goes by the newest
// configuration, because the first node may be cut off from the others.
func Take(addresses []string, ask func(address string) *Answer) (*Cluster, error) {
	answers := map[string]*Answer{}
	var source *Answer
	var failures []error
	for _, a := range askAll(addresses, ask, answers) {
		if failures = append(failures, a.Err); a.Err == nil && (source == nil || source.alone() && !a.alone()) {
			source = a
		}
	}
	if source == nil {
		return nil, errors.Join(failures...)
	}
	for {
		nodes, err := ParseNodes(source)
		if err != nil {
			return nil, err
		}
		addresses = nil
		for _, n := range nodes {
			addresses = append(addresses, n.Address)
		}
		newest := source
		for i, a := range askAll(addresses, ask, answers) {
			if nodes[i].setAnswer(a, source); nodes[i].Err == nil && a.newer(newest) && strings.Contains(a.Nodes, source.Field("run_id")) {
				newest = a
			}
		}
		if newest == source {
			findSuccessors(nodes)
			return &Cluster{Source: source, Nodes: nodes, Shards: groupByShard(nodes)}, nil
		}
		source = newest
	}
}

// findSuccessors follows the rule of topology.State.Successor: a successor has the same name, and
// also the same address if several members share that name.
func findSuccessors(nodes []*Node) {
	for _, n := range nodes {
		if n.Answers() {
			continue
		}
		namesakes := slices.DeleteFunc(slices.Clone(nodes), func(other *Node) bool {
			return !other.Answers() || other.name != n.name
		})
		for _, other := range namesakes {
			if len(namesakes) == 1 || other.Address == n.Address {
				n.Successor = other
			}
		}
	}
}

// alone reports whether the node knows no other, as after the loss of its disk.
func (a *Answer) alone() bool { return a.Number("cluster_known_nodes") <= 1 }

func (a *Answer) newer(other *Answer) bool {
	return cmp.Or(cmp.Compare(a.Number("cluster_config_generation"), other.Number("cluster_config_generation")),
		cmp.Compare(a.Number("cluster_config_version"), other.Number("cluster_config_version"))) > 0
}

// setAnswer records the answer from the node's address, unless another node gave it.
func (n *Node) setAnswer(a, source *Answer) {
	switch id := a.Field("run_id"); {
	case n.ID == source.Field("run_id"):
		a = source // it may have been reached at another address than it announces
	case a.Err == nil && id != n.ID:
		n.Displaced = true
		err := fmt.Errorf("another node, %.8s, answers at %s", id, n.Address)
		// They may be the last copy of the shard, so the operator must not take the node for empty.
		if keys := KeysOf(&Node{Answer: a}); keys != "0" {
			err = fmt.Errorf("%w and has %s keys", err, keys)
		}
		a = &Answer{Err: err}
	}
	n.Answer, n.Zone = a, cmp.Or(source.Zones[n.ID], a.Field("availability_zone"))
}

// askAll asks the nodes that are not in known yet, all at once, and returns the answers in order.
func askAll(addresses []string, ask func(string) *Answer, known map[string]*Answer) []*Answer {
	answers := make([]*Answer, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		if answers[i] = known[address]; answers[i] == nil {
			asking.Go(func() { answers[i] = ask(address) })
		}
	}
	asking.Wait()
	for i, address := range addresses {
		known[address] = answers[i]
	}
	return answers
}

// ParseNodes returns the nodes in an answer's CLUSTER NODES.
func ParseNodes(a *Answer) (nodes []*Node, err error) {
	lines, err := respclient.ParseNodes(a.Nodes)
	for _, n := range lines {
		nodes = append(nodes, &Node{
			ID: n.ID, Host: n.Host, Address: n.Address(a.Address), name: net.JoinHostPort(cmp.Or(n.Hostname, n.Host), n.Port),
			Primary: n.Primary, Failed: n.Has("fail"), Slots: n.Slots,
		})
	}
	return nodes, err
}

func groupByShard(nodes []*Node) (shards [][]*Node) {
	nodes = slices.SortedFunc(slices.Values(nodes), func(a, b *Node) int {
		return cmp.Or(cmp.Compare(firstSlot(a), firstSlot(b)), cmp.Compare(a.Address, b.Address))
	})
	for _, primary := range nodes {
		if primary.Primary == "" {
			replicas := slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n.Primary != primary.ID })
			shards = append(shards, append([]*Node{primary}, replicas...))
		}
	}
	return shards
}

// firstSlot returns a node's lowest slot, or slots.Count if it has none.
func firstSlot(n *Node) int {
	if slot, ok := n.Slots.Next(0); ok {
		return int(slot)
	}
	return slots.Count
}

// Ready reports whether a node answers and is ready.
func (n *Node) Ready() bool { return n.Field("ember_ready") == "1" }

// WhyNotReady returns the reason for which a node that answers is not ready.
func (n *Node) WhyNotReady() string {
	return cmp.Or(n.Field("ember_not_ready_reason"), "it does not serve, or does not follow its primary")
}

// KeysOf returns the number of keys of a node, or "-" if it does not answer.
func KeysOf(n *Node) string {
	if n.Err != nil {
		return "-"
	}
	keys := int64(0)
	for line := range strings.Lines(n.Info) {
		if name, value, _ := strings.Cut(line, ":"); strings.HasPrefix(name, "db") {
			keys += Part(value, "keys")
		}
	}
	return strconv.FormatInt(keys, 10)
}

// Interval is the pause between two surveys of a tool that waits.
const Interval = 250 * time.Millisecond
