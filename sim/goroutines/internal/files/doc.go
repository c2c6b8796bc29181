// Package files is the file system of the simulated kernel. It answers the system calls on paths
// and open files, and decides which changes of names survive a power loss. The host's simulated
// disk decides that for the content of files.
//
// A [FileSystem] lasts as long as its host. At each boot the kernel mounts it, which applies what
// has happened since the last one, and attaches the new process. That gives a [View], which has the
// working directory and answers the calls. The package needs only a [Process] and its
// [Descriptors] from the kernel, so a test can drive it as a step function.
//
// # What a power loss keeps
//
// A creation, rename or removal is durable once one of its directories was synced. A power loss
// keeps any subset of the others, except that it keeps a change of a name only with the earlier
// changes of that name. Under ordered directories it keeps a prefix, and every sync covers all
// changes. A file's content is durable once the file was synced. See journal.go.
//
// # Limits
//
// A process can have up to 16,384 descriptors. Files are sparse, so a hole costs no memory. A sync
// takes about 2 ms, and longer in some seeds.
//
// # Mappings
//
// mmap, munmap, mremap, mprotect and MADV_DONTNEED work on files and on anonymous memory, also for
// a part of a mapping. Addresses are the same in each run of a seed.
//
// What a program writes into a mapped file survives a kill. A power loss keeps or loses each page
// that was not synced, and can garble the bytes that changed. msync makes only its own range of the
// mapping durable.
//
// A file that has been mapped has a [Cache] in real memory. The kernel makes the real mappings of
// it, and the cache finds their stores and writes them to the disk. See cache.go.
//
// # System files
//
// These are generated. Other paths below their directories do not exist.
//
//	/dev        null, zero, random, urandom, stdin, stdout, stderr
//	/etc        passwd, group, hosts, hostname, machine-id, os-release, resolv.conf
//	/proc       cpuinfo, loadavg, meminfo, mounts, stat, uptime, version
//	/proc/self  cgroup, cmdline, comm, exe, fd, io, limits, mountinfo, mounts, net/netstat, stat,
//	            statm, status
//	/proc/sys   kernel/hostname, kernel/osrelease, kernel/random/boot_id, net/core/somaxconn,
//	            vm/max_map_count, vm/overcommit_memory
//	/sys        the online CPUs, a cgroup v2 without limits, transparent huge pages set to never
//
// # Minor differences from Linux
//
// docs/simulator/simulated-linux.md has those that can hide a bug.
//
//   - A page beyond the end of a file raises SIGSEGV, not SIGBUS. Go treats both as a fault.
//   - A mapping always moves when mremap makes it larger, so that call needs MREMAP_MAYMOVE.
//   - fallocate reserves no space, and mincore reports each page as resident.
//   - A directory lists its names in reverse order, without . and .., and has one link.
//   - A file's three times are equal.
//   - The path that os.Executable returns names no file.
//   - dup2 onto a standard stream succeeds, but the output still goes to the trace, which notes
//     that.
//   - A bad address in a system call ends the run instead of returning EFAULT.
//   - Editing /etc/hosts or /etc/resolv.conf does not change how names resolve.
//   - Syncing a large mapping is slower if the real machine swaps or runs a Linux before 6.7.
//
// Nothing here is safe for concurrent use: the kernel's lock covers it.
package files
