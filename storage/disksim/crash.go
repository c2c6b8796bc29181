package disksim

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/random"
)

// Crash loses a random part of the unsynced operations and closes all open files. The package
// documentation lists the possible outcomes.
func (d *Disk) Crash() {
	switch d.crashes.draw().IntN(8) {
	case 0, 1:
		d.CrashAt(0)
	case 2:
		d.CrashAt(d.CrashPoints() - 1)
	case 3, 4:
		d.CrashAt(d.crashes.draw().IntN(d.CrashPoints()))
	default:
		d.crashAnywhere()
	}
}

// SetAtomicSectors sets whether a write reaches each sector completely or not at all. By default a
// crash or an error can end a write at any byte, and a crash can garble it.
func (d *Disk) SetAtomicSectors(atomic bool) { d.atomicSectors = atomic }

// CrashPoints returns the number of distinct arguments to CrashAt, which start at 0. It is the
// number of unsynced units plus one.
func (d *Disk) CrashPoints() int {
	points := 1 + len(d.changes)
	for _, n := range d.dirty {
		for _, w := range n.unsynced {
			points += w.units()
		}
	}
	return points
}

// CrashBoundaries returns the arguments to CrashAt that tear no operation, in ascending order.
func (d *Disk) CrashBoundaries() []int {
	boundaries := []int{0}
	for _, step := range d.steps() {
		units := 1
		if step.write != nil {
			units = step.write.units()
		}
		boundaries = append(boundaries, boundaries[len(boundaries)-1]+units)
	}
	return boundaries
}

// CrashAt crashes the disk so that a prefix of the unsynced operations survives. The prefix is
// measured in units: a directory operation, a truncation and a reservation are one unit each, and
// an append is one unit per byte.
func (d *Disk) CrashAt(units int) {
	for _, step := range d.steps() {
		if step.write == nil {
			if units > 0 {
				step.change.apply(&d.durable)
				units--
			}
			continue
		}
		n := min(units, step.write.units())
		units -= n
		if d.atomicSectors {
			n = step.write.wholeSectors(n)
		}
		if n > 0 {
			step.write.apply(&step.node.durable, n)
		}
	}
	d.reboot()
}

// A step is an unsynced operation: a write to a file or a change of the directory.
type step struct {
	order  uint64
	change *change
	node   *inode
	write  *write
}

// steps returns all unsynced operations in order.
func (d *Disk) steps() []step {
	var steps []step
	for i := range d.changes {
		steps = append(steps, step{order: d.changes[i].order, change: &d.changes[i]})
	}
	for _, n := range d.dirty {
		for i := range n.unsynced {
			steps = append(steps, step{order: n.unsynced[i].order, node: n, write: &n.unsynced[i]})
		}
	}
	slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.order, b.order) })
	return steps
}

// crashAnywhere crashes the disk so that an arbitrary subset of the unsynced operations survives.
func (d *Disk) crashAnywhere() {
	var lost []change
	for _, c := range d.changes {
		// Draw for every change, so that the outcome of one does not shift the draws of the next.
		kept := d.crashes.draw().Chance(random.Million / 2)
		if !kept || slices.ContainsFunc(lost, c.touches) {
			lost = append(lost, c)
			continue
		}
		c.apply(&d.durable)
	}
	for _, n := range d.dirty {
		n.lose(d.crashes.draw(), d.atomicSectors)
	}
	d.reboot()
}

// reboot resets the visible state to the durable state and closes all open files.
func (d *Disk) reboot() {
	for _, n := range d.dirty {
		n.reread()
	}
	d.changes, d.dirty = nil, nil
	d.visible = slices.Clone(d.durable)
	for _, e := range d.visible {
		e.node.reread()
	}
	d.boot++
}
