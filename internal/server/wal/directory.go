package wal

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// A node's directory has two logs. They share only its lock, so neither waits for the other's
// syncs.
const (
	// NodeLogName is the file name prefix of the node log.
	NodeLogName = "ember"
	// DataLogName is the file name prefix of the data log.
	DataLogName = "data"
	// BootSkip is added to a boot number that may be out of date, because a node must never reuse
	// one. It is assumed to exceed the number of unrecorded boots.
	BootSkip = 1000
)

// FounderFile is an empty file that `embernode init` creates. It has the effect of cluster-init, but
// is lost with the disk, and the node removes it once its cluster has slots.
const FounderFile = "found-cluster"

// NodeLogOptions returns the options of the node log.
func NodeLogOptions() storage.LogOptions {
	return storage.LogOptions{Name: NodeLogName, Salt: NewSalt(), Reserve: nodeReserve}
}

// nodeReserve and DataReserve are the space preallocated after the end of each log. Preallocation
// roughly halves the time of a small sync.
const (
	nodeReserve = 256 << 10
	DataReserve = 1 << 20
)

// dataSegmentSize is the size of the data log's segments. A rewrite frees only whole ones.
const dataSegmentSize = 32 << 20

// maxDataRecord leaves room for the largest mutation: a key, a field and a value of 512 MiB each.
const maxDataRecord = 2047 << 20

// DataLogOptions returns the options of the data log. It needs no guard against older programs,
// because those had no data log.
func DataLogOptions() storage.LogOptions {
	return storage.LogOptions{
		Name: DataLogName, Salt: NewSalt(), SegmentSize: dataSegmentSize, Reserve: DataReserve, Unguarded: true,
		MaxRecord: maxDataRecord,
	}
}

// OpenNodeLog opens the node log and returns its records. An error is one line for the operator.
func OpenNodeLog(directory storage.Directory, dir string) (*Log, core.Recovered, error) {
	var recovered core.Recovered
	l := New(directory, NodeLogOptions(), logdriver.SyncAlways)
	if err := l.Open(CollectRecords(&recovered)); err != nil {
		return nil, core.Recovered{}, ExplainNodeLogError(dir, len(recovered.Records), err)
	}
	recovered.Position = l.Storage.Last()
	return l, recovered, nil
}

// HasKeys reports whether the data log contains any mutation or page of keys. It reads only up to
// the first one; a log without keys has few records. It reports true for an unreadable log.
func HasKeys(directory storage.Directory) bool {
	options := DataLogOptions()
	options.Recover = func(_ uint64, data []byte) error {
		record, err := datalog.DecodeRecord(data)
		if err == nil && (record.Kind == datalog.KindMutations || record.Kind == datalog.Page) {
			return errFound
		}
		return err
	}
	_, err := storage.ReadLog(directory, options)
	return err != nil
}

// CollectRecords returns a storage.LogOptions.Recover function that appends to recovered.
func CollectRecords(recovered *core.Recovered) func(uint64, []byte) error {
	return func(_ uint64, record []byte) error {
		recovered.Records = append(recovered.Records, bytes.Clone(record))
		return nil
	}
}

// DumpMarker names the file that exists while a dump is being converted to a data log.
const DumpMarker = "dump-loading"

// DumpRecord names the file that says which dumps are the node's own.
const DumpRecord = NodeLogName + ".dumps"

// SeenRecord names the file that says what the directory was like while the node last ran.
const SeenRecord = NodeLogName + ".seen"

// ClearUnfinishedDump removes the data log if its conversion from a dump was interrupted.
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

// IsReservedName reports whether the node uses a file name for its own state.
func IsReservedName(name string) bool {
	for _, log := range []string{NodeLogName, DataLogName} {
		if strings.HasPrefix(name, log+"-") || strings.HasPrefix(name, log+".") {
			return true
		}
	}
	return name == DumpMarker || strings.HasPrefix(name, ".")
}

// RemoveDataLog removes all files of the data log.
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

// SetAsidePrefix begins the names that SetAside gives to files.
const SetAsidePrefix = "unused-"

// logFile matches the files of both logs, but no configuration or log file that is named alike.
var logFile = regexp.MustCompile(`^(` + DataLogName + `|` + NodeLogName + `)(-\d{6,}\.(wal|log)|\.end)$`)

// IsDataLogFile reports whether a file is a part of the data log.
func IsDataLogFile(name string) bool {
	return logFile.MatchString(name) && strings.HasPrefix(name, DataLogName)
}

// MayHaveLogs reports whether a directory has files of either log, or cannot be read.
func MayHaveLogs(dir string) bool {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return logFile.MatchString(entry.Name()) })
}

// SetAside renames the files of both logs, so that a new node starts in the directory. Those of the
// data log go first, so that a new node never finds them.
func SetAside(directory storage.Directory) error {
	names, err := directory.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		if !logFile.MatchString(name) {
			continue
		}
		if err := cmp.Or(directory.Rename(name, SetAsidePrefix+name), directory.Sync()); err != nil {
			return err
		}
	}
	return nil
}

// errFound ends the reading of a log in HasKeys.
var errFound = errors.New("found a key")

// NewSalt returns a random value for storage.LogOptions.Salt.
func NewSalt() uint64 {
	var salt [8]byte
	rand.Read(salt[:]) // never fails
	return binary.LittleEndian.Uint64(salt[:])
}
