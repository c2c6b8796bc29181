//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"os"
	"testing"
	"time"
	"unsafe"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"golang.org/x/sys/unix"
)

// Each boot stores into pages all over a large file, and syncs after each. If a sync compared the
// whole file, the run would never end. A store outside the range of msync may be lost.
func TestSyncedStoresSurvive(t *testing.T) {
	const size, pages, stride = 2 << 30, 50, 32 << 20
	var synced [pages]byte
	var unsynced byte
	program := func() {
		f := must(os.OpenFile("/f", os.O_CREATE|os.O_RDWR, 0o600))
		check(f.Truncate(size))
		unix.Sync()
		m := mapShared(int(f.Fd()), size)
		for i, least := range synced {
			if m[i*stride] < least {
				t.Errorf("page %d holds %d, but %d was synced", i, m[i*stride], least)
			}
		}
		if unsynced > 0 {
			goroutines.Mark(map[bool]string{true: "kept", false: "lost"}[m[size-1] == unsynced])
		}
		unsynced++
		m[size-1] = unsynced
		for range 2 {
			for i := range synced {
				m[i*stride] = synced[i] + 1
				check(unix.Msync(m[:size-realPage], unix.MS_SYNC))
				synced[i]++
			}
		}
	}
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(program), Faults: often(sim.FaultCrash, 0), Duration: 10 * time.Second, Options: seeds(t, 3, "kept", "lost"),
	})
}

// The address is written to the disk, so the two runs of the seed would differ if it did.
func TestAddressesOfMappingsRepeat(t *testing.T) {
	once(t, func() {
		address := uintptr(unsafe.Pointer(&mapAnonymous(1)[0]))
		check(os.WriteFile("/f", []byte(say(address)), 0o600))
	})
}
