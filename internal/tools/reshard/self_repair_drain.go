package reshard

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/respclient"
)

// drain asks self-repair to empty nodes, and waits until they may be stopped.
func (r *selfRepair) drain(out io.Writer, c *DrainCommand) error {
	if len(c.Weights) > 0 {
		return errWeightsUndone
	}
	request, named, err := r.drainRequest(c)
	if err != nil {
		return err
	}
	plan := "Self-repair may use the nodes again."
	if !c.Cancel {
		shards, err := r.planDrain(named)
		if err == nil && !c.Evict {
			err = r.checkMemory(shards)
		}
		if err != nil {
			return err
		}
		plan = fmt.Sprintf("Self-repair drains the nodes. Shards: %d now, %d afterwards.", len(r.shares()), shards)
	}
	if c.DryRun {
		fmt.Fprintln(out, plan, "Nothing was changed.")
		return nil
	}
	if _, err := r.Call(r.Known[0], request...); err != nil {
		return err
	}
	fmt.Fprintln(out, plan)
	if c.Cancel {
		return nil
	}
	if err := r.awaitDrain(out, named); err != nil {
		return fmt.Errorf("%w\nTo keep the nodes, run the command with --cancel", err)
	}
	for _, m := range named {
		fmt.Fprintf(out, "%s has no slots left and no vote. %s\n", m, r.removalAdvice(m))
	}
	return nil
}

// awaitDrain waits until the nodes are drained, or a shard refuses their slots.
func (r *selfRepair) awaitDrain(out io.Writer, named []*member) error {
	var watch fullWatch
	shards := len(r.shares())
	if after, err := r.planDrain(named); err == nil {
		shards = after
	}
	err := r.await(out, func() (string, bool) {
		text, done := r.drainProgress(named)
		return text, done || (len(r.shares()) > shards && watch.finds(r))
	})
	if err == nil && watch.full != nil {
		return fmt.Errorf("the slots would exceed the maxmemory of %s: %s", watch.full, memoryAdvice)
	}
	return err
}

// checkMemory returns an error if the keys would not fit into a number of shards, whichever remain.
func (r *selfRepair) checkMemory(shards int) error {
	if shards >= len(r.shares()) {
		return nil
	}
	var used, room float64
	var limits []float64
	for _, m := range r.members {
		if m.Slots.Empty() {
			continue
		}
		memory, err := memoryOf(r.Connections, m)
		if err != nil || memory.limit == 0 {
			return nil // the targets decide for themselves
		}
		used += memory.used
		limits = append(limits, memory.limit)
	}
	slices.Sort(limits)
	for _, limit := range limits[len(limits)-shards:] {
		room += usableShare * limit
	}
	if used > room {
		return fmt.Errorf("the keys take %s, but the remaining shards would have room for %s: %s",
			humanBytes(used), humanBytes(room), memoryAdvice)
	}
	return nil
}

// removalAdvice says how a drained node leaves the cluster. After `embernode recover` a spare may
// have orphaned keys, so self-repair does not forget it.
func (r *selfRepair) removalAdvice(m *member) string {
	generation, _ := strconv.Atoi(respclient.InfoField(r.info, "cluster_config_generation"))
	if generation > 1 && !r.standalone() {
		return "This cluster was once recovered, so check embernode status for orphaned keys. " +
			"Then stop the node, and send CLUSTER FORGET " + m.ID
	}
	return "Stop it, and the cluster forgets it."
}

// drainRequest returns the command for the cluster and the nodes that it names. It applies the new
// counts to r.policy.
func (r *selfRepair) drainRequest(c *DrainCommand) (request []string, named []*member, err error) {
	request = []string{"CLUSTER", "PLACEMENT"}
	counts := []topology.Setting{{Name: "shards", Value: c.Shards}, {Name: "replicas", Value: c.Replicas}}
	if most := topology.MaxBatch - len(counts); len(c.Nodes) > most {
		return nil, nil, fmt.Errorf("drain at most %d nodes at a time", most)
	}
	for _, count := range counts {
		if count.Value == "" {
			continue
		}
		if err := r.policy.Set("cluster-"+count.Name, count.Value); err != nil {
			return nil, nil, fmt.Errorf("--%s: %w", count.Name, err)
		}
		request = append(request, count.Name, count.Value)
	}
	verb := "DRAIN"
	if c.Cancel {
		verb = "KEEP"
	}
	for _, name := range c.Nodes {
		m, err := findMember(r.members, name)
		if err != nil {
			return nil, nil, err
		}
		named = append(named, m)
		request = append(request, verb, m.ID)
	}
	return request, named, nil
}

// planDrain returns the number of shards after a drain, or says why the other nodes do not suffice.
func (r *selfRepair) planDrain(named []*member) (int, error) {
	if !r.placesNodes() {
		return 0, errors.New("self-repair cannot drain a node with manual counts")
	}
	staying, failed := 0, 0
	for _, m := range r.members {
		switch {
		case slices.Contains(named, m) || r.lists("draining", m):
		case m.Failed:
			failed++
		default:
			staying++
		}
	}
	size, shards := r.policy.Members, max(min(r.policy.Shards, len(r.shares())), 1)
	if r.policy.Shards == topology.AutoShards {
		shards = max(min(shards, (staying+failed)/size), 1)
	}
	problem := fmt.Sprintf("the shards need %d nodes, but only %d would remain", shards*size, staying)
	switch {
	case staying >= shards*size:
		return shards, nil
	case staying == 0:
		return 0, errors.New("no node is left to take the slots")
	case failed > 0:
		return 0, fmt.Errorf("%s: start the failed ones, or drain them too", problem)
	case staying >= size:
		return 0, fmt.Errorf("%s: add nodes first, or use --shards %d", problem, staying/size)
	}
	return 0, fmt.Errorf("%s: add nodes first, or use --replicas %d", problem, staying-1)
}

// drainProgress says what the named nodes still have.
func (r *selfRepair) drainProgress(named []*member) (text string, done bool) {
	var left []string
	for _, m := range r.members {
		switch isNamed := slices.ContainsFunc(named, func(n *member) bool { return n.ID == m.ID }); {
		case !isNamed:
		case !r.lists("draining", m):
			left = append(left, fmt.Sprintf("%s is no longer being drained", m))
		case !m.Slots.Empty():
			left = append(left, fmt.Sprintf("%s has %d slots", m, m.Slots.Len()))
		case m.Replica && !r.lists("drained", m):
			left = append(left, fmt.Sprintf("%s is a replica", m))
		case !r.lists("drained", m) || !r.votersRelease(m):
			left = append(left, fmt.Sprintf("%s has a vote or a replica", m))
		}
	}
	return strings.Join(left, ", ") + ".", len(left) == 0
}

// votersRelease reports whether a majority of the voters finds a node drained. Only they know
// whether raft has removed it.
func (r *selfRepair) votersRelease(drained *member) bool {
	voters, agreeing := 0, 0
	for _, m := range r.members {
		if !r.lists("voter_ids", m) {
			continue
		}
		voters++
		if m.Failed {
			continue
		}
		reply, _ := r.Call(m.Address, "INFO", "cluster") // a voter that does not answer does not agree
		if strings.Contains(respclient.InfoField(string(reply.Str), "cluster_placement_drained"), drained.ID) {
			agreeing++
		}
	}
	return 2*agreeing > voters
}
