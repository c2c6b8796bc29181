package server

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// The loop serves clients between slow tasks. No task is lost or reordered, even one that causes no
// wake-up because others were queued.
func TestClientsAreServedBetweenTasks(t *testing.T) {
	m := newMailbox()
	woken := 0
	m.begin(func() { woken++ })
	var carried []int
	post := func(number int) {
		m.post(func() {
			carried = append(carried, number)
			for began := time.Now(); time.Since(began) < taskTimeSlice/2; {
			}
		})
	}
	for number := range 6 {
		post(number)
	}
	for round := 1; woken > 0; round++ {
		if woken = 0; m.run() {
			woken++
		}
		if len(carried) > 2*round {
			t.Fatalf("%d tasks ran in %d iterations", len(carried), round)
		}
		if round == 1 {
			post(6)
			woken = 1 // the loop consumes the wake-up before it reaches the task
		}
	}
	if want := []int{0, 1, 2, 3, 4, 5, 6}; !slices.Equal(carried, want) {
		t.Errorf("ran %v, want %v", carried, want)
	}
}

func TestMailboxBoundsTheBus(t *testing.T) {
	m := newMailbox()
	var taken, woken atomic.Int32
	m.begin(func() { woken.Add(1) })
	task := func() { taken.Add(1) }
	for size := 0; size+1000 <= maxMailbox; size += 1000 + taskOverhead {
		if !m.tryPost(1000, task) {
			t.Fatalf("no room for another task after %d bytes", size)
		}
	}
	if m.tryPost(1000, task) {
		t.Error("tryPost accepts a task beyond the limit")
	}
	before := m.size
	m.post(task) // post ignores the limit
	posted := make(chan struct{})
	go func() {
		m.postWait(1000, task)
		close(posted)
	}()
	if woken.Load() != 2 {
		t.Errorf("woken %d times, want once by begin and once by the first task", woken.Load())
	}
	count := int32(before/(1000+taskOverhead)) + 1
	m.runAll()
	if got := taken.Load(); got < count || got > count+1 {
		t.Errorf("%d tasks ran, want %d", got, count)
	}
	<-posted
	m.runAll()
	if got := taken.Load(); got != count+1 {
		t.Errorf("%d tasks ran, want %d", got, count+1)
	}
	m.close()
	m.postWait(maxMailbox+1, task) // must not block after the loop has ended
	m.runAll()
	if got := taken.Load(); got != count+1 {
		t.Errorf("a closed mailbox runs tasks")
	}
}
