package disksim

import (
	"slices"

	"github.com/ember-cluster/ember/core/random"
)

// sectorSize is the size of the unit in which a crash keeps, loses or garbles writes.
const sectorSize = 512

// An inode is a file's content, independent of its name.
type inode struct {
	visible []byte
	// durable is the content that survives any crash. Invariant: unless a sync has failed, applying
	// unsynced to durable gives visible.
	durable []byte
	// unsynced are the operations since the last Sync, in order.
	unsynced []write
	// unshared is set once visible has its own backing array. Most files are only appended to, and
	// until then durable and the data of unsynced are slices of visible.
	unshared bool
}

// unshare copies visible. It must be called before existing bytes are changed.
func (n *inode) unshare() {
	if !n.unshared {
		n.visible, n.unshared = slices.Clone(n.visible), true
	}
}

// write performs a write and records it as unsynced.
func (n *inode) write(w write) {
	if end := int64(len(n.visible)); !n.unshared && w.kind == writeData && w.offset == end {
		n.visible = append(grow(n.visible, len(w.data)), w.data...)
		w.data = slices.Clip(n.visible[end:])
	} else {
		n.unshare()
		w.data = slices.Clone(w.data)
		n.visible = w.apply(n.visible, w.units())
	}
	n.unsynced = append(n.unsynced, w)
}

// A write is an operation on a file's content: it stores data at offset, truncates the file to
// offset, or extends it to offset with zeros.
type write struct {
	order  uint64
	kind   writeKind
	offset int64
	data   []byte
}

type writeKind uint8

const (
	writeData writeKind = iota
	writeTruncate
	writeExtend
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

// apply returns the content after the write. A writeData stores only its first n bytes.
func (w write) apply(content []byte, n int) []byte {
	switch w.kind {
	case writeTruncate:
		return content[:min(w.offset, int64(len(content)))]
	case writeExtend:
		return zeroTo(content, w.offset)
	}
	content = zeroTo(content, w.offset)
	kept := copy(content[w.offset:], w.data[:n])
	return append(grow(content, n-kept), w.data[kept:n]...)
}

// grow returns content with room for n more bytes. It doubles the capacity, because append adds
// only a quarter to a large slice, and would copy a log many times.
func grow(content []byte, n int) []byte {
	if n <= cap(content)-len(content) {
		return content
	}
	return append(make([]byte, 0, 2*len(content)+n), content...)
}

// zeroTo returns content extended with zeros to at least size.
func zeroTo(content []byte, size int64) []byte {
	if missing := size - int64(len(content)); missing > 0 {
		content = append(content, make([]byte, missing)...)
	}
	return content
}

// scatter returns the content after a random part of the write. Each sector of a writeData is kept,
// lost or garbled independently. An atomic sector is never garbled.
func (w write) scatter(content []byte, source *random.Stream, atomicSectors bool) []byte {
	if w.kind != writeData {
		if source.Chance(random.Million / 2) {
			return w.apply(content, 0)
		}
		return content
	}
	for from := 0; from < len(w.data); {
		at := w.offset + int64(from)
		to := min(len(w.data), from+int(sectorSize-at%sectorSize))
		part := write{kind: writeData, offset: at, data: w.data[from:to]}
		switch draw := source.IntN(16); {
		case draw == 0 && !atomicSectors: // the crash hit this sector mid-write
			garbage := make([]byte, to-from)
			source.Fill(garbage)
			part.data = garbage
			fallthrough
		case draw < 9:
			content = part.apply(content, len(part.data))
		}
		from = to
	}
	return content
}

// sync makes all unsynced writes durable.
func (n *inode) sync() {
	if !n.unshared {
		n.durable = slices.Clip(n.visible)
	} else {
		for _, w := range n.unsynced {
			n.durable = w.apply(n.durable, w.units())
		}
	}
	clear(n.unsynced)
	n.unsynced = n.unsynced[:0]
}

// reread resets the visible content to the durable content.
func (n *inode) reread() {
	n.visible, n.unsynced, n.unshared = slices.Clip(n.durable), nil, false
}

// lose makes a random part of the unsynced writes durable and forgets the rest.
func (n *inode) lose(source *random.Stream, atomicSectors bool) {
	n.unshare() // visible may now differ from durable until the next crash
	for _, w := range n.unsynced {
		n.durable = w.scatter(n.durable, source, atomicSectors)
	}
	n.unsynced = nil
}
