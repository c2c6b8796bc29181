package directory

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/dumplog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// dataLogOf returns a directory whose data log has these records, after one that was released if
// released is set.
func dataLogOf(t *testing.T, released bool, records [][]byte) storage.Directory {
	t.Helper()
	check := func(_ uint64, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	directory, err := disk.Open(t.TempDir())
	check(0, err)
	t.Cleanup(func() { check(0, directory.Close()) })
	options := wal.DataLogOptions()
	options.SegmentSize = 1 // each sync starts a new segment
	log, err := storage.OpenLog(directory, options)
	check(0, err)
	if released {
		check(log.Append([]byte("released")))
		check(log.Sync())
	}
	for _, record := range records {
		check(log.Append(record))
	}
	check(log.Sync())
	if released {
		check(0, log.Release(2))
	}
	check(0, log.Close())
	return directory
}

// The log ends in the middle of the list, which follows the string in the order of slots.
func TestRecoveryKeepsNoPartOfAValue(t *testing.T) {
	space, list := keyspace.New(1), []byte("a")
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte("b")), Key: []byte("b"), Value: []byte("whole")})
	for i := range 1000 {
		element := keyspace.AppendElement(nil, fmt.Appendf(nil, "%1000d", i))
		space.Apply(keyspace.Mutation{Kind: keyspace.Insert, Slot: slots.Of(list), Key: list, Offset: uint32(i), Value: element})
	}
	for name, c := range map[string]struct {
		released bool
		write    func(*keyspace.Space, func(uint64, []byte) error) error
	}{"rewrite": {true, datalog.WriteSnapshot}, "loaded dump": {false, writeAsDump}} {
		t.Run(name, func(t *testing.T) {
			var records [][]byte
			if err := c.write(space, func(_ uint64, record []byte) error {
				records = append(records, append([]byte(nil), record...))
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			directory := dataLogOf(t, c.released, records[:len(records)/2])
			left, err := readKeys(directory)
			if err != nil {
				t.Fatal(err)
			}
			if left.consistent {
				t.Error("half of the snapshot counts as the complete dataset")
			}
			if err := left.write(directory); err != nil {
				t.Fatal(err)
			}
			if left, err = readKeys(directory); err != nil || left.loss != nil {
				t.Fatal(err, left.loss)
			}
			if part, found := left.space.Peek(slots.Of(list), list); found {
				t.Errorf("the list has %d of its 1000 elements", part.Count())
			}
			if left.space.Count(slots.Of([]byte("b"))) != 1 || left.space.StagedNames() != nil {
				t.Errorf("the string is lost, or %q are staged", left.space.StagedNames())
			}
		})
	}
}

// writeAsDump writes the data log of a node that has loaded a dump of space.
func writeAsDump(space *keyspace.Space, write func(uint64, []byte) error) error {
	var file []byte
	for s := rdb.NewSnapshot(space, slots.All(), 1, "7.2.0"); !s.Done(); {
		file = s.Next(file, exportChunk)
	}
	node := topology.Node{ID: topology.NodeID{1}, Host: "127.0.0.1", ClientPort: 7001, BusPort: 17001}
	state, err := topology.Build(wire.ClusterID{1}, topology.ShardSpec{ID: topology.ShardID{1}, Epoch: 1, Nodes: []topology.Node{node}})
	if err != nil {
		return err
	}
	c := dumplog.Converter{Reader: rdb.NewFileReader(bytes.NewReader(file), int64(len(file))), State: state, Node: node.ID, Write: write}
	if err := c.Convert(1); err != nil {
		return err
	}
	_, err = c.End()
	return err
}

func TestExportRefusesAnUnfinishedFullSync(t *testing.T) {
	var log datalog.Log
	log.Open(0, datalog.Numbers{})
	boot := datalog.BootRecord{Boot: 1, Since: 1, Whole: true, Void: true}
	log.Add(datalog.KindBoot, 0, boot.Append)
	log.Write(&keyspace.Mutation{
		Kind: keyspace.Overwrite, Slot: slots.Of([]byte("a")), Key: []byte("a"), Offset: 99_999, Value: []byte("x"),
	})
	log.Seal()
	var records [][]byte
	for _, record, ok := log.Next(); ok; _, record, ok = log.Next() {
		records = append(records, record)
	}
	_, _, err := new(exportCommand).readKeys(io.Discard, dataLogOf(t, false, records))
	if err == nil || !strings.Contains(err.Error(), "full sync") {
		t.Errorf("the first part of a string is exported: %v", err)
	}
}
