//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"slices"
	"unsafe"

	"github.com/ember-cluster/ember/core/random"
	"golang.org/x/sys/unix"
)

const pageSize = 4096

// A mapping is real anonymous memory. If it is a shared mapping of a file, writes to the file are
// copied to it at once. Stores into it are found later, by comparing it with the file.
type mapping struct {
	memory   []byte
	node     *inode // nil unless it is a shared mapping of a file
	offset   int64
	writable bool
}

func (m *mapping) address() uintptr { return uintptr(unsafe.Pointer(&m.memory[0])) }

// overlap returns the memory for the part of a range of n that is mapped, and that part's offset.
func (m *mapping) overlap(n *inode, start, end int64) ([]byte, int64) {
	start, end = max(start, m.offset), min(end, m.offset+int64(len(m.memory)))
	if m.node != n || start >= end {
		return nil, 0
	}
	return m.memory[start-m.offset : end-m.offset], start
}

func (m *mapping) free() {
	if err := unix.MunmapPtr(unsafe.Pointer(&m.memory[0]), uintptr(len(m.memory))); err != nil {
		panic("kernel: munmap: " + err.Error())
	}
}

func (p *process) mmap(c *call) (int, unix.Errno) {
	protection, flags, d := c.int(2), c.int(3), p.descriptor(c.int(4))
	m := &mapping{offset: int64(c.int(5)), writable: protection&unix.PROT_WRITE != 0}
	anonymous, shared := flags&unix.MAP_ANONYMOUS != 0, flags&unix.MAP_SHARED != 0
	switch {
	case flags&unix.MAP_FIXED != 0 || protection&unix.PROT_EXEC != 0:
		return p.unsupportedCall(c)
	case c.int(1) <= 0 || m.offset < 0 || m.offset%pageSize != 0:
		return 0, unix.EINVAL
	case anonymous:
	case d == nil || d.file == nil || !d.file.node.is(unix.S_IFREG):
		return 0, unix.ENODEV
	case shared && m.writable && !d.file.writable():
		return 0, unix.EACCES
	}
	const private = unix.MAP_PRIVATE | unix.MAP_ANONYMOUS | unix.MAP_NORESERVE
	address, err := unix.MmapPtr(-1, 0, nil, c.args[1], unix.PROT_READ|unix.PROT_WRITE, private)
	if err != nil {
		return 0, unix.ENOMEM
	}
	m.memory = unsafe.Slice((*byte)(address), c.int(1))
	if !anonymous {
		p.files.writeBack(d.file.node)
		p.files.readReliably(d.file.node, m.memory, m.offset)
		if shared {
			m.node = d.file.node
		}
	}
	p.files.mappings = append(p.files.mappings, m)
	return int(m.address()), 0
}

// mappingCall answers munmap and msync. Both apply to the whole mapping.
func (p *process) mappingCall(c *call) (int, unix.Errno) {
	fs, address := p.files, c.args[0]
	i := slices.IndexFunc(fs.mappings, func(m *mapping) bool { return address-m.address() < uintptr(len(m.memory)) })
	if i < 0 {
		return 0, unix.EINVAL
	}
	m := fs.mappings[i]
	switch {
	case c.number == unix.SYS_MUNMAP && c.int(1) < len(m.memory):
		return p.unsupportedCall(c)
	case c.number == unix.SYS_MUNMAP:
		fs.writePages(m, func() bool { return true })
		fs.mappings = slices.Delete(fs.mappings, i, i+1)
		m.free()
	case m.node != nil && c.int(2)&unix.MS_SYNC != 0:
		return 0, p.sync(m.node)
	}
	return 0, 0
}

func (fs *fileSystem) readReliably(n *inode, to []byte, offset int64) {
	fs.reliably(func() error {
		_, err := fs.content(n).ReadAt(to, offset)
		return err
	})
}

// writeBack writes the stores into the mappings of n to the file.
func (fs *fileSystem) writeBack(n *inode) {
	for _, m := range fs.mappings {
		if m.node == n {
			fs.writePages(m, func() bool { return true })
		}
	}
}

// writePages writes each changed page of a mapping to its file, if keep returns true.
func (fs *fileSystem) writePages(m *mapping, keep func() bool) {
	if m.node == nil || !m.writable {
		return
	}
	memory, offset := m.overlap(m.node, 0, fs.size(m.node))
	stored := make([]byte, pageSize)
	for page := range slices.Chunk(memory, pageSize) {
		fs.readReliably(m.node, stored, offset)
		if !bytes.Equal(page, stored[:len(page)]) && keep() {
			fs.reliably(func() error {
				if _, err := fs.write(m.node, slices.Clone(page), offset); err != 0 {
					return err
				}
				return nil
			})
		}
		offset += pageSize
	}
}

// closeMappings ends the mappings of a dead process. Its stores survive a kill, but only some of
// the changed pages have reached the disk before a power loss.
func (fs *fileSystem) closeMappings(lostPower bool, draws *random.Stream) {
	mappings := fs.mappings
	fs.mappings = nil
	for _, m := range mappings {
		fs.writePages(m, func() bool { return !lostPower || draws.Chance(random.Million/2) })
		m.free()
	}
}
