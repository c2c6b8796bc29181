package apart

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// The goroutines share nothing but the simulator's own lists and buffers, which each of them makes grow.
func TestNothingIsShared(t *testing.T) {
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			own := new(sync.Mutex)
			own.Lock()
			time.Sleep(time.Duration(i) * time.Second)
			own.Unlock()
			runtime.SetFinalizer(own, func(*sync.Mutex) {})
			fmt.Printf("%p %s\n", own, strings.Repeat("x", 100*i))
		})
	}
	all.Wait()
}
