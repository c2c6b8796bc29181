package disksim

import (
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
)

// A Disk is a simulated disk with one directory. It is not safe for concurrent use.
type Disk struct {
	streams
	timing Timing
	faults Faults
	// atomicSectors is set if a sector holds either the old or the new data after a crash or an
	// error.
	atomicSectors bool

	// visible is the directory as the process sees it, and durable is the part that survives any
	// crash. Invariant: applying changes to durable gives visible.
	visible, durable listing
	// changes are the operations on the directory since its last Sync, in order.
	changes []change
	// dirty holds the files with unsynced writes, ordered by their first such write.
	dirty []*inode
	// order is the sequence counter for both file and directory operations.
	order uint64
	// boot is incremented by Crash, CloseAll and Wipe. Files opened in an earlier boot are closed.
	boot uint64

	counters Counters
}

// Counters holds a disk's statistics.
type Counters struct {
	// Syncs counts file and directory syncs. Lies counts the syncs hit by Faults.LyingSyncs, and
	// Failures the operations of any kind that failed with ErrFault.
	Syncs, Lies, Failures uint64
	// Written counts the bytes appended.
	Written uint64
	// Full counts the operations that failed with storage.ErrFull.
	Full uint64
}

// New returns an empty disk that takes its randomness from source.
func New(source *random.Stream, timing Timing) *Disk {
	return &Disk{streams: newStreams(source), timing: timing}
}

// NewTimed returns an empty disk whose random draws depend on the time rather than on the number of
// earlier draws. Removing an operation from a simulation then does not change the outcome of later
// ones. moments returns the random streams for a named use, and now returns the simulated time,
// which must not be negative.
func NewTimed(moments func(use string) *random.Moments, now func() time.Duration, timing Timing) *Disk {
	one := func(use string) randomSource { return randomSource{moments: *moments(use), now: now} }
	return &Disk{streams: streams{crashes: one("crashes"), failures: one("failures"), latencies: one("latencies")}, timing: timing}
}

// Counters returns the statistics so far.
func (d *Disk) Counters() Counters {
	return d.counters
}

// Create implements storage.Directory.
func (d *Disk) Create(name string) (storage.File, error) {
	if err := d.checkName("create", name); err != nil {
		return nil, err
	}
	if d.visible.find(name) != nil {
		return nil, failure("create", name, fs.ErrExist)
	}
	n := &inode{}
	d.change(change{after: name, node: n})
	return &file{disk: d, node: n, name: name, boot: d.boot}, nil
}

// Open implements storage.Directory.
func (d *Disk) Open(name string) (storage.File, error) {
	if err := storage.CheckName(name); err != nil {
		return nil, err
	}
	n := d.visible.find(name)
	if n == nil {
		return nil, failure("open", name, fs.ErrNotExist)
	}
	return &file{disk: d, node: n, name: name, boot: d.boot, end: n.visible.size}, nil
}

// Remove implements storage.Directory.
func (d *Disk) Remove(name string) error {
	if err := d.checkName("remove", name); err != nil {
		return err
	}
	n := d.visible.find(name)
	if n == nil {
		return failure("remove", name, fs.ErrNotExist)
	}
	d.change(change{before: name, node: n})
	return nil
}

// Rename implements storage.Directory.
func (d *Disk) Rename(old, new string) error {
	if err := storage.CheckName(new); err != nil {
		return err
	}
	if err := d.checkName("rename", old); err != nil {
		return err
	}
	n := d.visible.find(old)
	if n == nil {
		return failure("rename", old, fs.ErrNotExist)
	}
	if old != new {
		d.change(change{before: old, after: new, node: n})
	}
	return nil
}

// List implements storage.Directory.
func (d *Disk) List() ([]string, error) {
	names := make([]string, len(d.visible))
	for i, e := range d.visible {
		names[i] = e.name
	}
	return names, nil
}

// Sync implements storage.Directory.
func (d *Disk) Sync() error {
	d.counters.Syncs++
	switch {
	case d.fails(d.faults.LyingSyncs):
		d.counters.Lies++
		return nil
	case d.fails(d.faults.SyncErrors):
		d.counters.Failures++
		return failure("sync", "directory", ErrFault)
	}
	for _, c := range d.changes {
		c.apply(&d.durable)
	}
	clear(d.changes)
	d.changes = d.changes[:0]
	return nil
}

// checkName returns an error if the name is invalid or an injected write error hits the operation.
func (d *Disk) checkName(operation, name string) error {
	if err := storage.CheckName(name); err != nil {
		return err
	}
	if d.fails(d.faults.WriteErrors) {
		d.counters.Failures++
		return failure(operation, name, ErrFault)
	}
	return nil
}

func (d *Disk) change(c change) {
	d.order++
	c.order = d.order
	c.apply(&d.visible)
	d.changes = append(d.changes, c)
}

// used returns the total size of all files.
func (d *Disk) used() int64 {
	var used int64
	for _, e := range d.visible {
		used += e.node.visible.size
	}
	return used
}

func failure(operation, name string, cause error) error {
	return fmt.Errorf("disksim: %s %s: %w", operation, name, cause)
}

// CloseAll closes all open files, as the operating system does when a process dies. No data is
// lost: unsynced writes stay readable and can still be lost in a later Crash.
func (d *Disk) CloseAll() { d.boot++ }

// Wipe empties the disk, as if it had been replaced, and closes all open files.
func (d *Disk) Wipe() {
	d.visible, d.durable, d.changes, d.dirty = nil, nil, nil, nil
	d.boot++
}

// Reseed replaces the disk's source of randomness, so that clones can behave differently.
func (d *Disk) Reseed(source *random.Stream) {
	d.streams = newStreams(source)
}

// Clone returns an independent copy of the disk, including its unsynced operations and random
// state. Open files stay attached to the original.
func (d *Disk) Clone() *Disk {
	clone := *d
	copies := map[*inode]*inode{}
	copyOf := func(n *inode) *inode {
		if copies[n] == nil {
			copies[n] = n.clone()
		}
		return copies[n]
	}
	clone.visible, clone.durable = slices.Clone(d.visible), slices.Clone(d.durable)
	for _, l := range []listing{clone.visible, clone.durable} {
		for i := range l {
			l[i].node = copyOf(l[i].node)
		}
	}
	clone.changes = slices.Clone(d.changes)
	for i := range clone.changes {
		clone.changes[i].node = copyOf(clone.changes[i].node)
	}
	clone.dirty = slices.Clone(d.dirty)
	for i := range clone.dirty {
		clone.dirty[i] = copyOf(clone.dirty[i])
	}
	return &clone
}
