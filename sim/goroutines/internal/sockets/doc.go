// Package sockets has the sockets of the simulated kernel: TCP and UDP over the simulated network,
// Unix sockets, and as much of netlink as lists the interfaces. Pipes, eventfds and epoll instances
// are a [Socket] too, because they answer the same calls.
//
// Each process has a [Stack], which answers its system calls and handles the events of its host.
// The stacks of a world share a [Network] for what packets cannot carry, such as the window of a
// connection.
//
//	system call ──► Stack.Call ──► sim.Host ──► simulated network
//	                    ▲                              │
//	  poll.Source ◄── Socket ◄── Stack.Handle ◄── sim.Event
//
// A stack needs only a [Process], its [Descriptors] and its [Files] from the kernel. A call on a
// nonblocking socket never waits, so a test can drive a stack as a step function.
//
// Nothing here is safe for concurrent use: the kernel's lock covers it.
package sockets
