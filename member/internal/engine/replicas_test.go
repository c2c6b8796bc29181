package engine_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
)

// This file has a simulated service that replicates counters. A counter shows a write that is
// applied twice, which a register would not.

// counterKeys have a slot each, and counterOfSlot is the inverse.
var counterKeys, counterOfSlot = func() (keys []string, ofSlot [engine.Slots]string) {
	for i := range 32 {
		key := fmt.Sprint("k", i)
		keys, ofSlot[engine.SlotOf(key)] = append(keys, key), key
	}
	return keys, ofSlot
}()

// A count reads a counter, adds 1 to it, or loads a value after a loss.
type count struct {
	key   string
	adds  bool
	loads int
}

var counterModel = checker.Model[int, count, int]{
	Step: func(value int, c count) (int, int) {
		switch {
		case c.adds:
			value++
		case c.loads > 0:
			value = c.loads
		}
		return value, value
	},
	Key:   func(c count) string { return c.key },
	Reads: func(c count) bool { return !c.adds && c.loads == 0 },
}

// counters is a cluster of that service.
type counters struct {
	*cluster
	disks
	history history.History[count, int]
	// pause is the mean time between two requests at a primary, and quiet stops them.
	pause time.Duration
	quiet bool
	// loads sets State.StartEmpty, and loaded counts its calls for a key.
	loads  bool
	loaded int
	// fail, if not nil, is called first by Export and Import. Its error is the result.
	fail func(host, function string) error
	// The tasks that the host stuck begins do not run, but are added to stuckTasks.
	stuck      string
	stuckTasks []func()
	// queueLimit, if not 0, is passed to SetQueueLimit.
	queueLimit int
	// defersSteps lets any event come between a write and its step.
	defersSteps bool
	// entryPadding makes the entries longer.
	entryPadding int
	// skew is added to the results of Apply at a host.
	skew map[string]int

	// newest is the newest configuration of any member.
	newest *topology.State
	// mayStartEmpty are the keys whose shard is new or has lost all in-sync members, until their
	// next write.
	mayStartEmpty map[string]bool
	losses        int
	// wasWhole is set once isWhole has been true, so that the first shard has started all slots.
	wasWhole bool
	// unanswered counts the writes of each key that have no result, or never will.
	unanswered map[string]int
	// writes counts the acknowledged writes, and longestGap is the longest time between two.
	writes     int
	writtenAt  time.Duration
	longestGap time.Duration
}

func newCounters(seed uint64, replicas, size int) *counters {
	c := &counters{cluster: newCluster(seed, 0), pause: 20 * time.Millisecond}
	c.mayStartEmpty, c.unanswered = map[string]bool{}, map[string]int{}
	c.options.Replicas, c.options.FailureTimeout = replicas, 2*time.Second
	c.options.Seeds = c.options.Seeds[:min(size, 3)]
	for _, key := range counterKeys {
		c.mayStartEmpty[key] = true
	}
	c.grow(size)
	return c
}

func (c *counters) grow(by int) {
	for range by {
		name := fmt.Sprint("m", len(c.names)+1)
		c.names = append(c.names, name)
		c.AddHost(name, sim.ProgramFunc(c.boot), sim.HostOptions{RestartDelay: 300 * time.Millisecond})
	}
}

// A counter is one member of the service. It makes its own requests, so a primary that is cut off
// gets some too.
type counter struct {
	service
	all    *counters
	values map[string]int
	// pending and reading count the writes and the reads of each key that wait for their outcome. Many
	// would make the history too hard to check.
	pending, reading map[string]int
	timers           []func()
	isDurable        bool
}

