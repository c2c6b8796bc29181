package rdb

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

func TestOriginIsReadBackOrRejected(t *testing.T) {
	labels := keyspace.LabelChange{Cluster: [16]byte{1}, Reset: true}
	labels.Set(slots.Range{First: 5, Last: 9}, keyspace.Label{Epoch: slots.Epoch{Generation: 1, Number: 3}})
	want := Origin{Cluster: [16]byte{1}, Shard: [20]byte{2}, Node: [20]byte{3}, Epoch: 7, Number: 1 << 40, Labels: labels.Mutation()}
	read := func(change func(*Snapshot)) (got Origin, err error) {
		s := Redis70.NewSnapshotFrom(&want, keyspace.New(1), slots.All(), 1, "7.2.0")
		change(s)
		var file []byte
		for !s.Done() {
			file = s.Next(file, 1000)
		}
		r := NewFileReader(bytes.NewReader(file), int64(len(file)))
		r.OnOrigin = func(o Origin) { got = o }
		err = r.Read(func(*keyspace.Mutation) error { return nil })
		return got, err
	}
	if got, err := read(func(*Snapshot) {}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, want %+v: %v", got, want, err)
	}
	if _, err := read(func(s *Snapshot) { s.addAux(auxPosition, "1/18446744073709551615") }); err == nil {
		t.Error("a position is accepted that the next write would overflow")
	}
	for _, name := range []string{auxCluster, auxShard, auxNode, auxPosition, auxLabels} {
		for _, value := range []string{"", "00", "not hex"} {
			var damaged *FileError
			if _, err := read(func(s *Snapshot) { s.addAux(name, value) }); !errors.As(err, &damaged) {
				t.Errorf("%s with the value %q gives the error %v", name, value, err)
			}
		}
	}
}
