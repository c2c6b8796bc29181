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
package kernel
