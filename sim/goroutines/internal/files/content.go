//go:build linux && (amd64 || arm64)

package files

import "golang.org/x/sys/unix"

// The functions in this file keep a regular file's content on the disk and its page cache in step.

func (fs *FileSystem) write(n *inode, data []byte, offset int64) (int, unix.Errno) {
	old := fs.size(n)
	n.cache.writeBack(Span{offset, offset + int64(len(data))})
	count, err := fs.content(n).WriteAt(data, offset)
	n.modified = fs.now()
	if n.cache != nil {
		n.cache.write(data[:count], offset)
		n.cache.resized(old, fs.size(n))
	}
	fs.recordWrite(n, data[:count], offset)
	fs.host.CrashPoint(CrashAtWrite)
	return count, errno(err)
}

func (fs *FileSystem) resize(n *inode, size int64) unix.Errno {
	old := fs.size(n)
	switch {
	case n.is(unix.S_IFDIR):
		return unix.EISDIR
	case !n.isStored() || size < 0:
		return unix.EINVAL
	case size > MaxSize:
		return unix.EFBIG
	case size == old:
		return 0
	}
	// The rest of the last page may hold stores beyond the end, which must not reappear.
	realPage := int64(unix.Getpagesize())
	hole := Span{min(old, size), (max(old, size) + realPage - 1) &^ (realPage - 1)}
	n.cache.writeBack(Span{hole.Start &^ (PageSize - 1), hole.Start})
	if err := fs.content(n).Resize(size); err != nil {
		return errno(err)
	}
	n.modified = fs.now()
	if n.cache != nil {
		n.cache.zero(hole)
		n.cache.resized(old, size)
	}
	fs.recordWrite(n, nil, 0)
	fs.host.CrashPoint(CrashAtWrite)
	return 0
}

// punch sets a range to zeros.
func (fs *FileSystem) punch(n *inode, s Span) unix.Errno {
	if s = s.Intersect(Span{0, fs.size(n)}); s.Empty() {
		return 0
	}
	for _, edge := range s.edges() {
		n.cache.writeBack(edge)
	}
	if err := fs.content(n).Punch(s.Start, s.End); err != nil {
		return errno(err)
	}
	n.modified = fs.now()
	if n.cache != nil {
		n.cache.zero(s)
	}
	return 0
}

// syncFile makes the writes to a file durable, and the stores into a range of it.
func (fs *FileSystem) syncFile(n *inode, s Span) unix.Errno {
	n.cache.Collect(s)
	err := errno(fs.content(n).Sync())
	if err != 0 {
		return err
	}
	n.unsynced = nil
	fs.journal.beforeSync = fs.journal.count
	if fs.ordered && len(fs.journal.pending) > 0 {
		return fs.syncDirectory(nil)
	}
	return 0
}

// syncAll makes everything durable.
func (fs *FileSystem) syncAll() unix.Errno {
	for _, n := range fs.inodes {
		if n.isStored() && !n.isUncopied() && n.links > 0 {
			if err := fs.syncFile(n, wholeFile); err != 0 {
				return err
			}
		}
	}
	return fs.syncDirectory(nil)
}

// allocated returns the size of the pages of a file that are not holes.
func (fs *FileSystem) allocated(n *inode) (size int64) {
	if n.isUncopied() {
		return (n.real.size + PageSize - 1) &^ (PageSize - 1)
	}
	if n.isStored() {
		fs.content(n).Extents(0, func(start, end int64) bool {
			size += (end - start + PageSize - 1) &^ (PageSize - 1)
			return true
		})
	}
	return size
}

// findExtent returns the first offset of data or of a hole, for SEEK_DATA and SEEK_HOLE.
func (fs *FileSystem) findExtent(n *inode, offset int64, whence int) (int64, unix.Errno) {
	size := fs.size(n)
	if !n.isStored() || offset < 0 || offset >= size {
		return 0, unix.ENXIO
	}
	n.cache.Collect(wholeFile)
	data, hole := size, offset
	fs.content(n).Extents(offset&^(PageSize-1), func(start, end int64) bool {
		data = min(data, max(start, offset))
		if start > hole {
			return false
		}
		hole = (end + PageSize - 1) &^ (PageSize - 1)
		return whence == unix.SEEK_HOLE
	})
	switch {
	case whence == unix.SEEK_HOLE:
		return min(hole, size), 0
	case data == size:
		return 0, unix.ENXIO
	}
	return data, 0
}
