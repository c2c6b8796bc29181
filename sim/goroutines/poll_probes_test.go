//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// settle lets packets on the loopback interface arrive.
func settle() { time.Sleep(30 * time.Millisecond) }

func rawPipe(flags int) (reader, writer int) {
	var fds [2]int
	check(unix.Pipe2(fds[:], flags))
	return fds[0], fds[1]
}

// watching returns a new epoll instance that watches a descriptor.
func watching(fd int, events uint32) int {
	instance := must(unix.EpollCreate1(0))
	check(unix.EpollCtl(instance, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: events, Fd: 7}))
	return instance
}

// readyEvents returns the events that an epoll instance has now, with their data.
func readyEvents(instance int) (text string) {
	events := make([]unix.EpollEvent, 4)
	for _, e := range events[:must(uninterrupted(func() (int, error) { return unix.EpollWait(instance, events, 0) }))] {
		text += fmt.Sprintf("%d:%#x", e.Fd, e.Events)
	}
	return "[" + text + "]"
}

// uninterrupted repeats a call that one of the runtime's signals has interrupted.
func uninterrupted(call func() (int, error)) (int, error) {
	for {
		if n, err := call(); err != unix.EINTR {
			return n, err
		}
	}
}

// polled returns the events that a descriptor has now.
func polled(fd int) string {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN | unix.POLLOUT | unix.POLLRDHUP}}
	must(uninterrupted(func() (int, error) { return unix.Poll(fds, 0) }))
	return fmt.Sprintf("%#x", fds[0].Revents)
}

func addTo(eventfd int, n uint64) error {
	return errorOf(unix.Write(eventfd, binary.NativeEndian.AppendUint64(nil, n)))
}

func init() {
	addProbes(map[string]probe{
		"epoll-level-edge-and-one-shot": {run: func() string {
			r, w := rawPipe(0)
			level, edge := watching(r, unix.EPOLLIN), watching(r, unix.EPOLLIN|unix.EPOLLET)
			single := watching(r, unix.EPOLLIN|unix.EPOLLONESHOT)
			all := func() string { return readyEvents(level) + readyEvents(edge) + readyEvents(single) }
			seen := []any{all(), errorOf(unix.Write(w, []byte("a"))), all(), all(), errorOf(unix.Write(w, []byte("b"))), all()}
			check(unix.EpollCtl(single, unix.EPOLL_CTL_MOD, r, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: 8}))
			return say(append(seen, all(), errorOf(unix.Read(r, make([]byte, 2))), all(), unix.Close(w), all(), unix.Close(r), all())...)
		}},
		"epoll-errors": {run: func() string {
			r, w := rawPipe(0)
			inner := watching(r, unix.EPOLLIN)
			outer := watching(inner, unix.EPOLLIN)
			add := func(instance, fd int) error {
				return unix.EpollCtl(instance, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{})
			}
			file := must(unix.Open("f", unix.O_CREAT|unix.O_RDWR, 0o644))
			return say(add(inner, r), add(inner, inner), add(inner, outer), add(inner, file), add(r, w), add(inner, -1),
				unix.EpollCtl(inner, unix.EPOLL_CTL_DEL, w, nil), unix.Listen(r, 1), unix.Listen(file, 1))
		}},
		"epoll-is-polled": {run: func() string {
			counter := must(unix.Eventfd(0, 0))
			inner := watching(counter, unix.EPOLLIN|unix.EPOLLET)
			outer := watching(inner, unix.EPOLLIN)
			return say(polled(inner), addTo(counter, 1), polled(inner), readyEvents(outer), readyEvents(inner), readyEvents(outer))
		}},
		"epoll-in-the-runtime's-poller": {run: func() string {
			counter := must(unix.Eventfd(0, 0))
			instance := watching(counter, unix.EPOLLIN)
			check(unix.SetNonblock(instance, true))
			file := os.NewFile(uintptr(instance), "epoll")
			time.AfterFunc(10*time.Millisecond, func() { check(addTo(counter, 1)) })
			return say(must(file.SyscallConn()).Read(func(uintptr) bool { return readyEvents(instance) != "[]" }))
		}},
		"epoll-and-poll-wait": {run: func() string {
			counter := must(unix.Eventfd(0, 0))
			instance, start := watching(counter, unix.EPOLLIN), time.Now()
			wait := func(timeout int) int {
				return must(uninterrupted(func() (int, error) { return unix.EpollWait(instance, make([]unix.EpollEvent, 1), timeout) }))
			}
			none, waited := wait(5), time.Since(start) >= 5*time.Millisecond
			time.AfterFunc(10*time.Millisecond, func() { check(addTo(counter, 1)) })
			fds := []unix.PollFd{{Fd: -1}, {Fd: int32(counter), Events: unix.POLLIN}}
			return say(none, waited, must(uninterrupted(func() (int, error) { return unix.Poll(fds, -1) })), wait(-1))
		}},
		"busy-polling-ends": {run: func() string {
			instance := must(unix.EpollCreate1(0))
			done := make(chan bool, 1)
			time.AfterFunc(20*time.Millisecond, func() { done <- true })
			for len(done) == 0 {
				readyEvents(instance)
			}
			return say(<-done)
		}},
		"eventfd": {run: func() string {
			counter, semaphore := must(unix.Eventfd(2, unix.EFD_NONBLOCK)), must(unix.Eventfd(2, unix.EFD_SEMAPHORE))
			take := func(fd int) string {
				value := make([]byte, 8)
				return say(errorOf(unix.Read(fd, value)), binary.NativeEndian.Uint64(value))
			}
			return say(addTo(counter, 3), take(counter), take(counter), take(semaphore), polled(counter), addTo(counter, 1<<64-2),
				polled(counter), addTo(counter, 1), addTo(counter, 1<<64-1), errorOf(unix.Read(counter, make([]byte, 4))))
		}},
		"pipe-capacity": {run: func() string {
			r, w := rawPipe(unix.O_NONBLOCK)
			write := func(size int) string { return say(unix.Write(w, make([]byte, size))) }
			return say(write(100_000), polled(w), write(1), say(unix.Read(r, make([]byte, 4096))), polled(w), write(4000), write(4000),
				say(unix.IoctlGetInt(r, unix.SIOCINQ)), say(unix.FcntlInt(uintptr(w), unix.F_SETPIPE_SZ, 100_000)), write(1))
		}},
		"pipe-directions": {run: func() string {
			r, w := rawPipe(0)
			var stat unix.Stat_t
			check(unix.Fstat(r, &stat))
			return say(errorOf(unix.Write(r, []byte("x"))), errorOf(unix.Read(w, make([]byte, 1))), stat.Mode&unix.S_IFMT == unix.S_IFIFO,
				must(unix.FcntlInt(uintptr(w), unix.F_GETFL, 0))&unix.O_ACCMODE, polled(r), polled(w), unix.Close(r), polled(w))
		}},
		"pipe-blocking-write-is-whole": {run: func() string {
			r, w := rawPipe(0)
			go io.Copy(io.Discard, os.NewFile(uintptr(r), "pipe"))
			return say(os.NewFile(uintptr(w), "pipe").Write(make([]byte, 300_000)))
		}},
		"pipe-signal": {run: func() string {
			signals := make(chan os.Signal, 1)
			signal.Notify(signals, syscall.SIGPIPE)
			r, w := rawPipe(0)
			return say(unix.Close(r), errorOf(unix.Write(w, []byte("x"))), <-signals)
		}},
	})
}
