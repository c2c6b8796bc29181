package engine

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/storage"
)

// copies names a copy of each of some slots, by its slot epoch.
type copies map[slots.Epoch]*slots.Set

// copiesOf returns the copies that a configuration lists at a shard: those of its own slots, and
// those of the slots that are moving to it.
func copiesOf(state *topology.State, shard topology.ShardID) (homes, incoming copies) {
	homes, incoming = copies{}, copies{}
	for r, placement := range state.Placements() {
		switch shard {
		case placement.Home.Shard:
			homes.of(placement.Home.Epoch).AddRange(r)
		case placement.Incoming.Shard:
			incoming.of(placement.Incoming.Epoch).AddRange(r)
		}
	}
	return homes, incoming
}

func (c copies) of(epoch slots.Epoch) *slots.Set {
	if c[epoch] == nil {
		c[epoch] = &slots.Set{}
	}
	return c[epoch]
}

func (c copies) slots() (all slots.Set) {
	for _, set := range c {
		all = all.Union(*set)
	}
	return all
}

// epochOf returns the epoch of a slot's copy, which is zero if c names none.
func (c copies) epochOf(slot slots.Slot) slots.Epoch {
	for epoch, set := range c {
		if set.Contains(slot) {
			return epoch
		}
	}
	return slots.Epoch{}
}

// shared returns the slots for which c and other name the same copy.
func (c copies) shared(other copies) (same slots.Set) {
	for epoch, set := range c {
		if others := other[epoch]; others != nil {
			same = same.Union(set.Intersect(*others))
		}
	}
	return same
}

// replace makes c name the copies that from names, for the slots in set. from may be nil.
func (c copies) replace(set slots.Set, from copies) {
	for _, own := range c {
		*own = own.Subtract(set)
	}
	for epoch, others := range from {
		own := c.of(epoch)
		*own = own.Union(others.Intersect(set))
	}
	maps.DeleteFunc(c, func(_ slots.Epoch, own *slots.Set) bool { return own.Empty() })
}

// labels say which copy of each slot the service has. Slot epochs are never reused, so one
// configuration shows which of them are stale, however many the member has missed.
//
// The member labels a slot after the service has dropped what it had there, and saves the label
// before the service imports or serves the slot. The file is text: the cluster's ID, a line with the
// slots in transit, and a line with the slots of each epoch.
type labels struct {
	// cluster is the cluster that the epochs are from. It is zero if there is no file.
	cluster wire.ClusterID
	copies  copies
	// transit are the slots that the member knows to be changing owner: those of its moves and claims,
	// and those that it has yet to start empty. If the label of any other slot does not match the
	// configuration, the service may have the only copy.
	transit slots.Set
	// wholeCopies is kept only with Options.Durable, and is not in the file.
	wholeCopies
}

// wholeCopies are the slots whose copy is complete, until the shard begins to drop it. A label may also be
// that of an unfinished import, which only a configuration shows, and Restore has none.
type wholeCopies struct {
	// served are those that the shard has owned. imported have arrived in a move, which may yet fail.
	served, imported slots.Set
}

// take applies a record if that changes the labels.
func (l *labels) take(r record) error {
	switch r.kind {
	case wholeRecord:
		in := wire.NewReader(r.data)
		l.wholeCopies = wholeCopies{served: readSet(&in), imported: readSet(&in)}
		return in.Finish()
	case labelRecord:
		set, from, err := readLabelRecord(r.data)
		if err != nil {
			return err
		}
		l.copies.replace(set, from)
	}
	return nil
}

const labelsFile = "member.labels"

func readLabels(dir storage.Directory) (labels, error) {
	l := labels{copies: copies{}}
	text, err := readFile(dir, labelsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	} else if err != nil {
		return l, err
	}
	id, rest, _ := strings.Cut(text, "\n")
	if l.cluster, err = wire.ParseClusterID(id); err != nil {
		return l, fmt.Errorf("%s is damaged: %w", labelsFile, err)
	}
	transit, rest, _ := strings.Cut(rest, "\n")
	if l.transit, err = slots.ParseSet(transit); err != nil {
		return l, fmt.Errorf("%s is damaged: %w", labelsFile, err)
	}
	for line := range strings.Lines(rest) {
		name, ranges, _ := strings.Cut(strings.TrimSpace(line), " ")
		var epoch slots.Epoch
		_, epochErr := fmt.Sscanf(name, "%d.%d", &epoch.Generation, &epoch.Number)
		set, setErr := slots.ParseSet(ranges)
		if err := cmp.Or(epochErr, setErr); err != nil {
			return l, fmt.Errorf("%s is damaged: %w", labelsFile, err)
		}
		l.copies[epoch] = &set
	}
	return l, nil
}

func (l *labels) save(dir storage.Directory) error {
	var lines []string
	for epoch, set := range l.copies {
		lines = append(lines, fmt.Sprintln(epoch, set))
	}
	slices.Sort(lines)
	return replaceFile(dir, labelsFile, fmt.Sprintln(l.cluster)+fmt.Sprintln(l.transit)+strings.Join(lines, ""))
}

// removeLabels is for a member without State. Its service may store slots that get no label, and a
// later start with State would drop those.
func removeLabels(dir storage.Directory) error {
	if err := dir.Remove(labelsFile); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return dir.Sync()
}
