//go:build linux && (amd64 || arm64)

package kernel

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

// A fileSystem is a tree of names. The content of each file is a file on the host's disk, which has
// only one directory. The disk loses, tears and corrupts that content, and adds it to the hash.
type fileSystem struct {
	host   *sim.Host
	root   *inode
	inodes []*inode
	// journal gets a line for each change of a directory. It is never read: writing it subjects the
	// change to the disk's faults, and puts it in the hash and the trace.
	journal     storage.File
	changes     []change // not yet durable, in order
	mappings    []*mapping
	powerLosses int // of the host, at the last mount
	// ordered is set if changes become durable in order, and every sync covers all of them.
	ordered bool
}

// journalName is the journal's name on the disk. If it is missing, the disk is new or was wiped.
const journalName = "directories"

// An inode is a file, directory, symbolic link or device. Its mode and time are always durable.
type inode struct {
	number   int
	mode     uint32
	modified int64 // Unix nanoseconds
	relinked bool  // it has gained or lost a name, so it may not have exactly one

	entries map[string]*inode // of a directory
	durable map[string]*inode // the entries that survive a power loss
	target  string            // of a symbolic link
	device  device

	stored  string  // the name of a regular file on the disk
	content content // nil until this boot uses it
	lockers []*file
}

func (n *inode) is(kind uint32) bool { return n.mode&unix.S_IFMT == kind }

// content is a file of a simulated disk.
type content interface {
	storage.File
	io.WriterAt
	Resize(size int64) error
}

// An entry is a name in a directory. The zero value is none.
type entry struct {
	directory *inode
	name      string
}

// A change moves an inode. A creation has no from, and a removal no to.
type change struct {
	from, to entry
	node     *inode
}

func (c change) apply(entries func(*inode) map[string]*inode) {
	if c.from.directory != nil {
		delete(entries(c.from.directory), c.from.name)
	}
	if c.to.directory != nil {
		entries(c.to.directory)[c.to.name] = c.node
	}
}

func visible(n *inode) map[string]*inode { return n.entries }
func durable(n *inode) map[string]*inode { return n.durable }

// touches reports whether two changes share an entry, so that their order matters.
func (c change) touches(other change) bool {
	has := func(e entry) bool { return e.directory != nil && (e == c.from || e == c.to) }
	return has(other.from) || has(other.to)
}

// mount applies what has happened to the host since its last boot.
func (fs *fileSystem) mount(h *sim.Host, initial []initialFile) {
	if _, err := h.SimulatedDisk().Open(journalName); err != nil {
		fs.format(h, initial)
	}
	fs.journal = fs.open(journalName)
	for _, n := range fs.inodes {
		n.content, n.lockers = nil, nil
	}
	lostPower := fs.powerLosses != h.PowerLosses()
	fs.powerLosses = h.PowerLosses()
	draws := h.Moments("directories").At(h.World().Now())
	if lostPower {
		fs.loseChanges(draws)
	}
	fs.closeMappings(lostPower, draws)
}

func (fs *fileSystem) format(h *sim.Host, initial []initialFile) {
	*fs = fileSystem{host: h, powerLosses: h.PowerLosses()}
	fs.store(journalName)
	fs.root = fs.newInode(unix.S_IFDIR | 0o755)
	fs.attach(fs.newInode(unix.S_IFDIR|0o777), "/tmp")
	fs.attach(fs.newDevice(deviceNull), "/dev/null")
	fs.attach(fs.newDevice(deviceRandom), "/dev/urandom")
	fs.attach(fs.newDevice(deviceOutput), "/dev/stdout")
	fs.attach(fs.newDevice(deviceOutput), "/dev/stderr")
	fs.attach(fs.newDevice(deviceBootID), "/proc/sys/kernel/random/boot_id")
	fs.attach(fs.newLink("/"+h.Name()), "/proc/self/exe")
	for _, f := range initial {
		fs.install(f)
	}
}

// loseChanges keeps none, some or all of the changes that were not synced.
func (fs *fileSystem) loseChanges(draws *random.Stream) {
	chance := []int{0, random.Million / 2, random.Million}[draws.IntN(3)]
	var lost []change
	for _, c := range fs.changes {
		followsLost := slices.ContainsFunc(lost, c.touches) || fs.ordered && len(lost) > 0
		if draws.Chance(chance) && !followsLost {
			c.apply(durable)
		} else {
			lost = append(lost, c)
		}
	}
	fs.changes = nil
	for _, n := range fs.inodes {
		n.entries = maps.Clone(n.durable)
	}
}

