package embertest

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// watchdog explains why a bubble's time has stopped. Time advances only while every goroutine in
// the bubble waits for something inside it, and a mutex or a real socket does not count.
type watchdog struct {
	// progress rises while virtual time advances.
	progress atomic.Uint64
	// bubble is how the runtime names the bubble in stack dumps.
	bubble atomic.Pointer[string]
}

// The watchdog gives up after this many checks without progress. It waits longer for goroutines
// that are not blocked on a lock, because real I/O can finish.
const (
	lockChecks  = 3
	otherChecks = 30
)

// checkInterval is the real time between two checks. Tests shorten it.
var checkInterval = time.Second

var bubbleName = regexp.MustCompile(`synctest bubble \d+`)

// enterBubble records the bubble of the calling goroutine.
func (w *watchdog) enterBubble() {
	header := make([]byte, 256)
	name := string(bubbleName.Find(header[:runtime.Stack(header, false)]))
	w.bubble.Store(&name)
}

// watch returns the value from ended, or the cause of a hang. It runs outside the bubble.
func (w *watchdog) watch(ended <-chan string) string {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	var last uint64
	for stalled := 0; ; {
		select {
		case result := <-ended:
			return result
		case <-ticker.C:
		}
		if progress := w.progress.Load(); progress != last {
			last, stalled = progress, 0
			continue
		}
		all := w.goroutines()
		blockers := slices.DeleteFunc(slices.Clone(all), func(g goroutine) bool { return strings.Contains(g.state, "(durable)") })
		if len(blockers) == 0 || slices.ContainsFunc(blockers, func(g goroutine) bool { return strings.HasPrefix(g.state, "run") }) {
			stalled = 0 // the application computes, or waits for a processor
			continue
		}
		stalled++
		other := slices.IndexFunc(blockers, func(g goroutine) bool { return !strings.Contains(g.state, "Mutex") })
		switch {
		case other < 0 && stalled >= lockChecks:
			return explainLock(blockers[0], all)
		case other >= 0 && stalled >= otherChecks:
			return "virtual time has stopped, because a goroutine waits for something outside the simulation, " +
				"such as a real socket or a channel that was made before Run:\n" + blockers[other].String()
		}
	}
}

func explainLock(waiter goroutine, all []goroutine) string {
	text := "virtual time has stopped, because a goroutine waits for a mutex whose holder waits for the cluster or a timer.\n" +
		"Waiting for the mutex:\n" + waiter.String()
	if i := slices.IndexFunc(all, func(g goroutine) bool { return strings.Contains(g.stack, "embertest.(*conn).") }); i >= 0 {
		text += "Waiting for the cluster, and so a likely holder:\n" + all[i].String()
	}
	if strings.Contains(waiter.String(), "go-redis") {
		text += "With go-redis, disable maintenance notifications and send one command before the client is used concurrently.\n"
	}
	return text + "Do not hold a mutex across a round trip or a sleep; a channel works as a lock in a simulation. " +
		"Or call goroutines.Main in TestMain, or use embertest.Start."
}

// explainPanic returns the cause if synctest has panicked because goroutines outlive the test, and
// "" for nil. It passes any other panic on.
func (w *watchdog) explainPanic(value any) string {
	if value == nil {
		return ""
	}
	left := w.goroutines()
	if !strings.HasPrefix(fmt.Sprint(value), "deadlock") || len(left) == 0 {
		panic(value)
	}
	return fmt.Sprintf("%d goroutines of the application have not ended with the test. "+
		"Close every client, or set Options.AllowGoroutines. One is here:\n%v", len(left), left[0])
}

// goroutine is one entry of a stack dump.
type goroutine struct{ state, stack string }

// goroutines returns the goroutines of the bubble.
func (w *watchdog) goroutines() []goroutine {
	bubble := w.bubble.Load()
	if bubble == nil || *bubble == "" {
		return nil
	}
	var dump []byte
	for size := 1 << 20; len(dump) == cap(dump); size *= 4 {
		dump = make([]byte, size)
		dump = dump[:runtime.Stack(dump, true)]
	}
	var all []goroutine
	for entry := range strings.SplitSeq(string(dump), "\n\n") {
		header, stack, _ := strings.Cut(entry, "\n")
		if _, state, _ := strings.Cut(header, "["); bubbleName.FindString(state) == *bubble {
			all = append(all, goroutine{state, stack})
		}
	}
	return all
}

// shownFrames limits the length of a stack in a message.
const shownFrames = 12

// String returns the innermost frames of the stack, without those of the runtime and this package.
// Of consecutive calls within a library it shows only the outermost, so that the caller is visible.
func (g goroutine) String() string {
	var frames []string
	lines := strings.Split(g.stack, "\n")
	for i := 0; i+1 < len(lines) && len(frames) < shownFrames; i += 2 {
		function := lines[i]
		if arguments := strings.LastIndexByte(function, '('); arguments > 0 && strings.HasSuffix(function, ")") {
			function = function[:arguments]
		}
		position, _, _ := strings.Cut(strings.TrimSpace(lines[i+1]), " +0x")
		inner := i+3 < len(lines) && library(position) != "" && library(position) == library(lines[i+3])
		if !hiddenFrame.MatchString(function) && (!inner || len(frames) == 0) {
			frames = append(frames, fmt.Sprintf("    %s\n        %s\n", function, position))
		}
	}
	return strings.Join(frames, "")
}

// library returns the module of a source file that belongs to a dependency, and otherwise "".
func library(position string) string {
	if module, _, versioned := strings.Cut(strings.TrimSpace(position), "@v"); versioned {
		return module
	}
	return ""
}

var hiddenFrame = regexp.MustCompile(`^(created by )?(runtime|sync|testing|bufio|internal/\w+|.*/ember/embertest)\.`)
