//go:build linux && (amd64 || arm64) && race

package kernel

import (
	"runtime"
	"unsafe"
)

// releaseUnseen runs release, and tells the race detector only that the mutex has been released. The
// mutex may be the one inside an RWMutex, any change of which the detector takes for a race.
func releaseUnseen(mutex unsafe.Pointer, release func()) {
	runtime.RaceReleaseMerge(mutex)
	runtime.RaceDisable()
	defer runtime.RaceEnable()
	release()
}
