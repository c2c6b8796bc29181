//go:build linux && (amd64 || arm64)

package files

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestRealFilesAreSeenButNeverChanged(t *testing.T) {
	directory := t.TempDir()
	path, removed := filepath.Join(directory, "file"), filepath.Join(directory, "full", "removed")
	if err := os.Mkdir(filepath.Dir(removed), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{path, removed} {
		if err := os.WriteFile(name, []byte("real"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	h := newTestHost(1, Image{Real: []string{directory}}, false)

	f, buffer := h.openFile(path, unix.O_RDWR), make([]byte, 10)
	h.must(f, unix.SYS_WRITE, 0, []byte("s"), 1)
	if n := h.must(f, unix.SYS_PREAD64, 0, buffer, len(buffer), 0); string(buffer[:n]) != "seal" {
		t.Errorf("the program reads %q", buffer[:n])
	}
	if _, err := h.call(nil, unix.SYS_UNLINKAT, unix.AT_FDCWD, filepath.Dir(removed), unix.AT_REMOVEDIR); err != unix.ENOTEMPTY {
		t.Errorf("removing a directory whose file was never used: %v", err)
	}
	h.must(nil, unix.SYS_UNLINKAT, unix.AT_FDCWD, removed, 0)
	if _, err := h.call(nil, unix.SYS_OPENAT, unix.AT_FDCWD, removed, unix.O_RDONLY); err != unix.ENOENT {
		t.Errorf("opening a removed file: %v", err)
	}
	for _, name := range []string{path, removed} {
		if text, err := os.ReadFile(name); string(text) != "real" {
			t.Errorf("the machine's %s has %q (%v)", name, text, err)
		}
	}
}

func TestPermissionsRestrictAllButRoot(t *testing.T) {
	for _, user := range []User{{}, {ID: 1000, Group: 1000}} {
		h := newTestHost(1, Image{User: user}, false)
		h.must(nil, unix.SYS_CHDIR, "/tmp")
		h.must(nil, unix.SYS_OPENAT, unix.AT_FDCWD, "read-only", unix.O_CREAT|unix.O_WRONLY, 0o400)
		h.must(nil, unix.SYS_MKDIRAT, unix.AT_FDCWD, "closed", 0o600)
		for name, c := range map[string]struct {
			number  uintptr
			args    []any
			refusal unix.Errno
		}{
			"read":   {unix.SYS_OPENAT, []any{unix.AT_FDCWD, "read-only", unix.O_RDONLY}, 0},
			"write":  {unix.SYS_OPENAT, []any{unix.AT_FDCWD, "read-only", unix.O_WRONLY}, unix.EACCES},
			"search": {unix.SYS_MKDIRAT, []any{unix.AT_FDCWD, "closed/new", 0o700}, unix.EACCES},
			"create": {unix.SYS_MKDIRAT, []any{unix.AT_FDCWD, "/new", 0o700}, unix.EACCES},
			"chown":  {unix.SYS_FCHOWNAT, []any{unix.AT_FDCWD, "read-only", 5, -1}, unix.EPERM},
		} {
			if user.ID == 0 {
				c.refusal = 0
			}
			if _, err := h.call(nil, c.number, c.args...); err != c.refusal {
				t.Errorf("user %d, %s: got %d, want %d", user.ID, name, err, c.refusal)
			}
		}
	}
}
