package sim

import (
	"testing"
	"time"
)

// store returns a handler that appends each input to a file, syncs it and acknowledges it to b, in
// the given order.
func store(p []*probe, order ...string) func(Event) {
	file, _ := p[0].host.Disk().Create("log")
	_ = p[0].host.Disk().Sync()
	return func(e Event) {
		defer func() { _ = recover() }() // this must not keep the process alive
		for _, step := range order {
			switch step {
			case "reply":
				p[0].bus.SendDatagram(p[1].address(), []byte("ok"))
			case "append":
				_ = file.Append([]byte("x"))
			case "sync":
				_ = file.Sync()
			}
		}
	}
}

func TestCrashInsideAStepLosesAWriteThatWasAcknowledgedFirst(t *testing.T) {
	loses := func(order ...string) (lost bool) {
		for _, amount := range []string{"1", "2"} {
			w, p := probes(t, 2, HostOptions{})
			p[0].onEvent = store(p, order...)
			apply(t, w, "crash hosts=a for=1s amount="+amount)
			if err := w.Load(Plan{Inputs: []Input{{At: time.Millisecond, Host: "a", Args: []string{"write"}}}}); err != nil {
				t.Fatal(err)
			}
			pass(w, 100*time.Millisecond)
			if p[0].host.Up() {
				t.Fatalf("the host survived call %s", amount)
			}
			pass(w, time.Second)
			file, err := p[0].host.Disk().Open("log")
			if err != nil {
				t.Fatal(err)
			}
			read, _ := file.ReadAt(make([]byte, 1), 0)
			lost = lost || len(p[1].log) > 0 && read == 0
		}
		return lost
	}
	if !loses("reply", "append", "sync") {
		t.Error("a process that replies first lost nothing")
	}
	if loses("append", "sync", "reply") {
		t.Error("a process that syncs first lost an acknowledged write")
	}
}

func TestIdleHostLosesPowerWhenTheCrashEnds(t *testing.T) {
	w, p := probes(t, 1, HostOptions{})
	apply(t, w, "crash hosts=a for=1s amount=5")
	pass(w, 2*time.Second)
	if h := p[0].host; !h.Up() || h.PowerLosses() != 1 || h.Boots() != 2 {
		t.Errorf("up %t after %d power losses and %d boots", h.Up(), h.PowerLosses(), h.Boots())
	}
}

func TestKillStrikesAtItsCrashPoint(t *testing.T) {
	w, p := probes(t, 1, HostOptions{})
	h, passed := p[0].host, 0
	p[0].onEvent = func(Event) {
		for range 5 {
			h.CrashPoint("other")
			h.CrashPoint("mine")
			passed++
		}
	}
	apply(t, w, "kill hosts=a name=mine amount=3 for=1s")
	if err := w.Load(Plan{Inputs: []Input{{At: time.Millisecond, Host: "a", Args: []string{"go"}}}}); err != nil {
		t.Fatal(err)
	}
	pass(w, 100*time.Millisecond)
	if h.Up() || passed != 2 || h.PowerLosses() != 0 {
		t.Errorf("up %t after %d crash points and %d power losses", h.Up(), passed, h.PowerLosses())
	}
}
