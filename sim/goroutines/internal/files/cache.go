//go:build linux && (amd64 || arm64)

package files

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"

	"golang.org/x/sys/unix"
)

// PageSize is the unit in which stores into a mapping reach the disk, whatever the real machine's.
const PageSize = 4096

// Pages is a real file in memory, which the kernel and all programs can map. It has the caches of
// all hosts.
type Pages struct {
	// Descriptor is real.
	Descriptor int
	regions    int64
}

// A Mapping is memory of the program that maps a [Cache]. The kernel implements it.
type Mapping interface {
	// Span returns the range of the file that is mapped.
	Span() Span
	// StoresReachFile reports whether the mapping is shared and writable.
	StoresReachFile() bool
	// Touched returns the parts of a range that are in the program's real page table, or false if
	// the real kernel cannot tell.
	Touched(s Span) (parts []Span, ok bool)
	// Untouch takes a range out of that page table.
	Untouch(s Span)
	// Resized is called when the size of the file has changed.
	Resized(old, size int64)
}

// A Cache is a copy of a file that has been mapped, in a region of [Pages]. All mappings of the
// file map that region, so they agree with each other.
//
// A write to the file is copied to the cache at once. A store into a mapping is found later, by the
// checksum of its page, and is then written back to the disk.
type Cache struct {
	fs    *FileSystem
	node  *inode
	pages int   // Pages.Descriptor
	base  int64 // the offset of the region, whose size is MaxSize

	// sums has the checksums of the pages without stores, by offset. A missing page is all zeros.
	sums    map[int64]uint64
	zeroSum uint64
	seed    maphash.Seed
	page    [PageSize]byte // the result of the last readPage

	mappings []Mapping
	freeSwap uint64 // of the real machine, when all stores were last collected
}

