//go:build linux && (amd64 || arm64)

package goroutines

import (
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestOnlyTheFirstBuildRunsAlone(t *testing.T) {
	stamp := filepath.Join(t.TempDir(), "stamp")
	var begun atomic.Int32
	var builds, later sync.WaitGroup
	later.Add(2)
	build := func() error {
		if begun.Add(1) > 1 {
			later.Done()
			later.Wait() // for ever, if these two take turns
		} else if time.Sleep(100 * time.Millisecond); begun.Load() > 1 {
			t.Error("another build has begun beside the first")
		}
		return nil
	}
	for range 3 {
		builds.Go(func() {
			if err := firstAlone(stamp, build); err != nil {
				t.Error(err)
			}
		})
	}
	builds.Wait()
}
