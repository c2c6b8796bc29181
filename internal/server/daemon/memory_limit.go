package daemon

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core"
)

// memoryLimits is the memory available to the process, in bytes.
type memoryLimits struct {
	// system is the machine's memory, or 0 if unknown.
	system uint64
	// container is the cgroup limit set by a container runtime or service manager, or 0 if none.
	container uint64
	// high is the cgroup's memory.high if that is the lowest limit, or else 0.
	high uint64
	// parent is the limit of an ancestor that cgroup v1 hides from a container, such as its pod, if
	// that is the lowest limit, or else 0.
	parent uint64
}

// memoryBudget divides the memory of the process, and follows changes of its limit.
type memoryBudget struct {
	root fs.FS
	log  *slog.Logger
	// first are the limits at the start, which fix the sizes of the queues, and last the latest.
	first, last memoryLimits
}

func newMemoryBudget(root fs.FS, log *slog.Logger) *memoryBudget {
	limits := readMemoryLimits(root)
	return &memoryBudget{root: root, log: log, first: limits, last: limits}
}

// measure implements server.Host.MeasureMemory.
func (b *memoryBudget) measure() core.MemoryMeasured {
	root := &watchedFS{FS: b.root}
	limits := readMemoryLimits(root)
	if !root.failed {
		resized := limits.container != b.last.container || limits.high != b.last.high || limits.parent != b.last.parent
		b.last = limits
		if resized {
			b.apply()
		}
	}
	return core.MemoryMeasured{Limit: b.forData(), System: b.last.total()}
}

// resident implements server.Host.MeasureResident.
func (b *memoryBudget) resident() (bytes int64, ok bool) {
	eachLine(b.root, "proc/self/status", func(line string) {
		var kilobytes int64
		if n, _ := fmt.Sscanf(line, "RssAnon: %d kB", &kilobytes); n == 1 {
			bytes, ok = kilobytes<<10, true
		}
	})
	return bytes, ok
}

// watchedFS records whether a file could not be opened for a passing reason, such as a lack of file
// descriptors. That must not look as if the limit had been lifted.
type watchedFS struct {
	fs.FS
	failed bool
}

// Open implements fs.FS.
func (w *watchedFS) Open(name string) (fs.File, error) {
	file, err := w.FS.Open(name)
	lasting := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
	w.failed = w.failed || (err != nil && !lasting)
	return file, err
}

// total returns the most that the process can use, or 0 if unknown.
func (r memoryLimits) total() uint64 {
	if r.container > 0 {
		return r.container
	}
	return r.system
}

// forQueue returns how many bytes may wait for the disk, or 0 for the default if there is no limit.
func (r memoryLimits) forQueue() int {
	if r.container == 0 {
		return 0
	}
	return int(min(max(r.container/32, 4<<20), 256<<20))
}

// forLag returns how many bytes of entries a lagging replica may hold in memory, or 0 for the
// default if there is no limit. They include the backlog, so less than that would save nothing.
func (r memoryLimits) forLag() uint64 {
	if r.container == 0 {
		return 0
	}
	return min(max(r.container/32, 16<<20), 64<<20)
}

// forData returns the part of a container's limit that keys, values and clients may use, or 0
// without a limit. It leaves out the process itself and both queues. That for the disk counts
// twice, because large records fill only half of their buffers. A quarter of the rest covers
// fragmentation, and free memory that has not been released yet.
func (b *memoryBudget) forData() int64 {
	const process = 24 << 20
	queues := b.first
	if queues.container == 0 { // they have their default sizes, which they rarely reach
		queues = b.last
	}
	container := int64(b.last.container)
	rest := container - process - 2*int64(queues.forQueue()) - int64(queues.forLag())
	return max(rest/4*3, container/4)
}

