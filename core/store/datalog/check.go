package datalog

import (
	"fmt"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// CheckUnsent verifies that the log still has every mutation that the replicas are yet to get, and
// that no step waits for them under a position that the log has not reached.
func (l *Log) CheckUnsent() error {
	l.assertState()
	if last := len(l.unacked) - 1; (last >= 0 && l.unacked[last].first > l.Last()+1) ||
		(l.replicating && l.sentUntil > l.appended) {
		return fmt.Errorf("shard: replication refers to records after the last one, %d", l.Last())
	}
	if !l.HasUnsent() {
		return nil
	}
	var kept uint64
	count := func(body []byte) {
		mutations, _ := EachMutation(body, func(*keyspace.Mutation) {}) // an error makes it too few
		kept += mutations
	}
	for _, body := range l.withheld {
		count(body)
	}
	l.eachUnsent(l.appended, count)
	if open, err := DecodeRecord(l.chunk[l.start:]); err == nil {
		count(open.Body)
	}
	if unsent := l.next - l.sentNext; kept != unsent {
		return fmt.Errorf("shard: %d mutations are not replicated yet, but the log has kept %d", unsent, kept)
	}
	return nil
}
