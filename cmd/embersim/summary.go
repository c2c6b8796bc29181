package main

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/internal/simulator"
	"github.com/ember-cluster/ember/sim/cluster"
)

// counts returns the statistics of a run.
func counts(r *cluster.Result) []simulator.Count {
	ops, audit := r.Operations, &r.Audit
	return []simulator.Count{
		{Name: "cluster", Text: fmt.Sprintf("%s, %s moved in %s",
			plural(r.Changes.Failovers, "failover"), plural(r.Changes.SlotsMoved, "slot"), plural(r.Changes.Migrations, "migration"))},
		{Name: "operations", Text: fmt.Sprintf("%d ok, %d failed, %d unknown", ops.OK, ops.Failed, ops.Unknown)},
		{Name: "redirects", Text: fmt.Sprintf("%d MOVED, %d ASK", r.Redirects.Moved, r.Redirects.Ask)},
		{Name: "checked", Text: fmt.Sprintf("%d of %d operations, %d excused%s",
			audit.Judged, ops.OK+ops.Failed+ops.Unknown, audit.Excused.Total(), reasons(audit.Excused))},
		{Name: "writes", Text: fmt.Sprintf("%d acknowledged, %d lost%s", audit.Acknowledged, audit.Lost.Total(), reasons(audit.Lost))},
	}
}

// passed says what the verdict "ok" means.
func passed(r *cluster.Result) string {
	switch {
	case r.Cluster.Config.Unchecked:
		return "the cluster recovered; this scenario does not check the history"
	case r.Audit.Excused.Total()+r.Audit.Lost.Total() > 0:
		return "linearizable but for the exceptions above, which the guarantees allow; the cluster recovered"
	}
	return "the history is linearizable, every invariant held, and the cluster recovered"
}

func reasons(tally cluster.Tally) string {
	if len(tally) == 0 {
		return ""
	}
	rows := make([]string, len(tally))
	for i, row := range tally {
		rows[i] = fmt.Sprintf("%d: %s", row.Count, row.Reason)
	}
	return " (" + strings.Join(rows, "; ") + ")"
}

func plural(count int, noun string) string {
	if count != 1 {
		noun += "s"
	}
	return fmt.Sprint(count, " ", noun)
}
