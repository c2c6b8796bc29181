package cluster

import "slices"

// Audit says how much of a run's history the checks have judged, and which acknowledged writes were
// lost with a reason that the guarantees allow. Any other loss is a violation.
type Audit struct {
	// Judged counts the operations whose reply and effect were checked. Judged and Excused add up
	// to the total of Result.Operations.
	Judged int `json:"judged"`
	// Excused counts the other operations, by reason.
	Excused Tally `json:"excused,omitempty"`
	// Acknowledged counts the operations that changed data and were answered.
	Acknowledged int `json:"acknowledged"`
	// Lost counts those of them that were rolled back, by reason.
	Lost Tally `json:"lost,omitempty"`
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
		at, *t = len(*t), append(*t, ReasonCount{Reason: reason})
	}
	(*t)[at].Count++
}

// audit counts the operations of a run that has ended.
func (c *Cluster) audit(r *Result) (a Audit) {
	for _, op := range c.history.Operations {
		if op.Outcome == Answered && !op.readOnly && op.applied() != nil {
			a.Acknowledged++
		}
		switch {
		case r.Judgement == nil:
			a.Excused.add("the run ended before its history was checked")
		case c.replicated() && c.allowed.slots.Contains(op.slot):
			a.Excused.add("every in-sync member of the shard lost data")
		default:
			a.Judged++
		}
	}
	return a
}
