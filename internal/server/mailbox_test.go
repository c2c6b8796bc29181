package server

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// Letters that take long are not carried out in a row: the loop looks after clients between them. None is lost or comes out of turn, also if the loop is not woken for it since
// there were others.
func TestClientsAreServedBetweenLetters(t *testing.T) {
	m := newMailbox()
	woken := 0
	m.begin(func() { woken++ })
	var carried []int
	post := func(number int) {
		m.post(func() {
			carried = append(carried, number)
			for began := time.Now(); time.Since(began) < openTime/2; {
			}
		})
	}
	for number := range 6 {
		post(number)
	}
	for round := 1; woken > 0; round++ {
		if woken = 0; m.open() {
			woken++
		}
		if len(carried) > 2*round {
			t.Fatalf("%d letters are carried out in %d rounds", len(carried), round)
		}
		if round == 1 {
			post(6)
			woken = 1 // at once, and so the loop has forgotten it when it comes to the letter
		}
	}
	if want := []int{0, 1, 2, 3, 4, 5, 6}; !slices.Equal(carried, want) {
		t.Errorf("carried out %v, want %v", carried, want)
	}
}

func TestMailboxBoundsTheBus(t *testing.T) {
	m := newMailbox()
	var taken, woken atomic.Int32
	m.begin(func() { woken.Add(1) })
	letter := func() { taken.Add(1) }
	for size := 0; size+1000 <= maxMailbox; size += 1000 + letterSize {
		if !m.offer(1000, letter) {
			t.Fatalf("no room for another letter behind %d bytes", size)
		}
	}
	if m.offer(1000, letter) {
		t.Error("there is room beyond the bound")
	}
	before := m.size
	m.post(letter) // what is not the bus's always finds room
	insisted := make(chan struct{})
	go func() {
		m.insist(1000, letter)
		close(insisted)
	}()
	if woken.Load() != 2 {
		t.Errorf("woken %d times, want once at the begin and once by the first letter", woken.Load())
	}
	count := int32(before/(1000+letterSize)) + 1
	m.open()
	if got := taken.Load(); got < count || got > count+1 {
		t.Errorf("%d letters were taken, want %d", got, count)
	}
	<-insisted
	m.open()
	if got := taken.Load(); got != count+1 {
		t.Errorf("%d letters were taken, want %d", got, count+1)
	}
	m.close()
	m.insist(maxMailbox+1, letter) // does not wait for a loop that is gone
	m.open()
	if got := taken.Load(); got != count+1 {
		t.Errorf("a closed mailbox gives out letters")
	}
}
