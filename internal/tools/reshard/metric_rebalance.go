package reshard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// maxRounds limits how often rebalance --by moves slots. It measures again after each round, because
// the time of a command depends on how busy its node is.
const maxRounds = 3

// metricRebalance is a run of `embernode rebalance --by`.
type metricRebalance struct {
	*RebalanceCommand
	metric  *metric
	cluster *selfRepair
	mover   *mover
	out     io.Writer
	// rounds counts the plans that it has carried out.
	rounds int
}

// sample returns how long to measure a cumulative metric.
func (c *RebalanceCommand) sample() time.Duration {
	if c.Sample == nil {
		return 10 * time.Second
	}
	return *c.Sample
}

// balanceBy migrates slots until each primary has its share of a metric.
func (c *RebalanceCommand) balanceBy(out io.Writer, cluster *selfRepair, by *metric) error {
	switch {
	case cluster.standalone():
		return errors.New("a standalone group has one shard, so there is nothing to balance")
	case c.sample() <= 0:
		return errors.New("--sample must be positive")
	}
	ctx, release := interruptible()
	defer release()
	r := &metricRebalance{RebalanceCommand: c, metric: by, cluster: cluster, mover: newMover(&c.Dialer), out: out}
	defer r.mover.Close()
	began := time.Now()
	for range maxRounds + maxPlans {
		switch done, err := r.round(ctx); {
		case errors.Is(err, errShardsChanged):
			fmt.Fprintf(out, "Starting again, because %v.\n", err)
			<-time.After(time.Second)
		case err != nil && r.mover.moved+len(r.mover.underway) > 0:
			return r.mover.abandon(err)
		case err != nil:
			return err
		case done && r.mover.moved > 0:
			fmt.Fprintf(out, "Moved %d slots in %.1f s.\n", r.mover.moved, time.Since(began).Seconds())
			return nil
		case done:
			return nil
		}
	}
	return errKeepsChanging
}

// round measures the cluster and improves it once. It reports whether nothing is left to do.
func (r *metricRebalance) round(ctx context.Context) (done bool, err error) {
	members, err := r.survey(ctx, r.out, r.mover)
	if err != nil {
		return false, err
	}
	if len(r.mover.underway) > 0 {
		fmt.Fprintf(r.out, "%s already migrating.\n", countSlots(r.mover.underway))
		if r.DryRun {
			r.mover.underway = nil // they are not this command's to cancel
			return false, errors.New("the shares can be measured once those migrations have ended")
		}
		return false, r.execute(ctx, r.out, r.mover, nil)
	}
	if members, err = r.takingPart(members); err != nil {
		return false, err
	}
	measured, err := r.metric.measure(ctx, r.out, r.mover.Connections, members, r.sample())
	if err != nil {
		return false, err
	}
	memory, err := r.readMemory(r.out, r.mover.Connections, members)
	if err != nil {
		return false, err
	}
	plan := r.planFrom(members, measured, memory)
	if len(plan) == 0 || r.DryRun {
		return true, nil
	}
	if rested, err := r.cluster.allowUnevenShares(r.out); err != nil || !rested {
		return false, err
	}
	r.rounds++
	return false, r.execute(ctx, r.out, r.mover, plan)
}

// takingPart returns the primaries among which the metric is spread.
func (r *metricRebalance) takingPart(members []*member) ([]*member, error) {
	r.reportFailed(r.out)
	for _, m := range members {
		if m.weight == 0 && !m.Slots.Empty() {
			return nil, fmt.Errorf("--by cannot empty a node: drain %s first", m)
		}
	}
	members = slices.DeleteFunc(members, func(m *member) bool {
		return m.weight == 0 || r.cluster.placesNodes() && m.isSpare() // self-repair forms the shards
	})
	if len(members) == 0 {
		return nil, errors.New("no primary has slots")
	}
	return members, nil
}

// planFrom prints the shares, and returns the migrations that are worth making.
func (r *metricRebalance) planFrom(members []*member, measured *usage, memory *memoryMap) []transfer {
	before, after := newLayout(members, measured, memory), newLayout(members, measured, memory)
	if before.total < r.metric.least {
		advice := ""
		if r.metric.cumulative {
			advice = " Run the command under the usual load, or with a longer --sample."
		}
		fmt.Fprintf(r.out, "The cluster has too little %s to measure, so no slots move.%s\n", r.metric.name, advice)
		return nil
	}
	after.level()
	hot, full := after.obstacles(), after.fullShards()
	suffices := r.rounds > 0 && before.worstExcess() <= promised // a correction would chase noise
	if suffices || r.rounds == maxRounds || !after.improvesOn(before) {
		after = before
	}
	plan := after.transfers()
	r.printShares(before, after, plan, hot, full)
	return plan
}

// maxObstacles limits the hot slots that are named.
const maxObstacles = 5

func (r *metricRebalance) printShares(before, after *layout, plan []transfer, hot []slots.Slot, full []*member) {
	name := r.metric.name
	share := func(cost float64) string { return fmt.Sprintf("%.1f%%", 100*cost/before.total) }
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	if len(plan) > 0 {
		fmt.Fprintf(table, "%s to move.\n", countSlots(plan))
	}
	fmt.Fprintf(table, "\nnode\tid\tslots now\tslots after\t%s now\t%[1]s after\n", name)
	for i, now := range before.shards {
		then := after.shards[i]
		fmt.Fprintf(table, "%s\t%.8s\t%d\t%d\t%s\t%s\n",
			now.node, now.node.ID, now.slots.Len(), then.slots.Len(), share(now.cost), share(then.cost))
	}
	fmt.Fprintln(table)
	if len(plan) > 0 {
		before.memory.print(table, before.members(), plan)
	}
	fmt.Fprintf(table, "The busiest shard is %.0f%% above its share", 100*max(before.worstExcess(), 0))
	if len(plan) > 0 {
		fmt.Fprintf(table, " now, and %.0f%% afterwards", 100*max(after.worstExcess(), 0))
	}
	fmt.Fprintln(table, ".")
	_ = table.Flush() // like the other lines of the report

	for _, slot := range hot[:min(len(hot), maxObstacles)] {
		fmt.Fprintf(r.out, "Slot %d is too hot to balance: it has %s of the %s, and a shard's share is %s.\n  %s\n",
			slot, share(after.cost[slot]), name, share(after.owner[slot].fair), r.findKeysOf(slot))
	}
	printFull(r.out, full)
	switch {
	case len(plan) > 0, len(full) > 0:
	case r.rounds == maxRounds && len(hot) == 0 && after.worstExcess() > promised:
		fmt.Fprintf(r.out, "The %s keeps changing. A longer --sample may help.\n", name)
	case r.rounds == 0:
		fmt.Fprintln(r.out, "No slots need to move.")
	}
}

// findKeysOf names the command that shows which keys make a slot hot.
func (r *metricRebalance) findKeysOf(slot slots.Slot) string {
	if r.metric.cumulative {
		return fmt.Sprintf("To find its keys: HOTKEYS START METRICS 2 CPU NET SLOTS 1 %d", slot)
	}
	return fmt.Sprintf("To list its keys: CLUSTER GETKEYSINSLOT %d 100", slot)
}
