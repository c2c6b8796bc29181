//go:build linux && (amd64 || arm64)

package overlay

import (
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestOnlyTheFirstBuildRunsAlone(t *testing.T) {
	stamp, library := filepath.Join(t.TempDir(), "stamp"), filepath.Join(t.TempDir(), "library")
	compiled := func() (string, error) { return library, os.WriteFile(library, nil, 0o600) }
	for _, cache := range []string{"new", "cleaned"} {
		var begun, notes atomic.Int32
		var builds, later sync.WaitGroup
		later.Add(2)
		build := func() error {
			if begun.Add(1) > 1 {
				later.Done()
				later.Wait() // for ever, if these two take turns
			} else if time.Sleep(100 * time.Millisecond); begun.Load() > 1 {
				t.Errorf("in a %s cache, another build has begun beside the first", cache)
			}
			return nil
		}
		for range 3 {
			builds.Go(func() {
				if err := firstAlone(stamp+".lock", stamp, func(string) { notes.Add(1) }, compiled, build); err != nil {
					t.Error(err)
				}
			})
		}
		builds.Wait()
		if notes.Load() == 0 {
			t.Errorf("in a %s cache, no build has said that it waits", cache)
		}
		if err := os.Remove(library); err != nil {
			t.Fatal(err)
		}
	}
}

func TestBuildNeedsNoLock(t *testing.T) {
	stamp := filepath.Join(t.TempDir(), "missing", "stamp") // root could write to a read-only directory
	built := false
	err := firstAlone(stamp+".lock", stamp, nil, nil, func() error {
		built = true
		return nil
	})
	if err != nil || !built {
		t.Errorf("the build has run: %t; the error is %v", built, err)
	}
}
