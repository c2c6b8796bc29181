package step

import (
	"testing"
	"time"
)

// pages counts the pages that p allows in one second, if the node polls it at the given interval
// and executes the given number of commands in between.
func pages(p *Pace, between time.Duration, commands uint64) (count int) {
	executed := uint64(0)
	for now := time.Second; now < 2*time.Second; now += between {
		executed += commands
		if due := p.Due(executed); due <= now {
			count++
			p.Made(now, due, executed)
		}
	}
	return count
}

func TestPace(t *testing.T) {
	for name, c := range map[string]struct {
		between     time.Duration
		commands    uint64
		least, most int
	}{
		"idle":                      {100 * time.Microsecond, 0, 9_900, 10_000},
		"a few clients":             {200 * time.Microsecond, 1, 900, 1000},
		"many clients":              {400 * time.Microsecond, 800, 700, 1000},
		"many, and a busy machine":  {10 * time.Millisecond, 800, 40, 70},
		"timers that are imprecise": {1900 * time.Microsecond, 1, 500, 530},
	} {
		if got := pages(&Pace{Pause: time.Millisecond}, c.between, c.commands); got < c.least || got > c.most {
			t.Errorf("%s: %d pages in a second, want %d to %d", name, got, c.least, c.most)
		}
	}
}

// A page that waits for the peer is no evidence that this node is busy.
func TestPaceIgnoresHeldPages(t *testing.T) {
	p := Pace{Pause: time.Millisecond}
	p.Made(time.Second, 0, 1)
	p.Hold()
	p.Made(2*time.Second, p.Due(2), 2)
	if due := p.Due(3); due != 2*time.Second+time.Millisecond {
		t.Errorf("the next page is due at %v, want a millisecond after the last one", due)
	}
	p.Made(3*time.Second, p.Due(3), 3)
	if due := p.Due(4); due != 3*time.Second+longestPause {
		t.Errorf("the next page is due at %v, want the longest pause after one that was late", due)
	}
}

func TestPauseGrowsWithTheCommandRate(t *testing.T) {
	for commands, want := range map[uint64]time.Duration{1: time.Millisecond, 16: 2 * time.Millisecond, 5000: 4 * time.Millisecond} {
		p := Pace{Pause: time.Millisecond, BusyPause: 4 * time.Millisecond}
		p.Made(time.Second, time.Second, 0)
		now := time.Second + 4*time.Millisecond
		if p.Made(now, now, commands); p.Due(commands)-now != want {
			t.Errorf("%d commands in 4 ms: a pause of %v, want %v", commands, p.Due(commands)-now, want)
		}
	}
}
