package disksim

import (
	"slices"
	"strings"
)

// A listing is a directory's entries, sorted by name.
type listing []entry

type entry struct {
	name string
	node *inode
}

func (l listing) search(name string) (int, bool) {
	return slices.BinarySearchFunc(l, name, func(e entry, name string) int { return strings.Compare(e.name, name) })
}

// find returns the file with the given name, or nil.
func (l listing) find(name string) *inode {
	if i, ok := l.search(name); ok {
		return l[i].node
	}
	return nil
}

// put sets the file for a name, replacing any existing one.
func (l *listing) put(name string, n *inode) {
	i, ok := l.search(name)
	if ok {
		(*l)[i].node = n
		return
	}
	*l = slices.Insert(*l, i, entry{name, n})
}

func (l *listing) remove(name string) {
	if i, ok := l.search(name); ok {
		*l = slices.Delete(*l, i, i+1)
	}
}

// A change is an unsynced directory operation that renames a file from before to after. before is
// empty for a Create and after for a Remove.
type change struct {
	order         uint64
	before, after string
	node          *inode
}

func (c change) apply(l *listing) {
	if c.before != "" {
		l.remove(c.before)
	}
	if c.after != "" {
		l.put(c.after, c.node)
	}
}

// touches reports whether two changes share a name, so that their order matters.
func (c change) touches(other change) bool {
	return c.has(other.before) || c.has(other.after)
}

func (c change) has(name string) bool {
	return name != "" && (name == c.before || name == c.after)
}
