package replication

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// simulation is a simulated shard: its members, the council, and clients whose history is checked
// at the end.
type simulation struct {
	members   int
	options   Options
	strict    bool // the replicas confirm reads, so no clock is trusted
	slow      bool // members learn of a new configuration only by polling
	bugs      bugs
	council   transport.Address
	addresses []transport.Address

	history []linearizability.Operation
	ended   bool
	tally
}

// tally counts events.
type tally struct{ answered, promotions, copies, handovers, rejoined, asked int }

func (t *tally) add(other *tally) {
	t.answered += other.answered
	t.promotions += other.promotions
	t.copies += other.copies
	t.handovers += other.handovers
	t.rejoined += other.rejoined
	t.asked += other.asked
}

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", longtest.Pick[uint64](20, 100), "how many seeds are run")
	trace     = flag.String("trace", "", "a file to write all events to")
)

// bugs are the faults that the rules prevent. Each is planted around the machine or in its state,
// because the machine has no switches for them.
type bugs struct {
	strict       bool          // not a bug: confirm reads instead of using the lease
	drift        int64         // clocks drift more than configured
	grace        time.Duration // the grace period actually used
	checksFirst  bool          // a member reads the clock before the requests
	dirty        bool          // a read does not wait for the write that it shows
	oneShort     bool          // the primary waits for one member too few
	removesEarly bool          // a leaving member stops counting when proposed
	keepsInSync  bool          // a member that lost its tail claims to be intact
	staleEpoch   bool          // a replica keeps answering a deposed primary
	way          isolation     // the isolation that exposes the bug soonest
}

const (
	chaos  = 12 * time.Second
	settle = 40 * time.Second
)

// checkCopies verifies that at most one member holds a lease, and that every member that could take
// over has all committed entries.
func (s *simulation) checkCopies(state *topology.State, hosts []*sim.Host) error {
	shard, _ := state.Shard(shardID)
	leased, committed := 0, uint64(0)
	for _, h := range hosts {
		if p, ok := h.Process().(*member); ok && p.machine.shard.ID == shardID {
			committed = max(committed, p.machine.committed)
			if p.machine.Leased(h.Now()) {
				leased++
			}
		}
	}
	if leased > 1 {
		return fmt.Errorf("%d members have a lease", leased)
	}
	for i, h := range hosts {
		listed, inSync := shard.InSyncReplica(memberID(i))
		p, ok := h.Process().(*member)
		if !ok || !inSync || listed.Boot < p.start.since || p.machine.shard.ID != shardID {
			continue
		}
		if last := p.machine.log.last().Number; p.machine.Incomplete() || last < committed {
			return fmt.Errorf("%d is committed, and member %d is in sync and has %d, incomplete %t",
				committed, i, last, p.machine.Incomplete())
		}
	}
	return nil
}

// oneShort returns the configuration without the last in-sync replica, to mislead a primary.
func (s *simulation) oneShort(state *topology.State, self wire.NodeID) *topology.State {
	shard, _ := state.Shard(shardID)
	if shard.Primary != self || len(shard.InSync) < 2 {
		return state
	}
	copies := []topology.InSyncReplica{}
	for _, id := range shard.InSync {
		listed, _ := shard.InSyncReplica(id)
		copies = append(copies, listed)
	}
	last := len(copies) - 1
	if copies[last].Node == self {
		last--
	}
	next, result := state.Apply(topology.Reconfigure{Shard: shardID, Epoch: shard.Epoch, Revision: shard.Revision, Primary: self, InSync: slices.Delete(copies, last, last+1)})
	if result.Err != nil {
		panic(result.Err)
	}
	return next
}

