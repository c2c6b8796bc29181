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
// # Socket options
//
// TCP has SO_REUSEADDR, SO_REUSEPORT, SO_SNDBUF, SO_RCVBUF, SO_RCVTIMEO, SO_SNDTIMEO, a linger of
// 0, TCP_SYNCNT, TCP_USER_TIMEOUT and the options of keep-alive. UDP has broadcast, IPv4 multicast
// and UDP_SEGMENT, and returns EMSGSIZE for more than 1,472 bytes where fragments are forbidden.
// Unix sockets have SO_PEERCRED, and pipes F_SETPIPE_SZ.
//
// # Refusals
//
// These fail the run, unless the test tolerates the name before the colon:
//
//   - socket type: raw, ICMP, packet, SCTP and other sockets, and netlink other than NETLINK_ROUTE
//   - listen backlog: more unaccepted connections than listen allows. If tolerated, they are
//     queued.
//   - select: select with descriptors, whose numbers do not fit in its sets
//   - SCM_RIGHTS, control message: passing descriptors, and control messages other than packet
//     information, traffic class, TTL, timestamps and original destination
//   - MSG_OOB, MSG_MORE, packet pipe: urgent data, corked UDP, and pipes with O_DIRECT
//   - the name of the option: SO_ATTACH_FILTER and other BPF programs, SO_PASSCRED, SO_PEEK_OFF,
//     SO_TIMESTAMPING, SO_ZEROCOPY, TCP_REPAIR, TCP_ULP, UDP_CORK, IP_TRANSPARENT, filters on
//     multicast sources, and SO_RCVLOWAT above 1
//
// # Minor differences from Linux
//
// docs/simulator/simulated-linux.md has those that can hide a bug.
//
//   - A positive linger does not block close, TCP_INFO has only the state, and MSG_ERRQUEUE is
//     always empty.
//   - A listener can accept a connection whose dialer has not seen the answer yet.
//   - A paused host accepts connections at a port that it has closed, and closes them when it
//     resumes. If it is killed instead, what arrived during the pause does not count as unread.
//   - A writer blocks at 1 MiB of unread data, or at the sum of the two buffers if the program sets
//     them. Reading frees that space at once, even across a partition.
//   - Keep-alive probes take no time, and fail on a clogged link.
//   - Between hosts, a datagram loses its traffic class and arrives with a TTL of 64. Step
//     functions receive no broadcast or multicast.
//   - A poll with a timeout of 0 that finds nothing waits briefly, so that virtual time passes in a
//     busy loop. recvmmsg ignores its timeout.
//   - MPTCP and MSG_FASTOPEN return the errors of a system on which they are turned off.
//
// Nothing here is safe for concurrent use: the kernel's lock covers it.
package sockets
