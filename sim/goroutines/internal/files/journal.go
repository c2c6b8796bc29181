//go:build linux && (amd64 || arm64)

package files

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"golang.org/x/sys/unix"
)

// A journal has the changes of directories that are not yet durable.
type journal struct {
	// file gets a line for each change. It is never read: writing it subjects the change to the
	// disk's faults, and puts it in the hash and the trace.
	file storage.File
	// pending has the changes of each directory, in order. A rename can be in two lists, so a list
	// can have changes that are durable.
	pending map[*inode][]*change
	latest  map[entry]*change // the last change of each entry, unless it is durable
	count   int               // of all changes
	// beforeSync is the count at the latest sync of any file or directory. Under ordered
	// directories, those changes are durable.
	beforeSync int
	// undone has the paths of the first such changes that power losses have undone.
	undone []string
}

// journalName is the journal's name on the disk. If it is missing, the disk is new or was wiped.
const journalName = "directories"

// An entry is a name in a directory. The zero value is none.
type entry struct {
	directory *inode
	name      string
}

// A change moves an inode. A creation has no from, and a removal no to.
type change struct {
	from, to entry
	node     *inode

	serial  int
	after   []*change // the previous changes of its entries, which must become durable first
	durable bool
}

func (c *change) entries() []entry {
	return slices.DeleteFunc([]entry{c.from, c.to}, func(e entry) bool { return e.directory == nil })
}

// change changes directories. A removal succeeds on a full disk.
func (fs *FileSystem) change(c change) unix.Errno {
	for _, e := range c.entries() {
		if e.directory.list != nil {
			return unix.EROFS
		}
		if e.directory.links == 0 {
			return unix.ENOENT
		}
		if !fs.user.may(e.directory, unix.W_OK) {
			return unix.EACCES
		}
	}
	line := c.from.name + " -> " + c.to.name
	err := errno(fs.journal.file.Append([]byte(line)))
	if err != 0 && (err != unix.ENOSPC || c.to.directory != nil) {
		return err
	}
	if c.from.directory != nil {
		delete(c.from.directory.entries, c.from.name)
		c.from.directory.modified = fs.now()
		c.node.links--
	}
	if c.to.directory != nil {
		if replaced := c.to.directory.entries[c.to.name]; replaced != nil {
			replaced.links--
		}
		c.to.directory.entries[c.to.name] = c.node
		c.to.directory.modified = fs.now()
		c.node.links++
		c.node.name = c.to
	}
	fs.journal.add(&c)
	fs.host.CrashPoint(CrashAtName)
	return 0
}

func (j *journal) add(c *change) {
	j.count++
	c.serial = j.count
	for _, e := range c.entries() {
		if previous := j.latest[e]; previous != nil {
			c.after = append(c.after, previous)
		}
		j.latest[e] = c
		j.pending[e.directory] = append(j.pending[e.directory], c)
	}
}

// commit makes a change durable, after those that it depends on.
func (j *journal) commit(c *change) {
	if c.durable {
		return
	}
	for _, earlier := range c.after {
		j.commit(earlier)
	}
	c.durable, c.after = true, nil
	if c.from.directory != nil {
		delete(c.from.directory.durable, c.from.name)
	}
	if c.to.directory != nil {
		c.to.directory.durable[c.to.name] = c.node
	}
	for _, e := range c.entries() {
		if j.latest[e] == c {
			delete(j.latest, e)
		}
	}
}

// takeAll removes all changes, and returns those that are not durable, in order.
func (j *journal) takeAll() (all []*change) {
	for _, changes := range j.pending {
		all = append(all, changes...)
	}
	j.pending, j.latest = map[*inode][]*change{}, map[entry]*change{}
	all = slices.DeleteFunc(all, func(c *change) bool { return c.durable })
	slices.SortFunc(all, func(a, b *change) int { return cmp.Compare(a.serial, b.serial) })
	return slices.Compact(all)
}

// syncDirectory makes the changes of a directory durable, and the earlier ones that they depend on.
// For nil it does that for all directories.
func (fs *FileSystem) syncDirectory(n *inode) unix.Errno {
	lies := fs.host.SimulatedDisk().Counters().Lies
	if err := fs.host.Disk().Sync(); err != nil || fs.host.SimulatedDisk().Counters().Lies > lies {
		return errno(err)
	}
	fs.journal.beforeSync = fs.journal.count
	changes := fs.journal.pending[n]
	if n == nil || fs.ordered {
		changes = fs.journal.takeAll()
	}
	for _, c := range changes {
		fs.journal.commit(c)
	}
	delete(fs.journal.pending, n)
	return 0
}

// loseChanges keeps none, some or all of the changes that were not synced.
func (fs *FileSystem) loseChanges(draws *random.Stream) {
	chance := []int{0, random.Million / 2, random.Million}[draws.IntN(3)]
	lostAny := false
	for _, c := range fs.journal.takeAll() {
		followsLost := slices.ContainsFunc(c.after, func(earlier *change) bool { return !earlier.durable })
		mayKeep := !followsLost && !(fs.ordered && lostAny)
		if draws.Chance(chance) && mayKeep {
			fs.journal.commit(c)
		} else {
			lostAny = true
			fs.recordUndone(c)
		}
	}
	for _, n := range fs.inodes {
		n.entries = maps.Clone(n.durable)
	}
}

// recordUndone records a change that a power loss has undone, for the trace and for
// [FileSystem.Undone].
func (fs *FileSystem) recordUndone(c *change) {
	const mostPaths = 3
	e, j := cmp.Or(c.to, c.from), &fs.journal
	name := e.path()
	fs.recordLoss(fmt.Sprintf("undone %v, because its directory was not synced", c))
	orderedWouldKeep := !fs.ordered && c.serial <= j.beforeSync
	if orderedWouldKeep && len(j.undone) < mostPaths && !slices.Contains(j.undone, name) {
		j.undone = append(j.undone, name)
	}
}

// Undone returns the paths of the first few changes that power losses have undone, and that ordered
// directories would have kept.
func (fs *FileSystem) Undone() []string { return fs.journal.undone }
