package watchdog

import (
	"runtime"
	"strconv"
	"strings"
)

// A listing has the stack of each goroutine, as the runtime prints it. A stack begins with a line
// such as "goroutine 7 [chan receive]:".
type listing []string

// listGoroutines lists all goroutines but the calling one.
func listGoroutines() listing {
	for size := 64 << 10; ; size *= 4 {
		buffer := make([]byte, size)
		if n := runtime.Stack(buffer, true); n < size {
			return strings.Split(string(buffer[:n]), "\n\n")[1:]
		}
	}
}

// goroutineID returns the ID of the calling goroutine.
func goroutineID() uint64 {
	var buffer [32]byte
	return idOf(string(buffer[:runtime.Stack(buffer[:], false)]))
}

func idOf(stack string) uint64 {
	number, _, _ := strings.Cut(strings.TrimPrefix(stack, "goroutine "), " ")
	id, _ := strconv.ParseUint(number, 10, 64) // no goroutine has the ID 0
	return id
}

// stackOf returns the stack of a goroutine.
func (l listing) stackOf(id uint64) string {
	for _, stack := range l {
		if idOf(stack) == id {
			return strings.TrimSpace(stack)
		}
	}
	return ""
}

// busy counts the goroutines that wait for nothing but the machine: for a core, for the garbage
// collector, or for a write, such as that of a trace to a full pipe.
func (l listing) busy() (count int) {
	for _, stack := range l {
		_, state, _ := strings.Cut(stack, "[")
		computes := strings.HasPrefix(state, "runn") || strings.HasPrefix(state, "preempted") || strings.HasPrefix(state, "GC ")
		writes := strings.Contains(stack, "internal/poll.(*FD).Write(")
		if computes || writes {
			count++
		}
	}
	return count
}