func (c *counters) boot(h *sim.Host) sim.Process {
	s := &counter{all: c, values: map[string]int{}, pending: map[string]int{}, reading: map[string]int{}}
	options := c.options
	options.State = &engine.State{Apply: s.apply, Export: s.export, Import: s.load, Drop: s.drop, Timeout: 2 * time.Second}
	if c.loads {
		options.State.StartEmpty = s.startEmpty
	}
	if options.Metadata = h.Name(); c.configure != nil {
		c.configure(h.Name(), &options)
	}
	boot := engine.Boot
	if c.logBytes > 0 {
		boot = c.bootDurable
	}
	s.host = h // a replay calls the service
	p, err := boot(h, options)
	if err != nil {
		h.Crash(err.Error())
		return idle{}
	}
	s.service, s.isDurable = service{p, h, c.cluster}, options.Durable
	if options.Replicas > 0 && options.State != nil {
		p.SlowDown(100, s.startTask)
		p.SetFrame(100)
		if c.queueLimit > 0 {
			p.SetQueueLimit(c.queueLimit)
		}
		s.after(c.pause, s.request)
	}
	return s
}

func (s *counter) startTask(task func()) {
	begin := func() { s.after(3*time.Millisecond, task) }
	if c := s.all; c.stuck == s.host.Name() {
		c.stuckTasks = append(c.stuckTasks, begin)
	} else {
		begin()
	}
}

func (c *counters) resumeTasks() {
	for _, begin := range c.stuckTasks {
		begin()
	}
	c.stuck, c.stuckTasks = "", nil
}

// after calls f after a random time with the given mean.
func (s *counter) after(mean time.Duration, f func()) {
	s.host.After(s.host.Random("counter").Exponential(mean), uint64(len(s.timers)))
	s.timers = append(s.timers, f)
}

func (s *counter) Handle(e sim.Event) {
	if e.Kind == sim.EventTimer {
		s.timers[e.Token]()
	}
	s.service.Handle(e)
	s.EnableAssertions()
	if s.isDurable {
		s.watchOldCopy()
	}
	if s.View() != nil && s.View().Cluster != "" {
		s.all.onConfiguration(s.Configuration())
	}
}

func (s *counter) request() {
	// The time to the next request is short, so that a change of pause soon has its effect.
	source, interval := s.host.Random("counter"), min(s.all.pause, 15*time.Millisecond)
	s.after(interval, s.request)
	if s.View() == nil || s.all.quiet || source.IntN(int(s.all.pause/interval)) > 0 {
		return
	}
	isForeign := func(key string) bool { return !s.Configuration().IsPrimaryOf(slotOf(key), s.Self().Node) }
	own := slices.DeleteFunc(slices.Clone(counterKeys), isForeign)
	if len(own) == 0 {
		return
	}
	key := own[source.IntN(len(own))]
	if source.IntN(3) > 0 {
		s.add(key)
	}
	if source.IntN(2) == 0 {
		s.read(key)
	}
}

func slotOf(key string) slots.Slot { return slots.Slot(engine.SlotOf(key)) }

func (s *counter) add(key string) {
	c := s.all
	if s.pending[key] == 2 || c.unanswered[key] == 7 {
		return
	}
	s.pending[key]++
	c.unanswered[key]++
	operation, losses := c.history.Client(s.host).Call(count{key: key, adds: true}), c.losses
	started := s.StartedSlots()
	write := s.Write
	if c.defersSteps {
		write = s.WriteWithoutStep
	}
	if write(key, []byte(key+strings.Repeat(" ", c.entryPadding)), func(result []byte, err error) {
		if s.pending[key]--; err != nil {
			return
		}
		value, _ := strconv.Atoi(string(result))
		operation.Return(value)
		c.unanswered[key]--
		c.writes++
		c.longestGap, c.writtenAt = max(c.longestGap, c.Now()-c.writtenAt), c.Now()
		if c.losses == losses { // the source of a move may acknowledge a write after the target has lost it
			delete(c.mayStartEmpty, key)
			c.unstarted = c.unstarted.Subtract(started)
		}
		if c.acknowledged != nil && (c.losses == losses || s.View().Durable()) {
			c.acknowledged[key] = max(c.acknowledged[key], value)
		}
	}) != nil {
		s.pending[key]--
		c.unanswered[key]--
		operation.Refuse()
	}
}

