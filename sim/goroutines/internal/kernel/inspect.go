//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"golang.org/x/sys/unix"
)

// Inspect returns the state of a host's process between two events. It does not change the run.
func (k *Kernel) Inspect(h *sim.Host) stacks.Snapshot { return k.inspect(h, false) }

// FindLeaks is Inspect with a garbage collection, after which the snapshot knows the stuck
// goroutines.
func (k *Kernel) FindLeaks(h *sim.Host) stacks.Snapshot { return k.inspect(h, true) }

func (k *Kernel) inspect(h *sim.Host, findsLeaks bool) (s stacks.Snapshot) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if !h.Up() {
		return s
	}
	p := k.machine(h).process
	if p.dead || p.start != nil {
		return s
	}
	if p.child == nil {
		s = stacks.Parse(p.goroutines.Goroutines(findsLeaks))
	} else {
		s = stacks.Parse(p.child.link.Goroutines(findsLeaks))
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

// Finalize collects the garbage of a host's process between two events. It reports whether that has
// made finalizers due, which then run in the next event.
func (k *Kernel) Finalize(h *sim.Host) (due bool) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	switch p := k.machine(h).process; {
	case !h.Up() || p.dead || p.start != nil:
	case p.child == nil:
		due = p.goroutines.Finalize()
	default:
		due = p.child.link.Finalize()
		p.child.finalizing = due
	}
	k.wakeOthers()
	return due
}

// LastCall returns the time at which the process of a host that is up has last made a system call.
func (k *Kernel) LastCall(h *sim.Host) time.Duration {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.machine(h).process.lastCall
}

// Unreached returns the names and addresses that programs have tried, and that no host has had.
func (k *Kernel) Unreached() []string { return k.network.Unreached() }

// Sends returns how often the processes of a host have tried to send data. Only a function that
// [Enter] calls may use it, because it takes no lock.
func (k *Kernel) Sends(h *sim.Host) uint64 { return k.network.Traffic(h).Sends }

// Traffic returns what the processes of a host have done on the network.
func (k *Kernel) Traffic(h *sim.Host) sockets.Traffic {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return *k.network.Traffic(h)
}

// CPUTime returns the real CPU time that this program and the kernel's children have used.
func (k *Kernel) CPUTime() time.Duration {
	var usage unix.Rusage
	mustWork("getrusage", unix.Getrusage(unix.RUSAGE_SELF, &usage))
	return usedTime(&usage) + k.ChildrenCPUTime()
}

func usedTime(usage *unix.Rusage) time.Duration {
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// ChildrenCPUTime returns the real CPU time that the kernel's children have used.
func (k *Kernel) ChildrenCPUTime() time.Duration {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	total := k.endedCPU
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
