//go:build linux && (amd64 || arm64)

package files

import (
	"encoding/binary"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// MaxSize is the largest size of a file. It is also the size of the disk.
const MaxSize = 1 << 40

// A File is an open inode.
type File struct {
	node    *inode
	flags   int
	offset  int64
	listing []string // of a directory, when it was first read
	text    string   // of a generated file, when it was first read
}

// A device is a character device.
type device uint8

const (
	deviceNull device = iota + 1
	deviceZero
	deviceRandom
	deviceOutput
)

// Readable reports whether f was opened for reading.
func (f *File) Readable() bool { return f.flags&unix.O_ACCMODE != unix.O_WRONLY }

// Writable reports whether f was opened for writing.
func (f *File) Writable() bool { return f.flags&unix.O_ACCMODE != unix.O_RDONLY }

// Path returns the path under which the file was last linked.
func (f *File) Path() string { return f.node.path() }

// IsStored reports whether f is a regular file whose content is on the disk.
func (f *File) IsStored() bool { return f.node.isStored() }

// IsZeroDevice reports whether f is /dev/zero.
func (f *File) IsZeroDevice() bool { return f.node.device == deviceZero }

// StandardStream returns a device that passes writes to [Process.Output].
func StandardStream() *File {
	return &File{node: &inode{mode: unix.S_IFCHR | 0o666, links: 1, device: deviceOutput}, flags: unix.O_RDWR}
}

// Close is called when a descriptor of f has been closed. isLast is set if f has no other.
func (f *File) Close(isLast bool) {
	f.node.rangeLocks.release(nil) // as POSIX demands, whichever descriptor took them
	if isLast {
		f.node.fileLocks.release(f)
		f.node.rangeLocks.release(f)
	}
}

// Control answers the commands of fcntl that concern an open file. It reports whether c is one.
func (v *View) Control(f *File, c *caller.Call) (n int, err unix.Errno, known bool) {
	switch c.Int(1) {
	case unix.F_GETFL:
		return f.flags, 0, true
	case unix.F_SETFL:
		const settable = unix.O_APPEND | unix.O_NONBLOCK | unix.O_DIRECT | unix.O_NOATIME
		f.flags = f.flags&^settable | c.Int(2)&settable
		return 0, 0, true
	case unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW, unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW:
		return 0, v.lockRange(f, c), true
	}
	return 0, 0, false
}

// FileCall answers the other calls whose first argument is a descriptor of f.
func (v *View) FileCall(f *File, c *caller.Call) (int, unix.Errno) {
	switch c.Number {
	case unix.SYS_FSTAT:
		caller.Store(c.Address(1), v.fs.stat(f.node))
		return 0, 0
	case unix.SYS_FSTATFS:
		caller.Store(c.Address(1), v.fs.statDisk(f.node))
		return 0, 0
	case unix.SYS_FCHDIR:
		return 0, v.changeDirectory(f.node)
	}
	if f.flags&unix.O_PATH != 0 {
		return 0, unix.EBADF
	}
	switch c.Number {
	case unix.SYS_READ, unix.SYS_PREAD64, unix.SYS_READV, unix.SYS_PREADV, unix.SYS_PREADV2:
		return v.readCall(f, c)
	case unix.SYS_WRITE, unix.SYS_PWRITE64, unix.SYS_WRITEV, unix.SYS_PWRITEV, unix.SYS_PWRITEV2:
		return v.writeCall(f, c)
	case unix.SYS_LSEEK:
		return v.seek(f, int64(c.Int(1)), c.Int(2))
	case unix.SYS_FTRUNCATE:
		if !f.Writable() {
			return 0, unix.EINVAL
		}
		return 0, v.truncate(f.node, int64(c.Int(1)))
	case unix.SYS_FALLOCATE:
		return 0, v.allocate(f, c.Int(1), Span{int64(c.Int(2)), int64(c.Int(2) + c.Int(3))})
	case unix.SYS_FSYNC, unix.SYS_FDATASYNC:
		return 0, v.syncPart(f.node, wholeFile)
	case unix.SYS_SYNCFS:
		return 0, v.Sync()
	case unix.SYS_GETDENTS64:
		buffer := v.borrow(c.Int(2))
		n, err := v.list(f, buffer)
		return c.SetBytes(1, buffer[:n]), err
	case unix.SYS_FLOCK:
		return 0, v.lockFile(f, c.Int(1))
	case unix.SYS_FCHMOD:
		return 0, v.fs.setPermissions(f.node, c.Int(1))
	case unix.SYS_FCHOWN:
		return 0, v.fs.setOwner(f.node, c.Int(1), c.Int(2))
	case unix.SYS_FADVISE64, unix.SYS_READAHEAD:
	case unix.SYS_SYNC_FILE_RANGE: // it promises no durability
	default:
		return 0, unix.ENOTSOCK
	}
	return 0, 0
}

// A transfer describes a call of the families of read and write.
type transfer struct {
	vectored bool
	offset   int64
	advances bool // it uses and moves the file's offset
	flags    int  // RWF_APPEND and so on
}

func (f *File) transfer(c *caller.Call) transfer {
	t := transfer{vectored: true, offset: int64(c.Int(3))}
	switch c.Number {
	case unix.SYS_READ, unix.SYS_WRITE:
		t.vectored, t.advances = false, true
	case unix.SYS_PREAD64, unix.SYS_PWRITE64:
		t.vectored = false
	case unix.SYS_READV, unix.SYS_WRITEV:
		t.advances = true
	case unix.SYS_PREADV2, unix.SYS_PWRITEV2:
		t.advances, t.flags = t.offset == -1, c.Int(5)
	}
	if t.advances {
		t.offset = f.offset
	}
	return t
}

func (v *View) readCall(f *File, c *caller.Call) (int, unix.Errno) {
	t, size := f.transfer(c), c.Int(2)
	if t.vectored {
		size = c.Vectors(1).Size()
	}
	data, err := v.read(f, size, t.offset)
	if t.advances {
		f.offset += int64(len(data))
	}
	if t.vectored {
		c.Vectors(1).Scatter(data)
	} else {
		c.SetBytes(1, data)
	}
	return len(data), err
}

func (v *View) writeCall(f *File, c *caller.Call) (int, unix.Errno) {
	t := f.transfer(c)
	if t.offset < 0 {
		return 0, unix.EINVAL
	}
	if f.flags&unix.O_APPEND != 0 || t.flags&unix.RWF_APPEND != 0 { // on Linux also for pwrite
		t.offset = v.fs.size(f.node)
	}
	var data []byte
	if t.vectored {
		data = c.Vectors(1).Gather()
	} else {
		data = v.stage(c.Bytes(1))
	}
	n, err := v.write(f, data, t.offset)
	if t.advances && n > 0 {
		f.offset = t.offset + int64(n)
	}
	syncs := f.flags&unix.O_DSYNC != 0 || t.flags&(unix.RWF_DSYNC|unix.RWF_SYNC) != 0
	if syncs && n > 0 && f.node.isStored() {
		err = v.syncPart(f.node, wholeFile)
	}
	return n, err
}

// position returns the offset that is relative to the start, the file's offset or the end.
func (v *View) position(f *File, offset int64, whence int) (int64, unix.Errno) {
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += v.fs.size(f.node)
	default:
		return 0, unix.EINVAL
	}
	if offset < 0 {
		return 0, unix.EINVAL
	}
	return offset, 0
}

