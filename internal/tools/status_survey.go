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
func (c *statusCommand) ask(address string) *answer {
	done := make(chan *answer, 1)
	go func() {
		a := &answer{address: address}
		client, err := c.dial(address)
		if err == nil {
			client.Timeout = c.Timeout
			err = a.read(client)
			client.Close()
		}
		a.err = err
		done <- a
	}()
	select {
	case a := <-done:
		return a
	case <-time.After(c.Timeout):
		return &answer{address: address, err: fmt.Errorf("%s does not answer within %v", address, c.Timeout)}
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
	// primary is the ID of a replica's primary, and empty on a primary.
	primary string
	// failed is set if the cluster has flagged it as failed.
	failed bool
	slots  slots.Set
	*answer
}

func (n *surveyedNode) String() string { return n.address }

// surveyedCluster is the newest configuration that any node has, with the answers of all nodes.
type surveyedCluster struct {
	// source is the answer that has that configuration.
	source *answer
	nodes  []*surveyedNode
	// shards lists each primary with its replicas, in the order of their slots.
	shards [][]*surveyedNode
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
			return &surveyedCluster{source: source, nodes: nodes, shards: groupByShard(nodes)}, nil
		}
		source = newest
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
		a = &answer{err: fmt.Errorf("another node, %.8s, answers at %s", id, n.address)}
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
	for line := range strings.Lines(a.nodes) {
		fields := strings.Fields(line)
		if len(fields) < 8 {
			return nil, fmt.Errorf("invalid line in CLUSTER NODES: %q", line)
		}
		n := &surveyedNode{id: fields[0], primary: strings.TrimPrefix(fields[3], "-"), failed: slices.Contains(strings.Split(fields[2], ","), "fail")}
		address, _, _ := strings.Cut(fields[1], "@")
		host, port, err := splitLast(address)
		if err != nil {
			return nil, err
		}
		if n.host, n.address = host, net.JoinHostPort(host, port); host == "" {
			n.address = a.address
		}
		owned := slices.DeleteFunc(fields[8:], func(word string) bool { return strings.HasPrefix(word, "[") })
		if n.slots, err = slots.ParseSet(strings.Join(owned, " ")); err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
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
