//go:build linux && (amd64 || arm64)

package caller

import (
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Chances is emberChances in overlay/added/points.go.txt.
type Chances = struct{ Preempt, Yield, Delay uint64 }

// A Turn is what a child has done until it gave control back to the kernel. It is zero if the child
// has died.
type Turn struct {
	// Clock is the latest reading of the child's monotonic clock.
	Clock time.Duration
	// Posted has the system calls for which the child has not waited. They precede Call.
	Posted []*ChildCall
	// Call, unless nil, is what the child waits for. The step goes on with [Link.Resume].
	Call *ChildCall

	// Idle is set if the step has ended. Deadline is then the child's next timer or 0, and Spinning
	// the stack of a goroutine that spins or nil.
	Idle     bool
	Deadline time.Duration
	Spinning []runtime.Frame
}

// Begin precedes the first step. The child runs the function at an address instead of main.main,
// unless that is 0, and hides its first environment variables from the program.
func (l *Link) Begin(spinLimit time.Duration, function uintptr, hiddenVariables int) {
	l.put(commandBegin, uintptr(spinLimit), function, uintptr(hiddenVariables))
}

// Step lets the child run until it makes a call, or all its goroutines are blocked.
func (l *Link) Step(monotonic time.Duration, wall int64, seed uint64, c Chances) Turn {
	l.put(commandStep, uintptr(monotonic), uintptr(wall), uintptr(seed))
	l.put(uintptr(c.Preempt), uintptr(c.Yield), uintptr(c.Delay))
	return l.turn()
}

// Resume continues a step. The latest call blocks its goroutine, unless it was completed.
func (l *Link) Resume() Turn {
	l.put(commandResume)
	return l.turn()
}

func (l *Link) turn() (t Turn) {
	message := slices.Clone(l.ask()) // a call may block, and keep its bytes
	for len(message) > 0 {
		kind := message.word()
		t.Clock = max(t.Clock, time.Duration(message.word()))
		switch kind {
		case messagePosted:
			t.Posted = append(t.Posted, l.decodeCall(kind, &message))
		case messageIdle:
			t.Idle, t.Deadline = true, time.Duration(message.word())
			t.Spinning = message.stack()
		default:
			t.Call = l.decodeCall(kind, &message)
		}
	}
	return t
}

// RealCall makes the child call the real kernel.
func (l *Link) RealCall(number uintptr, args [6]uintptr) (uintptr, unix.Errno) {
	l.put(commandRealCall, number)
	l.put(args[:]...)
	answer := l.ask()
	if answer == nil {
		return 0, unix.ESRCH
	}
	return answer.word(), unix.Errno(answer.word())
}

// Stack returns the stack of the goroutine that has made the latest call, before [Link.Resume].
func (l *Link) Stack() []runtime.Frame {
	l.put(commandStack)
	answer := l.ask()
	return answer.stack()
}

// Goroutines returns the patched runtime's list of the child's goroutines, between two steps.
func (l *Link) Goroutines() string {
	l.put(commandGoroutines)
	answer := l.ask()
	return answer.text()
}

// End makes the child write its coverage counters to a real directory. It returns when the child
// has exited.
func (l *Link) End(directory string) {
	l.frame = nil // it may let the program run on
	l.put(commandEnd)
	l.putBytes([]byte(directory))
	l.exchange()
}