// Cache returns the page cache of a stored file. It lasts until the next boot.
func (v *View) Cache(f *File, pages *Pages) *Cache {
	fs, n := v.fs, f.node
	if n.cache != nil {
		return n.cache
	}
	pages.regions++
	c := &Cache{
		fs: fs, node: n, pages: pages.Descriptor, base: pages.regions * MaxSize,
		sums: map[int64]uint64{}, seed: maphash.MakeSeed(), freeSwap: freeSwap(),
	}
	c.zeroSum = maphash.Bytes(c.seed, c.page[:])
	mustWork("ftruncate", unix.Ftruncate(c.pages, c.base+MaxSize))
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

// SyncCache makes the writes to a mapped file durable, and the stores into a range of it.
func (v *View) SyncCache(c *Cache, s Span) unix.Errno { return v.syncPart(c.node, s) }

// Region returns the real descriptor and the offset at which a mapping finds the start of the file.
func (c *Cache) Region() (descriptor int, offset int64) { return c.pages, c.base }

// Size returns the size of the file.
func (c *Cache) Size() int64 { return c.fs.size(c.node) }

// Add registers a new mapping.
func (c *Cache) Add(m Mapping) { c.mappings = append(c.mappings, m) }

// Remove forgets a mapping, whose stores must have been collected.
func (c *Cache) Remove(m Mapping) {
	c.mappings = slices.DeleteFunc(c.mappings, func(other Mapping) bool { return other == m })
}

func (c *Cache) resized(old, size int64) {
	for _, m := range c.mappings {
		m.Resized(old, size)
	}
}

// mustWork panics if an operation that cannot fail has failed.
func mustWork(name string, err error) {
	if err != nil {
		panic("files: " + name + ": " + err.Error())
	}
}

// readPage reads a page into c.page, and returns its checksum.
func (c *Cache) readPage(offset int64) uint64 {
	_, err := unix.Pread(c.pages, c.page[:], c.base+offset)
	mustWork("pread", err)
	return maphash.Bytes(c.seed, c.page[:])
}

// write copies what was written to the file. Its pages must have been written back.
func (c *Cache) write(data []byte, offset int64) {
	_, err := unix.Pwrite(c.pages, data, c.base+offset)
	mustWork("pwrite", err)
	for page := range (Span{offset, offset + int64(len(data))}).eachPage {
		c.sums[page] = c.readPage(page)
	}
}

// zero copies a hole of the file. The pages at its edges must have been written back.
func (c *Cache) zero(s Span) {
	c.punch(s)
	if (s.End-s.Start)/PageSize < int64(len(c.sums)) {
		for page := range s.eachPage {
			delete(c.sums, page)
		}
	} else {
		maps.DeleteFunc(c.sums, func(page int64, _ uint64) bool { return s.Start <= page && page < s.End })
	}
	for _, edge := range s.edges() {
		for page := range edge.eachPage {
			c.sums[page] = c.readPage(page)
		}
	}
}

func (c *Cache) punch(s Span) {
	const mode = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	mustWork("fallocate", unix.Fallocate(c.pages, mode, c.base+s.Start, s.End-s.Start))
}

// writeBack writes the stores in a range to the disk. It costs as much as reading the range.
func (c *Cache) writeBack(s Span) {
	if c != nil && slices.ContainsFunc(c.mappings, Mapping.StoresReachFile) {
		c.writePages(s, nil)
	}
}

// writePages writes each changed page in a range to the disk, unless lose returns true.
func (c *Cache) writePages(s Span, lose func() bool) {
	size := c.fs.size(c.node)
	for offset := range s.Intersect(Span{0, size}).eachPage {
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
		mustWork("rewrite", c.fs.content(c.node).Rewrite(c.page[:min(PageSize, size-offset)], offset))
		c.sums[offset] = sum
		c.node.modified = c.fs.now()
	}
}

// Collect writes the stores in a range to the disk. Unlike writeBack, it looks only at the pages
// that the program has touched since the last time, which are those in its page table.
//
// Invariant: a page with a store stays in the page table until it is written back. So Collect must
// precede each call that removes pages from there, or that makes a mapping read-only.
func (c *Cache) Collect(s Span) {
	if c == nil {
		return
	}
	free := freeSwap()
	exact := free == c.freeSwap // swapping takes pages out of the page table
	if !slices.ContainsFunc(c.mappings, func(m Mapping) bool { return m.Span().Intersect(s) != m.Span() }) {
		c.freeSwap = free
	}
	var touched []Span
	var scanned []Mapping
	for _, m := range c.mappings {
		if part := m.Span().Intersect(s); m.StoresReachFile() && !part.Empty() {
			found, ok := m.Touched(part)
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
	slices.SortFunc(touched, func(a, b Span) int { return cmp.Compare(a.Start, b.Start) })
	for _, part := range touched {
		c.writePages(part, nil)
	}
	for _, m := range scanned {
		m.Untouch(m.Span().Intersect(s))
	}
}

// resident returns the parts of a range that were ever written or touched.
func (c *Cache) resident(s Span) (parts []Span) {
	for !s.Empty() {
		start, err := unix.Seek(c.pages, c.base+s.Start, unix.SEEK_DATA)
		if err == unix.ENXIO || start-c.base >= s.End {
			break
		}
		mustWork("lseek", err)
		end, err := unix.Seek(c.pages, start, unix.SEEK_HOLE)
		mustWork("lseek", err)
		parts = append(parts, s.Intersect(Span{start - c.base, end - c.base}))
		s.Start = end - c.base
	}
	return parts
}

// close ends the cache of a dead process, and writes back each store unless lose returns true.
func (c *Cache) close(lose func() bool) {
	if slices.ContainsFunc(c.mappings, Mapping.StoresReachFile) {
		for _, part := range c.resident(wholeFile) {
			c.writePages(part, lose)
		}
	}
	c.discard()
}

func (c *Cache) discard() {
	c.punch(wholeFile)
	c.node.cache = nil
}

// freeSwap returns the free swap space of the real machine.
func freeSwap() uint64 {
	var info unix.Sysinfo_t
	mustWork("sysinfo", unix.Sysinfo(&info))
	return info.Freeswap
}
