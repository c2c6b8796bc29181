package directory

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// A full target disk is not reported as damage to the source.
func TestBackupToAFullDisk(t *testing.T) {
	source, dir := newBackupSource(t)
	target := servertest.OpenFaultyDisk(t, t.TempDir())
	defer target.Close()
	target.Fail(wal.DataLogName, syscall.ENOSPC)
	_, err := copyDataLog(source, target, dir)
	if !errors.Is(err, syscall.ENOSPC) || !strings.HasPrefix(err.Error(), "cannot copy "+dir+": ") {
		t.Errorf("the error is %v", err)
	}
}

// A power failure right after a backup loses no record of it, not even the raised boot number.
func TestBackupIsSynced(t *testing.T) {
	source, dir := newBackupSource(t)
	target := servertest.NewSimulatedDisk(1)
	if _, err := copyNode(source, target, dir); err != nil {
		t.Fatal(err)
	}
	for _, options := range []storage.LogOptions{wal.NodeLogOptions(), wal.DataLogOptions()} {
		written, durable := recordsOf(t, target.AfterKill(), options), recordsOf(t, target.AfterPowerLoss(), options)
		if len(written) == 0 || !reflect.DeepEqual(durable, written) {
			t.Errorf("%s: %d of %d records are durable", options.Name, len(durable), len(written))
		}
	}
}

func recordsOf(t *testing.T, directory storage.Directory, options storage.LogOptions) (records [][]byte) {
	t.Helper()
	options.Recover = func(_ uint64, record []byte) error {
		records = append(records, bytes.Clone(record))
		return nil
	}
	if _, err := storage.ReadLiveLog(directory, options, func() {}); err != nil {
		t.Fatal(err)
	}
	return records
}

// newBackupSource writes the directory of a node that has both logs.
func newBackupSource(t *testing.T) (source storage.Directory, dir string) {
	t.Helper()
	dir = t.TempDir()
	members := []topology.Node{{Host: "127.0.0.1", ClientPort: 7001, BusPort: 17001}}
	if err := bootstrap.CreateCluster(members, []string{dir}, 0); err != nil {
		t.Fatal(err)
	}
	directory, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	log, err := storage.OpenLog(directory, wal.DataLogOptions())
	if err != nil {
		t.Fatal(err)
	}
	_, appending := log.Append(datalog.BlankOwnership())
	_, syncing := log.Sync()
	if err := errors.Join(appending, syncing, log.Close(), directory.Close()); err != nil {
		t.Fatal(err)
	}
	if source, err = disk.OpenView(dir); err != nil {
		t.Fatal(err)
	}
	return source, dir
}