// draw derives a run's settings and faults from the seed.
func draw(seed uint64, b bugs) (*simulation, sim.Plan) {
	source := random.Derive(seed, "story")
	s := &simulation{members: 2 + source.IntN(3), options: DefaultOptions(), bugs: b, strict: source.IntN(4) == 0 && b == bugs{} || b.strict, slow: source.IntN(2) == 0}
	o := &s.options
	o.Always = source.IntN(2) == 0
	o.Minimum = 1 + source.IntN(2)
	o.Frame, o.Window, o.Backlog, o.Lag = 60+source.IntN(500), 2000, uint64(source.IntN(3))*2000, uint64(8000+source.IntN(20_000))
	drift := o.Drift
	if b.drift > 0 {
		drift = b.drift
	}
	if b.keepsInSync {
		o.Always = false
	}
	if !o.Always {
		o.Minimum = 2 // a power loss may erase what only one member has
	}
	hosts := []string{"council"}
	var members []string
	for i := range s.members {
		members = append(members, fmt.Sprintf("member-%d", i))
	}
	hosts = append(hosts, members...)
	const ms, sec = time.Millisecond, time.Second
	mix := sim.FaultMix{
		{Kind: sim.FaultPartition, On: 300_000, Every: 5 * sec, Shortest: 100 * ms, Longest: 3 * sec},
		{Kind: sim.FaultPartitionOneWay, On: 500_000, Every: 4 * sec, Shortest: 100 * ms, Longest: 4 * sec},
		{Kind: sim.FaultClog, On: 300_000, Every: 5 * sec, Shortest: 10 * ms, Longest: 3 * sec},
		{Kind: sim.FaultLoss, On: 300_000, Every: 4 * sec, Shortest: sec, Longest: 5 * sec, Least: 1000, Most: 300_000},
		{Kind: sim.FaultDelay, On: 300_000, Every: 4 * sec, Shortest: sec, Longest: 5 * sec, Least: int64(ms), Most: int64(200 * ms)},
		{Kind: sim.FaultDuplicate, On: 300_000, Every: 4 * sec, Shortest: sec, Longest: 5 * sec, Least: 1000, Most: 500_000},
		{Kind: sim.FaultReorder, On: 300_000, Every: 4 * sec, Shortest: sec, Longest: 5 * sec, Least: 1000, Most: 500_000},
	}
	machines := sim.FaultMix{
		{Kind: sim.FaultPause, On: 300_000, Every: 4 * sec, Shortest: 10 * ms, Longest: 2 * sec},
		{Kind: sim.FaultKill, On: 300_000, Every: 6 * sec, Shortest: 10 * ms, Longest: 3 * sec},
		{Kind: sim.FaultCrash, On: 700_000, Every: 3 * sec, Shortest: 10 * ms, Longest: sec},
	}
	if source.IntN(2) == 0 { // leave the following faults undisturbed
		mix, machines = nil, machines[2:]
	}
	plan := sim.Plan{Faults: mix.Draw(seed, sim.FaultTargets{Hosts: hosts, From: sec, Until: chaos})}
	for i := range plan.Faults {
		if f := &plan.Faults[i]; len(f.Peers) == 0 { // clients can still reach it
			f.Peers = without(hosts, f.Hosts...)
		}
	}
	member := members[0] // the first primary
	for at := sec + source.Exponential(sec); at < chaos-sec; at += 2*sec + source.Exponential(2*sec) {
		plan.Faults = append(plan.Faults, isolate(source, at, b.way, members, member)...)
		member = members[source.IntN(len(members))]
	}
	worst := source.IntN(2) == 0   // the first primary's clock is always slow, the others fast
	for i, host := range members { // otherwise each clock's drift changes at random
		for at := time.Duration(0); at < chaos; {
			f := sim.Fault{At: at, Kind: sim.FaultDrift, Hosts: []string{host}, For: source.Duration(2*sec, 10*sec), Amount: drift * int64(source.IntN(3)-1)}
			if worst {
				f.Amount = drift * int64(2*min(i, 1)-1)
			}
			at += f.For
			plan.Faults = append(plan.Faults, f)
		}
	}
	fragile := members[source.IntN(len(members))]
	plan.Faults = append(plan.Faults, machines.Draw(seed, sim.FaultTargets{Hosts: members, From: sec, Until: chaos, Allow: func(f sim.Fault, _ []sim.Fault) bool {
		// An unsynced write survives one member's power loss, but not that of all members.
		return f.Kind != sim.FaultCrash || o.Always || f.Hosts[0] == fragile
	}})...)
	for at := sec + source.Exponential(4*sec); at < chaos && source.IntN(2) == 0; at += source.Exponential(4 * sec) {
		for _, host := range members {
			plan.Inputs = append(plan.Inputs, sim.Input{At: at, Host: host, Args: []string{fmt.Sprint(source.IntN(s.members))}})
		}
	}
	// Members leave the shard and rejoin.
	for at := sec + source.Exponential(3*sec); at < chaos-2*sec && source.IntN(3) == 0; at += source.Exponential(3 * sec) {
		member := fmt.Sprint(source.IntN(s.members))
		plan.Inputs = append(plan.Inputs,
			sim.Input{At: at, Host: "council", Args: []string{[]string{"detach", "bump-epoch"}[source.IntN(2)], member}},
			sim.Input{At: at + source.Duration(0, 2*sec), Host: "council", Args: []string{"replicate", member}})
	}
	for at := sec + source.Exponential(2*sec); at < chaos && b == (bugs{}); at += source.Exponential(2 * sec) {
		plan.Inputs = append(plan.Inputs, sim.Input{At: at, Host: members[source.IntN(s.members)], Args: []string{"ask"}})
	}
	return s, plan
}

// isolation is a way to cut a member off.
type isolation int

const (
	anyWay isolation = iota
	cutFromAll
	cutFromMembers
	cutFromCouncil
	pausedUnaware
)

// isolate cuts a member off for longer than a grace period, in one of the ways that can depose a
// primary: a partition from the other members, the council or both, or a pause after which it
// cannot reach the council.
func isolate(source *random.Stream, at time.Duration, way isolation, members []string, member string) []sim.Fault {
	cut := sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: []string{member}, For: source.Duration(2*time.Second, 4*time.Second)}
	pause := sim.Fault{At: at, Kind: sim.FaultPause, Hosts: []string{member}, For: cut.For - source.Duration(0, 2*time.Second)}
	if way == anyWay {
		way = []isolation{cutFromAll, cutFromAll, cutFromMembers, cutFromCouncil, pausedUnaware}[source.IntN(5)]
	}
	switch way {
	case cutFromAll:
		cut.Peers = append(without(members, member), "council")
	case cutFromMembers:
		cut.Peers = without(members, member)
	case cutFromCouncil:
		cut.Peers = []string{"council"}
	case pausedUnaware:
		cut.Peers = []string{"council"}
		return []sim.Fault{cut, pause}
	}
	return []sim.Fault{cut}
}

