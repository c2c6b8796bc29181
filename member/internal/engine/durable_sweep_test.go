package engine_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

var (
	durableSeeds = flag.Int("durable-seeds", 0, "the number of seeds of TestDurableStateIsLinearizableUnderFaults")
	durableFirst = flag.Int("durable-first", 0, "the first of those seeds")
)

// disks is what the counters have with Options.Durable.
type disks struct {
	// logBytes is the growth that causes a rewrite.
	logBytes int
	// oldCopies has the shard of each host whose last event has left an old copy beside a full sync.
	oldCopies map[string]topology.ShardID
	// wipes are the hosts that lose their data log at their next boot.
	wipes map[string]bool
	// acknowledged has the highest result of each key, since its shard last lost a volatile state.
	acknowledged map[string]int
	// bootErrors has the last error of each host's Boot.
	bootErrors map[string]error
	// tornTails counts the boots that have found one, and logged the lines of the members' loggers.
	tornTails int
	logged    logCounter
	backups   []storage.Directory
	// volatile are the hosts that boot without Options.Durable.
	volatile map[string]bool
	// hasSoundDisks is set until a disk may fail a read.
	hasSoundDisks bool
	// unstarted are the slots that have lost their volatile state, and that no disk need have yet. A slot
	// leaves the set once its primary has started it, and then acknowledged a write to any slot.
	unstarted slots.Set
}

// A logCounter counts the lines that a logger writes, by their message.
type logCounter map[string]int

func (l logCounter) Write(line []byte) (int, error) {
	_, message, _ := strings.Cut(string(line), `msg="`)
	message, _, _ = strings.Cut(message, `"`)
	l[message]++
	return len(line), nil
}

func (l logCounter) count(part string) (count int) {
	for message, lines := range l {
		if strings.Contains(message, part) {
			count += lines
		}
	}
	return count
}

func newLogger(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }

func newDurableCounters(seed uint64, replicas, size int) *counters {
	c := newCounters(seed, replicas, size)
	c.disks = disks{
		logBytes: 3000, oldCopies: map[string]topology.ShardID{}, wipes: map[string]bool{},
		acknowledged: map[string]int{}, bootErrors: map[string]error{}, logged: logCounter{},
	}
	c.options.Durable, c.options.Logger = true, newLogger(c.logged)
	c.loads = true
	return c
}

// bootDurable boots a member, and checks that it has not lost an old copy.
func (c *counters) bootDurable(h *sim.Host, options engine.Options) (*engine.Process, error) {
	name := h.Name()
	if c.wipes[name] {
		if err := removeDataLog(h.Disk()); err != nil {
			return nil, err
		}
		delete(c.wipes, name)
		delete(c.oldCopies, name)
	}
	p, err := engine.BootWithSmallLog(h, options, c.logBytes)
	if c.bootErrors[name] = err; err != nil || !options.Durable {
		return p, err
	}
	if p.TornBytes() > 0 {
		c.tornTails++
	}
	shard, hasState := p.LoggedShard()
	if old, had := c.oldCopies[name]; had && !hasState && (shard == old || shard.IsZero()) {
		c.Fail(sim.Violation, "old copy", name+" has lost its state in a full sync")
	}
	return p, nil
}

func removeDataLog(dir storage.Directory) error {
	names, err := dir.List()
	for _, name := range names {
		if strings.HasPrefix(name, engine.DataLogName) {
			err = errors.Join(err, dir.Remove(name))
		}
	}
	return errors.Join(err, dir.Sync())
}

func (s *counter) watchOldCopy() {
	delete(s.all.oldCopies, s.host.Name())
	if s.InLogPhase("beside the old copy") {
		s.all.oldCopies[s.host.Name()], _ = s.LoggedShard()
	}
}

// shardmates returns the running members of a member's shard.
func (c *counters) shardmates(name string) []string {
	shard, _ := c.newest.ShardOf(c.member(name).Self().Node)
	return slices.DeleteFunc(slices.Clone(c.names), func(other string) bool {
		return other != name && (c.member(other) == nil || !slices.Contains(shard.Members, c.member(other).Self().Node))
	})
}

// checkRestore restores from some disks, and compares the result with the least value of each key.
func (c *counters) checkRestore(least map[string]int, from ...storage.Directory) {
	c.checkRestoreExcept(slots.Set{}, least, from...)
}

