package daemon

import (
	"bufio"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
)

// memoryRoom is how much memory there is for the process, in bytes.
type memoryRoom struct {
	// system is what the machine has, 0 if that is not known.
	system uint64
	// container is what the process's control group may use, as a container or a service manager has set it, 0 if there is no limit.
	container uint64
}

// findMemoryRoom asks the operating system.
func findMemoryRoom() memoryRoom { return readMemoryRoom(os.DirFS("/")) }

// total is what the process can have at most, 0 if that is not known.
func (r memoryRoom) total() uint64 {
	if r.container > 0 {
		return r.container
	}
	return r.system
}

// forData is how much of a container's limit is for keys, values and clients, 0 without a limit. What remains is for the process itself,
// for room between the keys, and for memory that is free and not given back yet.
func (r memoryRoom) forData() int64 {
	const process = 24 << 20
	if r.container <= 2*process {
		return int64(r.container / 4)
	}
	return int64((r.container - process) / 4 * 3)
}

// keepTo has Go's runtime free and give back memory early enough for the process to stay within a container's limit, unless the
// environment says what it should keep to.
func (r memoryRoom) keepTo(log *slog.Logger) {
	if r.container == 0 {
		return
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(r.container / 100 * 95))
	}
	log.Info("the memory of this container is limited: keys are evicted, or writes refused, before it is used up",
		"limit", r.container, "for_data", r.forData())
}

// readMemoryRoom reads what Linux tells in files. Elsewhere there are none, and nothing is known.
func readMemoryRoom(root fs.FS) memoryRoom {
	var r memoryRoom
	eachLine(root, "proc/meminfo", func(line string) {
		var kilobytes uint64
		if n, _ := fmt.Sscanf(line, "MemTotal: %d kB", &kilobytes); n == 1 {
			r.system = kilobytes << 10
		}
	})
	limit := uint64(math.MaxUint64)
	eachLine(root, "proc/self/cgroup", func(line string) { // number:controllers:path
		parts := strings.SplitN(line, ":", 3)
		switch {
		case len(parts) < 3:
		case parts[1] == "": // version 2, also beside version 1
			limit = min(limit, groupLimit(root, "sys/fs/cgroup", parts[2], "memory.max"))
		case strings.Contains(","+parts[1]+",", ",memory,"):
			limit = min(limit, groupLimit(root, "sys/fs/cgroup/memory", parts[2], "memory.limit_in_bytes"))
		}
	})
	// No limit is a word in version 2, and a number that no machine reaches in version 1.
	if limit < math.MaxInt64/2 && (r.system == 0 || limit < r.system) {
		r.container = limit
	}
	return r
}

// groupLimit returns the least limit of a control group and those around it. Within a container the path may be the one outside, and
// what is mounted is the group itself: what is not there does not limit.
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

// eachLine calls take with the lines of a file, none if it cannot be read.
func eachLine(root fs.FS, name string, take func(line string)) {
	file, err := root.Open(name)
	if err != nil {
		return
	}
	defer file.Close()
	for lines := bufio.NewScanner(file); lines.Scan(); {
		take(lines.Text())
	}
}
