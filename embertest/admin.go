package embertest

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// admin sends an operator's commands. It uses only the client protocol, so the same code steers
// real and simulated nodes.
type admin struct {
	dial     dialFunc
	password string
	// statusTimeout is how long a node may take to report its status before it counts as down.
	statusTimeout time.Duration
}

// commandTimeout limits a command that changes the cluster.
const commandTimeout = 10 * time.Second

// session calls use with a new connection to a node. The timeout applies to each round trip.
func (a *admin) session(addr string, timeout time.Duration, use func(*respclient.Client) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := a.dial(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	node := &respclient.Client{Conn: conn, Timeout: timeout}
	defer node.Close()
	if a.password != "" {
		if _, err := node.Do("AUTH", a.password); err != nil {
			return fmt.Errorf("%s: AUTH: %w", addr, err)
		}
	}
	if err := use(node); err != nil {
		return fmt.Errorf("%s: %w", addr, err)
	}
	return nil
}

// do sends one command to a node.
func (a *admin) do(addr string, args ...string) (reply resp.Value, err error) {
	err = a.session(addr, commandTimeout, func(node *respclient.Client) error {
		if reply, err = node.Call(args...); err != nil {
			return fmt.Errorf("%s %s: %w", args[0], args[1], err)
		}
		return nil
	})
	return reply, err
}

// status is what a node reports about itself and its cluster.
type status struct {
	addr, id string
	// follows is the ID of the node's primary, or empty if the node is a primary.
	follows string
	epoch   uint64
	slots   slots.Set
	// replicas counts the node's replicas, and inSync those of them that can take over.
	replicas, inSync int
	// linkDown is set for a replica that does not hear its primary.
	linkDown bool
	// healthy is set if the node serves keys and suspects no other node.
	healthy bool
	// layout has a sorted line for each node, with its role and slots.
	layout []string
}

// status asks a node for its status.
func (a *admin) status(addr string) (*status, error) {
	s := &status{addr: addr}
	return s, a.session(addr, a.statusTimeout, func(node *respclient.Client) error {
		state, err := node.ClusterInfo("cluster_state")
		if err != nil {
			return err
		}
		info, err := node.Do("INFO", "persistence", "replication")
		if err != nil {
			return err
		}
		s.healthy = state == "ok" && respclient.InfoField(info, "loading") == "0"
		// absent without replicas
		s.inSync, _ = strconv.Atoi(respclient.InfoField(info, "ember_in_sync_replicas"))
		s.linkDown = respclient.InfoField(info, "master_link_status") == "down"
		table, err := node.Do("CLUSTER", "NODES")
		if err != nil {
			return err
		}
		return s.parseNodes(table)
	})
}

// parseNodes reads the reply of CLUSTER NODES.
func (s *status) parseNodes(table string) error {
	nodes, err := respclient.ParseNodes(table)
	if err != nil {
		return err
	}
	replicas := map[string]int{}
	for _, n := range nodes {
		replicas[n.Primary]++
		s.layout = append(s.layout, n.ID+" "+n.Primary+" "+n.Slots.String())
		if n.Has("fail") || n.Has("fail?") {
			s.healthy = false
		}
		if n.Has("myself") {
			s.id, s.follows, s.epoch, s.slots = n.ID, n.Primary, n.Epoch, n.Slots
		}
	}
	s.replicas = replicas[s.id]
	slices.Sort(s.layout)
	return nil
}

// survey is the status of several nodes.
type survey []*status

// owner returns the primary of a slot. A deposed primary may claim the slot too, with a lower
// epoch.
func (nodes survey) owner(slot slots.Slot) (owner *status, err error) {
	for _, node := range nodes {
		if node.slots.Contains(slot) && (owner == nil || node.epoch > owner.epoch) {
			owner = node
		}
	}
	if owner == nil {
		return nil, fmt.Errorf("no node that answers owns slot %v", slot)
	}
	return owner, nil
}

func (nodes survey) replicasOf(primary *status) survey {
	return slices.DeleteFunc(slices.Clone(nodes), func(node *status) bool { return node.follows != primary.id })
}

// converged returns an error unless the nodes agree on roles and slots, and the replicas among them
// are in sync with the primaries among them.
func (nodes survey) converged() error {
	for _, node := range nodes {
		if !slices.Equal(node.layout, nodes[0].layout) {
			return fmt.Errorf("%s and %s disagree about roles or slots", nodes[0].addr, node.addr)
		}
		replicas := nodes.replicasOf(node)
		if node.inSync < len(replicas) || slices.ContainsFunc(replicas, func(r *status) bool { return r.linkDown }) {
			return fmt.Errorf("a replica of %s is not in sync", node.addr)
		}
	}
	return nil
}