// checkRestoreExcept is checkRestore for disks that may lack some slots.
func (c *counters) checkRestoreExcept(excused slots.Set, least map[string]int, from ...storage.Directory) {
	s := &counter{all: &counters{}, values: map[string]int{}, service: service{host: c.Host(c.names[0])}}
	missing, err := engine.RestoreInto(&engine.State{Apply: s.apply, Import: s.load, Drop: s.drop}, newSimulatedDisk(), from...)
	if errors.Is(err, engine.ErrNoWholeSlot) {
		missing, err = slots.All(), nil
	}
	if missing = missing.Subtract(excused); err != nil || !missing.Empty() {
		c.Fail(sim.Violation, "restore", fmt.Sprintf("the slots %q are missing; %v", missing, err))
	}
	for _, key := range counterKeys {
		if s.values[key] < least[key] {
			c.Fail(sim.Violation, "restore", fmt.Sprintf("%s is %d, but a write has returned %d", key, s.values[key], least[key]))
		}
	}
}

// checkRestoreOfAll restores from the disks of all members, and from the backups.
func (c *counters) checkRestoreOfAll() {
	from := slices.Clone(c.backups)
	for _, name := range c.names {
		from = append(from, c.Host(name).SimulatedDisk())
	}
	c.checkRestoreExcept(c.unstarted, c.acknowledged, from...)
}

// backUp makes a backup at a member, and checks it if that succeeds. It calls between before each batch.
func (c *counters) backUp(name string, between func()) error {
	m, least, target := c.member(name), maps.Clone(c.acknowledged), newSimulatedDisk()
	err := m.BackUp(target, func(hasEnded func() bool) bool {
		between()
		c.RunUntil(c.Now()+20*time.Second, func() bool { return hasEnded() || c.member(name) != m })
		return hasEnded() && c.member(name) == m
	})
	if err == nil {
		c.checkRestore(least, target)
		c.backups = append(c.backups, target)
	}
	return err
}

func (c *counters) mustBackUp(t *testing.T) {
	t.Helper()
	if err := c.backUp(c.primary(), func() {}); err != nil {
		t.Fatal(err)
	}
}

// roll restarts the members in turn, after a change of their options. It calls between after each.
func (c *counters) roll(t *testing.T, change func(name string), between func()) {
	for _, name := range c.names {
		change(name)
		if c.member(name) == nil {
			c.RunUntil(c.Now()+10*time.Second, func() bool { return c.member(name) != nil })
		}
		if c.member(name) != nil {
			c.close(t, name, time.Millisecond)
		}
		c.Run(c.Now() + 100*time.Millisecond)
		between()
	}
}

// turnDurable rolls a volatile cluster, and may cut the power of some members halfway.
func (c *counters) turnDurable(t *testing.T, source *random.Stream, reached map[string]int) {
	c.roll(t, func(name string) { delete(c.volatile, name) }, func() {
		if source.IntN(4) > 0 {
			c.until(t, "a restart", c.isWhole)
			return
		}
		c.Run(c.Now() + source.Exponential(time.Second))
		for _, name := range c.names {
			if source.IntN(4) > 0 {
				c.fault(t, sim.FaultCrash, time.Millisecond+source.Exponential(500*time.Millisecond), name)
			}
		}
		reached["power losses before durability"]++
		c.Run(c.Now() + time.Second)
	})
	c.until(t, "durability", func() bool { return engine.IsDurable(c.newest) })
	reached["durability turned on"]++
	if source.IntN(2) == 0 {
		c.fault(t, sim.FaultCrash, time.Millisecond, c.names...)
	}
}

// rollSecret takes the next of secretRolls to all members, by a roll or by a power loss of all.
func (c *counters) rollSecret(t *testing.T, source *random.Stream) {
	before := c.options.Secret
	c.options.Secret = secretRolls[slices.Index(secretRolls, before)+1]
	if source.IntN(3) > 0 {
		c.roll(t, func(string) {}, func() { c.Run(c.Now() + source.Exponential(300*time.Millisecond)) })
	} else {
		c.fault(t, sim.FaultCrash, time.Millisecond+source.Exponential(500*time.Millisecond), c.names...)
	}
}

