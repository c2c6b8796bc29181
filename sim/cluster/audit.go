package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Audit says how much of a run's history the checks have judged, and how many acknowledged writes
// were lost and why. A loss that the guarantees do not allow is also a violation.
type Audit struct {
	// Judged counts the operations whose reply and effect were checked. Judged and Excused add up
	// to the total of Result.Operations.
	Judged int `json:"judged"`
	// Excused counts the other operations, by reason.
	Excused Tally `json:"excused,omitempty"`
	// ByClients counts the judged operations that porcupine has decided from nothing but the
	// clients' requests, replies and times. ByNodes counts the other judged ones, by the reason why
	// they needed facts from the nodes. The two add up to Judged.
	ByClients int   `json:"by_clients"`
	ByNodes   Tally `json:"by_nodes,omitempty"`
	// These three describe the stricter check, which gets every history and knows from the nodes
	// what has taken effect. ByPorcupine counts the operations whose order porcupine has found by
	// itself, and ByHints those for which the checker needed the times at which the nodes executed
	// them. Composed counts the operations that a reference instance replays instead.
	ByPorcupine int `json:"by_porcupine"`
	ByHints     int `json:"by_hints"`
	Composed    int `json:"composed"`
	// Acknowledged counts the operations that changed data and were answered.
	Acknowledged int `json:"acknowledged"`
	// Lost counts those of them that were rolled back, by reason. Writes that together left a key
	// as it was, such as a SET and a DEL, cannot be told from none and are not counted. A strict run
	// also counts those in unserved slots that no node has any more.
	Lost Tally `json:"lost,omitempty"`
	// Outside says which setting, fault or input lets the run lose acknowledged writes.
	// If it is empty, nothing may be lost.
	Outside string `json:"outside,omitempty"`
	// Redirects counts the replies that were judged by the rules of routing, for each of MOVED, ASK,
	// TRYAGAIN and CROSSSLOT. It is empty if that check was off.
	Redirects Tally `json:"redirects,omitempty"`
	// Checks has the checks that something can excuse, if they have had a case.
	Checks []CheckCount `json:"-"`
}

// CheckCount says how many cases a check has judged, and how many it has had to let pass.
type CheckCount struct {
	Check   string
	Judged  int
	Excused Tally
}

// Tally has a count for each reason, in order of first occurrence.
type Tally []ReasonCount

// ReasonCount is one row of a Tally.
type ReasonCount struct {
	// Reason is a short phrase for people, such as "failover under replication-ack async".
	Reason string `json:"reason"`
	Count  int    `json:"count"`
}

// Total returns the sum of the counts.
func (t Tally) Total() (total int) {
	for _, row := range t {
		total += row.Count
	}
	return total
}

// add counts one more for a reason.
func (t *Tally) add(reason string) {
	at := slices.IndexFunc(*t, func(row ReasonCount) bool { return row.Reason == reason })
	if at < 0 {
		at = len(*t)
		*t = append(*t, ReasonCount{Reason: reason})
	}
	(*t)[at].Count++
}

// audit counts the operations of a run that has ended.
func (c *Cluster) audit(r *Result, end *facts.End) {
	a, operations := &r.Audit, end.Operations
	a.Outside = c.facts.Oracle.Outside()
	if r.Judgement != nil {
		a.ByPorcupine = countSent(r.Judgement.ByPorcupine, operations)
		a.ByHints = countSent(r.Judgement.ByWitness, operations)
	}
	if !c.Config.Unchecked && !c.Config.PorcupineOnly {
		for i, kind := range spec.RedirectKinds {
			a.Redirects = append(a.Redirects, ReasonCount{Reason: string(kind), Count: c.facts.RedirectsJudged[i]})
		}
	}
	for _, count := range c.facts.Oracle.Counts() {
		check := CheckCount{Check: count.Check, Judged: count.Judged}
		for _, excused := range count.Excused {
			check.Excused = append(check.Excused, ReasonCount(excused))
		}
		a.Checks = append(a.Checks, check)
	}
	for i := range operations {
		op := &operations[i]
		if op.IsAcknowledgedWrite() {
			a.Acknowledged++
		}
		if op.Composed != nil && r.Judgement != nil && !c.Config.PorcupineOnly {
			a.Composed++
		}
		switch {
		case c.Config.Unchecked && !c.Config.PorcupineOnly:
			a.Excused.add("the checks were off")
		case r.Judgement == nil:
			a.Excused.add("the run failed before its history was checked")
		case r.Judgement.Verdict == linearizability.Undecided && !c.Config.PorcupineOnly:
			a.Excused.add("the checker ran out of steps")
		case !op.Answered && !op.Refused && op.ReadOnly:
			a.Excused.add("a read got no reply")
		case end.NeedsNodes[i] == "":
			a.ByClients++
		case c.Config.PorcupineOnly:
			a.Excused.add(end.NeedsNodes[i])
		default:
			a.ByNodes.add(end.NeedsNodes[i])
		}
	}
	a.Judged = a.ByClients + a.ByNodes.Total()
}

// countErased counts the lost writes that no final read has shown, because their slots are not served.
func (c *Cluster) countErased(r *Result, end *facts.End) {
	if !c.Config.Strict || c.Config.PorcupineOnly || c.unserved.Empty() {
		return
	}
	for range service.CountErased(c.facts, c.env.NewestState(), &c.unserved, end.Operations) {
		r.Audit.Lost.add("no remaining disk has them, as the guarantees allow")
	}
}

// countSent counts the IDs that belong to the clients' operations. The checker also gets operations
// that stand for what a flush or an allowed loss has done to a key.
func countSent(ids []uint64, operations []facts.Operation) (count int) {
	for _, id := range ids {
		if id < uint64(len(operations)) {
			count++
		}
	}
	return count
}
