//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// maxFileSize protects the real machine, in whose memory every byte of a file is kept.
const maxFileSize = 1 << 30

// A file is an open inode.
type file struct {
	node      *inode
	flags     int
	offset    int64
	exclusive bool     // the kind of its lock, if it is among node.lockers
	listing   []string // of a directory, when it was first read
}

// A device is a file whose content the kernel generates.
type device uint8

const (
	deviceNull device = iota + 1
	deviceRandom
	deviceBootID
	deviceOutput
)

func (f *file) writable() bool { return f.flags&unix.O_ACCMODE != unix.O_RDONLY }

func (p *process) fileCall(f *file, c *call) (n int, err unix.Errno) {
	switch c.number {
	case pollOpen:
		return 0, unix.EPERM // as for a real file
	case unix.SYS_READ:
		data, err := p.read(f, c.int(2), f.offset)
		f.offset += int64(len(data))
		return c.setBytes(1, data), err
	case unix.SYS_PREAD64:
		data, err := p.read(f, c.int(2), int64(c.int(3)))
		return c.setBytes(1, data), err
	case unix.SYS_WRITE:
		return p.writeNext(f, p.kernel.stage(c.bytes(1)))
	case unix.SYS_WRITEV:
		return p.writeNext(f, c.vectors(1).gather())
	case unix.SYS_PWRITE64:
		return p.write(f, p.kernel.stage(c.bytes(1)), int64(c.int(3)))
	case unix.SYS_LSEEK:
		return p.seek(f, int64(c.int(1)), c.int(2))
	case unix.SYS_FSTAT:
		store(c.address(1), p.files.stat(f.node))
	case unix.SYS_FSTATFS:
		store(c.address(1), p.files.statDisk())
	case unix.SYS_FTRUNCATE:
		if !f.writable() {
			return 0, unix.EINVAL
		}
		return 0, p.files.resize(f.node, int64(c.int(1)))
	case unix.SYS_FALLOCATE:
		return 0, p.allocate(f, c.int(1), int64(c.int(2)+c.int(3)))
	case unix.SYS_FSYNC, unix.SYS_FDATASYNC:
		return 0, p.sync(f.node)
	case unix.SYS_GETDENTS64:
		buffer := p.kernel.borrow(c.int(2))
		n, err := f.list(buffer)
		return c.setBytes(1, buffer[:n]), err
	case unix.SYS_FLOCK:
		kinds := map[int]int16{unix.LOCK_SH: unix.F_RDLCK, unix.LOCK_EX: unix.F_WRLCK, unix.LOCK_UN: unix.F_UNLCK}
		return 0, p.lock(f, kinds[c.int(1)&^unix.LOCK_NB], c.int(1)&unix.LOCK_NB == 0)
	case unix.SYS_FCHMOD:
		f.node.setPermissions(c.int(1))
	case unix.SYS_FCHDIR:
		return 0, p.changeDirectory(f.node)
	case unix.SYS_FCHOWN, unix.SYS_FADVISE64, unix.SYS_READAHEAD:
	case unix.SYS_SYNC_FILE_RANGE: // it promises no durability
	default:
		return 0, unix.ENOTSOCK
	}
	return n, err
}

func (p *process) seek(f *file, offset int64, whence int) (int, unix.Errno) {
	switch whence {
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += p.files.size(f.node)
	}
	if offset < 0 || whence > io.SeekEnd {
		return 0, unix.EINVAL
	}
	f.offset = offset
	return int(offset), 0
}

// read returns at most size bytes, in a borrowed buffer.
func (p *process) read(f *file, size int, offset int64) ([]byte, unix.Errno) {
	n := f.node
	switch {
	case offset < 0:
		return nil, unix.EINVAL
	case f.flags&unix.O_ACCMODE == unix.O_WRONLY:
		return nil, unix.EBADF
	case n.is(unix.S_IFDIR):
		return nil, unix.EISDIR
	case n.device == deviceNull, n.device == deviceOutput:
		return nil, 0
	case n.device == deviceRandom:
		return p.randomBytes(size), 0
	case n.device == deviceBootID:
		id := fmt.Sprintf("%08x-0000-4000-8000-%012x\n", p.host.PowerLosses(), slices.Index(p.host.World().Hosts(), p.host))
		id = id[min(offset, int64(len(id))):]
		return []byte(id[:min(size, len(id))]), 0
	}
	p.files.writeBack(n)
	buffer := p.kernel.borrow(int(max(min(int64(size), p.files.size(n)-offset), 0)))
	count, err := p.files.content(n).ReadAt(buffer, offset)
	return buffer[:count], errno(err)
}

// randomBytes returns a borrowed buffer.
func (p *process) randomBytes(size int) []byte {
	buffer := p.kernel.borrow(size)
	p.random().Fill(buffer)
	return buffer
}

// borrow returns a buffer that is valid until the kernel is unlocked. A caller's own may be on its
// stack, so it must not be passed to an interface.
func (k *Kernel) borrow(size int) []byte {
	k.buffer = slices.Grow(k.buffer[:0], size)
	return k.buffer[:size]
}