// operate does one of the things that an operator does beside the faults.
func (c *counters) operate(t *testing.T, source *random.Stream, reached map[string]int) {
	name := c.names[source.IntN(len(c.names))]
	m := c.member(name)
	switch what := source.IntN(3); {
	case m == nil || m.View() == nil:
	case what == 0:
		before, replicas := m.View().Replicas(), 1+source.IntN(min(3, len(c.names)-1))
		m.SetReplicas(replicas, func(err error) {
			if err == nil && replicas > before {
				reached["more replicas"]++
			} else if err == nil && replicas < before {
				reached["fewer replicas"]++
			}
		})
		c.RunUntil(c.Now()+time.Second, func() bool { return c.newest.Migrating() })
	case what == 1 && c.options.Secret != secretRolls[len(secretRolls)-1]:
		c.rollSecret(t, source)
		reached["secret "+fmt.Sprint(slices.Index(secretRolls, c.options.Secret))]++
	case what == 2:
		err := c.backUp(name, func() {
			if other := c.names[source.IntN(len(c.names))]; other != name && source.IntN(4) == 0 {
				c.fault(t, sim.FaultCrash, time.Millisecond+source.Exponential(time.Second), other)
			}
		})
		if err == nil {
			reached["backups"]++
		}
	}
}

// checkLogSizes lets a cluster without faults take many writes, and checks that all members rewrite their logs.
func (c *counters) checkLogSizes(t *testing.T) {
	// With a small queue limit, a snapshot may have a drop of each slot. The log then grows by as much before
	// the next rewrite, and each record has a frame.
	isTooLong := func(name string) bool {
		m := c.member(name)
		return m != nil && c.logSize(t, name) > max(200_000, 4*m.SnapshotBytes())
	}
	c.pause, c.entryPadding, c.fail = 10*time.Millisecond, 4000, nil
	writes := c.writes
	c.until(t, "many writes", func() bool { return c.writes > writes+150 })
	c.pause, c.entryPadding = calmPause, 0
	c.until(t, "a rewrite at each member", func() bool { return !slices.ContainsFunc(c.names, isTooLong) })
}

func newSimulatedDisk() *disksim.Disk {
	world := sim.New(sim.Config{})
	return world.AddHost("target", sim.ProgramFunc(func(*sim.Host) sim.Process { return idle{} }), sim.HostOptions{}).SimulatedDisk()
}

var durablePhases = slices.Concat(replicaPhases, engine.LogPhases)

var diskFaults = []string{"a power loss", "a torn write", "a disk error"}

// strikeDisk waits for a phase, and applies one of diskFaults there. It returns what it has done, or "".
func (c *counters) strikeDisk(t *testing.T, source *random.Stream, phase string, reached map[string]int) string {
	var victim string
	if !c.RunUntil(c.Now()+150*time.Millisecond, func() bool { victim = c.inPhase(phase); return victim != "" }) {
		return ""
	}
	what, hosts := diskFaults[source.IntN(len(diskFaults))], c.shardmates(victim)
	if source.IntN(3) == 0 {
		hosts = c.names
	}
	apply := func(fault sim.Fault) {
		if err := c.Apply(fault); err != nil {
			t.Fatal(err)
		}
	}
	down := func() time.Duration { return time.Millisecond + source.Exponential(500*time.Millisecond) }
	switch what {
	case "a power loss":
		for _, name := range hosts {
			c.fault(t, sim.FaultCrash, down(), name)
		}
		if c.hasSoundDisks {
			c.checkRestoreOfAll()
			reached["restores"]++
		}
	case "a torn write": // the power fails within an event, such as between a write and its sync
		for _, name := range hosts {
			apply(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{name}, For: down(), Amount: int64(1 + source.IntN(3))})
		}
	default:
		fault := sim.Fault{Kind: sim.FaultDiskFull, Hosts: []string{victim}, For: down()}
		if kind := source.IntN(4); kind < 3 {
			fault.Kind = []sim.FaultKind{sim.FaultDiskReadError, sim.FaultDiskWriteError, sim.FaultDiskSyncError}[kind]
			fault.Amount = 500_000
			c.hasSoundDisks = c.hasSoundDisks && kind > 0
		}
		if source.IntN(3) == 0 {
			fault.Hosts = hosts
		}
		apply(fault)
	}
	return phase + ": " + what
}

