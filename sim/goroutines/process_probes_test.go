//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

func init() {
	addProbes(map[string]probe{
		"mutex-held-over-sleep": {run: func() string {
			var mu sync.Mutex
			start := time.Now()
			mu.Lock()
			time.AfterFunc(time.Millisecond, mu.Unlock)
			mu.Lock()
			defer mu.Unlock()
			return say(time.Since(start) >= time.Millisecond)
		}},
		"clock-around-a-large-write": {run: func() string {
			before := time.Now()
			check(os.WriteFile("f", make([]byte, 1<<20), 0o600))
			return say(time.Now().UnixNano() > before.UnixNano(), time.Since(before) > 0)
		}},
		"clock-after-a-deadline": {shared: "false", run: func() string {
			deadline := time.Now().Add(time.Millisecond)
			time.Sleep(time.Until(deadline))
			return say(time.Now().After(deadline))
		}},
		"number-of-goroutines": {run: func() string {
			before := runtime.NumGoroutine()
			go time.Sleep(time.Second)
			return say(runtime.NumGoroutine() - before)
		}},
		"ignored-signal": {run: func() string {
			before := signal.Ignored(syscall.SIGTERM)
			signal.Ignore(syscall.SIGTERM)
			return say(before, signal.Ignored(syscall.SIGTERM), syscall.Kill(os.Getpid(), syscall.SIGTERM))
		}},
		"signal-ignored-with-sigaction": {run: func() string {
			action := [4]uintptr{1} // SIG_IGN
			_, _, errno := syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGTERM),
				uintptr(unsafe.Pointer(&action)), 0, 8, 0, 0)
			return say(int(errno), syscall.Kill(os.Getpid(), syscall.SIGTERM))
		}},
		"signal-to-self": {run: func() string {
			ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGUSR1)
			defer stop()
			err := must(os.FindProcess(os.Getpid())).Signal(syscall.SIGUSR1)
			<-ctx.Done()
			return say(err)
		}},
	})
}