func (s *counter) read(key string) {
	if s.reading[key] == 3 && !s.all.quiet {
		return
	}
	s.reading[key]++
	var value int
	operation := s.all.history.Client(s.host).Call(count{key: key})
	if s.Read(key, func() { value = s.values[key] }, func(err error) {
		s.reading[key]--
		if err == nil {
			operation.Return(value)
		} else {
			operation.Refuse()
		}
	}) != nil {
		s.reading[key]--
		operation.Refuse()
	}
}

func (s *counter) apply(slot int, _ []byte) []byte {
	key := counterOfSlot[slot]
	s.values[key]++
	return strconv.AppendInt(nil, int64(s.values[key]+s.all.skew[s.host.Name()]), 10)
}

func (s *counter) failure(function string) error {
	if s.all.fail == nil {
		return nil
	}
	return s.all.fail(s.host.Name(), function)
}

func (s *counter) export(_ context.Context, slot int, w io.Writer) error {
	key := counterOfSlot[slot]
	if key == "" || s.values[key] == 0 {
		return nil
	}
	if _, err := fmt.Fprint(w, s.values[key], strings.Repeat(" ", 250)); err != nil { // it takes three parts
		return err
	}
	return s.failure("Export")
}

func (s *counter) load(_ context.Context, slot int, r io.Reader) error {
	var value int
	if _, err := fmt.Fscan(r, &value); err != nil {
		return err
	}
	if err := s.failure("Import"); err != nil {
		return err
	}
	s.values[counterOfSlot[slot]] = value
	return nil
}

func (s *counter) drop(_ context.Context, slot int) error {
	if key := counterOfSlot[slot]; key != "" {
		delete(s.values, key)
	}
	return nil
}

// startEmpty loads another value each time. It enters that into the history without an outcome,
// because the member may stop before the slot opens.
func (s *counter) startEmpty(_ context.Context, slot int) error {
	c, key := s.all, counterOfSlot[slot]
	if isExcused := c.mayStartEmpty[key] || key == "" && (c.losses > 0 || !c.wasWhole); !isExcused {
		c.Fail(sim.Violation, "loss", fmt.Sprintf("slot %d starts empty, although an in-sync member has survived", slot))
	}
	if key == "" {
		return nil
	}
	c.loaded++
	s.values[key] = 10_000 * c.loaded
	c.history.Client(s.host).Call(count{key: key, loads: s.values[key]})
	return nil
}

// onConfiguration excuses the keys of the shards that have lost all in-sync members of the last
// one.
func (c *counters) onConfiguration(state *topology.State) {
	last := c.newest
	if last != nil && state.Version <= last.Version {
		return
	}
	if c.newest = state; last == nil || engine.IsDurable(last) {
		return
	}
	for _, shard := range last.Shards() {
		if !last.HasCopies(shard.ID) || len(c.survivors(last, &shard)) > 0 {
			continue
		}
		c.losses++
		c.unstarted = c.unstarted.Union(last.SlotsOf(shard.ID))
		for _, key := range counterKeys {
			if owner, _ := last.Owner(slotOf(key)); owner.ID == shard.ID {
				c.mayStartEmpty[key] = true
				delete(c.acknowledged, key)
			}
		}
	}
}

// survivors returns the hosts of a shard's in-sync members that have not stopped since.
func (c *counters) survivors(state *topology.State, shard *topology.Shard) (names []string) {
	for _, name := range c.names {
		if m := c.member(name); m != nil {
			listed, ok := shard.InSyncReplica(m.Self().Node)
			if n, _ := state.Node(listed.Node); shard.Revision == 0 {
				listed.Boot = n.Boot
			}
			if ok && listed == m.Self() {
				names = append(names, name)
			}
		}
	}
	return names
}

