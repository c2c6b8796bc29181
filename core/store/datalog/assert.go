package datalog

import "github.com/ember-cluster/ember/core/step/marks"

// A Log does not know whether it is simulated, so its assertions run as part of its checks. The
// store asserts what it can see of a Rewrite.

func (l *Log) assert(holds bool, invariant string, values ...uint64) {
	if !holds {
		marks.FailAssertion(l, invariant, values)
	}
}

// assertState asserts what holds between two steps. It takes constant time.
func (l *Log) assertState() {
	idle := len(l.records) == 0 && len(l.chunk) == l.start
	l.assert(l.start <= len(l.chunk) && l.room <= cap(l.chunk), "the open record and its room are within the chunk")
	l.assert(uint64(len(l.records)) == l.appended-l.persisted, "exactly the unpersisted records are buffered")
	l.assert(!idle || (l.kept == 0 && l.committed == l.persisted), "a log with nothing to persist ends with a complete step")
	l.assert(l.unused <= len(l.free) && len(l.free) <= maxFree, "the free chunks are bounded, and include the unused ones")
	l.assert(l.accepted.position <= l.appended && l.accepted.next <= l.next, "the accepted record %d is in the log", l.accepted.position)
	l.assert(l.writes.all <= l.Last()+1, "reads wait for no record after the next one, such as %d", l.writes.all)
	l.assert(l.open || (l.failure == "" && !l.Repairing()), "a closed log neither fails nor is repaired")
	l.assert(l.open || l.HasUnsent() || idle, "a closed log buffers records only for the replicas")

	awaitsDisk := (l.always && l.open) || l.failure != "" || l.Repairing()
	l.assert(l.waits == (awaitsDisk || l.needsAcks), "replies wait exactly if a record can be uncommitted")
	if committed := l.Committed(); l.open {
		l.assert(committed <= l.appended && !l.Awaits(committed), "no reply waits for the commit point %d", committed)
		l.assert(committed == l.appended || l.Awaits(committed+1), "a reply waits for the record after the commit point %d", committed)
	}

	l.assert(l.replicating || len(l.unacked) == 0, "only a log that replicates waits for acknowledgements")
	l.assert(!l.replicating || l.sentNext <= l.next, "the sent mutations, before %d, were written", l.sentNext)
	l.assert(l.HasUnsent() || len(l.withheld) == 0, "mutations are withheld only until they are sent")
	if last := len(l.unacked) - 1; last > 0 {
		a, b := l.unacked[last-1], l.unacked[last]
		l.assert(a.first <= b.first && a.number < b.number, "entry %d was sent before entry %d", a.number, b.number)
	}
}
