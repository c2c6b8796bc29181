package wal

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io/fs"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/storage"
)

// A node's directory has two logs. They share its lock, and nothing else: neither waits for the other's syncs.
const (
	// NodeLogName is what the names of the files begin with in which the node keeps who it is and the configuration.
	NodeLogName = "ember"
	// DataLogName is what those begin with in which it keeps the keys.
	DataLogName = "data"
)

// NodeLogOptions returns the options of the node log.
func NodeLogOptions() storage.LogOptions {
	return storage.LogOptions{Name: NodeLogName, Salt: NewSalt(), Reserve: nodeReserve}
}

// nodeReserve and DataReserve are how much room is kept behind the ends of the logs: a small sync takes about half the time then.
const (
	nodeReserve = 256 << 10
	DataReserve = 1 << 20
)

// DataLogOptions are those of the log of the keys. No program of an earlier format has kept one, so there is nothing to keep away.
func DataLogOptions() storage.LogOptions {
	return storage.LogOptions{
		Name: DataLogName, Salt: NewSalt(), SegmentSize: storage.DefaultSegmentSize, Reserve: DataReserve, Unguarded: true,
	}
}

// OpenNodeLog opens the node's own log in a directory, and reads what it holds. The error is one line that tells what is wrong and where.
func OpenNodeLog(directory storage.Directory, dir string) (*Log, core.Recovered, error) {
	var recovered core.Recovered
	j := New(directory, NodeLogOptions(), syncAlways)
	if err := j.Open(CollectRecords(&recovered)); err != nil {
		return nil, core.Recovered{}, ExplainNodeLogError(dir, len(recovered.Records), err)
	}
	recovered.Position = j.Storage.Last()
	return j, recovered, nil
}

// HasKeys reports whether the log of the keys has changes of any. It reads up to the first one: of a node that never had a key, the log has
// little more than whose it is. A log that cannot be read may hold some.
func HasKeys(directory storage.Directory) bool {
	options := DataLogOptions()
	options.Recover = func(_ uint64, data []byte) error {
		record, err := shard.DecodeRecord(data)
		if err == nil && (record.Kind == shard.Effects || record.Kind == shard.Page) {
			return errFound
		}
		return err
	}
	_, err := storage.ReadLog(directory, options)
	return err != nil
}

// CollectRecords returns what a log calls for each record that it holds.
func CollectRecords(recovered *core.Recovered) func(uint64, []byte) error {
	return func(_ uint64, record []byte) error {
		recovered.Records = append(recovered.Records, bytes.Clone(record))
		return nil
	}
}

// DumpMarker is the file that says that the log of the keys is being made of a dump.
const DumpMarker = "dump-loading"

// ClearUnfinishedDump removes a log of keys that was being made of a dump.
func ClearUnfinishedDump(directory storage.Directory) error {
	mark, err := directory.Open(DumpMarker)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_ = mark.Close() // it is empty
	if err := RemoveDataLog(directory); err != nil {
		return err
	}
	return cmp.Or(directory.Remove(DumpMarker), directory.Sync())
}

// IsReservedName reports whether a file in the node's directory is one that it keeps itself in.
func IsReservedName(name string) bool {
	for _, log := range []string{NodeLogName, DataLogName} {
		if strings.HasPrefix(name, log+"-") || strings.HasPrefix(name, log+".") {
			return true
		}
	}
	return name == DumpMarker || strings.HasPrefix(name, ".")
}

// RemoveDataLog removes a log of which nothing can be read.
func RemoveDataLog(directory storage.Directory) error {
	names, err := directory.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		if !strings.HasPrefix(name, DataLogName+"-") && !strings.HasPrefix(name, DataLogName+".") {
			continue
		}
		if err := directory.Remove(name); err != nil {
			return err
		}
	}
	return directory.Sync()
}

// errFound ends the reading of a log in HasKeys.
var errFound = errors.New("found a key")

// NewSalt returns a random value for storage.LogOptions.Salt.
func NewSalt() uint64 {
	var salt [8]byte
	rand.Read(salt[:]) // never fails
	return binary.LittleEndian.Uint64(salt[:])
}
