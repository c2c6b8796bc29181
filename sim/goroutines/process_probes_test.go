//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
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
		"signal-to-self": {run: func() string {
			ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGUSR1)
			defer stop()
			err := must(os.FindProcess(os.Getpid())).Signal(syscall.SIGUSR1)
			<-ctx.Done()
			return say(err)
		}},
	})
}
