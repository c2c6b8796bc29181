package process

import (
	"slices"
	"sort"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// A timer is a pending call of Host.After.
type timer struct {
	due   time.Time
	token uint64
}

// setTimer implements Host.After. The caller must hold the mutex.
func (in *instance) setTimer(d time.Duration, token uint64) {
	due := time.Now().Add(max(d, 0))
	at := sort.Search(len(in.timers), func(i int) bool { return in.timers[i].due.After(due) })
	in.timers = slices.Insert(in.timers, at, timer{due, token})
	time.AfterFunc(d, in.fireTimer)
}

// fireTimer delivers the earliest timer, as the simulator would. That need not be the one that has
// caused the call, because the goroutines of Go's timers run in any order.
func (in *instance) fireTimer() {
	in.runner.mutex.Lock()
	defer in.runner.mutex.Unlock()
	if in.stopped {
		return
	}
	token := in.timers[0].token
	in.timers = in.timers[1:]
	in.process.Handle(sim.Event{Kind: sim.EventTimer, Token: token})
	in.finishEvent()
}
