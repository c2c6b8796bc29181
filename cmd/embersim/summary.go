package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/search"
)

// brief returns the lines of a report without --verbose: what happened, and what was checked. A
// scenario file asks a question about its own cluster, so it also gets the lines that answer one.
func brief(r *cluster.Result, setting []string, faults simcommand.Count) []simcommand.Count {
	omitted := []string{"operations", "redirects", "porcupine", "decided"}
	if r.Audit.Outside == "" {
		omitted = append(omitted, "promise")
	}
	if !r.Cluster.Config.Strict {
		setting = setting[:min(len(setting), 1)]
	}
	var lines []simcommand.Count
	name := "setting"
	for _, line := range setting {
		lines = append(lines, simcommand.Count{Name: name, Text: line})
		name = ""
	}
	lines = append(lines, faults)
	for _, count := range counts(r) {
		if count.Name == "checked" {
			count.Text = describeChecks(r)
		}
		if !slices.Contains(omitted, count.Name) {
			lines = append(lines, count)
		}
	}
	return lines
}

// describeChecks says in one line what the checks have judged, and what porcupine has found.
func describeChecks(r *cluster.Result) string {
	judged, all := r.Audit.Judged, r.Operations.OK+r.Operations.Failed+r.Operations.Unknown
	text := search.Plural(all, "operation")
	if judged < all {
		text = fmt.Sprint(judged, " of ", text)
	}
	if redirects := r.Audit.Redirects.Total(); redirects > 0 {
		text += " and " + search.Plural(redirects, "redirect")
	}
	return text + "; porcupine: " + linearizabilityVerdict(r)
}

// counts returns the statistics of a run. What the run may lose comes before what it has lost.
func counts(r *cluster.Result) []simcommand.Count {
	ops, audit := r.Operations, &r.Audit
	lines := []simcommand.Count{
		{Name: "cluster", Text: fmt.Sprintf("%s, %s moved in %s",
			search.Plural(r.Changes.Failovers, "failover"), search.Plural(r.Changes.SlotsMoved, "slot"),
			search.Plural(r.Changes.Migrations, "migration"))},
		{Name: "operations", Text: fmt.Sprintf("%d ok, %d failed, %d without a reply", ops.OK, ops.Failed, ops.Unknown)},
		{Name: "redirects", Text: redirects(r)},
		{Name: "service", Text: describeService(&r.Service)},
		{Name: "outages", Text: describeOutages(&r.Service)},
		{Name: "clients", Text: describeClientOutage(&r.Service)},
		{Name: "promise", Text: promise(r)},
		{Name: "writes", Text: fmt.Sprintf("%d acknowledged, %d lost%s", audit.Acknowledged, audit.Lost.Total(), reasons(audit.Lost))},
		{Name: "checked", Text: fmt.Sprintf("%d of %d operations%s", audit.Judged, ops.OK+ops.Failed+ops.Unknown, reasons(audit.Excused))},
		{Name: "porcupine", Text: linearizabilityVerdict(r)},
		{Name: "decided", Text: fmt.Sprintf("%d from the clients' history alone, %d with facts from the nodes%s",
			audit.ByClients, audit.ByNodes.Total(), reasons(audit.ByNodes))},
	}
	if !r.Cluster.Config.Strict { // its clients are built to find bugs, and not to resemble an application
		lines = slices.DeleteFunc(lines, func(c simcommand.Count) bool { return c.Name == "clients" })
	}
	if len(r.Voters) > 0 {
		lines = slices.Insert(lines, 0, simcommand.Count{Name: "voters", Text: strings.Join(r.Voters, ", ")})
	}
	lines = append(lines, listIdleFaults(r)...)
	lines = append(lines, listTransfers(r)...)
	for _, expectation := range r.Expectations {
		lines = append(lines, simcommand.Count{Name: "expected", Text: expectation})
	}
	if r.Cluster.Config.PorcupineOnly { // nothing has observed the nodes
		lines = slices.DeleteFunc(lines, func(c simcommand.Count) bool { return c.Name == "cluster" || c.Name == "writes" })
	}
	return lines
}

// redirects says how many redirects the clients have followed, and how many were judged. The latter
// include those that operators got, and those that never arrived.
func redirects(r *cluster.Result) string {
	followed := fmt.Sprintf("%d MOVED, %d ASK followed", r.Redirects.Moved, r.Redirects.Ask)
	if len(r.Audit.Redirects) == 0 {
		return followed + "; none judged"
	}
	var kinds []string
	for _, kind := range r.Audit.Redirects {
		kinds = append(kinds, fmt.Sprint(kind.Count, " ", kind.Reason))
	}
	return followed + "; kind, slot and address judged in " + strings.Join(kinds, ", ")
}