// stage copies data to a borrowed buffer.
func (k *Kernel) stage(data []byte) []byte { return append(k.borrow(len(data))[:0], data...) }

// writeNext writes at the file's offset.
func (p *process) writeNext(f *file, data []byte) (int, unix.Errno) {
	if f.flags&unix.O_APPEND != 0 {
		f.offset = p.files.size(f.node)
	}
	n, err := p.write(f, data, f.offset)
	f.offset += int64(n)
	return n, err
}

func (p *process) write(f *file, data []byte, offset int64) (int, unix.Errno) {
	switch {
	case !f.writable():
		return 0, unix.EBADF
	case offset < 0:
		return 0, unix.EINVAL
	case f.node.device == deviceOutput:
		p.output(unix.Stderr, data)
		return len(data), 0
	case !f.node.is(unix.S_IFREG) || len(data) == 0:
		return len(data), 0
	case offset > maxFileSize-int64(len(data)):
		return 0, unix.EFBIG
	}
	n, err := p.files.write(f.node, data, offset)
	switch {
	case err == unix.ENOSPC && n > 0: // a short write
	case err != 0:
		return 0, err
	}
	if f.flags&unix.O_DSYNC != 0 {
		return n, p.sync(f.node)
	}
	return n, 0
}

func (fs *fileSystem) write(n *inode, data []byte, offset int64) (int, unix.Errno) {
	count, err := fs.content(n).WriteAt(data, offset)
	n.modified = fs.now()
	for _, m := range fs.mappings {
		if part, start := m.overlap(n, offset, offset+int64(count)); len(part) > 0 {
			copy(part, data[start-offset:])
		}
	}
	return count, errno(err)
}

func (fs *fileSystem) resize(n *inode, size int64) unix.Errno {
	old := fs.size(n)
	switch {
	case n.is(unix.S_IFDIR):
		return unix.EISDIR
	case !n.is(unix.S_IFREG) || size < 0:
		return unix.EINVAL
	case size > maxFileSize:
		return unix.EFBIG
	case size == old:
		return 0
	}
	if err := fs.content(n).Resize(size); err != nil {
		return errno(err)
	}
	n.modified = fs.now()
	for _, m := range fs.mappings {
		part, _ := m.overlap(n, size, old)
		clear(part)
	}
	return 0
}

// allocate answers fallocate. Space beyond the end of a file is not reserved.
func (p *process) allocate(f *file, mode int, end int64) unix.Errno {
	switch {
	case !f.writable():
		return unix.EBADF
	case mode&^unix.FALLOC_FL_KEEP_SIZE != 0:
		return unix.EOPNOTSUPP
	case mode == 0 && end > p.files.size(f.node):
		return p.files.resize(f.node, end)
	}
	return 0
}

// sync takes effect at a random moment of its duration. At the end, it would cover the writes of
// other goroutines, which a real one need not. At the start, a crash during it could lose nothing.
func (p *process) sync(n *inode) (err unix.Errno) {
	if n.device != 0 {
		return unix.EINVAL
	}
	latency := p.host.DiskLatency()
	before := p.random().Duration(0, latency)
	p.sleep(before)
	switch {
	case p.dead:
		return unix.EINTR
	case n.is(unix.S_IFDIR):
		err = p.files.syncDirectory(n)
	default:
		p.files.writeBack(n)
		err = errno(p.files.content(n).Sync())
		if err == 0 && p.files.ordered && len(p.files.changes) > 0 {
			err = p.files.syncDirectory(p.files.root)
		}
	}
	p.sleep(latency - before)
	return err
}

// lock takes or releases a lock on the whole file. kind is F_RDLCK, F_WRLCK or F_UNLCK.
func (p *process) lock(f *file, kind int16, wait bool) unix.Errno {
	f.unlock()
	if kind == unix.F_UNLCK {
		return 0
	}
	f.exclusive = kind == unix.F_WRLCK
	conflicts := func(other *file) bool { return f.exclusive || other.exclusive }
	for slices.ContainsFunc(f.node.lockers, conflicts) {
		if !wait {
			return unix.EWOULDBLOCK
		}
		p.sleep(time.Millisecond)
	}
	f.node.lockers = append(f.node.lockers, f)
	return 0
}

func (f *file) unlock() {
	f.node.lockers = slices.DeleteFunc(f.node.lockers, func(other *file) bool { return other == f })
}

// list answers getdents64. It lists names in reverse order, so that a program cannot take the order
// for sorted.
func (f *file) list(to []byte) (n int, err unix.Errno) {
	const sizeOffset, typeOffset, nameOffset = 16, 18, 19 // in struct linux_dirent64
	if !f.node.is(unix.S_IFDIR) {
		return 0, unix.ENOTDIR
	}
	if f.offset == 0 {
		f.listing = slices.SortedFunc(maps.Keys(f.node.entries), func(a, b string) int { return strings.Compare(b, a) })
	}
	for ; f.offset < int64(len(f.listing)); f.offset++ {
		name := f.listing[f.offset]
		node, size := f.node.entries[name], (nameOffset+len(name)+8)&^7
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
