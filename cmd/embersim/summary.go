package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/internal/simulator"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/sweep"
)

// counts returns the statistics of a run.
func counts(r *cluster.Result) []simulator.Count {
	ops, audit := r.Operations, &r.Audit
	lines := []simulator.Count{
		{Name: "cluster", Text: fmt.Sprintf("%s, %s moved in %s",
			plural(r.Changes.Failovers, "failover"), plural(r.Changes.SlotsMoved, "slot"), plural(r.Changes.Migrations, "migration"))},
		{Name: "operations", Text: fmt.Sprintf("%d ok, %d failed, %d unknown", ops.OK, ops.Failed, ops.Unknown)},
		{Name: "redirects", Text: fmt.Sprintf("%d MOVED, %d ASK", r.Redirects.Moved, r.Redirects.Ask)},
		{Name: "checked", Text: fmt.Sprintf("%d of %d operations%s", audit.Judged, ops.OK+ops.Failed+ops.Unknown, reasons(audit.Excused))},
		{Name: "writes", Text: fmt.Sprintf("%d acknowledged, %d lost%s", audit.Acknowledged, audit.Lost.Total(), reasons(audit.Lost))},
		{Name: "promise", Text: promise(audit)},
	}
	var judged []string
	for _, check := range audit.Checks {
		if excused := check.Excused.Total(); excused == 0 {
			judged = append(judged, fmt.Sprint(check.Check, " ", check.Judged))
		} else {
			text := fmt.Sprintf("%s: %d of %d%s", check.Check, excused, excused+check.Judged, reasons(check.Excused))
			lines = append(lines, simulator.Count{Name: "excused", Text: text})
		}
	}
	for some := range slices.Chunk(judged, 4) {
		lines = append(lines, simulator.Count{Name: "all judged", Text: strings.Join(some, ", ")})
	}
	return lines
}

// allowedLosses says what a run may lose, for the values of Audit.Outside that are settings.
var allowedLosses = map[string]string{
	"appendfsync everysec":  "a power loss of a whole shard may lose a second of writes",
	"appendfsync no":        "a power loss of a whole shard may lose what is not synced",
	"appendonly no":         "a shard whose members all stop may lose its keys",
	"replication-ack async": "a failover may lose the latest writes",
}

// promise says which acknowledged writes a run may lose.
func promise(audit *cluster.Audit) string {
	if audit.Outside == "" {
		return "no acknowledged write may be lost"
	}
	loss := cmp.Or(allowedLosses[audit.Outside], "writes may be lost as the guarantees allow")
	return fmt.Sprintf("%s (%s)", loss, audit.Outside)
}

// cases returns what the checks have judged and excused. The run itself is the one case of
// "lossless run", which is excused if it may lose writes.
func cases(audit *cluster.Audit) map[string]sweep.Cases {
	checks := map[string]sweep.Cases{"lossless run": {Judged: 1}}
	if audit.Outside != "" {
		checks["lossless run"] = sweep.Cases{Excused: 1}
	}
	for _, check := range audit.Checks {
		checks[check.Check] = sweep.Cases{Judged: check.Judged, Excused: check.Excused.Total()}
	}
	return checks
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
