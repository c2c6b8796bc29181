//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"golang.org/x/sys/unix"
)

// clockTick is the unit of times in /proc.
const clockTick = 10 * time.Millisecond

// fixedFiles are the same on all hosts.
var fixedFiles = map[string]string{
	"/etc/group":       "root:x:0:\nnogroup:x:65534:\n",
	"/etc/os-release":  "NAME=Linux\nID=linux\nPRETTY_NAME=\"Simulated Linux\"\n",
	"/etc/passwd":      "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/bin/false\n",
	"/etc/resolv.conf": "nameserver 127.0.0.1\n",

	"/proc/loadavg": "0.00 0.00 0.00 1/1 1\n",
	"/proc/meminfo": fmt.Sprintf("MemTotal: %d kB\nMemFree: %d kB\nMemAvailable: %[2]d kB\nBuffers: 0 kB\nCached: 0 kB\n"+
		"SwapTotal: 0 kB\nSwapFree: 0 kB\n", totalMemory>>10, (totalMemory-residentMemory)>>10),
	"/proc/mounts":  mounts,
	"/proc/version": "Linux version " + release + "\n",

	"/proc/self/cgroup": "0::/\n",
	"/proc/self/io":     "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n",
	"/proc/self/mountinfo": "1 1 0:1 / / rw - ext4 /dev/sda rw\n2 1 0:2 / /proc rw - proc proc rw\n" +
		"3 1 0:3 / /sys/fs/cgroup ro - cgroup2 cgroup2 rw\n",
	"/proc/self/mounts":      mounts,
	"/proc/self/net/netstat": "IpExt: InOctets OutOctets\nIpExt: 0 0\n",
	"/proc/self/statm":       fmt.Sprintf("%d %d 0 0 0 0 0\n", virtualMemory/files.PageSize, residentMemory/files.PageSize),

	"/proc/sys/kernel/osrelease":     release + "\n",
	"/proc/sys/net/core/somaxconn":   "4096\n",
	"/proc/sys/vm/max_map_count":     "65530\n",
	"/proc/sys/vm/overcommit_memory": "1\n",

	"/sys/devices/system/cpu/online":              fmt.Sprintf("0-%d\n", cpus-1),
	"/sys/devices/system/cpu/possible":            fmt.Sprintf("0-%d\n", cpus-1),
	"/sys/fs/cgroup/cgroup.controllers":           "cpu memory\n",
	"/sys/fs/cgroup/cpu.max":                      "max 100000\n",
	"/sys/fs/cgroup/memory.current":               fmt.Sprintln(residentMemory),
	"/sys/fs/cgroup/memory.max":                   "max\n",
	"/sys/kernel/mm/transparent_hugepage/enabled": "always madvise [never]\n",
}

const mounts = "/dev/sda / ext4 rw 0 0\nproc /proc proc rw 0 0\ncgroup2 /sys/fs/cgroup cgroup2 ro 0 0\n"

// generatedFiles depend on the host, the process or the time, but never on the real machine.
var generatedFiles = map[string]func(p *process) string{
	"/etc/hostname":   func(p *process) string { return p.host.Name() + "\n" },
	"/etc/hosts":      (*process).hostsFile,
	"/etc/machine-id": func(p *process) string { return fmt.Sprintf("%032x\n", p.hostIndex()+1) },

	"/proc/cpuinfo": func(*process) string {
		return forEachCPU("processor\t: %d\nmodel name\t: simulated\ncpu MHz\t\t: 3000.000\n\n")
	},
	"/proc/stat": func(p *process) string {
		const idle = " 0 0 0 0 0 0 0 0 0 0\n"
		return fmt.Sprintf("cpu %s%sbtime %d\n", idle, forEachCPU("cpu%d"+idle), (p.Wall()-int64(p.Now()))/1e9)
	},
	"/proc/uptime": func(p *process) string { return fmt.Sprintf("%.2f 0.00\n", p.Now().Seconds()) },

	"/proc/self/cmdline": func(p *process) string {
		return strings.Join(slices.Concat([]string{p.host.Name()}, p.attributes.args), "\x00") + "\x00"
	},
	"/proc/self/comm":   func(p *process) string { return p.command() + "\n" },
	"/proc/self/limits": (*process).limitsFile,
	"/proc/self/stat": func(p *process) string {
		return fmt.Sprintf("%d (%s) R 1 %[1]d %[1]d 0 -1 0 0 0 0 0 0 0 0 0 %[3]d %d 1 0 %d %d %d %d%s\n",
			p.id, p.command(), 20+p.attributes.nice, p.attributes.nice, p.attributes.started/clockTick,
			virtualMemory, residentMemory/files.PageSize, uint64(unix.RLIM_INFINITY), strings.Repeat(" 0", 27))
	},
	"/proc/self/status": func(p *process) string {
		return fmt.Sprintf("Name:\t%s\nState:\tR (running)\nTgid:\t%d\nPid:\t%[2]d\nPPid:\t1\nUid:\t0\t0\t0\t0\nGid:\t0\t0\t0\t0\n"+
			"VmSize:\t%d kB\nVmHWM:\t%d kB\nVmRSS:\t%[4]d kB\nThreads:\t1\n", p.command(), p.id, virtualMemory>>10, residentMemory>>10)
	},

	"/proc/sys/kernel/hostname": func(p *process) string { return p.host.Name() + "\n" },
	"/proc/sys/kernel/random/boot_id": func(p *process) string {
		return fmt.Sprintf("%08x-0000-4000-8000-%012x\n", p.host.PowerLosses(), p.hostIndex())
	},
}

// systemFiles returns the generated files of a host. They describe its latest process.
func (m *machine) systemFiles() (all []files.GeneratedFile) {
	for _, path := range slices.Sorted(maps.Keys(fixedFiles)) {
		all = append(all, files.GeneratedFile{Path: path, Text: func() string { return fixedFiles[path] }})
	}
	for _, path := range slices.Sorted(maps.Keys(generatedFiles)) {
		all = append(all, files.GeneratedFile{Path: path, Text: func() string { return generatedFiles[path](m.process) }})
	}
	return all
}

func (p *process) hostIndex() int { return slices.Index(p.host.World().Hosts(), p.host) }

// command returns the name of the process, which Linux limits to 15 bytes.
func (p *process) command() string { return fmt.Sprintf("%.15s", p.host.Name()) }

func forEachCPU(format string) string {
	var text strings.Builder
	for cpu := range cpus {
		fmt.Fprintf(&text, format, cpu)
	}
	return text.String()
}

func (p *process) hostsFile() string {
	var text strings.Builder
	text.WriteString("127.0.0.1\tlocalhost\n")
	for _, h := range p.host.World().Hosts() {
		fmt.Fprintf(&text, "%s\t%s\n", h.Address(), h.Name())
	}
	return text.String()
}

func (p *process) limitsFile() string {
	const format = "%-25s %-20s %-20s %s\n"
	amount := func(n uint64) string {
		if n == unix.RLIM_INFINITY {
			return "unlimited"
		}
		return strconv.FormatUint(n, 10)
	}
	line := func(resource int, name, unit string) string {
		return fmt.Sprintf(format, name, amount(p.limit(resource).Cur), amount(p.limit(resource).Max), unit)
	}
	return fmt.Sprintf(format, "Limit", "Soft Limit", "Hard Limit", "Units") +
		line(unix.RLIMIT_FSIZE, "Max file size", "bytes") +
		line(unix.RLIMIT_NPROC, "Max processes", "processes") +
		line(unix.RLIMIT_NOFILE, "Max open files", "files") +
		line(unix.RLIMIT_AS, "Max address space", "bytes")
}
