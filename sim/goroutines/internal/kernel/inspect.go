//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"golang.org/x/sys/unix"
)

// Inspect returns the state of a host's process between two events. It does not change the run.
func (k *Kernel) Inspect(h *sim.Host) (s stacks.Snapshot) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if !h.Up() {
		return s
	}
	p := k.machine(h).process
	if p.dead {
		return s
	}
	if p.child == nil {
		s = stacks.Parse(p.goroutines.Goroutines(), hooks.EmberIsStandard)
	} else {
		s = stacks.Parse(p.child.link.Goroutines(), hooks.EmberIsStandard)
	}
	s.CanBeWoken = p.NextDeadline() != sim.Never || len(p.signals.handlers) > 0
	for _, f := range p.descriptors.Files {
		if f != nil {
			s.Descriptors = append(s.Descriptors, f.Path())
		} else {
			s.Descriptors = append(s.Descriptors, "a socket or pipe")
		}
	}
	return s
}

// CPUTime returns the real CPU time that this program and its children have used.
func (k *Kernel) CPUTime() (total time.Duration) {
	for _, who := range []int{unix.RUSAGE_SELF, unix.RUSAGE_CHILDREN} {
		var usage unix.Rusage
		mustWork("getrusage", unix.Getrusage(who, &usage))
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	k.mutex.Lock()
	defer k.mutex.Unlock()
	for _, m := range k.machines {
		if c := m.process.child; c != nil && c.id != 0 {
			var used unix.Timespec
			clock := ^int32(c.id)<<3 | 2        // as clock_getcpuclockid computes it
			_ = unix.ClockGettime(clock, &used) // it fails if the child has died
			total += time.Duration(used.Nano())
		}
	}
	return total
}