// loseLog takes the data log from a member whose shard is whole, and cuts the power of that shard.
func (c *counters) loseLog(t *testing.T, source *random.Stream) {
	names := c.shardOf(counterKeys[source.IntN(len(counterKeys))])
	c.wipes[names[source.IntN(len(names))]] = true
	for _, name := range names {
		c.fault(t, sim.FaultCrash, time.Millisecond+source.Exponential(time.Second), name)
	}
}

// sweepDurable runs one seed. It is like sweepReplicas, but whole shards lose their power, and no
// write may be lost.
func sweepDurable(t *testing.T, seed uint64, reached map[string]int, plant func(*engine.Process)) *counters {
	source := random.Derive(seed, "durable")
	replicas := []int{1, 2, 2}[source.IntN(3)]
	c := newDurableCounters(seed, replicas, 3)
	c.plant, c.pause, c.entryPadding, c.hasSoundDisks = plant, calmPause, 150, true
	if seed%3 == 2 {
		c.queueLimit = 2000
	}
	c.defersSteps = seed%4 == 2
	// The operator has a source of its own, and leaves a third of the seeds alone.
	operator := random.Derive(seed, "operator")
	operates := operator.IntN(3) > 0
	c.configure = func(name string, o *engine.Options) { o.Durable = !c.volatile[name] }
	if operates && operator.IntN(2) == 0 {
		c.volatile = map[string]bool{"m1": true, "m2": true, "m3": true}
	}
	if first := operator.IntN(2 * len(secretRolls)); operates && first < len(secretRolls)-1 {
		c.options.Secret = secretRolls[first]
	}
	c.until(t, "the first shard", c.isWhole)
	c.wasWhole = false // the slots without a key may still be starting empty
	c.Run(c.Now() + 500*time.Millisecond)
	c.wasWhole = true
	if c.volatile != nil {
		c.turnDurable(t, operator, reached)
	}
	if source.IntN(2) == 0 && c.isWhole() {
		c.mustBackUp(t)
	}
	c.grow(2*(replicas+1) - 3 + source.IntN(2))
	if source.IntN(4) == 0 {
		c.fail = func(_, function string) error {
			if !c.quiet && source.IntN(200) == 0 {
				return errors.New(function + " fails")
			}
			return nil
		}
	}
	from, until := c.Now(), c.Now()+15*time.Second
	var plan sim.Plan
	if source.IntN(3) == 0 {
		mix := sweepFaults(source.IntN(2) == 0)
		plan.Faults = mix.Draw(source.Uint64(), sim.FaultTargets{Hosts: c.names, From: from, Until: until})
		c.hasSoundDisks = false
	}
	if source.IntN(2) == 0 {
		at := from + time.Duration(2000+source.IntN(8000))*time.Millisecond
		plan.Inputs = []sim.Input{{At: at, Host: c.names[source.IntN(len(c.names))], Args: []string{"leave", "0", "0"}}}
	}
	if err := c.Load(plan); err != nil {
		t.Fatal(err)
	}
	mayLoseLog := source.IntN(3) == 0
	for c.Now() < until && !c.Ended() {
		if operates && operator.IntN(4) == 0 {
			c.pause = calmPause
			c.operate(t, operator, reached)
		}
		c.pause = 3 * time.Millisecond // the phases are short, so make many requests during them
		phases := engine.LogPhases[:4]
		name := c.names[source.IntN(len(c.names))]
		switch {
		case c.newest.Migrating() && source.IntN(4) > 0:
			phases = replicaPhases
		case c.hasFullSync():
			phases = slices.Concat(engine.SyncPhases[:4], engine.LogPhases[4:])
		case mayLoseLog && c.isWhole() && source.IntN(3) == 0:
			mayLoseLog = false
			c.loseLog(t, source)
			reached["lost logs"]++
		case source.IntN(3) == 0 && c.member(name) != nil && c.member(name).View() != nil:
			c.member(name).Diverge() // for a full sync beside an old copy
			c.pause = calmPause
			c.RunUntil(c.Now()+time.Second, c.hasFullSync)
			continue
		}
		phase := phases[source.IntN(len(phases))]
		what := ""
		if source.IntN(5) > 0 {
			what = c.strikeDisk(t, source, phase, reached)
		} else if c.strike(t, source, phase) != "" {
			what = "other faults"
		}
		if what != "" {
			reached[what]++
			c.Run(c.Now() + 30*time.Millisecond)
			c.pause = calmPause
			c.RunUntil(c.Now()+source.Exponential(3*time.Second), func() bool { return c.hasFullSync() && source.IntN(20) == 0 })
		}
	}
	c.pause = calmPause
	c.Heal()
	c.until(t, "recovery", c.isWhole)
	if source.IntN(4) == 0 {
		c.checkLogSizes(t)
	}
	c.fault(t, sim.FaultCrash, time.Millisecond, c.names...) // so that each member's disk is checked
	c.check(t)
	return c
}