// shardOf returns the hosts that survive of a key's in-sync set, the primary first.
func (c *counters) shardOf(key string) []string {
	shard, _ := c.newest.Owner(slotOf(key))
	names := c.survivors(c.newest, &shard)
	if i := slices.IndexFunc(names, func(name string) bool { return c.member(name).Self().Node == shard.Primary }); i > 0 {
		names[0], names[i] = names[i], names[0]
	}
	return names
}

func (c *counters) counter(name string) *counter {
	s, _ := c.Host(name).Process().(*counter)
	return s
}

func (c *counters) activeShards() (count int) {
	for _, shard := range c.newest.Shards() {
		if c.newest.HasCopies(shard.ID) {
			count++
		}
	}
	return count
}

// isWhole reports whether no slot moves, and each key has a primary that serves it, and all its
// replicas.
func (c *counters) isWhole() bool {
	if c.newest == nil || c.newest.Migrating() {
		return false
	}
	isWhole := !slices.ContainsFunc(counterKeys, func(key string) bool {
		names := c.shardOf(key)
		return len(names) != c.newest.Policy().Members || c.member(names[0]).Read(key, func() {}, func(error) {}) != nil
	})
	c.wasWhole = c.wasWhole || isWhole
	return isWhole
}

// until runs until a condition holds.
func (c *counters) until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := c.Now() + 2*time.Minute; !c.Ended() && !condition(); c.Run(c.Now() + 100*time.Millisecond) {
		if c.Now() < end {
			continue
		}
		for _, name := range c.names {
			if s := c.counter(name); s != nil && s.View() != nil {
				t.Log(name, s.Self(), s.Stats(), s.values, s.DescribeReplication())
			}
		}
		t.Fatalf("seed %d: %s has not happened:\n%v\n%v\n%v", c.Report("").Seed, what, c.newest, c.bootErrors, c.logged)
	}
}

// check lets the cluster recover. It then compares the members' states, and checks the history.
func (c *counters) check(t *testing.T) {
	t.Helper()
	c.Heal()
	c.quiet = true
	// mismatch returns a member with other values than the primaries of its keys, or "".
	mismatch := func() string {
		want := map[string]map[string]int{}
		for _, key := range counterKeys {
			names := c.shardOf(key)
			for _, name := range names {
				if value := c.counter(names[0]).values[key]; want[name] == nil && value > 0 {
					want[name] = map[string]int{key: value}
				} else if value > 0 {
					want[name][key] = value
				}
			}
		}
		for _, name := range c.names {
			if s := c.counter(name); s != nil && !maps.Equal(s.values, want[name]) {
				return fmt.Sprintf("%s has %v, want %v", name, s.values, want[name])
			}
		}
		return ""
	}
	differsSince := c.Now()
	c.until(t, "recovery", func() bool {
		if !c.isWhole() {
			differsSince = c.Now()
			return false
		}
		if c.Now() > differsSince+20*time.Second && mismatch() != "" {
			c.Fail(sim.Violation, "replicas", mismatch())
		}
		return mismatch() == ""
	})
	for i := 0; i < len(counterKeys) && !c.Ended(); i++ {
		c.counter(c.shardOf(counterKeys[i])[0]).read(counterKeys[i])
	}
	history.Check(c.World, &c.history, counterModel, checker.Options{PorcupineFirst: true})
}

func (c *counters) mustPass(t *testing.T) {
	t.Helper()
	if c.check(t); c.Failure() != nil {
		t.Errorf("%+v", c.Failure())
	}
}

// close stops a member as Member.Close does, and starts it again after a while.
func (c *counters) close(t *testing.T, name string, down time.Duration) {
	t.Helper()
	m := c.member(name)
	for end := c.Now() + 3*time.Second; c.Now() < end && !c.Ended() && c.member(name) == m && m.StepAside(); {
		c.Run(c.Now() + 5*time.Millisecond)
	}
	c.fault(t, sim.FaultKill, down, name)
}
