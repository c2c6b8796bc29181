package reshard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// selfRepair is a cluster as one node has last described it. If the cluster places its slots by
// itself, it would undo any migration of a tool, so drain and rebalance only ask it and wait.
type selfRepair struct {
	*remote.Connections
	// info is INFO cluster.
	info    string
	policy  topology.Policy
	members []*member
}

const (
	// degradedTimeout is how long self-repair may lack nodes. By default it replaces one after a minute.
	degradedTimeout = 90 * time.Second
	// quietTime is the time without progress after which the command says where to find the cause.
	quietTime = 30 * time.Second
)

var errWeightsUndone = errors.New("self-repair gives each shard an even share, and would undo --weight: " +
	"use drain to empty a node, or first send CLUSTER PLACEMENT SHARDS manual")

// read asks the first node that answers.
func (r *selfRepair) read() error {
	var first error
	for i, address := range r.Known {
		err := r.readFrom(address)
		if err == nil {
			r.Known[0], r.Known[i] = address, r.Known[0]
			return nil
		}
		first = cmp.Or(first, err)
	}
	return first
}

func (r *selfRepair) readFrom(address string) error {
	nodes, err := r.Call(address, "CLUSTER", "NODES")
	if err != nil {
		return err
	}
	info, err := r.Call(address, "INFO", "cluster")
	if err != nil {
		return err
	}
	r.info = string(info.Str)
	for _, count := range []string{"shards", "replicas"} {
		_ = r.policy.Set("cluster-"+count, r.field(count)) // the first releases have no counts
	}
	r.members, err = parseMembers(string(nodes.Str), address)
	for _, m := range r.members {
		if !slices.Contains(r.Known, m.Address) {
			r.Known = append(r.Known, m.Address)
		}
	}
	return err
}

func (r *selfRepair) field(name string) string {
	return respclient.InfoField(r.info, "cluster_placement_"+name)
}

// lists reports whether a field has a node's ID.
func (r *selfRepair) lists(name string, m *member) bool { return strings.Contains(r.field(name), m.ID) }

func (r *selfRepair) standalone() bool { return respclient.InfoField(r.info, "cluster_enabled") == "0" }

// placesNodes reports whether the cluster decides which nodes have slots.
func (r *selfRepair) placesNodes() bool {
	return r.policy.Members > 0 && (r.policy.Shards > 0 || r.standalone())
}

// shares returns the number of slots of each shard that has any.
func (r *selfRepair) shares() (counts []int) {
	for _, m := range r.members {
		if !m.Slots.Empty() {
			counts = append(counts, m.Slots.Len())
		}
	}
	return counts
}

func (r *selfRepair) warnings() string {
	var all strings.Builder
	for i := 0; r.field("warning_"+strconv.Itoa(i)) != ""; i++ {
		all.WriteString("\n  " + r.field("warning_"+strconv.Itoa(i)))
	}
	return all.String()
}

// await reads the cluster until progress reports that it is done, and prints each new text of progress.
func (r *selfRepair) await(out io.Writer, progress func() (text string, done bool)) error {
	ctx, release := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer release()
	shown, hinted := "", false
	answeredAt, workedAt, changedAt := time.Now(), time.Now(), time.Now()
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w, but self-repair goes on; run the command again to wait for it", errInterrupted)
		case <-time.After(remote.PollInterval):
		}
		if err := r.read(); err != nil {
			if time.Since(answeredAt) > outageTimeout {
				return err
			}
			continue
		}
		answeredAt = time.Now()
		if r.field("state") == "repairing" {
			workedAt = answeredAt
		}
		switch text, done := progress(); {
		case done:
			return nil
		case time.Since(workedAt) > degradedTimeout:
			return fmt.Errorf("self-repair cannot go on; it needs more nodes, or its counts have changed:%s", r.warnings())
		case text != shown:
			fmt.Fprintln(out, text)
			shown = text
			changedAt = answeredAt
		case !hinted && time.Since(changedAt) > quietTime:
			fmt.Fprintln(out, "Still waiting. embernode status shows the running copies, and the raft leader logs any obstacle.")
			hinted = true
		}
	}
}