// linearizabilityVerdict says what the checker has found.
func linearizabilityVerdict(r *cluster.Result) string {
	switch {
	case r.Judgement == nil:
		return "not run"
	case r.Judgement.Verdict == linearizability.Illegal:
		return "not linearizable"
	case r.Judgement.Verdict == linearizability.Undecided:
		return "undecided"
	case r.Judgement.Partitions == 0:
		return "not run, because no operation needs an order"
	case r.Audit.Lost.Total() > 0:
		return "linearizable, apart from the lost writes"
	case excusesHistory(&r.Audit):
		return "linearizable, apart from what the guarantees allow"
	}
	return "linearizable"
}

// excusesHistory reports whether the check of linearizability had to let a case pass, as it does
// for a key that was evicted.
func excusesHistory(audit *cluster.Audit) bool {
	return slices.ContainsFunc(audit.Checks, func(c cluster.CheckCount) bool {
		return c.Check == "linearizability" && c.Excused.Total() > 0
	})
}

// checkCounts returns how many cases each check has excused and judged.
func checkCounts(audit *cluster.Audit) []simcommand.Count {
	var lines []simcommand.Count
	var judged []string
	for _, check := range audit.Checks {
		if excused := check.Excused.Total(); excused == 0 {
			judged = append(judged, fmt.Sprint(check.Check, " ", check.Judged))
		} else {
			text := fmt.Sprintf("%s: %d of %d%s", check.Check, excused, excused+check.Judged, reasons(check.Excused))
			lines = append(lines, simcommand.Count{Name: "excused", Text: text})
		}
	}
	for some := range slices.Chunk(judged, 4) {
		lines = append(lines, simcommand.Count{Name: "all judged", Text: strings.Join(some, ", ")})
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

// promise says which acknowledged writes a run may lose. Audit.Outside has only the first reason,
// so it adds asynchronous replication, which is the likeliest to cause a loss.
func promise(r *cluster.Result) string {
	const async = "replication-ack async"
	config, reason := &r.Cluster.Config, r.Audit.Outside
	switch {
	case reason == "":
		return "no acknowledged write may be lost"
	case config.Lossless:
		return "this run counts every lost write as a violation, although its settings or faults can lose some"
	case config.Async && reason != async:
		return explainLoss(reason) + "; " + explainLoss(async)
	}
	return explainLoss(reason)
}

func explainLoss(reason string) string {
	if loss, isSetting := allowedLosses[reason]; isSetting {
		return fmt.Sprintf("this run has %s, so %s", reason, loss)
	}
	return "this run may lose writes as the guarantees allow, because it includes: " + reason
}

// cases returns what the checks have judged and excused. The run itself is the one case of
// "lossless run", which is excused if it may lose writes. The operations that needed hints count as
// excused from "porcupine alone", and those that needed any fact from the nodes from "clients
// alone".
func cases(audit *cluster.Audit) map[string]search.Cases {
	checks := map[string]search.Cases{"lossless run": {Judged: 1}}
	if audit.Outside != "" {
		checks["lossless run"] = search.Cases{Excused: 1}
	}
	if audit.ByPorcupine+audit.ByHints > 0 {
		checks["porcupine alone"] = search.Cases{Judged: audit.ByPorcupine, Excused: audit.ByHints}
	}
	if audit.Judged > 0 {
		checks["clients alone"] = search.Cases{Judged: audit.ByClients, Excused: audit.ByNodes.Total()}
	}
	for _, check := range audit.Checks {
		checks[check.Check] = search.Cases{Judged: check.Judged, Excused: check.Excused.Total()}
	}
	return checks
}

// passed says what the verdict "ok" means.
func passed(r *cluster.Result) string {
	switch {
	case r.UnservedSlots > 0:
		return fmt.Sprintf("no check failed, but the faults have left %s unserved, whose keys were not read at the end",
			search.Plural(r.UnservedSlots, "slot"))
	case r.Cluster.Config.PorcupineOnly:
		return "the checked operations are linearizable, and the cluster recovered; all other checks were off"
	case r.Cluster.Config.Unchecked:
		return "the cluster recovered; this scenario does not check the history"
	case r.Audit.Lost.Total() > 0:
		return "the cluster recovered; the settings or faults of this run can lose writes, and it lost only those"
	}
	return "no acknowledged write was lost, every check passed, and the cluster recovered"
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