func TestDurableStateIsLinearizableUnderFaults(t *testing.T) {
	seeds, reached := max(*durableSeeds, longtest.Pick(3, 60)), map[string]int{}
	for seed := *durableFirst; seed < *durableFirst+seeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := sweepDurable(t, uint64(seed), reached, nil)
			if failure := c.Failure(); failure != nil {
				t.Errorf("%.1500s", fmt.Sprintf("%+v", failure))
			}
			reached["seeds"]++
			reached["writes"] += c.writes
			reached["torn tails"] += c.tornTails
			reached["rewrites"] += c.logged.count("has been rewritten")
			reached["leaves"] += c.succeeded["leave"]
		})
	}
	for _, what := range slices.Sorted(maps.Keys(reached)) {
		t.Log(what, reached[what])
	}
	if reached["seeds"] < seeds { // -run has selected a seed
		return
	}
	wanted := []string{"writes", "rewrites"}
	if seeds >= 60 {
		wanted = append(wanted, "torn tails", "restores", "lost logs", "backups", "more replicas", "fewer replicas",
			"durability turned on", "power losses before durability", "secret 0")
	}
	for _, phase := range durablePhases {
		for i := 0; i < len(diskFaults) && seeds >= 1000; i++ {
			wanted = append(wanted, phase+": "+diskFaults[i])
		}
	}
	for i := 0; i < len(secretRolls) && seeds >= 1000; i++ {
		wanted = append(wanted, fmt.Sprint("secret ", i))
	}
	for _, what := range wanted {
		if reached[what] == 0 {
			t.Errorf("no seed has reached %q", what)
		}
	}
}

// In these runs all members lose their power after the cluster has become durable, and before its primary
// has started all slots again.
func TestPowerLossSoonAfterDurability(t *testing.T) {
	for _, seed := range []uint64{1357, 1945} {
		if failure := sweepDurable(t, seed, map[string]int{}, nil).Failure(); failure != nil {
			t.Errorf("seed %d: %.1500s", seed, fmt.Sprintf("%+v", failure))
		}
	}
}

// In this run the replicas rise, so that one of two shards must give its slots to the other, whose primary is leaving.
func TestShardsRegroupWhileAPrimaryLeaves(t *testing.T) {
	if failure := sweepDurable(t, 1803, map[string]int{}, nil).Failure(); failure != nil {
		t.Errorf("%.1500s", fmt.Sprintf("%+v", failure))
	}
}

func TestRestoreHasWritesFromBeforeAllSlotsStarted(t *testing.T) {
	c := newDurableCounters(1, 1, 2)
	c.unstarted = slots.All()
	c.configure = func(_ string, o *engine.Options) {
		load := o.State.StartEmpty
		o.State.StartEmpty = func(ctx context.Context, slot int) error {
			if slot == engine.Slots-1 {
				return errors.New("the last slot never starts")
			}
			return load(ctx, slot)
		}
	}
	c.until(t, "a write", func() bool { return len(c.acknowledged) > 0 })
	if c.unstarted.Empty() {
		t.Fatal("all slots had started before the first write")
	}
	for key := range c.acknowledged {
		if c.unstarted.Contains(slotOf(key)) {
			t.Errorf("the check would excuse the loss of the slot of %s", key)
		}
	}
	c.fault(t, sim.FaultCrash, time.Second, c.names...)
	c.checkRestoreOfAll()
	if failure := c.Failure(); failure != nil {
		t.Error(failure)
	}
}

func TestSweepFindsPlantedBugsOfTheDataLog(t *testing.T) {
	quick := []string{"a member acknowledges a write before its sync"}
	for _, name := range longtest.Pick(quick, slices.Sorted(maps.Keys(engine.PlantedLogBugs))) {
		t.Run(name, func(t *testing.T) {
			findPlantedBug(t, name, 300, sweepDurable, engine.PlantedLogBugs[name])
		})
	}
}
