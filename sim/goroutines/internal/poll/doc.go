// Package poll lets the goroutines of a simulated process wait for descriptors. It has poll, epoll
// and eventfd, and the [Poller] that stands in for the one in Go's runtime.
//
// Whatever can be waited for has a [Source]. Its owner says which events it has now, and calls
// [Source.Notify] when one may have begun. The package knows nothing else about sockets or files.
//
// Each process has a [Waiter]. A call that blocks waits on a [Condition] of its process. All
// functions need the kernel's lock.
package poll
