// Package watchdog gives up a simulated run in which a step never returns.
//
// A world has no control while a process handles an event, so another goroutine must watch it.
// [Run] starts the run in a new goroutine, and watches from the calling one. A world that is
// created in the new goroutine finds its [Pulse] with [Current], and reports each step to it. The
// pulse is not an option of the world, because users' code stands between the two and need not pass
// it on.
//
// A step is charged only for the time in which it could run, so a slow, busy or stopped machine
// gives no false alarm. Work outside the steps, such as a final check, has no limit.
//
// Go cannot stop a goroutine. One that is given up ends at its next effect or when its step
// returns, and until then it takes a share of the CPU.
package watchdog

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// A Hang is the error for a run that was given up.
type Hang struct {
	Limit time.Duration
	// Virtual is the time of the step, and Events the number of events before it.
	Virtual time.Duration
	Events  uint64
	Stack   string
}

func (h *Hang) Error() string {
	return fmt.Sprintf("the step at %v, after event %d, has not returned within its budget, %v of CPU time\n%s",
		h.Virtual, h.Events, h.Limit, h.Stack)
}

var (
	// pulses has the pulse of each watched goroutine, by its ID, and watched counts them.
	pulses  sync.Map
	watched atomic.Int64

	abandoned atomic.Int64
)

// Abandoned returns the number of goroutines that were given up and have not ended.
func Abandoned() int { return int(abandoned.Load()) }

// Current returns the pulse of the calling goroutine, or nil if [Run] has not started it.
func Current() *Pulse {
	if watched.Load() == 0 {
		return nil
	}
	found, _ := pulses.Load(goroutineID())
	pulse, _ := found.(*Pulse)
	return pulse
}

// Run returns the results of run, or a [*Hang] once one of its steps has taken the limit. If run
// panics or ends its goroutine, as t.Fatal does, so does Run.
func Run[T any](limit time.Duration, run func() (T, error)) (T, error) {
	var result T
	var err error
	w := &watch{limit: limit, ended: make(chan struct{})}
	go w.perform(func() { result, err = run() })
	if hang := w.wait(); hang != nil {
		var none T
		return none, hang
	}
	return result, err
}

// A watch is one call of Run.
type watch struct {
	limit     time.Duration
	pulse     Pulse
	goroutine atomic.Uint64
	// ended is closed when the goroutine ends. Then returned is set, or crash describes its panic,
	// or it has called runtime.Goexit.
	ended    chan struct{}
	returned bool
	crash    string
}

// perform calls run in the watched goroutine.
func (w *watch) perform(run func()) {
	id := goroutineID()
	w.goroutine.Store(id)
	pulses.Store(id, &w.pulse)
	watched.Add(1)
	defer func() {
		if cause := recover(); cause != nil {
			w.crash = fmt.Sprintf("%v\n\n%s", cause, debug.Stack())
		}
		pulses.Delete(id)
		watched.Add(-1)
		if w.pulse.isGivenUp() {
			abandoned.Add(-1)
		}
		close(w.ended)
	}()
	run()
	w.returned = true
}

// wait returns nil when the run has returned, or else gives it up.
func (w *watch) wait() *Hang {
	interval := min(max(w.limit/10, time.Millisecond), time.Second)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var m meter
	for {
		select {
		case <-w.ended:
			w.repeatEnding()
			return nil
		case <-ticker.C:
		}
		step := w.pulse.step.Load()
		if step == betweenSteps || step != m.step {
			m = meter{step: step, cpu: processCPU()}
			continue
		}
		goroutines := listGoroutines()
		m.charge(interval, processCPU(), goroutines.busy())
		if m.spent >= w.limit && w.pulse.giveUp(step) {
			abandoned.Add(1)
			return &Hang{
				Limit: w.limit, Virtual: time.Duration(w.pulse.virtual.Load()), Events: w.pulse.events.Load(),
				Stack: goroutines.stackOf(w.goroutine.Load()),
			}
		}
	}
}

// repeatEnding ends the calling goroutine as the watched one has ended, unless that has returned.
func (w *watch) repeatEnding() {
	switch {
	case w.crash != "":
		panic(w.crash)
	case !w.returned:
		runtime.Goexit()
	}
}

// A meter estimates the time in which one step could run. Go measures no goroutine's CPU time.
type meter struct {
	step  uint64
	spent time.Duration
	// cpu is the CPU time of the process at the last tick.
	cpu time.Duration
}

// charge adds one tick. The busy goroutines have shared the CPU time of the process. If there are
// none, the step waits for something that will not happen, and pays for the whole interval. No tick
// counts for more, however late it is, because the process may have been stopped.
func (m *meter) charge(interval, cpu time.Duration, busy int) {
	share := interval
	if busy > 0 {
		share = min(interval, (cpu-m.cpu)/time.Duration(busy))
	}
	m.spent += share
	m.cpu = cpu
}
