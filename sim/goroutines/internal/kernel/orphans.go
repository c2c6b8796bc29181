//go:build linux && (amd64 || arm64)

package kernel

import (
	"sync"
	"unsafe"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// releaseOrphanedLocks unlocks what the dead processes in the kernel's address space hold. A real
// process takes its locks with it, but here a global one would stay locked for all later boots. The
// kernel must not be locked. The host of running may be booting.
func (k *Kernel) releaseOrphanedLocks(running *process) {
	for _, p := range k.shared {
		isDead := p.machine.process != p || !p.host.Up()
		// A goroutine that has died waiting for a lock must take it when its turn comes, or the
		// other waiters would never be woken.
		if p != running && isDead && (!p.abandoned || p.goroutines.Runnable()) {
			p.releaseLocks()
		}
	}
}

func (p *process) releaseLocks() {
	p.kernel.mutex.Lock()
	p.dead, p.abandoned = true, true
	p.kernel.mutex.Unlock()
	p.goroutines.Abandon()
	hooks.EmberCatchUp()
	p.goroutines.Order()
	// The clock stays before all timers.
	run := func(prepare func()) { p.goroutines.Step(1, 1, 0, emberabi.Chances{}, prepare) }
	run(func() {})
	for lock, kind := p.goroutines.TakeLock(); lock != nil; lock, kind = p.goroutines.TakeLock() {
		hooks.EmberCatchUp() // the process's goroutines have run again
		run(func() { unlock(lock, kind) })
	}
}

func unlock(lock unsafe.Pointer, kind int) {
	switch kind {
	case emberabi.Reader:
		(*sync.RWMutex)(lock).RUnlock()
	case emberabi.Writer:
		(*sync.RWMutex)(lock).Unlock()
	default:
		mutex := (*sync.Mutex)(lock)
		releaseUnseen(lock, func() {
			mutex.TryLock() // the program may have overwritten it with a new one
			mutex.Unlock()
		})
	}
}
