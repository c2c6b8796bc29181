//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"golang.org/x/sys/unix"
)

// A Kernel is the operating system of all hosts in one world.
type Kernel struct {
	options Options
	initial []files.InitialFile
	// nulls are the descriptors of /dev/null that the test's setup has opened, as the Antithesis SDK
	// does. Every host in this address space may write to them.
	nulls []int
	// mutex is held while the kernel runs. Only one goroutine runs at a time anyway, but the race
	// detector does not know that, and condition variables need a lock.
	mutex    sync.Mutex
	machines []*machine
	shared   []*process // all that have run in this address space
	children []*child   // all that have been started
	switches switchLog
	endedCPU time.Duration // of the children that have ended
	boots    int           // of all hosts
	accesses int           // see Options.Accesses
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

// New returns a Kernel without hosts. Unless this program was built with the overlay, all of them
// must have an Executable.
func New(options Options) (*Kernel, error) {
	k := &Kernel{options: options, network: sockets.NewNetwork()}
	k.network.Forwards = options.Forwards
	if Available() {
		// Let the setup's goroutines block, because the runtime notices simulated code that wakes
		// one, but not a value that waits in a channel's buffer. One yield may return before the
		// others run.
		for range 3 {
			runtime.Gosched()
		}
		k.nulls = NullDescriptors()
		var err error
		if k.initial, err = readTemporaryFiles(); err != nil {
			return nil, fmt.Errorf("reading the setup's temporary files: %w", err)
		}
	}
	pages, err := unix.MemfdCreate("pages", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("memfd_create: %w", err)
	}
	k.pages.Descriptor = pages
	return k, nil
}

// startDelay is the time from a boot to the program's start, unless an event comes earlier. No
// fault can strike at a crash point during Boot, and one that begins just after it needs to be in
// time.
const startDelay = 10 * time.Microsecond

// Boot starts a program on a host. It is for the Boot method of a sim.Program.
func (k *Kernel) Boot(h *sim.Host, program Program) sim.Process {
	k.options.Event(h.World().Events())
	k.mutex.Lock()
	m := k.machine(h)
	if old := m.process; old != nil {
		old.endChild()
		old.memory.free()
	}
	image := files.Image{Files: slices.Concat(k.initial, givenFiles(program.Files)), Generated: m.systemFiles(), Real: program.Real}
	if program.Real != nil {
		isOfUsers := func(f files.GeneratedFile) bool { return f.Path == "/etc/passwd" || f.Path == "/etc/group" }
		image.Generated, image.User = slices.DeleteFunc(image.Generated, isOfUsers), realUser()
	}
	m.files.Mount(h, image, program.OrderedDirectories)
	k.boots++
	p := newProcess(k, m, program)
	m.process, p.attributes.user = p, image.User
	if program.Directory != "" {
		p.files.Enter(program.Directory)
	}
	p.noteLosses()
	k.mutex.Unlock()
	k.releaseOrphanedLocks(p)
	h.After(startDelay, 0)
	return p
}

func realUser() files.User {
	return files.User{ID: uint32(unix.Geteuid()), Group: uint32(unix.Getegid())}
}

// Close ends all children, and frees what the kernel has of the real machine.
func (k *Kernel) Close() {
	k.mutex.Lock()
	for _, m := range k.machines {
		m.process.endChild()
		if m.process.child != nil {
			m.process.memory.free()
		}
	}
	k.mutex.Unlock()
	for _, c := range k.children {
		c.threads.stop()
	}
	k.switches.close()
	mustWork("close", unix.Close(k.pages.Descriptor))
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
		if p := m.process; m.host.Up() && !p.waking && !p.dead && p.runnable() {
			p.waking = true
			m.host.After(0, 0)
		}
	}
}
