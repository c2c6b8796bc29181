package live_test

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/live"
	"github.com/ember-cluster/ember/sim/view"
)

// ticker is a process that wakes up every ten milliseconds.
type ticker struct {
	host *sim.Host
	next time.Duration
}

func (t *ticker) Handle(sim.Event)            { t.next = t.host.Now() + 10*time.Millisecond }
func (t *ticker) NextDeadline() time.Duration { return t.next }

// run runs three tickers for five seconds.
func run(observe func(*sim.Record)) *sim.World {
	world := sim.New(sim.Config{Seed: 4, Observe: observe})
	for _, name := range []string{"node-1", "node-2", "node-3"} {
		world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process { return &ticker{host: h} }), sim.HostOptions{})
	}
	world.Run(5 * time.Second)
	return world
}

// begin returns a session for that run, and the report that is set when it ends.
func begin() (*live.Session, *sim.Report) {
	report := &sim.Report{}
	return live.New(func(observe func(*sim.Record)) (view.Meta, error) {
		world := run(observe)
		*report = world.Report("tickers")
		return view.NewMeta(world)
	}), report
}

// finish runs a session to its end and returns the last progress.
func finish(t *testing.T, s *live.Session) live.Progress {
	t.Helper()
	for range 10_000 {
		if p := s.Advance(time.Hour, 1000); p.Ended {
			return p
		}
	}
	t.Fatal("the run does not end")
	return live.Progress{}
}

func TestSessionMatchesPlainRun(t *testing.T) {
	alone := run(nil).Report("tickers")
	s, report := begin()
	for events := uint64(1); events < 200; events++ {
		if p := s.Advance(time.Hour, 1); p.Chunk.Events != events || p.Ended {
			t.Fatalf("after %d steps there were %d events", events, p.Chunk.Events)
		}
	}
	p := finish(t, s)
	if p.Chunk.Hash != alone.Hash || report.Hash != alone.Hash || p.Meta == nil || p.Meta.Verdict != "ok" {
		t.Errorf("the session ends with hash %s, report %s, %+v; alone the run has %s", p.Chunk.Hash, report.Hash, p.Meta, alone.Hash)
	}
	if again := s.Advance(time.Hour, 1); !again.Ended || len(again.Chunk.Records.Time) != 0 {
		t.Error("the session continued after its end")
	}
}

func TestAdvanceStopsAtTheLimit(t *testing.T) {
	s, _ := begin()
	for at := time.Duration(0); at < 2*time.Second; at += 100 * time.Millisecond {
		p := s.Advance(at, 1_000_000)
		if now := time.Duration(p.Chunk.Now); now < at || now > at+100*time.Millisecond {
			t.Fatalf("allowed until %v, the run is at %v", at, now)
		}
	}
}

// state returns the last state that a chunk reports for a host, or "".
func state(chunk view.Chunk, host int, texts *[]string) string {
	*texts = append(*texts, chunk.Texts...)
	last := ""
	for i, h := range chunk.Facts.Host {
		if h == host && (*texts)[chunk.Facts.Name[i]] == "state" {
			last = (*texts)[chunk.Facts.Value[i]]
		}
	}
	return last
}

func TestApplyAndLift(t *testing.T) {
	s, report := begin()
	var texts []string
	pause := sim.Fault{Kind: sim.FaultPause, Hosts: []string{"node-2"}}
	state(s.Advance(time.Second, 1_000_000).Chunk, 1, &texts)
	if err := s.Apply(pause); err != nil {
		t.Fatal(err)
	}
	p := s.Advance(2*time.Second, 1_000_000)
	if got := state(p.Chunk, 1, &texts); got != "paused" || len(p.Chunk.Faults) != 1 {
		t.Errorf("after a pause the node is %q, and %d faults have begun", got, len(p.Chunk.Faults))
	}
	if err := s.Lift(pause); err != nil {
		t.Fatal(err)
	}
	p = s.Advance(3*time.Second, 1_000_000)
	if got := state(p.Chunk, 1, &texts); got != "up" || len(p.Chunk.FaultEnds) != 1 {
		t.Errorf("after the pause the node is %q, and %d faults have ended", got, len(p.Chunk.FaultEnds))
	}
	finish(t, s)
	if report.Verdict != sim.OK {
		t.Errorf("the run ends with %s: %s", report.Verdict, report.Detail)
	}
}

