//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"os"
	"runtime/debug"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

const readWrite = unix.PROT_READ | unix.PROT_WRITE

// realPage is the size of the machine's pages.
var realPage = os.Getpagesize()

func mapShared(fd, size int) []byte { return must(unix.Mmap(fd, 0, size, readWrite, unix.MAP_SHARED)) }

func mapAnonymous(size int) []byte {
	return must(unix.Mmap(-1, 0, size, readWrite, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS))
}

// loadByte returns the byte at p, or "fault".
func loadByte(p *byte) (result any) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil {
			result = "fault"
		}
	}()
	return *p
}

// storeFaults stores a 1 at p, and reports whether that faulted.
func storeFaults(p *byte) (faulted bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { faulted = recover() != nil }()
	*p = 1
	return false
}

func init() {
	addProbes(map[string]probe{
		"mapping-twice": {run: func() string {
			fd := create("....")
			a, b := mapShared(fd, 4), mapShared(fd, 4)
			a[0], b[1] = 'a', 'b'
			must(unix.Pwrite(fd, []byte("w"), 2))
			seen := string(b)
			check(unix.Fsync(fd))
			a[3] = 'c'
			return say(seen, string(a), quoted("f"))
		}},
		"mapping-private": {run: func() string {
			fd := create("ab")
			m := must(unix.Mmap(fd, 0, 2, readWrite, unix.MAP_PRIVATE))
			m[0] = 'x'
			check(unix.Fsync(fd))
			return say(string(m), quoted("f"), unix.Madvise(m, unix.MADV_DONTNEED), string(m))
		}},
		"mapping-read-only": {run: func() string {
			create("a")
			fd := reopen(unix.O_RDONLY)
			m := must(unix.Mmap(fd, 0, 1, unix.PROT_READ, unix.MAP_SHARED))
			return say(storeFaults(&m[0]), unix.Mprotect(m, readWrite), errorOf(unix.Mmap(fd, 0, 1, readWrite, unix.MAP_SHARED)),
				errorOf(unix.Mmap(reopen(unix.O_WRONLY), 0, 1, unix.PROT_READ, unix.MAP_SHARED)))
		}},
		"mapping-beyond-the-end": {run: func() string {
			fd := create("ab")
			m := mapShared(fd, 3*realPage)
			before := say(loadByte(&m[2]), loadByte(&m[realPage]))
			must(unix.Pwrite(fd, []byte{7}, int64(realPage)))
			grown := say(loadByte(&m[realPage]), loadByte(&m[2*realPage]))
			m[0] = 'x'
			check(unix.Ftruncate(fd, 1))
			shrunk := say(loadByte(&m[1]), loadByte(&m[realPage]))
			check(unix.Ftruncate(fd, int64(len(m))))
			return say(before, grown, shrunk, loadByte(&m[realPage]), must(os.ReadFile("f"))[:2])
		}},
		"mapping-punched": {run: func() string {
			fd := create("......")
			m := mapShared(fd, 6)
			copy(m, "abcdef")
			check(unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 2, 2))
			return say(m, quoted("f"))
		}},
		"mapping-protect": {run: func() string {
			m := mapShared(create(strings.Repeat(".", 2*realPage)), 2*realPage)
			m[0] = 'a'
			check(unix.Mprotect(m[:realPage], unix.PROT_READ))
			faults := say(storeFaults(&m[1]), storeFaults(&m[realPage]))
			check(unix.Munmap(m))
			data := must(os.ReadFile("f"))
			return say(faults, data[:2], data[realPage])
		}},
		"mapping-partly-unmapped": {run: func() string {
			m := mapAnonymous(3 * realPage)
			m[0], m[2*realPage] = 1, 3
			middle := unsafe.Pointer(&m[realPage])
			return say(unix.MunmapPtr(middle, uintptr(realPage)), unix.MunmapPtr(unsafe.Add(middle, 1), 1), unix.Msync(m, unix.MS_SYNC),
				loadByte(&m[0]), loadByte(&m[realPage]), loadByte(&m[2*realPage]))
		}},
		"mapping-resized": {run: func() string {
			fd := create("a")
			m := mapShared(fd, 2*realPage)
			m[0] = 'x'
			m = must(unix.Mremap(m, 4*realPage, unix.MREMAP_MAYMOVE))
			beyond := loadByte(&m[3*realPage])
			check(unix.Ftruncate(fd, int64(len(m))))
			m[3*realPage] = 'y'
			check(unix.Munmap(must(unix.Mremap(m, realPage, 0))))
			data := must(os.ReadFile("f"))
			anonymous := mapAnonymous(1)
			anonymous[0] = 5
			return say(beyond, data[0], data[3*realPage], must(unix.Mremap(anonymous, 1<<20, unix.MREMAP_MAYMOVE))[0])
		}},
		"mapping-not-needed": {run: func() string {
			anonymous, shared := mapAnonymous(1), mapShared(create("a"), 1)
			anonymous[0], shared[0] = 1, 'x'
			check(unix.Madvise(anonymous, unix.MADV_DONTNEED))
			check(unix.Madvise(shared, unix.MADV_DONTNEED))
			check(unix.Munmap(shared))
			return say(anonymous, quoted("f"))
		}},
		"mapping-fixed": {run: func() string {
			m := mapAnonymous(2 * realPage)
			must(unix.MmapPtr(create("a"), 0, unsafe.Pointer(&m[realPage]), 1, readWrite, unix.MAP_SHARED|unix.MAP_FIXED))
			m[realPage]++
			check(unix.Munmap(m))
			return quoted("f")
		}},
	})
}
