package engine_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// This file simulates the deployment of the manual: each machine runs one process with several
// members, and a roll stops the next process once WaitInSync has returned for all members of the last.

var rollSeeds = flag.Int("roll-seeds", 0, "the number of seeds of TestRollByTheManualLosesNothing")

// A fleet is a cluster of machines that count writes.
type fleet struct {
	*sim.World
	replicas int
	names    []string
	// acknowledged has the highest count of each key that a write has returned.
	acknowledged map[string]int
}

// A machine is the process of one host.
type machine struct {
	fleet   *fleet
	host    *sim.Host
	members []*engine.Process
}

// A subdirectory is the part of a disk whose names have a prefix.
type subdirectory struct {
	storage.Directory
	prefix string
}

func (d subdirectory) Create(name string) (storage.File, error) {
	return d.Directory.Create(d.prefix + name)
}
func (d subdirectory) Open(name string) (storage.File, error) {
	return d.Directory.Open(d.prefix + name)
}
func (d subdirectory) Remove(name string) error { return d.Directory.Remove(d.prefix + name) }
func (d subdirectory) Rename(from, to string) error {
	return d.Directory.Rename(d.prefix+from, d.prefix+to)
}

func (d subdirectory) List() (names []string, err error) {
	all, err := d.Directory.List()
	for _, name := range all {
		if name, ok := strings.CutPrefix(name, d.prefix); ok {
			names = append(names, name)
		}
	}
	return names, err
}

// A tenant is a host as one of its members sees it.
type tenant struct {
	*sim.Host
	index int
}

func (t tenant) Disk() storage.Directory {
	return subdirectory{t.Host.Disk(), fmt.Sprint(t.index, "-")}
}

func (f *fleet) add(zone string, size int) {
	name := fmt.Sprint("machine", len(f.names)+1)
	f.names = append(f.names, name)
	f.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
		m := &machine{fleet: f, host: h}
		for i := range size {
			p, err := engine.Boot(sim.NewHost(name, h.Address(), tenant{h, i}), engine.Options{
				Address: fmt.Sprint(":", 7946+i), Seeds: []string{"10.0.0.1:7946"}, Zone: zone, Replicas: f.replicas,
				FailureTimeout: 2 * time.Second, State: newCountingState(),
				Insecure: true, // Boot takes a host from NewHost for a real one
			})
			if err != nil {
				h.Crash(err.Error())
				return idle{}
			}
			m.members = append(m.members, p)
		}
		h.After(0, 0)
		return m
	}), sim.HostOptions{})
}

func newCountingState() *engine.State {
	counts := map[int]int{}
	return &engine.State{
		Apply: func(slot int, _ []byte) []byte {
			counts[slot]++
			return strconv.AppendInt(nil, int64(counts[slot]), 10)
		},
		Export: func(_ context.Context, slot int, w io.Writer) (err error) {
			if counts[slot] > 0 {
				_, err = fmt.Fprint(w, counts[slot])
			}
			return err
		},
		Import: func(_ context.Context, slot int, r io.Reader) error {
			var count int
			_, err := fmt.Fscan(r, &count)
			counts[slot] = count
			return err
		},
		Drop: func(_ context.Context, slot int) error {
			delete(counts, slot)
			return nil
		},
	}
}

func (m *machine) Handle(e sim.Event) {
	for _, p := range m.members {
		p.Handle(e)
	}
	if e.Kind == sim.EventTimer {
		m.host.After(50*time.Millisecond, 0)
		m.write(counterKeys[m.host.Random("machine").IntN(len(counterKeys))], func() {})
	}
}

func (m *machine) NextDeadline() time.Duration {
	deadline := sim.Never
	for _, p := range m.members {
		deadline = min(deadline, p.NextDeadline())
	}
	return deadline
}

// write adds to a key if one of the members serves it, and fails the run if its count has fallen.
func (m *machine) write(key string, succeeded func()) {
	f := m.fleet
	before := f.acknowledged[key]
	for _, p := range m.members {
		_ = p.Write(key, nil, func(result []byte, err error) { // most members refuse
			if err != nil {
				return
			}
			count, _ := strconv.Atoi(string(result))
			if count <= before {
				f.Fail(sim.Violation, "loss", fmt.Sprintf("%s counts %d after %d acknowledged writes", key, count, before))
			}
			f.acknowledged[key] = max(f.acknowledged[key], count)
			succeeded()
		})
	}
}

