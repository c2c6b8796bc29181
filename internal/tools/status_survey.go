package tools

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
)

// answer is what one node says about itself and the cluster.
type answer struct {
	// address is where the node was asked.
	address string
	// err is set if it did not answer.
	err error
	// info holds INFO and CLUSTER INFO, and nodes CLUSTER NODES.
	info, nodes string
	// zones are the zones of all members, by ID.
	zones map[string]string
	// exports are its running atomic migrations.
	exports []runningExport
	// marker is the value of the marker of an unfinished restore, or "".
	marker string
	// service is the result of readService in standalone mode.
	service map[string]string
}

type runningExport struct{ slots, target, state, message string }

func (a *answer) field(name string) string { return respclient.InfoField(a.info, name) }

// number returns a numeric field, or 0 if it is missing.
func (a *answer) number(name string) int64 {
	number, _ := strconv.ParseInt(a.field(name), 10, 64)
	return number
}

// part returns a number in a field of the form a=1,b=2, or 0 if it is missing.
func part(field, name string) int64 {
	_, rest, _ := strings.Cut(","+field, ","+name+"=")
	text, _, _ := strings.Cut(rest, ",")
	number, _ := strconv.ParseInt(text, 10, 64)
	return number
}

// ask asks one node, and gives up after the timeout.
func (r *remote) ask(address string, timeout time.Duration) *answer {
	if host, _, _ := net.SplitHostPort(address); host == topology.UnknownHost {
		return &answer{address: address, err: errors.New("the cluster has not recorded its address yet")}
	}
	done := make(chan *answer, 1)
	go func() {
		a := &answer{address: address}
		client, err := r.dial(address)
		if err == nil {
			client.Timeout = timeout
			err = a.read(client)
			client.Close()
		}
		a.err = err
		done <- a
	}()
	select {
	case a := <-done:
		return a
	case <-time.After(timeout):
		return &answer{address: address, err: fmt.Errorf("%s does not answer within %v", address, timeout)}
	}
}

func (a *answer) read(client *respclient.Client) error {
	var texts [3]string
	for i, request := range [][]string{{"INFO"}, {"CLUSTER", "INFO"}, {"CLUSTER", "NODES"}} {
		var err error
		if texts[i], err = client.Do(request...); err != nil {
			return fmt.Errorf("%s fails on %s: %w", strings.Join(request, " "), a.address, withoutAddress(err))
		}
	}
	a.info, a.nodes = texts[0]+"\r\n"+texts[1], texts[2]
	// The rest is optional, because a node refuses it while it loads, or in standalone mode.
	shards, _ := client.Call("CLUSTER", "SHARDS")
	a.zones = zonesOf(&shards)
	jobs, _ := client.Call("CLUSTER", "GETSLOTMIGRATIONS")
	for i := range jobs.Array {
		if job := &jobs.Array[i]; fieldOf(job, "operation") == "EXPORT" && !hasEnded(fieldOf(job, "state")) {
			a.exports = append(a.exports, runningExport{fieldOf(job, "slot_ranges"), fieldOf(job, "target_node"), fieldOf(job, "state"), fieldOf(job, "message")})
		}
	}
	if a.field("redis_mode") == "standalone" {
		a.service = readService(client)
	}
	a.marker = a.readMarker(client)
	return nil
}

// zonesOf returns the zones in a reply to CLUSTER SHARDS.
func zonesOf(shards *resp.Value) map[string]string {
	zones := map[string]string{}
	for _, shard := range shards.Array {
		for _, value := range shard.Array {
			for i := range value.Array {
				if node := &value.Array[i]; fieldOf(node, "id") != "" {
					zones[fieldOf(node, "id")] = fieldOf(node, "availability-zone")
				}
			}
		}
	}
	return zones
}

// surveyedNode is a line of CLUSTER NODES together with that node's own answer.
type surveyedNode struct {
	id, host, address, zone string
	// name is the hostname, or else the host, with the port.
	name string
	// successor is the member that has taken the place of a node that does not answer, or nil.
	successor *surveyedNode
	// primary is the ID of a replica's primary, and empty on a primary.
	primary string
	// failed is set if the cluster has flagged it as failed.
	failed bool
	// displaced is set if another node answers at its address.
	displaced bool
	slots     slots.Set
	*answer
}

func (n *surveyedNode) String() string { return n.address }

func (n *surveyedNode) answers() bool { return n.err == nil }

// surveyedCluster is the newest configuration that any node has, with the answers of all nodes.
type surveyedCluster struct {
	// source is the answer that has that configuration.
	source *answer
	nodes  []*surveyedNode
	// shards lists each primary with its replicas, in the order of their slots.
	shards [][]*surveyedNode
}

func (c *surveyedCluster) standalone() bool { return c.source.field("redis_mode") == "standalone" }

// unassigned returns the slots that no shard owns.
func (c *surveyedCluster) unassigned() slots.Set {
	unassigned := slots.All()
	for _, shard := range c.shards {
		unassigned = unassigned.Subtract(shard[0].slots)
	}
	return unassigned
}

// slotsOfSilentShards returns the slots whose primary has failed or is displaced, and whose
// replicas do not answer.
func (c *surveyedCluster) slotsOfSilentShards() (set slots.Set) {
	for _, shard := range c.shards {
		if (shard[0].failed || shard[0].displaced) && !slices.ContainsFunc(shard, (*surveyedNode).answers) {
			set = set.Union(shard[0].slots)
		}
	}
	return set
}

