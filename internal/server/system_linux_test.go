package server

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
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
