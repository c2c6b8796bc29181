package engine_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// A service is a member that obeys inputs: "VERB FIRST LAST", where the verb is claim, give, remove
// or leave. FIRST also selects the other member.
type service struct {
	*engine.Process
	host    *sim.Host
	cluster *cluster
}

func (s service) Handle(e sim.Event) {
	s.Process.Handle(e)
	if s.cluster.plant != nil {
		s.cluster.plant(s.Process)
	}
	if e.Kind != sim.EventInput || s.View() == nil {
		return
	}
	first, _ := strconv.Atoi(e.Args[1])
	last, _ := strconv.Atoi(e.Args[2])
	verb, ranges := e.Args[0], []engine.Range{{First: first, Last: last}}
	other := s.View().Members[first%len(s.View().Members)].ID
	done := func(err error) {
		if err != nil {
			return
		}
		if s.cluster.succeeded[verb]++; verb == "leave" {
			s.host.Crash("it has left") // and its supervisor starts it again
		}
	}
	switch verb {
	case "claim":
		s.Claim(ranges, done)
	case "give":
		s.HandOver(other, ranges, done)
	case "remove":
		s.Remove(other, done)
	case "leave":
		s.Leave(done)
	}
}

// idle stands in for a member that could not start.
type idle struct{}

func (idle) Handle(sim.Event)            {}
func (idle) NextDeadline() time.Duration { return sim.Never }

type cluster struct {
	*sim.World
	names []string
	// succeeded counts the inputs that have succeeded, by verb.
	succeeded map[string]int
	// plant, if not nil, plants a bug after each event of a member.
	plant func(*engine.Process)
	// options are those of each member at its next boot.
	options engine.Options
	// configure, if not nil, changes them for one member.
	configure func(name string, o *engine.Options)
}

func (c *cluster) optionsOf(h *sim.Host) engine.Options {
	options := c.options
	options.Metadata = h.Name()
	if c.configure != nil {
		c.configure(h.Name(), &options)
	}
	return options
}

// newCluster adds the hosts m1, m2 and so on. The first three are the seeds.
func newCluster(seed uint64, size int) *cluster {
	c := &cluster{World: sim.New(sim.Config{Seed: seed}), succeeded: map[string]int{}}
	c.options = engine.Options{Address: ":7946", Seeds: []string{"10.0.0.1:7946", "10.0.0.2:7946", "10.0.0.3:7946"}}
	for i := range size {
		c.addHost(fmt.Sprint("m", i+1))
	}
	return c
}

func (c *cluster) addHost(name string) {
	c.names = append(c.names, name)
	c.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
		p, err := engine.Boot(h, c.optionsOf(h))
		if err != nil {
			h.Crash(err.Error())
			return idle{}
		}
		return service{p, h, c}
	}), sim.HostOptions{RestartDelay: time.Second})
}

func (c *cluster) member(name string) *engine.Process {
	if s, ok := c.Host(name).Process().(interface{ process() *engine.Process }); ok {
		return s.process()
	}
	return nil
}

func (s service) process() *engine.Process { return s.Process }

// agrees reports whether the named members have the same view, in which only they are alive.
func (c *cluster) agrees(names ...string) bool {
	var first string
	for i, name := range names {
		if c.member(name) == nil || c.member(name).View() == nil {
			return false
		}
		view, alive := c.member(name).View(), 0
		text := string(view.Cluster)
		for _, m := range view.Members {
			text += fmt.Sprint(m, view.SlotsOf(m.ID))
			if m.Health != engine.Failed {
				alive++
			}
		}
		if i == 0 {
			first = text
		}
		if text != first || alive != len(names) {
			return false
		}
	}
	return true
}

// await runs until the members agree.
func (c *cluster) await(t *testing.T, names ...string) {
	t.Helper()
	for end := c.Now() + 2*time.Minute; !c.agrees(names...); c.Run(c.Now() + 200*time.Millisecond) {
		if c.Now() > end || c.Ended() {
			t.Fatalf("seed %d: %v do not agree: %+v", c.Report("").Seed, names, c.Failure())
		}
	}
}

// fault applies a fault to some hosts. If it has no duration, it lasts until Heal.
func (c *cluster) fault(t *testing.T, kind sim.FaultKind, duration time.Duration, hosts ...string) {
	t.Helper()
	if err := c.Apply(sim.Fault{Kind: kind, Hosts: hosts, For: duration}); err != nil {
		t.Fatal(err)
	}
}

// must runs a change that has to succeed.
func (c *cluster) must(t *testing.T, begin func(done func(error))) {
	t.Helper()
	if err := c.do(begin); err != nil {
		t.Fatal(err)
	}
}

