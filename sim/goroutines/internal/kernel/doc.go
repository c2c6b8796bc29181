// Package kernel runs ordinary Go as a sim.Process, if that was built with package overlay. It
// is a small Linux: it answers the system calls of simulated goroutines with the
// network, disk and clocks of their sim.Host.
//
//	world ──Handle──► process.step ──► goroutines, one at a time ──► system call
//	                       ▲                                            │
//	                       └─ all are blocked         sim.Host ◄── sockets, files
//
// This package has the processes, their descriptors, signals and mappings, and the dispatch of
// system calls. The rest is in packages that do not import it:
//
//	caller   a call's arguments and memory, and the protocol with a child
//	files    the file system, and what a power loss keeps of it
//	poll     waiting for descriptors
//	sockets  TCP, UDP, Unix sockets and pipes
//	stacks   the text about goroutines in a report
//
// The kernel runs on the goroutine that called it, while the world's goroutine waits for the step
// to end. Virtual time stands still during a step.
//
// A program either shares the kernel's address space, or runs in a child, a real process of its
// own. A child schedules its goroutines in the same way, and sends its system calls to the kernel.
// Only the first kind needs the overlay in the kernel's own program. See shared.go and child.go.
//
// A process that is killed runs no more of its program, and so no deferred call. The kernel kills
// its child, or else releases its locks. Its goroutines in the kernel's address space are not
// freed, because the program ends with the run.
//
// # Refused calls
//
// Besides the calls for files and the network, a program can use those for clocks, sleeping, random
// numbers, resource limits, its own IDs and signals to itself. Some optional calls, such as
// sendfile, splice and those for extended attributes, fail as they can on Linux, so that their
// callers fall back. Any other call fails the run as unsupported:
//
//   - inotify, fanotify: turn off the watching of files, or poll them.
//   - fork, exec, wait: run the other program as a host of its own.
//   - io_uring, io_submit: select the library's engine that uses read and write.
//   - timerfd, setitimer, futex, rt_sigaction, signalfd: use the packages time, sync and os/signal.
//   - System V IPC, message queues, memfd_create: map a file or anonymous memory.
//   - Named pipes, device nodes: use os.Pipe or a Unix socket.
//   - setuid, capabilities, chroot, namespaces, seccomp, Landlock: turn off the option that drops
//     privileges. Simulated code reaches no real file anyway.
//   - CPU profiles and execution traces: turn them off. If the test tolerates "profiling", starting
//     one returns an error.
//   - Setting the clock: use the clock faults of Test.Faults.
//   - MAP_FIXED outside an earlier mapping: reserve the range first.
//   - RENAME_EXCHANGE, MREMAP_FIXED, dup2 to a number that the kernel did not choose: avoid the
//     flag or the number.
//
// The kernel of a paused host still answers keep-alive probes. TestSameAsLinux runs small programs
// on the real kernel and in the simulator, and compares their results.
package kernel
