package disksim

import (
	"slices"

	"github.com/ember-cluster/ember/core/random"
)

// sectorSize is the size of the unit in which a crash keeps, loses or garbles writes.
const sectorSize = 512

// An inode is a file's content, independent of its name.
type inode struct {
	visible content
	// durable is the content that survives any crash. Invariant: unless a sync has failed, applying
	// unsynced to durable gives visible.
	durable content
	// unsynced are the operations since the last Sync, in order.
	unsynced []write
	// unshared is set once visible has its own memory. Most files are only appended to, and until
	// then durable and the data of unsynced share that of visible.
	unshared bool
}

// unshare copies visible. It must be called before existing bytes are changed.
func (n *inode) unshare() {
	if !n.unshared {
		n.visible, n.unshared = n.visible.clone(), true
	}
}

// clone returns a copy that shares no memory with n.
func (n *inode) clone() *inode {
	unsynced := slices.Clone(n.unsynced)
	for i := range unsynced {
		unsynced[i].data = slices.Clone(unsynced[i].data)
	}
	return &inode{visible: n.visible.clone(), durable: n.durable.clone(), unsynced: unsynced, unshared: n.unshared}
}

// write performs a write and records it as unsynced.
func (n *inode) write(w write) {
	if !n.unshared && w.kind == writeData && w.offset == n.visible.size {
		if stored := n.visible.write(w.data, w.offset); len(stored) == len(w.data) {
			w.data = stored
		} else {
			w.data = slices.Clone(w.data)
		}
	} else {
		n.unshare()
		w.data = slices.Clone(w.data)
		w.apply(&n.visible, w.units())
	}
	n.unsynced = append(n.unsynced, w)
}

// A write is an operation on a file's content: it stores data at offset, truncates the file to
// offset, extends it to offset with zeros, or punches a hole from offset to end.
type write struct {
	order  uint64
	kind   writeKind
	offset int64
	end    int64
	data   []byte
	// rewrite is set if data may repeat durable bytes, which a crash then must not garble.
	rewrite bool
}

type writeKind uint8

const (
	writeData writeKind = iota
	writeTruncate
	writeExtend
	writePunch
)

// units returns the number of states that a crash can leave the write in, excluding not started.
func (w write) units() int {
	if w.kind == writeData {
		return len(w.data)
	}
	return 1
}

// wholeSectors rounds n units down, so that they end with a sector or with the write.
func (w write) wholeSectors(n int) int {
	if n == w.units() {
		return n
	}
	return max(n-int((w.offset+int64(n))%sectorSize), 0)
}

// apply performs the write. A writeData stores only its first n bytes.
func (w write) apply(c *content, n int) {
	switch w.kind {
	case writeData:
		c.write(w.data[:n], w.offset)
	case writeTruncate:
		c.truncate(w.offset)
	case writeExtend:
		c.size = max(c.size, w.offset)
	case writePunch:
		c.punch(w.offset, w.end)
	}
}

// scatter applies a random part of the write. Each sector of a writeData is kept, lost or garbled
// independently. An atomic sector is never garbled.
func (w write) scatter(c *content, source *random.Stream, atomicSectors bool) {
	if w.kind != writeData {
		if source.Chance(random.Million / 2) {
			w.apply(c, 0)
		}
		return
	}
	for from := 0; from < len(w.data); {
		at := w.offset + int64(from)
		to := min(len(w.data), from+int(sectorSize-at%sectorSize))
		part := write{kind: writeData, offset: at, data: w.data[from:to]}
		switch draw := source.IntN(16); {
		case draw == 0 && !atomicSectors: // the crash hit this sector mid-write
			garbage := make([]byte, to-from)
			source.Fill(garbage)
			if w.rewrite {
				part.spareUnchanged(garbage, c)
			}
			part.data = garbage
			fallthrough
		case draw < 9:
			part.apply(c, len(part.data))
		}
		from = to
	}
}

// spareUnchanged restores the bytes of garbage that the write would not have changed in c.
func (w write) spareUnchanged(garbage []byte, c *content) {
	old := make([]byte, len(w.data))
	c.read(old, w.offset)
	for i := range garbage {
		if old[i] == w.data[i] {
			garbage[i] = old[i]
		}
	}
}

// sync makes all unsynced writes durable.
func (n *inode) sync() {
	if !n.unshared {
		n.durable.share(&n.visible)
	} else {
		for _, w := range n.unsynced {
			w.apply(&n.durable, w.units())
		}
	}
	clear(n.unsynced)
	n.unsynced = n.unsynced[:0]
}

// reread resets the visible content to the durable content.
func (n *inode) reread() {
	*n = inode{durable: n.durable}
	n.visible.share(&n.durable)
}

// lose makes a random part of the unsynced writes durable and forgets the rest.
func (n *inode) lose(source *random.Stream, atomicSectors bool) {
	n.unshare() // visible may now differ from durable until the next crash
	for _, w := range n.unsynced {
		w.scatter(&n.durable, source, atomicSectors)
	}
	n.unsynced = nil
}
