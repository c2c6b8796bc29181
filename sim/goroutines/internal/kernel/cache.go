//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"

	"golang.org/x/sys/unix"
)

// pageSize is the unit in which stores into a mapping reach the disk, whatever the real machine's.
const pageSize = 4096

// A pageCache is a copy of a file that has been mapped, in a region of Kernel.pages. All mappings
// of the file map that region, so they agree with each other.
//
// A write to the file is copied to the cache at once. A store into a mapping is found later, by the
// checksum of its page, and is then written back to the disk.
type pageCache struct {
	fs    *fileSystem
	node  *inode
	pages int   // Kernel.pages
	base  int64 // the offset of the region, whose size is maxFileSize

	// sums has the checksums of the pages without stores, by offset. A missing page is all zeros.
	sums    map[int64]uint64
	zeroSum uint64
	seed    maphash.Seed
	page    [pageSize]byte // the result of the last readPage

	mappings []*mapping
	freeSwap uint64 // of the real machine, when all stores were last collected
}

// A span is a range of a file.
type span struct{ start, end int64 }

var wholeFile = span{0, maxFileSize}

func (s span) empty() bool { return s.start >= s.end }

func (s span) intersect(other span) span {
	return span{max(s.start, other.start), min(s.end, other.end)}
}

// eachPage yields the offsets of the pages that s overlaps.
func (s span) eachPage(yield func(offset int64) bool) {
	if s.empty() {
		return
	}
	for offset := s.start &^ (pageSize - 1); offset < s.end; offset += pageSize {
		if !yield(offset) {
			return
		}
	}
}

// cache returns the page cache of a file. It lasts until the next boot.
func (p *process) cache(n *inode) *pageCache {
	if n.cache != nil {
		return n.cache
	}
	k, fs := p.kernel, p.files
	k.regions++
	c := &pageCache{
		fs: fs, node: n, pages: k.pages, base: k.regions * maxFileSize,
		sums: map[int64]uint64{}, seed: maphash.MakeSeed(), freeSwap: freeSwap(),
	}
	c.zeroSum = maphash.Bytes(c.seed, c.page[:])
	mustWork("ftruncate", unix.Ftruncate(c.pages, c.base+maxFileSize))
	var data []byte
	fs.content(n).Extents(0, func(start, end int64) bool {
		data = slices.Grow(data[:0], int(end-start))[:end-start]
		fs.readReliably(n, data, start)
		c.write(data, start)
		return true
	})
	n.cache = c
	return c
}

// mustWork panics if an operation that cannot fail has failed.
func mustWork(name string, err error) {
	if err != nil {
		panic("kernel: " + name + ": " + err.Error())
	}
}

// readPage reads a page into c.page, and returns its checksum.
func (c *pageCache) readPage(offset int64) uint64 {
	_, err := unix.Pread(c.pages, c.page[:], c.base+offset)
	mustWork("pread", err)
	return maphash.Bytes(c.seed, c.page[:])
}

// write copies what was written to the file. Its pages must have been written back.
func (c *pageCache) write(data []byte, offset int64) {
	_, err := unix.Pwrite(c.pages, data, c.base+offset)
	mustWork("pwrite", err)
	for page := range (span{offset, offset + int64(len(data))}).eachPage {
		c.sums[page] = c.readPage(page)
	}
}

// zero copies a hole of the file. The pages at its edges must have been written back.
func (c *pageCache) zero(s span) {
	c.punch(s)
	if (s.end-s.start)/pageSize < int64(len(c.sums)) {
		for page := range s.eachPage {
			delete(c.sums, page)
		}
	} else {
		maps.DeleteFunc(c.sums, func(page int64, _ uint64) bool { return s.start <= page && page < s.end })
	}
	for _, edge := range s.edges() {
		for page := range edge.eachPage {
			c.sums[page] = c.readPage(page)
		}
	}
}

// edges returns the first and the last byte of s.
func (s span) edges() [2]span { return [2]span{{s.start, s.start + 1}, {s.end - 1, s.end}} }

func (c *pageCache) punch(s span) {
	const mode = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	mustWork("fallocate", unix.Fallocate(c.pages, mode, c.base+s.start, s.end-s.start))
}

// writeBack writes the stores in a range to the disk. It costs as much as reading the range.
func (c *pageCache) writeBack(s span) {
	if c != nil && slices.ContainsFunc(c.mappings, (*mapping).storesReachFile) {
		c.writePages(s, nil)
	}
}

// writePages writes each changed page in a range to the disk, unless lose returns true.
func (c *pageCache) writePages(s span, lose func() bool) {
	size := c.fs.size(c.node)
	for offset := range s.intersect(span{0, size}).eachPage {
		sum := c.readPage(offset)
		old, known := c.sums[offset]
		if !known {
			old = c.zeroSum
		}
		if sum == old {
			continue
		}
		if lose != nil && lose() {
			continue
		}
		mustWork("rewrite", c.fs.content(c.node).Rewrite(c.page[:min(pageSize, size-offset)], offset))
		c.sums[offset] = sum
		c.node.modified = c.fs.now()
	}
}

// collect is writeBack for large ranges. It looks only at the pages that the program has touched
// since the last time, which are those in its page table.
//
// Invariant: a page with a store stays in the page table until it is written back. So collect must
// precede each call that removes pages from there, or that makes a mapping read-only.
func (c *pageCache) collect(s span) {
	if c == nil {
		return
	}
	p := c.fs.process
	free := freeSwap()
	exact := free == c.freeSwap // swapping takes pages out of the page table
	if !slices.ContainsFunc(c.mappings, func(m *mapping) bool { return m.span().intersect(s) != m.span() }) {
		c.freeSwap = free
	}
	var touched []span
	var scanned []*mapping
	for _, m := range c.mappings {
		if part := m.span().intersect(s); m.storesReachFile() && !part.empty() {
			found, ok := p.touched(m, part)
			touched = append(touched, found...)
			exact = exact && ok
			if len(found) > 0 {
				scanned = append(scanned, m)
			}
		}
	}
	if !exact {
		touched = c.resident(s)
	}
	// Sorted, both methods give the same writes, so a run does not depend on the real kernel.
	slices.SortFunc(touched, func(a, b span) int { return cmp.Compare(a.start, b.start) })
	for _, part := range touched {
		c.writePages(part, nil)
	}
	for _, m := range scanned {
		part := m.span().intersect(s)
		p.mustCall(unix.SYS_MADVISE, m.address(part.start), uintptr(part.end-part.start), unix.MADV_DONTNEED)
	}
}

// resident returns the parts of a range that were ever written or touched.
func (c *pageCache) resident(s span) (parts []span) {
	for !s.empty() {
		start, err := unix.Seek(c.pages, c.base+s.start, unix.SEEK_DATA)
		if err == unix.ENXIO || start-c.base >= s.end {
			break
		}
		mustWork("lseek", err)
		end, err := unix.Seek(c.pages, start, unix.SEEK_HOLE)
		mustWork("lseek", err)
		parts = append(parts, s.intersect(span{start - c.base, end - c.base}))
		s.start = end - c.base
	}
	return parts
}

// close ends the cache of a dead process, and writes back each store unless lose returns true.
func (c *pageCache) close(lose func() bool) {
	if slices.ContainsFunc(c.mappings, (*mapping).storesReachFile) {
		for _, part := range c.resident(wholeFile) {
			c.writePages(part, lose)
		}
	}
	c.discard()
}

func (c *pageCache) discard() {
	c.punch(wholeFile)
	c.node.cache = nil
}
