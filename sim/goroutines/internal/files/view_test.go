//go:build linux && (amd64 || arm64)

package files

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"golang.org/x/sys/unix"
)

func TestErrorsOfPaths(t *testing.T) {
	h := newTestHost(1, directories("/a", "/a/b"), false)
	h.appendTo("/a/file", "text")
	h.must(nil, unix.SYS_SYMLINKAT, "loop", unix.AT_FDCWD, "/a/loop")
	h.must(nil, unix.SYS_SYMLINKAT, "../file", unix.AT_FDCWD, "/a/b/link")
	h.must(nil, unix.SYS_CHDIR, "/a")
	for path, want := range map[string]unix.Errno{
		"b/link": 0, "../../a/./file": 0, "": unix.ENOENT, "missing/file": unix.ENOENT, "file/": unix.ENOTDIR, "loop": unix.ELOOP,
		strings.Repeat("n", 256): unix.ENAMETOOLONG,
	} {
		if _, err := h.call(nil, unix.SYS_OPENAT, unix.AT_FDCWD, path, unix.O_RDONLY); err != want {
			t.Errorf("opening %.20q: %v, want %v", path, err, want)
		}
	}
}

func TestOnlyANewDiskGetsTheImage(t *testing.T) {
	h := newTestHost(1, Image{
		Files:     []InitialFile{{Path: "/etc/name", Mode: 0o600, Data: []byte("given")}},
		Generated: []GeneratedFile{{Path: "/etc/name", Text: func() string { return "generated" }}},
	}, false)
	h.appendTo("/etc/name", " and changed")
	h.suffer(sim.FaultKill)
	if got := h.read("/etc/name"); got != "given and changed" {
		t.Errorf("after a kill, the file has %q", got)
	}
	h.suffer(sim.FaultWipe)
	if got := h.read("/etc/name"); got != "given" {
		t.Errorf("after a wipe, the file has %q", got)
	}
}

func TestLockLastsUntilTheLastCloseOrABoot(t *testing.T) {
	h := newTestHost(1, Image{}, false)
	lock := func() (*File, unix.Errno) {
		f := h.openFile("/lock", unix.O_CREAT|unix.O_RDWR)
		_, err := h.call(f, unix.SYS_FLOCK, 0, unix.LOCK_EX|unix.LOCK_NB)
		return f, err
	}
	holder, _ := lock()
	holder.Close(false)
	if _, err := lock(); err != unix.EWOULDBLOCK {
		t.Errorf("while the holder has a descriptor: %v", err)
	}
	holder.Close(true)
	if _, err := lock(); err != 0 {
		t.Errorf("after the last close: %v", err)
	}
	h.suffer(sim.FaultKill)
	if _, err := lock(); err != 0 {
		t.Errorf("after a kill: %v", err)
	}
}
