//go:build linux && (amd64 || arm64)

package files

import (
	"bytes"
	"fmt"
	"path"
	"slices"
)

// The functions in this file describe what a power loss has destroyed. They work only while the run
// is traced, and do not change it.

// unsynced has what a program has done to a file since its last sync.
type unsynced struct {
	size   int64 // as the program last saw it
	writes []unsyncedWrite
}

type unsyncedWrite struct {
	offset int64
	data   []byte
}

// recordWrite records a write or, without data, a change of the size.
func (fs *FileSystem) recordWrite(n *inode, data []byte, offset int64) {
	if !fs.host.Tracing() {
		return
	}
	if n.unsynced == nil {
		n.unsynced = &unsynced{}
	}
	u := n.unsynced
	size := fs.size(n)
	if size < u.size {
		for i, w := range u.writes {
			u.writes[i].data = w.data[:min(max(size-w.offset, 0), int64(len(w.data)))]
		}
	}
	u.size = size
	if len(data) > 0 {
		u.writes = append(u.writes, unsyncedWrite{offset, bytes.Clone(data)})
	}
}

// describeLostWrites compares a file, after a power loss, with what the program had written.
func (fs *FileSystem) describeLostWrites(n *inode) {
	u := n.unsynced
	n.unsynced = nil
	if u == nil || n.links == 0 {
		return
	}
	size := fs.size(n)
	var lost int
	var first unsyncedWrite
	overwritten := map[int64]bool{}
	for _, w := range slices.Backward(u.writes) {
		stored := make([]byte, len(w.data))
		fs.readReliably(n, stored, w.offset)
		for i, b := range slices.Backward(w.data) {
			at := w.offset + int64(i)
			if !overwritten[at] && (at >= size || stored[i] != b) {
				lost++
				first = unsyncedWrite{at, w.data[i:]}
			}
			overwritten[at] = true
		}
	}
	text := fmt.Sprintf("%d unsynced bytes of %s, from offset %d: %.40q", lost, n.path(), first.offset, first.data)
	switch {
	case lost > 0 && size != u.size:
		fs.recordLoss(fmt.Sprintf("destroyed %s. The file has %d bytes instead of %d", text, size, u.size))
	case lost > 0:
		fs.recordLoss("zeroed, garbled or reverted " + text)
	case size != u.size:
		fs.recordLoss(fmt.Sprintf("left %s with %d bytes instead of %d", n.path(), size, u.size))
	}
}

func (e entry) path() string { return path.Join(e.directory.path(), e.name) }

func (c *change) String() string {
	switch {
	case c.from.directory == nil:
		return "the creation of " + c.to.path()
	case c.to.directory == nil:
		return "the removal of " + c.from.path()
	}
	return "the rename of " + c.from.path() + " to " + c.to.path()
}

// recordLoss adds to what the latest power loss has done.
func (fs *FileSystem) recordLoss(text string) { fs.losses = append(fs.losses, text) }

// TakeLosses returns what the latest power loss has done, once. Each text follows "the power loss
// has".
func (fs *FileSystem) TakeLosses() []string {
	losses := fs.losses
	fs.losses = nil
	return losses
}
