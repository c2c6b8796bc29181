package shard

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

func TestMalformedDatagramsAreRefused(t *testing.T) {
	envelope := &wire.Envelope{Payload: []byte{1, 2, 3}}
	_, busyErr := new(Store).Duties.ReceiveBusy(envelope)
	for name, err := range map[string]error{"busy signal": busyErr, "offset": new(Offsets).Receive(envelope)} {
		if _, typed := errors.AsType[*wire.Error](err); !typed {
			t.Errorf("a malformed %s gives %v", name, err)
		}
	}
}

func TestLoadingStopsAtADamagedRecord(t *testing.T) {
	space := keyspace.New(1)
	log := dataLog{replay: datalog.NewReplay(space)}
	set := keyspace.Mutation{Kind: keyspace.Set, Key: []byte("k"), Value: []byte("v")}
	later := datalog.Record{Kind: datalog.KindMutations, First: 1, Body: set.Append(nil)}
	if err := log.Replay(1, [][]byte{{0xff}, later.Append(nil)}, false); err == nil || space.Len() > 0 {
		t.Errorf("%d keys are loaded: %v", space.Len(), err)
	}
}