func (fs *fileSystem) newInode(mode uint32) *inode {
	n := &inode{number: len(fs.inodes) + 1, mode: mode, modified: fs.now()}
	if n.is(unix.S_IFDIR) {
		n.entries, n.durable = map[string]*inode{}, map[string]*inode{}
	}
	fs.inodes = append(fs.inodes, n)
	return n
}

func (fs *fileSystem) newDevice(d device) *inode {
	n := fs.newInode(unix.S_IFCHR | 0o666)
	n.device = d
	return n
}

func (fs *fileSystem) newLink(target string) *inode {
	n := fs.newInode(unix.S_IFLNK | 0o777)
	n.target = target
	return n
}

// newFile returns an empty regular file. Its first name appears in traces.
func (fs *fileSystem) newFile(name string, permissions uint32) *inode {
	n := fs.newInode(unix.S_IFREG | permissions)
	n.stored = fmt.Sprint(n.number, "-", name)
	if storage.CheckName(n.stored) != nil {
		n.stored = fmt.Sprint(n.number)
	}
	fs.store(n.stored)
	return n
}

func (fs *fileSystem) now() int64 { return fs.host.Wall() * 1e6 }

// reliably calls f while the disk has no faults, for the kernel's own bookkeeping.
func (fs *fileSystem) reliably(f func() error) {
	disk := fs.host.SimulatedDisk()
	defer disk.SetFaults(disk.Faults())
	disk.SetFaults(disksim.Faults{})
	if err := f(); err != nil && !errors.Is(err, io.EOF) {
		panic(fmt.Sprint("kernel: a disk without faults failed: ", err))
	}
}

// store durably creates a file on the disk.
func (fs *fileSystem) store(name string) {
	fs.reliably(func() error {
		_, err := fs.host.SimulatedDisk().Create(name)
		return cmp.Or(err, fs.host.SimulatedDisk().Sync())
	})
}

func (fs *fileSystem) open(name string) content {
	f, err := fs.host.Disk().Open(name)
	if err != nil {
		panic(fmt.Sprint("kernel: the disk has lost a durable file: ", err))
	}
	return f.(content)
}

func (fs *fileSystem) content(n *inode) content {
	if n.content == nil {
		n.content = fs.open(n.stored)
	}
	return n.content
}

func (fs *fileSystem) size(n *inode) int64 {
	if !n.is(unix.S_IFREG) {
		return int64(len(n.target))
	}
	size, _ := fs.content(n).Size() // it fails only for a closed file
	return size
}

// change changes directories. A removal succeeds on a full disk.
func (fs *fileSystem) change(c change) unix.Errno {
	if parent := c.to.directory; parent != nil && parent.relinked && len(fs.names(parent)) == 0 {
		return unix.ENOENT
	}
	line := c.from.name + " -> " + c.to.name
	err := errno(fs.journal.Append([]byte(line)))
	if err != 0 && (err != unix.ENOSPC || c.to.directory != nil) {
		return err
	}
	if c.to.directory == nil {
		c.node.relinked = true
	} else if replaced := c.to.directory.entries[c.to.name]; replaced != nil {
		replaced.relinked = true
	}
	c.apply(visible)
	fs.changes = append(fs.changes, c)
	for _, directory := range []*inode{c.from.directory, c.to.directory} {
		if directory != nil {
			directory.modified = fs.now()
		}
	}
	return 0
}

// syncDirectory makes the changes of a directory durable, and the earlier ones that they depend on.
func (fs *fileSystem) syncDirectory(n *inode) unix.Errno {
	lies := fs.host.SimulatedDisk().Counters().Lies
	if err := fs.host.Disk().Sync(); err != nil || fs.host.SimulatedDisk().Counters().Lies > lies {
		return errno(err)
	}
	var synced, rest []change
	for _, c := range slices.Backward(fs.changes) {
		if fs.ordered || c.from.directory == n || c.to.directory == n || slices.ContainsFunc(synced, c.touches) {
			synced = append(synced, c)
		} else {
			rest = append(rest, c)
		}
	}
	for _, c := range slices.Backward(synced) {
		c.apply(durable)
	}
	slices.Reverse(rest)
	fs.changes = rest
	return 0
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
