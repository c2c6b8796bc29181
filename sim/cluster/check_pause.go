package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/linearizability"
)

// Invariant: during CLIENT PAUSE a node executes none of the commands that the pause covers.

// A clientPause is an interval in which a node must execute no writes, or no commands at all.
type clientPause struct {
	from, to time.Duration
	writes   bool // only writes are paused
	by       *singleCommand
}

// pauses returns the pauses of each boot of a node. Of two pauses the later end applies, and
// UNPAUSE ends all. Each pause is shortened by the largest possible clock drift.
func (h *History) pauses() map[*driver][]clientPause {
	all := map[*driver][]clientPause{}
	said := slices.Clone(h.singleCommands())
	slices.SortStableFunc(said, func(a, b *singleCommand) int {
		first, _ := a.executed()
		second, _ := b.executed()
		return cmp.Compare(first, second)
	})
	for _, a := range said {
		at, executed := a.executed()
		if !executed || a.args[0] != "CLIENT" {
			continue
		}
		node := a.log.by
		if a.args[1] == "UNPAUSE" {
			for i := range all[node] {
				all[node][i].to = min(all[node][i].to, at)
			}
			continue
		}
		span, _ := strconv.Atoi(a.args[2])
		length := time.Duration(span) * time.Millisecond
		length -= length * h.drift / 1_000_000
		all[node] = append(all[node], clientPause{from: at, to: at + length, writes: a.args[3] == "WRITE", by: a})
	}
	return all
}

// checkPauses checks that no node executed a command that it should have paused.
func (c *Cluster) checkPauses() error {
	pauses := c.history.pauses()
	if len(pauses) == 0 {
		return nil
	}
	for _, op := range c.history.Operations {
		for i := range op.Attempts {
			attempt := &op.Attempts[i]
			did := attempt.command()
			at := did.executed
			// a blocking command may time out during the pause
			if at == 0 || op.blocking && !did.effective {
				continue
			}
			// without labels there is no expiry floor, so even a read deletes the expired keys that
			// it finds
			expires := c.Config.HoldUpgrade > 0 && (op.readOnly || attempt.Ahead || attempt.Idle)
			// an EXEC that does nothing need not wait
			writes := did.effective && !expires || !op.readOnly && !attempt.Ahead && !linearizability.IsTransaction(op.Args)
			for _, p := range pauses[attempt.log.by] {
				if p.from < at && at < p.to && (!p.writes || writes) {
					return fmt.Errorf("%v executed %q at %v despite %q at %v", attempt.To(), op.Args, at, p.by.args, p.from)
				}
			}
		}
	}
	return nil
}
