//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"golang.org/x/sys/unix"
)

// A Kernel is the operating system of all hosts in one world.
type Kernel struct {
	options Options
	initial []files.InitialFile
	// mutex is held while the kernel runs. Only one goroutine runs at a time anyway, but the race
	// detector does not know that, and condition variables need a lock.
	mutex    sync.Mutex
	machines []*machine
	shared   []*process // all that have run in this address space
	boots    int        // of all hosts
	accesses int        // see Options.Accesses
	pages    files.Pages
	// nextAddress is where the next mapping may go.
	nextAddress uintptr
	network     *sockets.Network
}

// A machine is the state of a host that outlives its process.
type machine struct {
	host    *sim.Host
	files   files.FileSystem
	process *process // the latest, which may be dead
}

// New returns a Kernel without hosts. The program must have been built with the overlay.
func New(options Options) (*Kernel, error) {
	// Let the setup's goroutines block, because the runtime notices simulated code that wakes one,
	// but not a value that waits in a channel's buffer. One yield may return before the others run.
	for range 3 {
		runtime.Gosched()
	}
	initial, err := readTemporaryFiles()
	if err != nil {
		return nil, fmt.Errorf("reading the setup's temporary files: %w", err)
	}
	pages, err := unix.MemfdCreate("pages", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("memfd_create: %w", err)
	}
	return &Kernel{options: options, initial: initial, pages: files.Pages{Descriptor: pages}, network: sockets.NewNetwork()}, nil
}

// Boot starts a program on a host. It is for the Boot method of a sim.Program.
func (k *Kernel) Boot(h *sim.Host, program Program) sim.Process {
	k.options.Event(h.World().Events())
	// A program sets global variables when it starts. Real processes do not share them, so that is
	// no race with other hosts or earlier boots.
	hooks.EmberBarrier()
	defer hooks.EmberBarrier()

	k.mutex.Lock()
	m := k.machine(h)
	if old := m.process; old != nil {
		old.endChild()
		old.memory.free()
	}
	image := files.Image{Files: slices.Concat(k.initial, givenFiles(program.Files)), Generated: m.systemFiles()}
	m.files.Mount(h, image, program.OrderedDirectories)
	k.boots++
	p := newProcess(k, m, program)
	m.process = p
	p.noteLosses()
	k.mutex.Unlock()
	k.releaseOrphanedLocks(p)

	if program.Executable != "" {
		p.bootChild(program)
		return p
	}
	k.shared = append(k.shared, p)
	p.step(func() {
		go func() {
			program.Main()
			hooks.EmberCall("exit", 0)
		}()
	})
	return p
}

// Close ends all children.
func (k *Kernel) Close() {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	for _, m := range k.machines {
		m.process.endChild()
	}
}

// endKilledChildren ends the children of the hosts that are down. The host of running may be
// booting.
func (k *Kernel) endKilledChildren(running *process) {
	for _, m := range k.machines {
		if m.process != running && !m.host.Up() {
			m.process.endChild()
		}
	}
}

func (k *Kernel) machine(h *sim.Host) *machine {
	for _, m := range k.machines {
		if m.host == h {
			return m
		}
	}
	m := &machine{host: h}
	k.machines = append(k.machines, m)
	return m
}

// wakeOthers schedules a step for each process in which another process has woken a goroutine.
func (k *Kernel) wakeOthers() {
	for _, m := range k.machines {
		if p := m.process; m.host.Up() && !p.waking && p.goroutines.Runnable() {
			p.waking = true
			m.host.After(0, 0)
		}
	}
}
