package reshard

import (
	"fmt"
	"io"
)

// Self-repair gives each shard the same number of slots, which would undo rebalance --by. So that
// command tells it to leave the slots alone, and a plain rebalance tells it to resume.

func (r *selfRepair) sharesAreManual() bool { return r.field("slots") == "manual" }

// allowUnevenShares stops self-repair from evening out the slots. If self-repair is at work, it waits
// for the end and reports false, because the slots may have moved.
func (r *selfRepair) allowUnevenShares(out io.Writer) (rested bool, err error) {
	if err := r.read(); err != nil || !r.placesNodes() {
		return true, err
	}
	if !r.sharesAreManual() {
		if _, err := r.Call(r.Known[0], "CLUSTER", "PLACEMENT", "SLOTS", "manual"); err != nil {
			return false, err
		}
		fmt.Fprintln(out, "Self-repair now leaves the slots where they are. A rebalance without --by undoes that.")
	}
	if r.field("state") != "repairing" {
		return true, nil
	}
	return false, r.await(out, func() (string, bool) { return "Waiting for self-repair to finish.", r.field("state") != "repairing" })
}

// restoreEvenShares lets self-repair even out the slots again.
func (r *selfRepair) restoreEvenShares(out io.Writer, dryRun bool) error {
	switch {
	case !r.sharesAreManual():
		return nil
	case dryRun:
		fmt.Fprintln(out, "Self-repair leaves the slots where they are. Without --dry-run, this command ends that.")
		return nil
	}
	if _, err := r.Call(r.Known[0], "CLUSTER", "PLACEMENT", "SLOTS", "even"); err != nil {
		return err
	}
	fmt.Fprintln(out, "Self-repair evens out the slots again.")
	return nil
}
