package poll

import (
	"internal/emberabi"
	"runtime"
)

// The poll context of a simulated descriptor is odd. A real one is an aligned pointer.
func emberIsReal(ctx uintptr) bool { return ctx&1 == 0 }

func emberPoll(request, ctx uintptr, mode int, timeout int64) int {
	if !runtime.EmberSimulated() {
		return pollErrClosing
	}
	result, errno := runtime.EmberSyscall(request, ctx>>1, uintptr(mode), uintptr(timeout), 0, 0, 0)
	if errno != 0 {
		return pollErrClosing
	}
	return int(result)
}

func emberPollOpen(fd uintptr) (uintptr, int) {
	if !runtime.EmberSimulated() {
		return runtime_pollOpen(fd)
	}
	_, errno := runtime.EmberSyscall(emberabi.PollOpen, fd, 0, 0, 0, 0, 0)
	return fd<<1 | 1, int(errno)
}

func emberPollClose(ctx uintptr) {
	if emberIsReal(ctx) {
		runtime_pollClose(ctx)
	}
}

func emberPollUnblock(ctx uintptr) {
	if emberIsReal(ctx) {
		runtime_pollUnblock(ctx)
		return
	}
	emberPoll(emberabi.PollUnblock, ctx, 0, 0)
}

func emberPollReset(ctx uintptr, mode int) int {
	if emberIsReal(ctx) {
		return runtime_pollReset(ctx, mode)
	}
	return emberPoll(emberabi.PollReset, ctx, mode, 0)
}

func emberPollWait(ctx uintptr, mode int) int {
	if emberIsReal(ctx) {
		return runtime_pollWait(ctx, mode)
	}
	return emberPoll(emberabi.PollWait, ctx, mode, 0)
}

func emberPollSetDeadline(ctx uintptr, timeout int64, mode int) {
	if emberIsReal(ctx) {
		runtime_pollSetDeadline(ctx, timeout, mode)
		return
	}
	emberPoll(emberabi.PollSetDeadline, ctx, mode, timeout)
}
