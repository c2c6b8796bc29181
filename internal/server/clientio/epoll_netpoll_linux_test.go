package clientio

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
)

// Every wake-up ends a wait, in netpoll mode and outside it. The mode starts with the second
// wake-up and ends after netpollWindow.
func TestNetpollMode(t *testing.T) {
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	requests := make(chan bool)
	answered := make(chan bool)
	go func() {
		for range requests {
			p.wake()
			answered <- true
		}
	}()
	for range 100 {
		previous := p.lastWake
		requests <- true
		for waits := 1; len(p.wait(core.Never)) == 0; waits++ {
			if waits > 1000 { // the end of netpoll mode also ends a wait
				t.Fatal("wake does not end the wait")
			}
		}
		<-answered
		frequent := p.lastWake.After(previous) && p.lastWake.Sub(previous) < netpollWindow
		if frequent && p.until.IsZero() {
			t.Error("frequent wake-ups do not start netpoll mode")
		}
	}
	p.until = time.Now().Add(time.Hour)
	if !p.useNetpoll() || p.file == nil {
		t.Error("netpoll mode is off within its window")
	}
	began := time.Now()
	p.until = began.Add(netpollWindow)
	if n := p.park(core.Never); n != 0 || time.Since(began) < netpollWindow {
		t.Errorf("%d events after %v", n, time.Since(began))
	}
	if p.useNetpoll() || p.file != nil {
		t.Error("netpoll mode does not end")
	}
	if len(p.wait(time.Millisecond)) != 0 {
		t.Error("wait returns a spurious event")
	}
}