func (f *fleet) machine(name string) *machine {
	m, _ := f.Host(name).Process().(*machine)
	return m
}

// until runs until a condition holds, which it checks at an interval.
func (f *fleet) until(what string, interval time.Duration, condition func() bool) {
	for end := f.Now() + 2*time.Minute; !f.Ended() && !condition(); f.Run(f.Now() + interval) {
		if f.Now() > end {
			f.Fail(sim.Violation, "progress", what+" has not happened")
		}
	}
}

func (f *fleet) awaitReady(name string) {
	var ready []*engine.Process
	f.until("the readiness of "+name, 20*time.Millisecond, func() bool {
		m := f.machine(name)
		if m == nil {
			return false
		}
		for _, p := range m.members {
			if !slices.Contains(ready, p) && p.CheckInSync() == nil {
				ready = append(ready, p)
			}
		}
		return len(ready) == len(m.members)
	})
}

// writeAll waits for a write of each key.
func (f *fleet) writeAll() {
	missing := slices.Clone(counterKeys)
	f.until("a write of each key", 200*time.Millisecond, func() bool {
		for _, key := range slices.Clone(missing) {
			for _, name := range f.names {
				f.machine(name).write(key, func() { missing = slices.DeleteFunc(missing, func(k string) bool { return k == key }) })
			}
		}
		return len(missing) == 0
	})
}

// restart closes all members of a machine together, and starts the process again after a while.
func (f *fleet) restart(t *testing.T, name string, down time.Duration) {
	running, end := slices.Clone(f.machine(name).members), f.Now()+3*time.Second
	f.until("the stop of "+name, 5*time.Millisecond, func() bool {
		running = slices.DeleteFunc(running, func(p *engine.Process) bool {
			if p.StepAside() && f.Now() < end {
				return false
			}
			p.Close()
			return true
		})
		return len(running) == 0
	})
	if err := f.Apply(sim.Fault{Kind: sim.FaultKill, Hosts: []string{name}, For: down}); err != nil {
		t.Fatal(err)
	}
}

// roll runs one seed, and returns its failure or nil. The machines join one by one or together, and
// the roll may begin while their shards still form.
func roll(t *testing.T, seed uint64) *sim.Failure {
	source := random.Derive(seed, "roll")
	f := &fleet{World: sim.New(sim.Config{Seed: seed}), replicas: 1 + source.IntN(2), acknowledged: map[string]int{}}
	zones := [][]string{{"a", "a", "a"}, {"a", "b", "c", "a"}, {"a", "a", "b"}, {"b", "a", "a", "a"}, {"", "", ""}}[seed%5]
	together := []int{1, 1, 2, 3}[source.IntN(4)]
	sizes := [][]int{{3}, {f.replicas + 1}, {1, 2, 3}}[source.IntN(3)]
	for i, zone := range zones {
		f.add(zone, sizes[source.IntN(len(sizes))])
		if i+1 >= together {
			f.awaitReady(f.names[i])
		}
	}
	for _, name := range f.names {
		f.awaitReady(name)
	}
	f.writeAll()
	f.Run(f.Now() + time.Duration(source.IntN(2))*8*time.Second)
	for turn, first := 0, source.IntN(len(zones)); turn < len(zones) && !f.Ended(); turn++ {
		i := (first + turn) % len(zones)
		f.restart(t, f.names[i], []time.Duration{time.Millisecond, time.Second, 6 * time.Second}[source.IntN(3)])
		f.awaitReady(f.names[i])
	}
	f.writeAll()
	return f.Failure()
}

func TestRollByTheManualLosesNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(max(*rollSeeds, longtest.Pick(2, 15))) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			if failure := roll(t, seed); failure != nil {
				t.Errorf("%.1500s", fmt.Sprintf("%+v", failure))
			}
		})
	}
}
