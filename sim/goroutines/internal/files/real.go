//go:build linux && (amd64 || arm64)

package files

import (
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// A directory can show the real machine's files. Each of them is copied when a program first uses
// it, so no change reaches the machine. That is for a host that suffers no faults.

// A realFile is the original of an inode.
type realFile struct {
	path string
	size int64
	// seen has the names in a directory that were looked up already. They may have been removed
	// since.
	seen   map[string]bool
	listed bool
}

// simulatedDirectories never show the real ones.
var simulatedDirectories = []string{"/dev", "/proc", "/sys", "/tmp"}

// showReal makes a directory of a new disk and those below it show the real files, besides their
// own.
func (fs *FileSystem) showReal(directory *inode, name string) {
	if !directory.is(unix.S_IFDIR) || directory.list != nil || slices.Contains(simulatedDirectories, name) {
		return
	}
	var info unix.Stat_t
	if unix.Stat(name, &info) == nil && info.Mode&unix.S_IFMT == unix.S_IFDIR {
		directory.mode, directory.user, directory.group = info.Mode, info.Uid, info.Gid
	}
	directory.real = &realFile{path: name, seen: map[string]bool{}}
	for child, n := range directory.entries {
		directory.real.seen[child] = true
		fs.showReal(n, path.Join(name, child))
	}
}

// findReal adds a name of the real directory, if that has it.
func (fs *FileSystem) findReal(directory *inode, name string) {
	if directory.real == nil || directory.real.seen[name] || directory.entries[name] != nil {
		return
	}
	directory.real.seen[name] = true
	original := &realFile{path: path.Join(directory.real.path, name)}
	var info unix.Stat_t
	if unix.Lstat(original.path, &info) != nil {
		return
	}
	var n *inode
	switch info.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		target, err := os.Readlink(original.path)
		if err != nil {
			return
		}
		n = fs.newLink(target)
	case unix.S_IFDIR:
		n = fs.newInode(info.Mode)
		n.real, original.seen = original, map[string]bool{}
	case unix.S_IFREG:
		n = fs.newInode(info.Mode)
		n.stored = storedName(n, name)
		n.real, original.size = original, info.Size
	default:
		return
	}
	n.user, n.group, n.modified = info.Uid, info.Gid, info.Mtim.Nano()
	n.links, n.name = 1, entry{directory, name}
	directory.entries[name], directory.durable[name] = n, n
}

// listReal adds all names of the real directory.
func (fs *FileSystem) listReal(directory *inode) {
	if !directory.is(unix.S_IFDIR) || directory.real == nil || directory.real.listed {
		return
	}
	directory.real.listed = true
	entries, _ := os.ReadDir(directory.real.path) // it looks empty if the user may not read it
	for _, e := range entries {
		fs.findReal(directory, e.Name())
	}
}

// isUncopied reports whether the content of a regular file is still only on the real machine.
func (n *inode) isUncopied() bool { return n.isStored() && n.real != nil }

// copyReal puts the content of such a file on the disk.
func (fs *FileSystem) copyReal(n *inode) {
	data, err := os.ReadFile(n.real.path)
	mustWork("reading a file of the machine", err) // the program must not take it for empty
	n.real = nil
	fs.store(n.stored)
	fs.fill(n, data)
}