func TestApplyAndLiftErrors(t *testing.T) {
	s, _ := begin()
	f := sim.Fault{Kind: sim.FaultPause, Hosts: []string{"node-1"}}
	if s.Apply(f) == nil || s.Lift(f) == nil {
		t.Error("a fault was accepted before the run started")
	}
	s.Advance(time.Second, 10)
	f.Hosts[0] = "nobody"
	if s.Apply(f) == nil || s.Lift(f) == nil {
		t.Error("a fault for an unknown host was accepted")
	}
	finish(t, s)
	f.Hosts[0] = "node-1"
	if s.Apply(f) == nil || s.Lift(f) == nil {
		t.Error("a fault was accepted after the run ended")
	}
}

func TestStopEndsTheRun(t *testing.T) {
	s, report := begin()
	s.Advance(time.Second, 100)
	s.Stop()
	if report.Verdict != sim.Unknown || report.Events > 101 {
		t.Errorf("stopped after 100 events, the run has %d and the verdict %s", report.Events, report.Verdict)
	}
	fresh, _ := begin()
	fresh.Stop() // before it has started
	if p := fresh.Advance(time.Second, 1); !p.Ended {
		t.Error("a run begins after it was stopped")
	}
}

func TestActionsRepeatTheRun(t *testing.T) {
	s, report := begin()
	pause := sim.Fault{Kind: sim.FaultPause, Hosts: []string{"node-2"}}
	for i, act := range []func() error{
		func() error { return s.Apply(pause) },
		func() error { return s.Send(sim.Input{Host: "node-1", Args: []string{"two words"}}) },
		func() error { return s.Lift(pause) },
	} {
		s.Advance(time.Hour, uint64(100+i)) // within an instant, at which all three hosts tick
		if err := act(); err != nil {
			t.Fatal(err)
		}
	}
	finish(t, s)
	var lines []string
	for _, action := range s.Actions() {
		lines = append(lines, action.String())
	}
	actions, _, err := live.CutActions(lines)
	if err != nil {
		t.Fatal(err)
	}
	if again := run(live.Repeat(actions, nil)).Report(""); again.Hash != report.Hash || again.Hash == run(nil).Report("").Hash {
		t.Errorf("the live run has the hash %s, and its repetition %s", report.Hash, again.Hash)
	}
	plan := live.AddToPlan(sim.Plan{}, actions)
	if len(plan.Faults) != 1 || len(plan.Inputs) != 1 || plan.Faults[0].At+plan.Faults[0].For != actions[2].Plan.Faults[0].At {
		t.Errorf("the actions give the plan\n%v", plan)
	}
}

func TestSpareHealsOneLink(t *testing.T) {
	s, _ := begin()
	s.Advance(time.Second, 1_000_000)
	cut := sim.Fault{At: time.Second, For: 3 * time.Second, Kind: sim.FaultPartition, Hosts: []string{"node-1"}}
	if err := s.Apply(cut); err != nil {
		t.Fatal(err)
	}
	s.Advance(2*time.Second, 1_000_000)
	if err := s.Spare(cut, "node-2", "node-1"); err != nil {
		t.Fatal(err)
	}
	chunk := s.Advance(3*time.Second, 1_000_000).Chunk
	if len(chunk.FaultEnds) != 1 || len(chunk.Faults) != 1 || chunk.Faults[0].Text != "2s partition hosts=node-1 peers=node-3 for=2s" {
		t.Errorf("these have ended: %v, and these have begun: %v", chunk.FaultEnds, chunk.Faults)
	}
}
