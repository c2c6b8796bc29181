package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

func writeBootID(t *testing.T, id string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "boot_id")
	if err := os.WriteFile(file, []byte(id), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// A killed primary trusts its unsynced log only if the system has provably not restarted since.
// Otherwise it could take a log that a power loss has shortened for the shard's longest.
func TestLogIsTrustedOnlyWithinOneSystemBoot(t *testing.T) {
	first := writeBootID(t, "6f1c1d0e-53a1-4c0b-9d55-0c7a4be1f3a1\n")
	second := writeBootID(t, "6f1c1d0e-53a1-4c0b-9d55-0c7a4be1f3a2\n")
	empty, missing := writeBootID(t, ""), filepath.Join(t.TempDir(), "missing")
	disk, earlier := killedPrimary(t, first)
	for _, boot := range []struct {
		name, file string
		trusted    bool
	}{
		{"the same ID", first, true},
		{"a new ID", second, false},
		{"the new ID again", second, true},
		{"no ID", missing, false},
		{"no ID again", missing, false},
		{"an empty ID", empty, false},
		{"an empty ID again", empty, false},
	} {
		s := newSimulatedServer(t, disk, "--appendfsync", "no")
		s.bootIDFile = boot.file
		var record shard.BootRecord
		disk, record = s.start().killAfterBootRecord(earlier.Boot + 1)
		want := record.Boot
		if boot.trusted {
			want = earlier.Since
		}
		if record.Since != want {
			t.Errorf("with %s, boot %d trusts its log since boot %d, want %d", boot.name, record.Boot, record.Since, want)
		}
		earlier = record
	}
}

// killedPrimary returns the disk and the boot record of a primary with a replica. It is the only
// voter, so it can restart alone.
func killedPrimary(t *testing.T, bootIDFile string) (*servertest.SimulatedDisk, shard.BootRecord) {
	t.Helper()
	primary := newSimulatedServer(t, servertest.NewSimulatedDisk(1), "--appendfsync", "no")
	primary.bootIDFile = bootIDFile
	primary.start().Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	replica := newSimulatedServer(t, servertest.NewSimulatedDisk(2)).start()
	replica.Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(primary.clientPort), fmt.Sprint(primary.busPort))
	id := primary.Call("CLUSTER", "MYID")
	servertest.Await(t, "the node is a replica", func() bool { return strings.HasPrefix(replica.Call("CLUSTER", "REPLICATE", id), "OK") })
	servertest.Await(t, "it is in sync", func() bool { return primary.InfoField("replication", "ember_in_sync_replicas") == "1" })
	// The primary's shutdown tells the replica of changes that the copy of its disk lacks. A later
	// boot that met the replica would find that it runs on an old copy.
	defer replica.stop()
	return primary.killAfterBootRecord(1)
}

// killAfterBootRecord waits until the data log ends with the record of a boot. It returns that
// record and the disk as a kill would have left it, and stops the server.
func (s *simulatedServer) killAfterBootRecord(boot uint64) (disk *servertest.SimulatedDisk, last shard.BootRecord) {
	s.t.Helper()
	options := wal.DataLogOptions()
	options.Recover = func(_ uint64, data []byte) error {
		record, err := shard.DecodeRecord(data)
		if err == nil && record.Kind == shard.KindBoot {
			last, err = shard.DecodeBootRecord(record.Body)
		}
		return err
	}
	servertest.Await(s.t, "the data log has the boot's record", func() bool {
		disk = s.disk.AfterKill()
		if _, err := storage.ReadLog(disk, options); err != nil {
			s.t.Fatal(err)
		}
		return last.Boot == boot
	})
	s.stop()
	return disk, last
}
