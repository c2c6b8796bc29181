package reshard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/ember-cluster/ember/internal/tools/remote"
)

// resharding holds the flags and logic that rebalance and drain share.
type resharding struct {
	remote.Dialer `embed:""`

	Weights map[string]float64 `name:"weight" placeholder:"NODE=NUMBER" help:"A node's relative share of the slots, or 0. Default: 1."`
	DryRun  bool               `name:"dry-run" help:"Print the plan without migrating anything."`
	Evict   bool               `name:"evict" negatable:"" help:"Move slots beyond a target's maxmemory, so that it evicts keys."`
	// failed lists the failed primaries, which are left alone.
	failed []*member
}

// maxPlans limits how often the command plans again because slots did not end up as planned.
const maxPlans = 5

var errKeepsChanging = errors.New("the slot assignment keeps changing: another client may be migrating slots")

// interruptible returns a context that SIGINT or SIGTERM cancels. A second signal ends the process.
func interruptible() (context.Context, context.CancelFunc) {
	ctx, release := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, release)
	return ctx, release
}

// reshard migrates slots until each node has the number that share returns. Each pass starts from
// the cluster's current state, including running migrations.
func (c *resharding) reshard(out io.Writer, share func([]*member) ([]int, error)) error {
	ctx, release := interruptible()
	defer release()
	m := newMover(&c.Dialer)
	defer m.Close()
	began := time.Now()
	for range maxPlans {
		members, err := c.survey(ctx, out, m)
		if err != nil {
			return err
		}
		movedBefore := m.moved
		memory, err := c.readMemory(out, m.Connections, members)
		if err != nil {
			return err
		}
		plan, limited, err := c.plan(out, members, memory, m.underway, share)
		switch {
		case err != nil || c.DryRun:
			return err
		case len(plan)+len(m.underway) == 0 && m.moved == 0:
			fmt.Fprintln(out, "No slots need to move.")
			return nil
		case len(plan)+len(m.underway) == 0:
			fmt.Fprintf(out, "Moved %d slots in %.1f s.\n", m.moved, time.Since(began).Seconds())
			return nil
		}
		if err := c.execute(ctx, out, m, plan); err != nil {
			return m.abandon(err)
		}
		// Another plan would only fill what the estimate of this one has left.
		if limited && m.moved == movedBefore+slotsIn(plan) {
			fmt.Fprintf(out, "Moved %d slots in %.1f s.\n", m.moved, time.Since(began).Seconds())
			return nil
		}
	}
	return errKeepsChanging
}

// readMembers returns the primaries known to the first node.
func (c *resharding) readMembers(m *mover) ([]*member, error) {
	reply, err := m.Call(c.Address(), "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	return parsePrimaries(string(reply.Str), c.Address())
}

// survey returns the healthy primaries once they are ready, and records the running migrations in
// m.
func (c *resharding) survey(ctx context.Context, out io.Writer, m *mover) ([]*member, error) {
	members, err := c.readMembers(m)
	if err != nil {
		return nil, err
	}
	c.failed = nil
	members = slices.DeleteFunc(members, func(m *member) bool {
		if m.Failed {
			c.failed = append(c.failed, m)
		}
		return m.Failed
	})
	if err := c.applyWeights(members); err != nil {
		return nil, err
	}
	for _, node := range members {
		if err := m.awaitLoaded(ctx, out, node); err != nil {
			return nil, err
		}
	}
	return members, m.findRunning(members)
}

// plan prints and returns the necessary migrations. Running migrations count as finished. limited is
// set if a lack of memory has changed the plan.
func (c *resharding) plan(
	out io.Writer, members []*member, memory *memoryMap, underway []transfer, share func([]*member) ([]int, error),
) (plan []transfer, limited bool, err error) {
	for _, move := range underway {
		move.from.Slots, move.to.Slots = move.from.Slots.Subtract(move.slots), move.to.Slots.Union(move.slots)
	}
	want, err := share(members)
	if err != nil {
		return nil, false, err
	}
	if len(underway) > 0 {
		fmt.Fprintf(out, "%s already migrating.\n", countSlots(underway))
	}
	c.reportFailed(out)
	if len(underway) > 0 && !c.DryRun {
		return nil, false, nil // wait for them first, because their slots may have to move again
	}
	full, homeless := memory.fit(members, want)
	if homeless > 0 {
		return nil, false, fmt.Errorf("the other nodes lack memory for %d slots: %s", homeless, memoryAdvice)
	}
	defer printFull(out, full)
	plan = transfers(members, want)
	if len(plan) == 0 {
		return nil, false, nil
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%s to move.\n\nnode\tid\tslots now\tslots after\n", countSlots(plan))
	for i, m := range members {
		fmt.Fprintf(table, "%s\t%.8s\t%d\t%d\n", m, m.ID, m.Slots.Len(), want[i])
	}
	fmt.Fprintln(table)
	err = table.Flush()
	memory.print(out, members, slices.Concat(underway, plan))
	return plan, len(full) > 0, err
}

func (c *resharding) reportFailed(out io.Writer) {
	for _, m := range c.failed {
		if !m.Slots.Empty() {
			fmt.Fprintf(out, "%s has failed: its %d slots stay where they are.\n", m, m.Slots.Len())
		}
	}
}

func slotsIn(moves []transfer) (count int) {
	for _, move := range moves {
		count += move.slots.Len()
	}
	return count
}

func countSlots(moves []transfer) string {
	count := slotsIn(moves)
	if count == 1 {
		return "1 slot"
	}
	return fmt.Sprintf("%d slots", count)
}

// execute performs plan in parts that are cheap to retry, and shows the progress. It then waits
// until the first node knows the new owners.
func (c *resharding) execute(ctx context.Context, out io.Writer, m *mover, plan []transfer) error {
	var parts []transfer
	for _, move := range plan {
		most, err := m.partSize(move)
		if err != nil {
			return err
		}
		parts = append(parts, move.split(most)...)
	}
	var moved []transfer
	shown := newMoveProgress(out, slices.Concat(m.underway, parts))
	m.finished = func(move transfer) {
		moved = append(moved, move)
		shown.add(move)
	}
	err := m.run(ctx, parts)
	shown.end()
	for began := time.Now(); err == nil && time.Since(began) < outageTimeout; <-time.After(remote.PollInterval) {
		var members []*member
		if members, err = c.readMembers(m); err == nil && allArrived(members, moved) {
			return nil
		}
	}
	return err
}

// allArrived reports whether all moved slots belong to their targets.
func allArrived(members []*member, moved []transfer) bool {
	return !slices.ContainsFunc(moved, func(move transfer) bool {
		return !slices.ContainsFunc(members, func(m *member) bool { return m.ID == move.to.ID && move.slots.Subtract(m.Slots).Empty() })
	})
}
