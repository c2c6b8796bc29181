//go:build linux && (amd64 || arm64)

package files

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
	"golang.org/x/sys/unix"
)

// A FileSystem is a tree of names. The content of each file is a file on the host's disk, which has
// only one directory. The disk loses, tears and corrupts that content, and adds it to the hash.
type FileSystem struct {
	host        *sim.Host
	view        *View // of the latest process, which may be dead
	root        *inode
	user        User
	inodes      []*inode
	journal     journal
	powerLosses int // of the host, at the last mount
	// ordered is set if changes become durable in order, and every sync covers all of them.
	ordered bool
	// losses describes what the latest power loss has done.
	losses []string
}

// An inode is a file, directory, symbolic link, socket or device. Its mode, owner and time are
// always durable.
type inode struct {
	number      int
	mode        uint32
	user, group uint32
	modified    int64 // Unix nanoseconds
	links       int   // the number of its names
	name        entry // the latest of them; a directory has only one

	entries map[string]*inode // of a directory
	durable map[string]*inode // the entries that survive a power loss
	target  string            // of a symbolic link
	device  device

	// The text of some files is generated, and so are further entries of some directories.
	text func() string
	list func(v *View) map[string]*inode

	// real is nil unless the inode shows a directory or a file of the real machine.
	real *realFile

	stored  string  // the name of a regular file on the disk
	content content // nil until this boot uses it
	cache   *Cache  // nil until this boot maps it
	// unsynced is nil unless the run is traced.
	unsynced *unsynced

	fileLocks  locks // of flock
	rangeLocks locks // of fcntl
}

func (n *inode) is(kind uint32) bool { return n.mode&unix.S_IFMT == kind }

// isStored reports whether n is a regular file whose content is on the disk.
func (n *inode) isStored() bool { return n.stored != "" }

// content is a file of a simulated disk.
type content interface {
	storage.File
	io.WriterAt
	Rewrite(page []byte, offset int64) error
	Resize(size int64) error
	Punch(start, end int64) error
	Extents(offset int64, yield func(start, end int64) bool)
}

// Mount applies what has happened to the host since its last boot. A disk that is new or was wiped
// gets the image. ordered selects ordered directories from now on.
func (fs *FileSystem) Mount(h *sim.Host, image Image, ordered bool) {
	if _, err := h.SimulatedDisk().Open(journalName); err != nil {
		fs.format(h, image)
	}
	fs.journal.file = fs.open(journalName)
	lostPower := fs.powerLosses != h.PowerLosses()
	fs.powerLosses = h.PowerLosses()
	draws := h.Moments("directories").At(h.World().Now())
	if lostPower {
		fs.loseChanges(draws)
	}
	for _, n := range fs.inodes {
		n.content, n.fileLocks, n.rangeLocks = nil, nil, nil
		if n.cache != nil {
			fs.closeCache(n, lostPower, draws)
		}
		if lostPower {
			fs.describeLostWrites(n)
		}
	}
	for _, n := range fs.inodes {
		n.links = 0
	}
	fs.root.link(entry{})
	fs.ordered = ordered
}

// link counts a name of n, and those of everything below it.
func (n *inode) link(name entry) {
	n.links++
	if n.links > 1 {
		return
	}
	n.name = name
	for _, child := range slices.Sorted(maps.Keys(n.entries)) {
		n.entries[child].link(entry{n, child})
	}
}

// closeCache ends the mappings of a dead process. Its stores survive a kill, but only some of the
// changed pages have reached the disk before a power loss.
func (fs *FileSystem) closeCache(n *inode, lostPower bool, draws *random.Stream) {
	if !lostPower {
		n.cache.close(nil)
		return
	}
	lost := 0
	n.cache.close(func() bool {
		if draws.Chance(random.Million / 2) {
			return false
		}
		lost++
		return true
	})
	if lost > 0 {
		fs.recordLoss(fmt.Sprintf("destroyed the unsynced stores into %d mapped pages of %s", lost, n.path()))
	}
	fs.reliably(func() error { // what has survived one power loss survives the next
		stored, err := fs.host.SimulatedDisk().Open(n.stored)
		if err != nil {
			return err
		}
		return stored.Sync()
	})
}

func (fs *FileSystem) newInode(mode uint32) *inode {
	n := &inode{number: len(fs.inodes) + 1, mode: mode, user: fs.user.ID, group: fs.user.Group, modified: fs.now()}
	if n.is(unix.S_IFDIR) {
		n.entries, n.durable = map[string]*inode{}, map[string]*inode{}
	}
	fs.inodes = append(fs.inodes, n)
	return n
}

func (fs *FileSystem) newLink(target string) *inode {
	n := fs.newInode(unix.S_IFLNK | 0o777)
	n.target = target
	return n
}

// newFile returns an empty regular file. Its first name appears in traces.
func (fs *FileSystem) newFile(name string, permissions uint32) *inode {
	n := fs.newInode(unix.S_IFREG | permissions)
	n.stored = storedName(n, name)
	fs.store(n.stored)
	return n
}

func storedName(n *inode, name string) string {
	if stored := fmt.Sprint(n.number, "-", name); storage.CheckName(stored) == nil {
		return stored
	}
	return fmt.Sprint(n.number)
}

func (fs *FileSystem) now() int64 { return fs.host.Wall() * 1e6 }

// reliably calls f while the disk has no faults, for the kernel's own bookkeeping.
func (fs *FileSystem) reliably(f func() error) {
	disk := fs.host.SimulatedDisk()
	defer disk.SetFaults(disk.Faults())
	disk.SetFaults(disksim.Faults{})
	if err := f(); err != nil && !errors.Is(err, io.EOF) {
		panic(fmt.Sprint("files: a disk without faults failed: ", err))
	}
}

func (fs *FileSystem) readReliably(n *inode, to []byte, offset int64) {
	fs.reliably(func() error {
		_, err := fs.content(n).ReadAt(to, offset)
		return err
	})
}

// store durably creates a file on the disk.
func (fs *FileSystem) store(name string) {
	fs.reliably(func() error {
		_, err := fs.host.SimulatedDisk().Create(name)
		return cmp.Or(err, fs.host.SimulatedDisk().Sync())
	})
}

func (fs *FileSystem) open(name string) content {
	f, err := fs.host.Disk().Open(name)
	if err != nil {
		panic(fmt.Sprint("files: the disk has lost a durable file: ", err))
	}
	return f.(content)
}

func (fs *FileSystem) content(n *inode) content {
	if n.isUncopied() {
		fs.copyReal(n)
	}
	if n.content == nil {
		n.content = fs.open(n.stored)
	}
	return n.content
}

func (fs *FileSystem) size(n *inode) int64 {
	if !n.isStored() {
		return int64(len(n.target))
	}
	if n.isUncopied() {
		return n.real.size
	}
	size, _ := fs.content(n).Size() // it fails only for a closed file
	return size
}

func errno(err error) unix.Errno {
	switch {
	case err == nil || errors.Is(err, io.EOF):
		return 0
	case errors.Is(err, storage.ErrFull):
		return unix.ENOSPC
	}
	return unix.EIO
}