func (v *View) seek(f *File, offset int64, whence int) (_ int, err unix.Errno) {
	if whence == unix.SEEK_DATA || whence == unix.SEEK_HOLE {
		offset, err = v.fs.findExtent(f.node, offset, whence)
	} else {
		offset, err = v.position(f, offset, whence)
	}
	if err == 0 {
		f.offset = offset
	}
	return int(offset), err
}

// read returns at most size bytes, in a borrowed buffer.
func (v *View) read(f *File, size int, offset int64) ([]byte, unix.Errno) {
	n := f.node
	switch {
	case offset < 0 || size < 0:
		return nil, unix.EINVAL
	case !f.Readable():
		return nil, unix.EBADF
	case n.is(unix.S_IFDIR):
		return nil, unix.EISDIR
	case n.device == deviceNull, n.device == deviceOutput:
		return nil, 0
	case n.device == deviceZero:
		buffer := v.borrow(size)
		clear(buffer)
		return buffer, 0
	case n.device == deviceRandom:
		buffer := v.borrow(size)
		v.process.FillRandom(buffer)
		return buffer, 0
	case n.text != nil:
		if offset == 0 || f.text == "" {
			f.text = n.text()
		}
		rest := f.text[min(offset, int64(len(f.text))):]
		return []byte(rest[:min(size, len(rest))]), 0
	}
	buffer := v.borrow(int(max(min(int64(size), v.fs.size(n)-offset), 0)))
	n.cache.writeBack(Span{offset, offset + int64(len(buffer))})
	count, err := v.fs.content(n).ReadAt(buffer, offset)
	if count > 0 {
		v.process.NoteAccess("reads", buffer[:count], "from", f)
	}
	return buffer[:count], errno(err)
}

