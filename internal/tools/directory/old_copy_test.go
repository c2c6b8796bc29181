package directory

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// unfinishedFullSync returns a directory whose data log has the keys a and b, and then the key c of
// a full sync.
func unfinishedFullSync(t *testing.T) storage.Directory {
	t.Helper()
	var log datalog.Log
	log.Open(0, datalog.Numbers{})
	set := func(key string) {
		log.Write(&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key)})
	}
	log.Add(datalog.KindOwnership, 0, (&datalog.Ownership{Log: [16]byte{1}}).Append)
	set("a")
	set("b")
	datalog.NewRewrite(&log, keyspace.New(1)).BeginFullSync()
	log.Add(datalog.KindBoot, 0, (&datalog.BootRecord{Boot: 1, Since: 1, Whole: true, Void: true}).Append)
	log.Write(&keyspace.Mutation{Kind: keyspace.FlushAll})
	set("c")
	log.Seal()
	var records [][]byte
	for _, record, ok := log.Next(); ok; _, record, ok = log.Next() {
		records = append(records, bytes.Clone(record))
	}
	return dataLogOf(t, false, records)
}

func TestExportUsesTheOldCopy(t *testing.T) {
	var out strings.Builder
	space, _, err := new(exportCommand).readKeys(&out, unfinishedFullSync(t))
	if err != nil {
		t.Fatal(err)
	}
	if space.Len() != 2 || !strings.Contains(out.String(), "has not finished a full sync") {
		t.Errorf("%d keys, and the output %q", space.Len(), out.String())
	}
}

// The repaired log must end with a blank ownership record that counts, or the node would reject it
// as too short.
func TestRecoveryUsesTheOldCopy(t *testing.T) {
	directory := unfinishedFullSync(t)
	left, err := readKeys(directory)
	if err == nil {
		err = left.write(directory)
	}
	if err != nil {
		t.Fatal(err)
	}
	space := keyspace.New(1)
	replay, options := datalog.NewReplay(space), wal.DataLogOptions()
	options.Recover = replay.Read
	last, err := storage.ReadLog(directory, options)
	if err != nil {
		t.Fatal(err)
	}
	numbers, err := replay.End(last)
	if err != nil || !left.consistent || space.Len() != 2 || numbers.Tie.Log != [16]byte{} {
		t.Errorf("%d keys, consistent: %t, log ID %x, error %v", space.Len(), left.consistent, numbers.Tie.Log, err)
	}
}