// rebalance waits until self-repair has given each shard its share.
func (r *selfRepair) rebalance(out io.Writer, c *resharding) error {
	if len(c.Weights) > 0 {
		return errWeightsUndone
	}
	if err := r.restoreEvenShares(out, c.DryRun); err != nil {
		return err
	}
	var watch fullWatch
	progress := func() (string, bool) {
		return fmt.Sprintf("Self-repair balances the slots. The shards have %v.", r.shares()), r.balanced() || watch.finds(r)
	}
	if text, done := progress(); !done && c.DryRun {
		fmt.Fprintln(out, text)
		return nil
	}
	if err := r.await(out, progress); err != nil {
		return err
	}
	if !r.balanced() {
		return r.rebalanceWithin(out, c, watch.full)
	}
	fmt.Fprintln(out, "No slots need to move.")
	if slices.ContainsFunc(r.members, (*member).isSpare) {
		fmt.Fprintf(out, "Spares get no slots until they form a shard: CLUSTER PLACEMENT has SHARDS %s REPLICAS %s.\n",
			r.field("shards"), r.field("replicas"))
	}
	return nil
}

// fullWatch calls findFull once a second, beginning a second after its first use.
type fullWatch struct {
	checkAt time.Time
	full    *member
}

func (w *fullWatch) finds(r *selfRepair) bool {
	if time.Now().After(w.checkAt) {
		if !w.checkAt.IsZero() {
			w.full = r.findFull()
		}
		w.checkAt = time.Now().Add(time.Second)
	}
	return w.full != nil
}

// withEviction calls work. With --evict, the cluster may meanwhile evict keys to make room for slots.
func (r *selfRepair) withEviction(c *resharding, work func() error) error {
	if !c.Evict || c.DryRun || r.policy.Shards == 0 {
		return work()
	}
	placement, err := r.Call(r.Known[0], "CLUSTER", "PLACEMENT")
	if err != nil {
		return err
	}
	if remote.FieldOf(&placement, "evict") == "yes" {
		return work()
	}
	if _, err := r.Call(r.Known[0], "CLUSTER", "PLACEMENT", "EVICT", "yes"); err != nil {
		return err
	}
	result := work()
	if _, err := r.Call(r.Known[0], "CLUSTER", "PLACEMENT", "EVICT", "no"); err != nil {
		return errors.Join(result, fmt.Errorf("self-repair may evict keys until you send CLUSTER PLACEMENT EVICT no: %w", err))
	}
	return result
}

// findFull returns a primary that refuses self-repair's next migration for lack of memory, or nil.
func (r *selfRepair) findFull() *member {
	for _, m := range r.members {
		if m.Replica || m.Disconnected {
			continue
		}
		if info, err := r.Call(m.Address, "INFO", "cluster"); err == nil && infoNumber(info, "cluster_placement_lacks_memory") == 1 {
			return m
		}
	}
	return nil
}

// rebalanceWithin moves as many slots as fit, once self-repair cannot go on. A node only estimates the
// size of the slots that it is offered, and takes all or none.
func (r *selfRepair) rebalanceWithin(out io.Writer, c *resharding, full *member) error {
	hasExtraShards := r.policy.Shards != topology.AutoShards && len(r.shares()) > r.policy.Shards
	if hasExtraShards || r.field("draining") != "" {
		return fmt.Errorf("self-repair cannot dissolve a shard, because its slots would exceed the maxmemory of %s: %s", full, memoryAdvice)
	}
	fmt.Fprintf(out, "Self-repair cannot go on, because the slots might exceed the maxmemory of %s.\n", full)
	return c.reshard(out, func(members []*member) ([]int, error) {
		for _, m := range members {
			if m.isSpare() {
				m.weight = 0
			}
		}
		return balance(members), nil
	})
}

// balanced reports whether self-repair rests, and the shares are within its tolerance of 2%.
func (r *selfRepair) balanced() bool {
	shares := r.shares()
	if len(shares) == 0 || r.field("state") == "repairing" {
		return false
	}
	return slices.Max(shares)-slices.Min(shares) <= max(1, slots.Count/len(shares)/50)
}
