package datalog

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

func write(log *Log, key string) (waits bool) {
	return log.Write(&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte("1")})
}

// TestCommitWaitsForReplicas checks the commit point with and without a disk.
func TestCommitWaitsForReplicas(t *testing.T) {
	for _, disk := range []bool{false, true} {
		log := &Log{}
		if disk {
			log.Open(0, Numbers{})
		}
		log.Replicate(true)
		write(log, "a")
		if mutations, count := log.Unsent(); count != 1 || len(mutations) == 0 {
			t.Fatalf("disk %v: %d mutations in %d bytes", disk, count, len(mutations))
		}
		log.Sent(7)
		log.Acked(7)
		log.SetNeedsAcks(true)
		if log.LastWrite([]byte("a")) != 0 {
			t.Errorf("disk %v: an earlier write is uncommitted", disk)
		}
		if !write(log, "b") || log.LastWrite([]byte("b")) == 0 || !log.Awaits(log.Written()) {
			t.Errorf("disk %v: the open record counts as committed", disk)
		}
		log.Add(KindOwnership, 0, func(dst []byte) []byte { return dst })
		write(log, "c")
		if _, count := log.Unsent(); count != 2 {
			t.Errorf("disk %v: %d mutations around a record of another kind", disk, count)
		}
		log.Sent(9)
		until := log.LastWrite([]byte("c"))
		if log.Acked(8) || !log.Awaits(until) || log.Committed() >= until {
			t.Errorf("disk %v: committed before the replicas acknowledged it", disk)
		}
		if !log.Acked(9) || log.Awaits(until) || log.LastWrite([]byte("c")) != 0 || log.Committed() != log.Last() {
			t.Errorf("disk %v: acknowledged but not committed: %v", disk, log)
		}
		if err := log.Check(); err != nil {
			t.Errorf("disk %v: %v", disk, err)
		}
	}
}

// TestLogBeginsUnderReplication opens and closes the log while a write is unacknowledged.
func TestLogBeginsUnderReplication(t *testing.T) {
	log := &Log{}
	log.Replicate(true)
	log.SetNeedsAcks(true)
	write(log, "a")
	log.Unsent()
	log.Sent(1)
	log.Begin(100)
	if until := log.LastWrite([]byte("a")); until == 0 || !log.Awaits(until) {
		t.Error("with another log, an unacknowledged write counts as committed")
	}
	log.Close()
	if until := log.LastWrite([]byte("a")); until == 0 || !log.Awaits(until) {
		t.Error("without a log, an unacknowledged write counts as committed")
	}
	log.Acked(1)
	if log.LastWrite([]byte("a")) != 0 {
		t.Error("acknowledged but not committed")
	}
}

// TestReplicasGetWithheldMutations releases a suspended script's records before its mutations are
// sent, by persisting them, closing the log or reopening it.
func TestReplicasGetWithheldMutations(t *testing.T) {
	for _, test := range []struct {
		name      string
		meanwhile func(*Log)
	}{
		{"persisted", func(log *Log) {
			for more := true; more; {
				_, _, more = log.Next()
			}
			log.Persisted(log.Last() - 1) // the last one is open
		}},
		{"ended", (*Log).Close},
		{"reopened", func(log *Log) { log.Begin(1) }},
	} {
		t.Run(test.name, func(t *testing.T) {
			log := &Log{}
			log.SetPartSize(1)
			log.Open(0, Numbers{})
			log.Replicate(true)
			log.SetNeedsAcks(true)
			write(log, "a")
			log.Hold(true)
			write(log, "b")
			write(log, "c")
			test.meanwhile(log)
			if !log.HasUnsent() || !log.Awaits(log.LastWrite([]byte("a"))) {
				t.Error("an unsent write counts as committed")
			}
			write(log, "d")
			log.Hold(false)
			var keys []byte
			mutations, count := log.Unsent()
			had, err := EachMutation(mutations, func(e *keyspace.Mutation) { keys = append(keys, e.Key...) })
			if err != nil || had != 4 || count != 4 || string(keys) != "abcd" {
				t.Errorf("%d mutations, said to be %d, on the keys %s: %v", had, count, keys, err)
			}
			log.Sent(4)
			if _, count := log.Unsent(); count != 0 || log.HasUnsent() {
				t.Errorf("%d mutations are left", count)
			}
			if err := log.Check(); err != nil {
				t.Error(err)
			}
		})
	}
}
