package disk

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// Only a power loss shows what a sync has done. But Linux refuses to sync /dev/null, so an error
// shows that the call has reached the kernel, and that its result reaches the caller.
func TestSyncsReachTheKernel(t *testing.T) {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	for name, err := range map[string]error{
		"a file":          (&file{handle: null}).Sync(),
		"the directory":   (&Directory{handle: null}).Sync(),
		"a new directory": syncDirectory(os.DevNull),
	} {
		if !errors.Is(err, syscall.EINVAL) {
			t.Errorf("the sync of %s returned %v, want EINVAL", name, err)
		}
	}
}