func without(names []string, others ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// run runs a seed and returns the failure, if any.
func run(seed uint64, b bugs, config sim.Config) (*simulation, *sim.World, string) {
	s, plan := draw(seed, b)
	config.Seed = seed
	w := sim.New(config)
	c := &council{world: s, outcomes: map[string][]byte{}, state: foundingState(s.members)}
	c.host = w.AddHost("council", sim.ProgramFunc(func(h *sim.Host) sim.Process { c.bus = h.Listen(port); return c }), sim.HostOptions{})
	s.council = netip.AddrPortFrom(c.host.Address(), port)
	var members []*sim.Host
	for i := range s.members {
		address := netip.AddrFrom4([4]byte{10, 1, 0, byte(i + 1)})
		s.addresses = append(s.addresses, netip.AddrPortFrom(address, port))
		members = append(members, w.AddHost(fmt.Sprintf("member-%d", i), sim.ProgramFunc(func(h *sim.Host) sim.Process { return bootMember(s, i, h) }),
			sim.HostOptions{Address: address, ClockOffset: time.Duration(i) * time.Hour}))
	}
	c.members = s.addresses
	for i := range 4 {
		w.AddHost(fmt.Sprintf("client-%d", i), sim.ProgramFunc(func(h *sim.Host) sim.Process {
			return &client{index: i, world: s, host: h, bus: h.Listen(port), operation: -1}
		}), sim.HostOptions{})
	}
	if b == (bugs{}) {
		for _, h := range members {
			h.OnEvent("machine", func() error {
				if p, ok := h.Process().(*member); ok {
					return p.machine.Check()
				}
				return nil
			})
		}
		w.OnEvent("copies", func() error { return s.checkCopies(c.state, members) })
	}
	if err := w.Load(plan); err != nil {
		panic(err)
	}
	w.Run(chaos)
	w.Heal()
	answered := s.answered
	converged := w.RunUntil(chaos+settle, func() bool { return s.answered > answered+20 && s.inSync(members) })
	s.ended = true
	w.Run(w.Now() + clientTimeout + s.options.Lease)
	converged = converged && s.same(members)
	if w.Failure() != nil {
		return s, w, w.Failure().Error()
	}
	if report := linearizability.Check(resolved(s.history), linearizability.Options{}); report.Verdict != linearizability.Legal {
		return s, w, report.String()
	}
	if !converged && b == (bugs{}) {
		text := "the members do not converge:\n"
		for _, h := range members {
			text += fmt.Sprintln(h.Process())
		}
		return s, w, text + c.state.String()
	}
	return s, w, ""
}

// resolved settles the writes whose outcome is unknown, using their unique values. A write that no
// client read may as well have had no effect. One that was read took effect before that read
// returned.
func resolved(history []linearizability.Operation) []linearizability.Operation {
	seen := map[string]time.Duration{}
	for _, o := range history {
		if at, known := seen[o.Reply.Text]; o.Args[0] == "GET" && o.Outcome == linearizability.OK && (!known || o.Return < at) {
			seen[o.Reply.Text] = o.Return
		}
	}
	var all []linearizability.Operation
	for _, o := range history {
		if o.Outcome == linearizability.Unknown {
			at, known := seen[o.Args[len(o.Args)-1]]
			if !known || o.Args[0] == "GET" {
				continue
			}
			o.Outcome, o.Return = linearizability.Applied, at
		}
		all = append(all, o)
	}
	return all
}

// inSync reports whether every member sees all members as in sync.
func (s *simulation) inSync(hosts []*sim.Host) bool {
	return !slices.ContainsFunc(hosts, func(h *sim.Host) bool {
		p, ok := h.Process().(*member)
		return !ok || len(p.machine.shard.InSync) < s.members
	})
}

// same reports whether all members have the same data.
func (s *simulation) same(hosts []*sim.Host) bool {
	first := hosts[0].Process().(*member).space.Digest()
	return !slices.ContainsFunc(hosts, func(h *sim.Host) bool { return h.Process().(*member).space.Digest() != first })
}

// Every seed yields a linearizable history and ends with all members in sync.
func TestEveryHistoryIsLinearizable(t *testing.T) {
	var total tally
	var config sim.Config
	if *trace != "" {
		file, err := os.Create(*trace)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		config.Trace = file
	}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		s, _, failure := run(seed, bugs{}, config)
		if failure != "" {
			t.Errorf("seed %d: %s", seed, failure[:min(len(failure), 3000)])
		}
		total.add(&s.tally)
	}
	t.Logf("%+v", total)
	if min(total.answered, total.promotions, total.copies, total.handovers, total.rejoined, total.asked) == 0 {
		t.Errorf("something was never tried: %+v", total)
	}
}
