package reshard

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
)

// RebalanceCommand is `embernode rebalance`, which distributes the slots in proportion to the
// primaries' weights.
type RebalanceCommand struct {
	By         string         `name:"by" enum:"slots,keys,memory,load,traffic" default:"slots" help:"What to balance: ${enum}."`
	Sample     *time.Duration `name:"sample" placeholder:"10s" help:"How long --by measures load or traffic."`
	resharding `embed:""`
	Primaries  bool `name:"primaries" help:"Move no slots, but spread the primaries over the zones or hosts by handovers."`
}

// DrainCommand is `embernode drain`, which migrates all slots away from some primaries.
type DrainCommand struct {
	Nodes      []string `arg:"" name:"node" help:"Nodes to drain, each given by node ID, ID prefix, host:port or host name."`
	Shards     string   `name:"shards" placeholder:"N" help:"With self-repair: also set the number of shards."`
	Replicas   string   `name:"replicas" placeholder:"N" help:"With self-repair: also set the number of replicas."`
	Cancel     bool     `name:"cancel" help:"With self-repair: let the cluster use the nodes again."`
	resharding `embed:""`
}

// Rebalance runs `embernode rebalance` and returns the exit status.
func Rebalance(args []string, stdout, stderr io.Writer) int {
	var c RebalanceCommand
	return subcommand.Run("rebalance", &c, args, stdout, stderr,
		"Distribute the slots of a running cluster among its primaries by weight, without downtime. Moves as few slots as possible. "+
			"With --by, it balances the keys, memory, CPU time (load) or traffic of the slots instead of their number. "+
			"Ctrl-C cancels the running migrations; run the command again to resume.")
}

// Drain runs `embernode drain` and returns the exit status.
func Drain(args []string, stdout, stderr io.Writer) int {
	var c DrainCommand
	return subcommand.Run("drain", &c, args, stdout, stderr,
		"Migrate all slots of the given primaries to the others, without downtime, so that those nodes can be removed. "+
			"Ctrl-C cancels the running migrations; run the command again to resume. "+
			"A cluster with self-repair does the work by itself, also for replicas, and the command waits.")
}

// Run returns once the cluster is balanced.
func (c *RebalanceCommand) Run(out io.Writer) error {
	if by := findMetric(c.By); c.Sample != nil && (by == nil || !by.cumulative) {
		return errors.New("--sample has no effect without --by load or --by traffic")
	}
	if c.Primaries {
		return c.spreadPrimaries(out)
	}
	cluster := selfRepair{Connections: remote.NewConnections(&c.Dialer)}
	defer cluster.Close()
	if err := cluster.read(); err != nil {
		return err
	}
	reportEvictions := watchEvictions(out, &cluster)
	defer reportEvictions()
	return cluster.withEviction(&c.resharding, func() error { return c.rebalance(out, &cluster) })
}

func (c *RebalanceCommand) rebalance(out io.Writer, cluster *selfRepair) error {
	if by := findMetric(c.By); by != nil {
		return c.balanceBy(out, cluster, by)
	}
	if cluster.placesNodes() {
		return cluster.rebalance(out, &c.resharding)
	}
	return c.reshard(out, func(members []*member) ([]int, error) {
		if !slices.ContainsFunc(members, func(m *member) bool { return m.weight > 0 }) {
			return nil, errors.New("all nodes have weight 0: no node is left to take the slots")
		}
		return balance(members), nil
	})
}

// Run returns once the nodes are empty.
func (c *DrainCommand) Run(out io.Writer) error {
	if slices.Contains(c.Nodes, "") {
		return errors.New("the node name is empty")
	}
	if c.Host == "" && c.Port == 0 { // connect to the node being drained
		if host, port, err := net.SplitHostPort(c.Nodes[0]); err == nil && c.Port.UnmarshalText([]byte(port)) == nil {
			c.Host = host
		}
	}
	cluster := selfRepair{Connections: remote.NewConnections(&c.Dialer)}
	defer cluster.Close()
	if err := cluster.read(); err != nil {
		return err
	}
	reportEvictions := watchEvictions(out, &cluster)
	defer reportEvictions()
	switch {
	case c.Cancel || cluster.placesNodes():
		return cluster.withEviction(&c.resharding, func() error { return cluster.drain(out, c) })
	case c.Shards != "" || c.Replicas != "":
		return errors.New("--shards and --replicas need a cluster whose self-repair drains nodes: see CLUSTER PLACEMENT")
	}
	return c.migrate(out)
}

// migrate empties the nodes of a cluster whose slots the operator assigns.
func (c *DrainCommand) migrate(out io.Writer) error {
	var drained []*member
	var left string
	err := c.reshard(out, func(members []*member) ([]int, error) {
		drained = nil
		for _, name := range c.Nodes {
			m, err := findMember(slices.Concat(members, c.failed), name)
			switch {
			case err != nil:
				return nil, err
			case m.Failed:
				return nil, fmt.Errorf("%s has failed: its slots can be reassigned only without their keys, "+
					"with CLUSTER DELSLOTSRANGE and ADDSLOTSRANGE on the new owner", m)
			}
			m.leaving = true
			drained = append(drained, m)
		}
		taker := slices.IndexFunc(members, (*member).takesSlots)
		if taker < 0 {
			return nil, errors.New("no node is left to take the slots")
		}
		left = members[taker].Address
		return spread(members), nil
	})
	if err != nil || c.DryRun {
		return err
	}
	for _, m := range drained {
		fmt.Fprintf(out, "%s has no slots left. To remove it from the cluster:\n  redis-cli --cluster del-node %s %s\n", m, left, m.ID)
	}
	return nil
}

// applyWeights applies the --weight flags.
func (c *resharding) applyWeights(members []*member) error {
	for _, name := range slices.Sorted(maps.Keys(c.Weights)) {
		m, err := findMember(slices.Concat(members, c.failed), name)
		if err != nil {
			return fmt.Errorf("--weight: %w", err)
		}
		const most = 1e6
		weight := c.Weights[name] * weightUnit
		if !(weight >= 0 && weight <= most*weightUnit) || weight > 0 && weight < 1 {
			return fmt.Errorf("--weight: the weight of %s must be 0 or a number from 0.001 to %g", strings.TrimSpace(name), most)
		}
		m.weight = int(math.Round(weight))
	}
	return nil
}
