package membership

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Earlier versions stored fewer fields of a join attempt.
func TestShortAttemptRecordDecodes(t *testing.T) {
	record := Record{Node: wire.NodeID{1}, Boot: 2, State: topology.Solo(wire.ClusterID{3}, topology.Node{ID: wire.NodeID{1}, Boot: 2, ClientPort: 1, BusPort: 2}, topology.ShardID{4})}
	plain := record.Append(nil)
	at := 2 + len(record.Node) + 8
	earlier := append(append([]byte(nil), plain[:at]...), shortAttemptFollows)
	earlier = append(append(earlier, make([]byte, 16)...), make([]byte, 19)...)
	earlier = append(appendAddress(append(earlier, 9), peerAddress), plain[at+1:]...)
	read, err := DecodeRecord(earlier)
	if err != nil || read.attempt == nil || read.attempt.at != peerAddress || read.attempt.host != (wire.NodeID{19: 9}) {
		t.Fatalf("%+v, %v", read.attempt, err)
	}
	if again, err := DecodeRecord(read.Append(nil)); err != nil || again.attempt.at != peerAddress {
		t.Fatalf("%+v, %v", again.attempt, err)
	}
}

// Cut adds a byte that is otherwise absent, so the records of earlier versions remain readable.
func TestRecordKeepsLostTailFlag(t *testing.T) {
	record := Record{Node: wire.NodeID{1}, Boot: 2, State: topology.Solo(wire.ClusterID{3}, topology.Node{ID: wire.NodeID{1}, Boot: 2, ClientPort: 1, BusPort: 2}, topology.ShardID{4})}
	record.dataLog = DataLogID{ID: [16]byte{5}, Position: 300}
	whole := record.Append(nil)
	record.dataLog.Cut = true
	cut := record.Append(nil)
	if string(cut) != string(whole)+"\x01" {
		t.Errorf("with Cut: %x, without: %x", cut, whole)
	}
	for _, test := range []struct {
		data []byte
		cut  bool
	}{{whole, false}, {cut, true}} {
		if read, err := DecodeRecord(test.data); err != nil || read.dataLog != (DataLogID{ID: [16]byte{5}, Position: 300, Cut: test.cut}) {
			t.Errorf("%+v, %v", read.dataLog, err)
		}
	}
	if _, err := DecodeRecord(append(whole, 2)); err == nil {
		t.Error("a record with an unknown last byte was accepted")
	}
}

func TestRecordHasIdleBoots(t *testing.T) {
	solo := topology.Solo(wire.ClusterID{3}, topology.Node{ID: wire.NodeID{1}, Boot: 2, ClientPort: 1, BusPort: 2}, topology.ShardID{4})
	record := Record{Node: wire.NodeID{1}, Boot: 9, State: solo, dataLog: DataLogID{ID: [16]byte{5}, Cut: true, IdleBoots: 7}}
	if read, err := DecodeRecord(record.Append(nil)); err != nil || read.dataLog != record.dataLog {
		t.Errorf("read %+v: %v", read.dataLog, err)
	}
}