// do runs a change to its end.
func (c *cluster) do(begin func(done func(error))) error {
	result := errors.New("no outcome")
	ended := false
	begin(func(err error) { result, ended = err, true })
	c.RunUntil(c.Now()+time.Minute, func() bool { return ended })
	return result
}

func TestOneOfTwoClaimsWins(t *testing.T) {
	c := newCluster(1, 3)
	c.await(t, c.names...)
	all := []engine.Range{{First: 0, Last: engine.Slots - 1}}
	var results []error
	for _, name := range c.names {
		if m := c.member(name); m.View().SlotsOf(m.View().Self) == nil {
			m.Claim(all, func(err error) { results = append(results, err) })
		}
	}
	c.Run(c.Now() + 5*time.Second)
	if len(results) != 2 || !slices.Contains(results, nil) || !slices.Contains(results, engine.ErrConflict) {
		t.Errorf("the claims gave %v", results)
	}
}

func TestMinorityCannotClaim(t *testing.T) {
	c := newCluster(1, 3)
	c.await(t, c.names...)
	c.Run(c.Now() + 5*time.Second) // all become voters
	name := c.names[slices.IndexFunc(c.names, func(name string) bool { return c.member(name).View().Owner("").Metadata != name })]
	if err := c.Apply(sim.Fault{Kind: sim.FaultPartition, Hosts: []string{name}}); err != nil {
		t.Fatal(err)
	}
	m := c.member(name)
	claim := func(done func(error)) { m.Claim([]engine.Range{{}}, done) }
	if err := c.do(claim); !errors.Is(err, engine.ErrUnknown) || m.View().SlotsOf(m.View().Self) != nil {
		t.Errorf("the claim gave %v", err)
	}
}

func TestLeaveAndRemove(t *testing.T) {
	c := newCluster(1, 5)
	c.await(t, c.names...)
	m1, m4, m5 := c.member("m1"), c.member("m4"), c.member("m5")
	check := func(what string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	check("claim", c.do(func(done func(error)) { m4.Claim([]engine.Range{{First: 0, Last: 99}}, done) }))
	check("claim", c.do(func(done func(error)) { m5.Claim([]engine.Range{{First: 100, Last: 199}}, done) }))
	check("leave", c.do(m4.Leave))
	gone := m5.View().Self
	check("crash", c.Apply(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{"m5"}}))
	c.await(t, "m1", "m2", "m3")
	if c.do(func(done func(error)) { m1.Remove(gone, done) }) == nil {
		t.Error("a member that owns slots was removed")
	}
	check("claim", c.do(func(done func(error)) { m1.Claim(m1.View().SlotsOf(gone), done) }))
	check("remove", c.do(func(done func(error)) { m1.Remove(gone, done) }))
	c.Run(c.Now() + 10*time.Second)
	owned := 0
	for _, m := range m1.View().Members {
		for _, r := range m1.View().SlotsOf(m.ID) {
			owned += r.Last - r.First + 1
		}
	}
	if members := m1.View().Members; len(members) != 3 || owned != engine.Slots {
		t.Errorf("%v own %d slots", members, owned)
	}
}

func TestMetadataOfAnyBytesReachesAll(t *testing.T) {
	c := newCluster(1, 3)
	c.await(t, c.names...)
	metadata := make([]byte, engine.MaxMetadata)
	random.New(1).Fill(metadata)
	if c.member("m1").SetMetadata(string(metadata)+"x") == nil {
		t.Error("too much metadata was accepted")
	}
	if err := c.member("m1").SetMetadata(string(metadata)); err != nil {
		t.Fatal(err)
	}
	c.Run(c.Now() + 5*time.Second)
	if !slices.ContainsFunc(c.member("m3").View().Members, func(m engine.Info) bool { return m.Metadata == string(metadata) }) {
		t.Errorf("m3 sees %q", c.member("m3").View().Members)
	}
}

func TestSuspicionIsVisible(t *testing.T) {
	c := newCluster(1, 3)
	c.await(t, c.names...)
	if err := c.Apply(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{"m3"}}); err != nil {
		t.Fatal(err)
	}
	for _, health := range []engine.Health{engine.Suspected, engine.Failed} {
		if !c.RunUntil(c.Now()+15*time.Second, func() bool {
			return slices.ContainsFunc(c.member("m1").View().Members, func(m engine.Info) bool { return m.Health == health })
		}) {
			t.Errorf("m3 is never %s", health)
		}
	}
}

var all = engine.Range{First: 0, Last: engine.Slots - 1}
