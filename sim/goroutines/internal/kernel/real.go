//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// EndWithParent makes the real kernel kill a command when this program ends, so that a test that
// times out leaves no run behind.
func EndWithParent(command *exec.Cmd) {
	command.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
}

// stayOnOneCPU binds this program, and the children that it starts from now on, to the CPU on which
// it runs. Only one of them runs at a time, and waking a process on another CPU costs more than a
// system call does. If the real kernel refuses, the run is only slower.
var stayOnOneCPU = sync.OnceFunc(func() {
	one := currentCPU()
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		if id, err := strconv.Atoi(thread.Name()); err == nil {
			_ = unix.SchedSetaffinity(id, &one)
		}
	}
})

// OnOneCPU is stayOnOneCPU for a program that performs several runs at once. It binds only the
// calls of f, which should create a Kernel and close it. It returns the CPU time of f itself.
func OnOneCPU(f func()) time.Duration {
	runtime.LockOSThread() // which also keeps the children's parent thread alive
	defer runtime.UnlockOSThread()
	var all unix.CPUSet
	if one := currentCPU(); unix.SchedGetaffinity(0, &all) == nil && unix.SchedSetaffinity(0, &one) == nil {
		defer unix.SchedSetaffinity(0, &all) //nolint:errcheck // the thread had that set
	}
	var before, after unix.Rusage
	mustWork("getrusage", unix.Getrusage(unix.RUSAGE_THREAD, &before))
	f()
	mustWork("getrusage", unix.Getrusage(unix.RUSAGE_THREAD, &after))
	return usedTime(&after) - usedTime(&before)
}

// slackenTimers lets the real timers of the children that the caller starts fire late, until it calls
// restore. The monitor of Go's runtime otherwise wakes every 70 µs during a process's first
// milliseconds, which costs a short test a tenth of its CPU time. No timer of the program is real.
func slackenTimers() (restore func()) {
	const slack, usual = 4 * time.Millisecond, 0
	runtime.LockOSThread()                                          // the slack belongs to the thread
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0) // if it fails, the run is only slower
	return func() {
		_ = unix.Prctl(unix.PR_SET_TIMERSLACK, usual, 0, 0, 0)
		runtime.UnlockOSThread()
	}
}

// currentCPU returns an empty set, which the real kernel refuses, if it cannot tell.
func currentCPU() (one unix.CPUSet) {
	var cpu uint32
	if _, _, errno := unix.RawSyscall(unix.SYS_GETCPU, uintptr(unsafe.Pointer(&cpu)), 0, 0); errno == 0 {
		one.Set(int(cpu))
	}
	return one
}

// NullDescriptors returns the descriptors with which this program has opened the real /dev/null,
// besides the standard streams.
func NullDescriptors() (descriptors []int) {
	const directory = "/proc/self/fd/"
	entries, _ := os.ReadDir(directory) // without them, a write is refused as to any shared descriptor
	for _, entry := range entries {
		fd, err := strconv.Atoi(entry.Name())
		target, _ := os.Readlink(directory + entry.Name())
		if err == nil && !isStandardStream(fd) && target == os.DevNull {
			descriptors = append(descriptors, fd)
		}
	}
	return descriptors
}

// Lock waits until no other real process has locked a file, and calls waiting first if one has.
// Closing the file unlocks it.
func Lock(f *os.File, waiting func()) error {
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != unix.EWOULDBLOCK {
		return err
	}
	waiting()
	for {
		if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != unix.EINTR {
			return err
		}
	}
}

// mustWork panics if an operation that cannot fail has failed.
func mustWork(name string, err error) {
	if err != nil {
		panic("kernel: " + name + ": " + err.Error())
	}
}
