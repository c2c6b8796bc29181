//go:build linux && (amd64 || arm64)

package kernel

import (
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"golang.org/x/sys/unix"
)

// A mapping is real memory of the program. It is anonymous, or maps the page cache of a file.
type mapping struct {
	space      *addressSpace
	start, end uintptr

	cache      *files.Cache // nil if it is anonymous; the other fields then mean nothing
	offset     int64        // of start, in the file
	protection int
	shared     bool
	readOnly   bool // it is shared, and the file was not opened for writing
}

// StoresReachFile implements files.Mapping.
func (m *mapping) StoresReachFile() bool { return m.shared && m.protection&unix.PROT_WRITE != 0 }

func (m *mapping) address(offset int64) uintptr { return m.start + uintptr(offset-m.offset) }

func (m *mapping) offsetOf(address uintptr) int64 { return m.offset + int64(address-m.start) }

// Span implements files.Mapping.
func (m *mapping) Span() files.Span { return files.Span{Start: m.offset, End: m.offsetOf(m.end)} }

// part returns the range of the file that m maps between two addresses.
func (m *mapping) part(start, end uintptr) files.Span {
	return files.Span{Start: m.offsetOf(max(start, m.start)), End: m.offsetOf(min(end, m.end))}
}

// realArguments returns the arguments of the real mmap for m, without an address.
func (m *mapping) realArguments(size uintptr) [6]uintptr {
	flags := uintptr(unix.MAP_NORESERVE | unix.MAP_PRIVATE)
	if m.shared {
		flags = unix.MAP_NORESERVE | unix.MAP_SHARED
	}
	if m.cache == nil {
		return [6]uintptr{0, size, uintptr(m.protection), flags | unix.MAP_ANONYMOUS, ^uintptr(0), 0}
	}
	pages, base := m.cache.Region()
	return [6]uintptr{0, size, uintptr(m.protection), flags, uintptr(pages), uintptr(base + m.offset)}
}

// protectTail makes the pages beyond the end of the file fault.
func (m *mapping) protectTail() {
	if m.cache != nil {
		m.protectPart(m.cache.Size(), files.MaxSize, unix.PROT_NONE)
	}
}

// protectPart sets the real protection of the pages that begin within a range of the file.
func (m *mapping) protectPart(start, end int64, protection int) {
	s := files.Span{Start: int64(wholePages(uintptr(start))), End: int64(wholePages(uintptr(end)))}
	if s = s.Intersect(m.Span()); !s.Empty() {
		m.space.mustCall(unix.SYS_MPROTECT, m.address(s.Start), uintptr(s.End-s.Start), uintptr(protection))
	}
}

// Resized implements files.Mapping. It moves the place from which the mapping faults.
func (m *mapping) Resized(old, size int64) {
	m.protectPart(old, size, m.protection)
	m.protectPart(size, old, unix.PROT_NONE)
}

// Untouch implements files.Mapping.
func (m *mapping) Untouch(s files.Span) {
	m.space.mustCall(unix.SYS_MADVISE, m.address(s.Start), uintptr(s.End-s.Start), unix.MADV_DONTNEED)
}
