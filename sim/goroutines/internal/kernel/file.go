//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// maxFileSize is also the size of the disk.
const maxFileSize = 1 << 40

// A file is an open inode.
type file struct {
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

func (f *file) readable() bool { return f.flags&unix.O_ACCMODE != unix.O_WRONLY }
func (f *file) writable() bool { return f.flags&unix.O_ACCMODE != unix.O_RDONLY }

func (p *process) fileCall(f *file, c *caller.Call) (int, unix.Errno) {
	switch c.Number {
	case pollOpen:
		return 0, unix.EPERM // as for a real file
	case unix.SYS_FSTAT:
		caller.Store(c.Address(1), p.files.stat(f.node))
		return 0, 0
	case unix.SYS_FSTATFS:
		caller.Store(c.Address(1), p.files.statDisk(f.node))
		return 0, 0
	case unix.SYS_FCHDIR:
		return 0, p.changeDirectory(f.node)
	}
	if f.flags&unix.O_PATH != 0 {
		return 0, unix.EBADF
	}
	switch c.Number {
	case unix.SYS_READ, unix.SYS_PREAD64, unix.SYS_READV, unix.SYS_PREADV, unix.SYS_PREADV2:
		return p.readCall(f, c)
	case unix.SYS_WRITE, unix.SYS_PWRITE64, unix.SYS_WRITEV, unix.SYS_PWRITEV, unix.SYS_PWRITEV2:
		return p.writeCall(f, c)
	case unix.SYS_LSEEK:
		return p.seek(f, int64(c.Int(1)), c.Int(2))
	case unix.SYS_FTRUNCATE:
		if !f.writable() {
			return 0, unix.EINVAL
		}
		return 0, p.files.resize(f.node, int64(c.Int(1)))
	case unix.SYS_FALLOCATE:
		return 0, p.allocate(f, c.Int(1), span{int64(c.Int(2)), int64(c.Int(2) + c.Int(3))})
	case unix.SYS_FSYNC, unix.SYS_FDATASYNC:
		return 0, p.syncPart(f.node, wholeFile)
	case unix.SYS_SYNCFS:
		return 0, p.duringSync(p.files.syncAll)
	case unix.SYS_GETDENTS64:
		buffer := p.kernel.borrow(c.Int(2))
		n, err := p.list(f, buffer)
		return c.SetBytes(1, buffer[:n]), err
	case unix.SYS_FLOCK:
		return 0, p.lockFile(f, c.Int(1))
	case unix.SYS_FCHMOD:
		f.node.setPermissions(c.Int(1))
	case unix.SYS_FCHOWN:
		f.node.setOwner(c.Int(1), c.Int(2))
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

func (f *file) transfer(c *caller.Call) transfer {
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

func (p *process) readCall(f *file, c *caller.Call) (int, unix.Errno) {
	t, size := f.transfer(c), c.Int(2)
	if t.vectored {
		size = c.Vectors(1).Size()
	}
	data, err := p.read(f, size, t.offset)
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

func (p *process) writeCall(f *file, c *caller.Call) (int, unix.Errno) {
	t := f.transfer(c)
	if t.offset < 0 {
		return 0, unix.EINVAL
	}
	if f.flags&unix.O_APPEND != 0 || t.flags&unix.RWF_APPEND != 0 { // on Linux also for pwrite
		t.offset = p.files.size(f.node)
	}
	var data []byte
	if t.vectored {
		data = c.Vectors(1).Gather()
	} else {
		data = p.kernel.stage(c.Bytes(1))
	}
	n, err := p.write(f, data, t.offset)
	if t.advances && n > 0 {
		f.offset = t.offset + int64(n)
	}
	syncs := f.flags&unix.O_DSYNC != 0 || t.flags&(unix.RWF_DSYNC|unix.RWF_SYNC) != 0
	if syncs && n > 0 && f.node.isStored() {
		err = p.syncPart(f.node, wholeFile)
	}
	return n, err
}

// position returns the offset that is relative to the start, the file's offset or the end.
func (p *process) position(f *file, offset int64, whence int) (int64, unix.Errno) {
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += p.files.size(f.node)
	default:
		return 0, unix.EINVAL
	}
	if offset < 0 {
		return 0, unix.EINVAL
	}
	return offset, 0
}

func (p *process) seek(f *file, offset int64, whence int) (_ int, err unix.Errno) {
	if whence == unix.SEEK_DATA || whence == unix.SEEK_HOLE {
		offset, err = p.files.findExtent(f.node, offset, whence)
	} else {
		offset, err = p.position(f, offset, whence)
	}
	if err == 0 {
		f.offset = offset
	}
	return int(offset), err
}

// read returns at most size bytes, in a borrowed buffer.
func (p *process) read(f *file, size int, offset int64) ([]byte, unix.Errno) {
	n := f.node
	switch {
	case offset < 0 || size < 0:
		return nil, unix.EINVAL
	case !f.readable():
		return nil, unix.EBADF
	case n.is(unix.S_IFDIR):
		return nil, unix.EISDIR
	case n.device == deviceNull, n.device == deviceOutput:
		return nil, 0
	case n.device == deviceZero:
		buffer := p.kernel.borrow(size)
		clear(buffer)
		return buffer, 0
	case n.device == deviceRandom:
		return p.randomBytes(size), 0
	case n.text != nil:
		if offset == 0 || f.text == "" {
			f.text = n.text(p)
		}
		rest := f.text[min(offset, int64(len(f.text))):]
		return []byte(rest[:min(size, len(rest))]), 0
	}
	buffer := p.kernel.borrow(int(max(min(int64(size), p.files.size(n)-offset), 0)))
	n.cache.writeBack(span{offset, offset + int64(len(buffer))})
	count, err := p.files.content(n).ReadAt(buffer, offset)
	if count > 0 {
		p.noteAccess("reads", buffer[:count], "from", n)
	}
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

func (p *process) write(f *file, data []byte, offset int64) (int, unix.Errno) {
	switch {
	case !f.writable():
		return 0, unix.EBADF
	case f.node.device == deviceOutput:
		p.output(unix.Stderr, data)
		return len(data), 0
	case !f.node.isStored() || len(data) == 0:
		return len(data), 0
	case offset > maxFileSize-int64(len(data)):
		return 0, unix.EFBIG
	}
	n, err := p.files.write(f.node, data, offset)
	if err == 0 || (err == unix.ENOSPC && n > 0) { // a short write
		p.noteAccess("writes", data[:n], "to", f.node)
		return n, 0
	}
	return 0, err
}

// allocate answers fallocate. It reserves no space.
func (p *process) allocate(f *file, mode int, s span) unix.Errno {
	const keepSize, punch = unix.FALLOC_FL_KEEP_SIZE, unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	zeroes := mode == punch || mode&^keepSize == unix.FALLOC_FL_ZERO_RANGE
	switch {
	case s.start < 0 || s.empty():
		return unix.EINVAL
	case !f.writable():
		return unix.EBADF
	case !f.node.isStored():
		return unix.ENODEV
	case zeroes:
		if err := p.files.punch(f.node, s); err != 0 {
			return err
		}
	case mode&^keepSize != 0:
		return unix.EOPNOTSUPP
	}
	if mode&keepSize == 0 && s.end > p.files.size(f.node) {
		return p.files.resize(f.node, s.end)
	}
	return 0
}

// syncPart syncs a file or a directory. Of the stores into mappings, it covers those in s.
func (p *process) syncPart(n *inode, s span) unix.Errno {
	switch {
	case n.is(unix.S_IFDIR):
		return p.duringSync(func() unix.Errno { return p.files.syncDirectory(n) })
	case n.isStored():
		return p.duringSync(func() unix.Errno { return p.files.syncFile(n, s) })
	}
	return unix.EINVAL
}

// duringSync calls sync at a random moment of a sync's duration. At the end, it would cover the
// writes of other goroutines, which a real one need not. At the start, a crash during it could lose
// nothing.
func (p *process) duringSync(sync func() unix.Errno) unix.Errno {
	latency := p.host.DiskLatency()
	before := p.random().Duration(0, latency)
	site := p.callSite() // a child can tell only now
	p.sleep(before)
	if p.dead {
		return unix.EINTR
	}
	p.syncSite = site
	p.host.CrashPoint(CrashAtSync)
	err := sync()
	p.syncSite = ""
	p.sleep(latency - before)
	if err == unix.EIO || err == unix.ENOSPC {
		p.syncSite = site
	}
	return err
}

// list answers getdents64. It lists names in reverse order, so that a program cannot take the order
// for sorted.
func (p *process) list(f *file, to []byte) (n int, err unix.Errno) {
	const sizeOffset, typeOffset, nameOffset = 16, 18, 19 // in struct linux_dirent64
	if !f.node.is(unix.S_IFDIR) {
		return 0, unix.ENOTDIR
	}
	entries := p.files.entries(f.node)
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