func (v *View) write(f *File, data []byte, offset int64) (int, unix.Errno) {
	switch {
	case !f.Writable():
		return 0, unix.EBADF
	case f.node.device == deviceOutput:
		v.process.Output(unix.Stderr, data)
		return len(data), 0
	case !f.node.isStored() || len(data) == 0:
		return len(data), 0
	case offset > MaxSize-int64(len(data)):
		return 0, unix.EFBIG
	}
	n, err := v.fs.write(f.node, data, offset)
	if err == 0 || (err == unix.ENOSPC && n > 0) { // a short write
		v.process.NoteAccess("writes", data[:n], "to", f)
		return n, 0
	}
	v.process.NoteFailedWrite(f, offset, n, len(data))
	return 0, err
}

// truncate answers truncate and ftruncate.
func (v *View) truncate(n *inode, size int64) unix.Errno {
	const shown = 80
	if !v.fs.host.Tracing() || !n.isStored() || size < 0 || size >= v.fs.size(n) {
		return v.fs.resize(n, size)
	}
	old := v.fs.size(n)
	discarded := make([]byte, min(old-size, shown))
	v.fs.readReliably(n, discarded, size)
	err := v.fs.resize(n, size)
	if err == 0 {
		v.process.NoteTruncation(n.path(), old, size, discarded)
	}
	return err
}

// allocate answers fallocate. It reserves no space.
func (v *View) allocate(f *File, mode int, s Span) unix.Errno {
	const keepSize, punch = unix.FALLOC_FL_KEEP_SIZE, unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	zeroes := mode == punch || mode&^keepSize == unix.FALLOC_FL_ZERO_RANGE
	switch {
	case s.Start < 0 || s.Empty():
		return unix.EINVAL
	case !f.Writable():
		return unix.EBADF
	case !f.node.isStored():
		return unix.ENODEV
	case zeroes:
		if err := v.fs.punch(f.node, s); err != 0 {
			return err
		}
	case mode&^keepSize != 0:
		return unix.EOPNOTSUPP
	}
	if mode&keepSize == 0 && s.End > v.fs.size(f.node) {
		return v.fs.resize(f.node, s.End)
	}
	return 0
}

// syncPart syncs a file or a directory. Of the stores into mappings, it covers those in s.
func (v *View) syncPart(n *inode, s Span) unix.Errno {
	switch {
	case n.is(unix.S_IFDIR):
		return v.process.DuringSync(func() unix.Errno { return v.fs.syncDirectory(n) })
	case n.isStored():
		return v.process.DuringSync(func() unix.Errno { return v.fs.syncFile(n, s) })
	}
	return unix.EINVAL
}

// list answers getdents64. It lists names in reverse order, so that a program cannot take the order
// for sorted.
func (v *View) list(f *File, to []byte) (n int, err unix.Errno) {
	const sizeOffset, typeOffset, nameOffset = 16, 18, 19 // in struct linux_dirent64
	if !f.node.is(unix.S_IFDIR) {
		return 0, unix.ENOTDIR
	}
	entries := v.fs.entries(f.node)
	if f.offset == 0 {
		f.listing = slices.SortedFunc(maps.Keys(entries), func(a, b string) int { return strings.Compare(b, a) })
	}
	for ; f.offset < int64(len(f.listing)); f.offset++ {
		name := f.listing[f.offset]
		node, size := entries[name], (nameOffset+len(name)+8)&^7
		if node == nil {
			continue
		}
		if n+size > len(to) {
			break
		}
		record := to[n : n+size]
		clear(record)
		binary.NativeEndian.PutUint64(record, uint64(node.number))
		binary.NativeEndian.PutUint16(record[sizeOffset:], uint16(size))
		record[typeOffset] = byte(node.mode >> 12)
		copy(record[nameOffset:], name)
		n += size
	}
	return n, 0
}
