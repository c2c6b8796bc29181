//go:build unix

package directory

import (
	"os"
	"syscall"

	"github.com/ember-cluster/ember/internal/server/wal"
)

// returnToOwner gives the log files that root has created to the owner of their directory. A node
// that runs as that user could not open them otherwise.
func returnToOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			return err
		}
		file, ok := info.Sys().(*syscall.Stat_t)
		// A file with another link may be one of root's own.
		createdByRoot := ok && file.Uid == 0 && file.Nlink == 1 && info.Mode().IsRegular()
		if !createdByRoot || !wal.IsReservedName(entry.Name()) {
			continue
		}
		if err := root.Lchown(entry.Name(), int(owner.Uid), int(owner.Gid)); err != nil {
			return err
		}
	}
	return nil
}