// apply sets the runtime's soft memory limit just below the container's, unless GOMEMLIMIT is set.
func (b *memoryBudget) apply() {
	soft := int64(math.MaxInt64)
	if container := int64(b.last.container); container > 0 {
		const executable = 24 << 20 // the runtime does not count it
		soft = container - max(container/20, min(executable, container/5))
		b.log.Info("container memory limit detected: the node evicts keys or rejects writes before reaching it",
			"limit", container, "for_data", b.forData())
	}
	// A process may pass memory.high, for example with swap, so that is no reason to evict keys.
	if high := b.last.high; high > 0 {
		b.log.Warn("the kernel slows the node down above the cgroup's memory.high: make sure that maxmemory keeps it below",
			"memory_high", high, "advised_maxmemory", advisedMaxMemory(high))
	}
	// Earlier releases did not see this limit, so enforcing it would evict keys that they kept.
	if parent := b.last.parent; parent > 0 {
		b.log.Warn("the kernel may kill the node above the memory limit of a parent cgroup: make sure that maxmemory keeps it below",
			"parent_limit", parent, "advised_maxmemory", advisedMaxMemory(parent))
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(soft)
	}
}

// advisedMaxMemory returns the maxmemory that keeps the process within a limit.
func advisedMaxMemory(limit uint64) int64 {
	within := memoryBudget{last: memoryLimits{container: limit}}
	return within.forData()
}

// readMemoryLimits reads Linux's /proc and /sys. On other systems it returns zeros.
func readMemoryLimits(root fs.FS) memoryLimits {
	var r memoryLimits
	eachLine(root, "proc/meminfo", func(line string) {
		if rest, ok := strings.CutPrefix(line, "MemTotal:"); ok { // Sscanf is too slow for every line
			var kilobytes uint64
			_, _ = fmt.Sscanf(rest, "%d kB", &kilobytes) // on error the size stays unknown
			r.system = kilobytes << 10
		}
	})
	limit, high, parent := uint64(math.MaxUint64), uint64(math.MaxUint64), uint64(math.MaxUint64)
	eachLine(root, "proc/self/cgroup", func(line string) { // number:controllers:path
		parts := strings.SplitN(line, ":", 3)
		switch {
		case len(parts) < 3:
		case parts[1] == "": // cgroup v2, possibly alongside v1
			limit = min(limit, groupLimit(root, "sys/fs/cgroup", parts[2], "memory.max"))
			high = min(high, groupLimit(root, "sys/fs/cgroup", parts[2], "memory.high"))
		case strings.Contains(","+parts[1]+",", ",memory,"):
			limit = min(limit, groupLimit(root, "sys/fs/cgroup/memory", parts[2], "memory.limit_in_bytes"))
			parent = min(parent, hierarchicalLimit(root, "sys/fs/cgroup/memory", parts[2]))
		}
	})
	// Without a limit, v2 has "max" and v1 has a huge number.
	if limit < math.MaxInt64/2 && (r.system == 0 || limit < r.system) {
		r.container = limit
	}
	if high < r.total() {
		r.high = high
	}
	if parent < r.total() {
		r.parent = parent
	}
	return r
}

// hierarchicalLimit returns the limit that cgroup v1 reports for a group and its ancestors. It
// reads only the nearest memory.stat, because the kernel sums that file over all groups below it.
func hierarchicalLimit(root fs.FS, mount, group string) uint64 {
	limit, found := uint64(math.MaxUint64), false
	for group = path.Clean("/" + group); ; group = path.Dir(group) {
		eachLine(root, path.Join(mount, group, "memory.stat"), func(line string) {
			found = true
			if rest, ok := strings.CutPrefix(line, "hierarchical_memory_limit "); ok {
				_, _ = fmt.Sscanf(rest, "%d", &limit) // on error there is no limit
			}
		})
		if found || group == "/" {
			return limit
		}
	}
}

// groupLimit returns the lowest limit of a cgroup and its ancestors. It ignores missing files,
// because inside a container the path may be the host's while the mount is the group itself.
func groupLimit(root fs.FS, mount, group, file string) uint64 {
	least := uint64(math.MaxUint64)
	for group = path.Clean("/" + group); ; group = path.Dir(group) {
		eachLine(root, path.Join(mount, group, file), func(line string) {
			if limit, err := strconv.ParseUint(strings.TrimSpace(line), 10, 64); err == nil {
				least = min(least, limit)
			}
		})
		if group == "/" {
			return least
		}
	}
}

// eachLine calls visit for each line of a file. An unreadable file has no lines.
func eachLine(root fs.FS, name string, visit func(line string)) {
	file, err := root.Open(name)
	if err != nil {
		return
	}
	defer file.Close()
	for lines := bufio.NewScanner(file); lines.Scan(); {
		visit(lines.Text())
	}
}
