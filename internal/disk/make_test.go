package disk

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

// watchSyncs records each directory that is synced during the test, with its contents at the time.
func watchSyncs(t *testing.T) *[]string {
	var synced []string
	original := syncDirectory
	syncDirectory = func(path string) error {
		entries, err := os.ReadDir(path)
		if err != nil {
			return err
		}
		for _, entry := range entries {
			synced = append(synced, filepath.Join(path, entry.Name()))
		}
		return original(path)
	}
	t.Cleanup(func() { syncDirectory = original })
	return &synced
}

// Every created directory is synced into its parent, however many of its ancestors already existed.
func TestEveryDirectoryThatIsMadeIsSynced(t *testing.T) {
	for _, there := range []string{"", "a", "a/b", "a/b/c"} {
		base := t.TempDir()
		if err := os.MkdirAll(filepath.Join(base, there), 0o700); err != nil {
			t.Fatal(err)
		}
		synced := watchSyncs(t)
		d, err := Open(filepath.Join(base, "a", "b", "c") + "/")
		if err != nil {
			t.Fatal(err)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"a", "a/b", "a/b/c"} {
			known := len(path) < len(there) // created and used by another process
			if !known && !slices.Contains(*synced, filepath.Join(base, path)) {
				t.Errorf("with %q there, %s was not synced into the directory above it: %q", there, path, *synced)
			}
		}
		*synced = nil
		if d, err = Open(filepath.Join(base, "a", "b", "c")); err != nil || len(*synced) > 0 || !d.UsedBefore() {
			t.Errorf("the next start syncs %q, %v", *synced, err)
		}
		d.Close()
	}
}

// Relative paths work too.
func TestRelativeDirectories(t *testing.T) {
	t.Chdir(t.TempDir())
	synced := watchSyncs(t)
	d, err := Open("nodes/first")
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if !slices.Contains(*synced, "nodes") || !slices.Contains(*synced, "nodes/first") || d.UsedBefore() {
		t.Errorf("synced %q", *synced)
	}
}

// A volume may be mounted in a read-only image, whose directories cannot be synced.
func TestParentOfAVolumeNeedsNoSync(t *testing.T) {
	original := syncDirectory
	t.Cleanup(func() { syncDirectory = original })
	for failure, opens := range map[syscall.Errno]bool{syscall.EINVAL: true, syscall.EROFS: true, syscall.EIO: false} {
		for _, below := range []string{"", "node"} {
			volume := t.TempDir()
			syncDirectory = func(path string) error {
				if path == filepath.Dir(volume) {
					return &os.PathError{Op: "sync", Path: path, Err: failure}
				}
				return original(path)
			}
			d, err := Open(filepath.Join(volume, below))
			if err == nil {
				err = d.Close()
			}
			if (err == nil) != opens {
				t.Errorf("the parent's sync fails with %q: Open of %q returns %v", failure, below, err)
			}
		}
	}
}
