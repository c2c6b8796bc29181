package server

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// Linux lets a program write to /dev/null, but not sync it.
func TestDumpThatCannotBeSyncedReplacesNothing(t *testing.T) {
	s := startWithSlots(t, "--appendfsync", "always")
	s.Expect("OK", "SAVE")
	path := filepath.Join(s.config.Dir, "dump.rdb")
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(os.DevNull, path+".saving"); err != nil {
		t.Fatal(err)
	}
	if got := s.Call("SAVE"); got == "OK" {
		t.Error("SAVE has succeeded")
	}
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the earlier dump has changed (%v)", err)
	}
}

func TestServerReadsTheBootIDOfLinux(t *testing.T) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		t.Fatal(err)
	}
	s := newServer(parse(t, "--dir", t.TempDir()), Options{Log: slog.New(slog.DiscardHandler)})
	s.useDirectory(nodedir.On(wal.NewMemoryDirectory(), s.directoryOptions()))
	if got, want := s.nodeOptions(1, 1).System, systemBootID(writeBootID(t, string(id))); got != want || got == 0 {
		t.Errorf("the node gets the boot ID %d, want %d", got, want)
	}
}
