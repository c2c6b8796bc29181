package core

import "github.com/ember-cluster/ember/core/membership"

// tailLoss maintains a flag in the node log that says that the data log may have lost its tail. It
// covers the cases in which the data log cannot say so itself.
type tailLoss struct {
	// until is the position that must be synced before the data log is complete again.
	until uint64
	// recorded is set once the flag is durable.
	recorded bool

	cluster *membership.Node
	data    *dataLog
	repl    *replicationState
}

// begin records in the node log that the data log may lack acknowledged entries until it is synced
// up to a position: it has failed, or its fsync policy has become weaker. The node acknowledges no
// entry until one of the two logs says so (see canAck).
func (t *tailLoss) begin(until uint64) {
	if t.repl.machine == nil {
		return
	}
	if t.cluster.DataLog.Cut {
		t.until = max(t.until, until)
		return
	}
	t.cluster.DataLog.Cut, t.recorded, t.until = true, false, until
	t.write()
}

// endIfSynced clears the flag once the data log is complete again.
func (t *tailLoss) endIfSynced() {
	if t.cluster.DataLog.Cut && t.data.log.Failure() == "" && t.data.synced >= t.until {
		t.cluster.DataLog.Cut = false
		t.write()
	}
}

// write saves the flag in the node log. If that log has failed too, it gets the flag when it is
// reopened.
func (t *tailLoss) write() {
	if t.cluster.LogFailure() == nil {
		t.cluster.WriteRecord()
	}
}

// canAck is false from a data log failure until the node log has recorded it, because a restart in
// between would wrongly assume that nothing was lost.
func (t *tailLoss) canAck() bool {
	t.recorded = t.recorded || t.cluster.LogFailure() == nil && t.cluster.RecordDurable()
	return !t.cluster.DataLog.Cut || t.recorded
}
