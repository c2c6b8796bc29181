// Package live runs a simulation incrementally, so that a user can watch it, pause it and inject
// faults. It is an implementation package and no API: its names can change in any release.
//
// A [Session] runs the simulation as a coroutine that yields between two events when it reaches a
// limit. Pausing does not affect the run, so a session without injected faults has the same hash as
// a plain run.
//
//	Advance ──► run ──event──event──event──┐
//	   ▲                                   │ the limit is reached
//	   └────────── Progress ◄──────────────┘
//	Apply, Lift, Spare, Send: faults and inputs at the current instant
//
// The session records those as [Action] values, with which [Repeat] gives the same run again.
package live

import (
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// A Run runs one world, passes all of its records to observe, and returns the result. It returns an
// error if its configuration is invalid.
type Run func(observe func(r *sim.Record)) (view.Meta, error)

var errNotRunning = errors.New("live: the run has not started or has ended")

// Progress is what has happened since the previous call of Advance.
type Progress struct {
	Chunk view.Chunk `json:"chunk"`
	// Ended is set once the run is over. Meta then holds its result, or Error the reason why it
	// could not run.
	Ended bool       `json:"ended"`
	Meta  *view.Meta `json:"meta,omitempty"`
	Error string     `json:"error,omitempty"`
}

// A Session is a run in progress. It is not safe for concurrent use.
type Session struct {
	recorder *view.Recorder
	next     func() (struct{}, bool)
	world    *sim.World // nil before the first event

	until    time.Duration // virtual time at which the run pauses
	events   uint64        // number of the event after which it pauses
	stopping bool
	actions  []Action

	ended bool
	meta  view.Meta
	err   error
}

// New returns a session whose run has not started.
func New(run Run) *Session {
	s := &Session{recorder: view.NewRecorder()}
	s.next, _ = iter.Pull(func(yield func(struct{}) bool) {
		s.meta, s.err = run(func(r *sim.Record) {
			s.recorder.Observe(r)
			if s.world == nil && s.recorder.World() != nil {
				s.world = s.recorder.World()
				s.world.OnEvent("live", func() error { return s.eventDone(yield) })
			}
		})
	})
	return s
}

// eventDone yields for as long as the run is at its limit.
func (s *Session) eventDone(yield func(struct{}) bool) error {
	for !s.stopping && (s.world.Now() >= s.until || s.world.Events() >= s.events) {
		yield(struct{}{})
	}
	if s.stopping {
		s.world.Fail(sim.Unknown, "live", "stopped")
	}
	return nil
}

// Advance continues the run until the given virtual time or for the given number of events,
// whichever comes first.
func (s *Session) Advance(until time.Duration, events uint64) Progress {
	s.until, s.events = until, events
	if s.world != nil {
		s.events += s.world.Events()
	}
	if !s.ended {
		_, running := s.next()
		s.ended = !running
	}
	p := Progress{Chunk: s.recorder.Take(), Ended: s.ended}
	switch {
	case s.err != nil:
		p.Error = s.err.Error()
	case s.ended:
		p.Meta = &s.meta
	}
	return p
}

// Apply starts a fault at the current instant, after everything that is already due. It ignores
// f.At.
func (s *Session) Apply(f sim.Fault) error {
	return s.act(Action{Plan: sim.Plan{Faults: []sim.Fault{f}}})
}

// Lift ends the active faults that have the same kind, hosts and peers as f. They end at the
// current instant, after everything that is already due.
func (s *Session) Lift(f sim.Fault) error {
	return s.act(Action{Plan: sim.Plan{Faults: []sim.Fault{f}}, Lifts: true})
}

// Send is like Apply for an input.
func (s *Session) Send(in sim.Input) error {
	return s.act(Action{Plan: sim.Plan{Inputs: []sim.Input{in}}})
}

// Spare ends an active network fault on the link between two hosts. On its other links, the fault
// goes on until its end.
func (s *Session) Spare(f sim.Fault, a, b string) error {
	if err := s.Lift(f); err != nil {
		return err
	}
	if f.For > 0 {
		f.For = max(f.At+f.For-s.world.Now(), 1)
	}
	if len(f.Peers) == 0 {
		for _, h := range s.world.Hosts() {
			if !slices.Contains(f.Hosts, h.Name()) {
				f.Peers = append(f.Peers, h.Name())
			}
		}
	}
	if !slices.Contains(f.Hosts, a) {
		a, b = b, a
	}
	ofOthers, ofHost := f, f
	ofOthers.Hosts = without(f.Hosts, a)
	ofHost.Hosts = []string{a}
	ofHost.Peers = without(f.Peers, b)
	for _, rest := range []sim.Fault{ofOthers, ofHost} {
		if len(rest.Hosts) == 0 || len(rest.Peers) == 0 {
			continue
		}
		if err := s.Apply(rest); err != nil {
			return err
		}
	}
	return nil
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}

// act does an action now, and records it.
func (s *Session) act(a Action) error {
	if s.world == nil || s.ended {
		return errNotRunning
	}
	a.Event = s.world.Events()
	for i := range a.Plan.Faults {
		a.Plan.Faults[i].At = s.world.Now()
	}
	for i := range a.Plan.Inputs {
		a.Plan.Inputs[i].At = s.world.Now()
	}
	if err := a.do(s.world); err != nil {
		return err
	}
	s.actions = append(s.actions, a)
	return nil
}

// Actions returns what the user has done so far, in order.
func (s *Session) Actions() []Action { return s.actions }

// Stop aborts the run with the verdict Unknown.
func (s *Session) Stop() {
	s.stopping = true
	for !s.ended {
		_, running := s.next()
		s.ended = !running
	}
}
