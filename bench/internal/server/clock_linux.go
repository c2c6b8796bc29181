package server

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Clock returns the CPU time of the server's threads. It is exact while none of them runs, and
// otherwise lags by up to a tick of the scheduler.
func (s *Server) Clock() (time.Duration, error) {
	const schedulerClock = 2 // see clock_getcpuclockid(3)
	var now unix.Timespec
	err := unix.ClockGettime(int32(^s.process.id<<3|schedulerClock), &now)
	return time.Duration(now.Nano()), err
}

// IdleClock waits until no thread of the server can run, and returns Clock.
func (s *Server) IdleClock(ctx context.Context) (time.Duration, error) {
	for {
		before, err := s.Clock()
		if err != nil {
			return 0, err
		}
		runnable := s.process.runnable()
		if after, err := s.Clock(); err != nil || after == before && !runnable {
			return after, err
		}
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(200 * time.Microsecond):
		}
	}
}

// runnable reports whether a thread is running or waits for a processor. It ignores errors, which
// mean that a thread has ended.
func (p process) runnable() bool {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.id))
	for _, thread := range threads {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/stat", p.id, thread.Name()))
		if _, fields, _ := strings.CutLast(string(stat), ") "); strings.HasPrefix(fields, "R") {
			return true
		}
	}
	return false
}

// alarm sleeps for short times. Go's timers round them up to a millisecond.
type alarm struct {
	descriptor int
	file       *os.File
}

func newAlarm() (alarm, error) {
	descriptor, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	return alarm{descriptor, os.NewFile(uintptr(descriptor), "timer")}, err
}

func (a alarm) sleep(d time.Duration) error {
	if d <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(a.descriptor, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil); err != nil {
		return err
	}
	var expirations [8]byte
	_, err := a.file.Read(expirations[:])
	return err
}

func (a alarm) close() { _ = a.file.Close() } // it holds no data
