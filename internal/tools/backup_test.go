package tools

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disk"
)

// A full target disk is not reported as damage to the source.
func TestBackupToAFullDisk(t *testing.T) {
	dir := t.TempDir()
	directory, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	log, err := storage.OpenLog(directory, wal.DataLogOptions())
	if err != nil {
		t.Fatal(err)
	}
	_, appending := log.Append(shard.BlankOwnership())
	_, syncing := log.Sync()
	if err := errors.Join(appending, syncing, log.Close(), directory.Close()); err != nil {
		t.Fatal(err)
	}
	source, err := disk.OpenView(dir)
	if err != nil {
		t.Fatal(err)
	}
	target := servertest.OpenFaultyDisk(t, t.TempDir())
	defer target.Close()
	target.Fail(wal.DataLogName, syscall.ENOSPC)
	_, err = copyDataLog(source, target, dir)
	if !errors.Is(err, syscall.ENOSPC) || !strings.HasPrefix(err.Error(), "cannot copy "+dir+": ") {
		t.Errorf("the error is %v", err)
	}
}