// countVoters returns the number of voters, and how many of them answer. It goes by those that
// answer, because a voter that does not cannot say that it is one.
func (c *surveyedCluster) countVoters() (voters, answering int) {
	voters = int(c.source.number("cluster_voters"))
	for _, n := range c.nodes {
		if n.number("cluster_voter") == 1 {
			answering++
			// Only raft's members know whom it has added.
			voters = min(voters, int(n.number("cluster_voters")))
		}
	}
	return voters, answering
}

// countAbstaining returns how many voters answer but do not vote, because they are restored from a
// backup and another voter is missing.
func (c *surveyedCluster) countAbstaining() (count int) {
	if voters, answering := c.countVoters(); answering >= voters {
		return 0
	}
	for _, n := range c.nodes {
		if n.number("cluster_voter") == 1 && strings.Contains(n.field("cluster_fail_reason"), "restored from a backup") {
			count++
		}
	}
	return count
}

// survey asks the given nodes, and then all members that it learns of. It goes by the newest
// configuration, because the first node may be cut off from the others.
func survey(addresses []string, ask func(address string) *answer) (*surveyedCluster, error) {
	answers := map[string]*answer{}
	var source *answer
	var failures []error
	for _, a := range askAll(addresses, ask, answers) {
		if failures = append(failures, a.err); a.err == nil && (source == nil || source.alone() && !a.alone()) {
			source = a
		}
	}
	if source == nil {
		return nil, errors.Join(failures...)
	}
	for {
		nodes, err := parseNodes(source)
		if err != nil {
			return nil, err
		}
		addresses = nil
		for _, n := range nodes {
			addresses = append(addresses, n.address)
		}
		newest := source
		for i, a := range askAll(addresses, ask, answers) {
			if nodes[i].setAnswer(a, source); nodes[i].err == nil && a.newer(newest) && strings.Contains(a.nodes, source.field("run_id")) {
				newest = a
			}
		}
		if newest == source {
			findSuccessors(nodes)
			return &surveyedCluster{source: source, nodes: nodes, shards: groupByShard(nodes)}, nil
		}
		source = newest
	}
}

// findSuccessors follows the rule of topology.State.Successor: a successor has the same name, and
// also the same address if several members share that name.
func findSuccessors(nodes []*surveyedNode) {
	for _, n := range nodes {
		if n.answers() {
			continue
		}
		namesakes := slices.DeleteFunc(slices.Clone(nodes), func(other *surveyedNode) bool {
			return !other.answers() || other.name != n.name
		})
		for _, other := range namesakes {
			if len(namesakes) == 1 || other.address == n.address {
				n.successor = other
			}
		}
	}
}

// alone reports whether the node knows no other, as after the loss of its disk.
func (a *answer) alone() bool { return a.number("cluster_known_nodes") <= 1 }

func (a *answer) newer(other *answer) bool {
	return cmp.Or(cmp.Compare(a.number("cluster_config_generation"), other.number("cluster_config_generation")),
		cmp.Compare(a.number("cluster_config_version"), other.number("cluster_config_version"))) > 0
}

// setAnswer records the answer from the node's address, unless another node gave it.
func (n *surveyedNode) setAnswer(a, source *answer) {
	switch id := a.field("run_id"); {
	case n.id == source.field("run_id"):
		a = source // it may have been reached at another address than it announces
	case a.err == nil && id != n.id:
		n.displaced = true
		err := fmt.Errorf("another node, %.8s, answers at %s", id, n.address)
		// They may be the last copy of the shard, so the operator must not take the node for empty.
		if keys := keysOf(&surveyedNode{answer: a}); keys != "0" {
			err = fmt.Errorf("%w and has %s keys", err, keys)
		}
		a = &answer{err: err}
	}
	n.answer, n.zone = a, cmp.Or(source.zones[n.id], a.field("availability_zone"))
}

// askAll asks the nodes that are not in known yet, all at once, and returns the answers in order.
func askAll(addresses []string, ask func(string) *answer, known map[string]*answer) []*answer {
	answers := make([]*answer, len(addresses))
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

// parseNodes returns the nodes in an answer's CLUSTER NODES.
func parseNodes(a *answer) (nodes []*surveyedNode, err error) {
	lines, err := respclient.ParseNodes(a.nodes)
	for _, n := range lines {
		nodes = append(nodes, &surveyedNode{
			id: n.ID, host: n.Host, address: n.Address(a.address), name: net.JoinHostPort(cmp.Or(n.Hostname, n.Host), n.Port),
			primary: n.Primary, failed: n.Has("fail"), slots: n.Slots,
		})
	}
	return nodes, err
}

func groupByShard(nodes []*surveyedNode) (shards [][]*surveyedNode) {
	nodes = slices.SortedFunc(slices.Values(nodes), func(a, b *surveyedNode) int {
		return cmp.Or(cmp.Compare(firstSlot(a), firstSlot(b)), cmp.Compare(a.address, b.address))
	})
	for _, primary := range nodes {
		if primary.primary == "" {
			replicas := slices.DeleteFunc(slices.Clone(nodes), func(n *surveyedNode) bool { return n.primary != primary.id })
			shards = append(shards, append([]*surveyedNode{primary}, replicas...))
		}
	}
	return shards
}

// firstSlot returns a node's lowest slot, or slots.Count if it has none.
func firstSlot(n *surveyedNode) int {
	if slot, ok := n.slots.Next(0); ok {
		return int(slot)
	}
	return slots.Count
}
