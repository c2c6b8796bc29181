package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// A FaultMix describes which faults may occur and how often. Each seed draws its own variant: some
// classes are disabled, and the others become more or less frequent. Because many seeds disable the
// common faults, runs also reach the code paths that those faults would mask (Groce et al., "Swarm
// testing", ISSTA 2012).
type FaultMix []FaultClass

// A FaultClass describes one kind of fault in a [FaultMix].
type FaultClass struct {
	Kind     FaultKind
	On       int           // share of seeds that enable the class, in parts per million
	Every    time.Duration // mean time between faults; each seed scales it by 1/4 to 4
	Shortest time.Duration // minimum duration of a fault
	Longest  time.Duration // maximum duration
	Least    int64         // minimum Amount
	Most     int64         // maximum Amount
	Points   []string      // for FaultPoint, FaultCrash and FaultKill, the names to choose from
	Stream   string        // gives classes of one kind different random numbers
	account  *FaultAccount // filled in by Draw, if not nil
}

// FaultTargets limits where and when the faults of a mix occur.
type FaultTargets struct {
	Hosts []string      // hosts whose links, clocks, disks and processes may fail
	From  time.Duration // earliest start of a fault
	Until time.Duration // every fault starts before this time
	// Allow reports whether f may occur, given the earlier faults that overlap it. It can limit,
	// for example, which hosts are down together. It is called in order of start time. If Allow is
	// nil, all faults are allowed.
	Allow func(f Fault, overlapping []Fault) bool
	// Recovery is how long after its end a fault still counts as overlapping for Allow, because a
	// restarted host needs time to catch up.
	Recovery time.Duration
}

// DefaultFaultMix returns the faults that a crash-recovery protocol for a partially synchronous
// network should tolerate. It omits faults that destroy durable data (wipe, bit rot, lying syncs)
// and unusually bad clocks, because the guarantees under those depend on the protocol.
func DefaultFaultMix() FaultMix {
	const half, some = million / 2, million / 4
	ms, s := time.Millisecond, time.Second
	return FaultMix{
		{Kind: FaultPartition, On: half, Every: 10 * s, Shortest: 100 * ms, Longest: 8 * s},
		{Kind: FaultPartitionOneWay, On: half, Every: 15 * s, Shortest: 100 * ms, Longest: 8 * s},
		{Kind: FaultClog, On: half, Every: 10 * s, Shortest: 10 * ms, Longest: 3 * s},
		{Kind: FaultLoss, On: half, Every: 5 * s, Shortest: s, Longest: 10 * s, Least: 1_000, Most: 300_000},
		{Kind: FaultDelay, On: half, Every: 5 * s, Shortest: s, Longest: 10 * s, Least: int64(ms), Most: int64(300 * ms)},
		{Kind: FaultDuplicate, On: half, Every: 5 * s, Shortest: s, Longest: 10 * s, Least: 1_000, Most: 500_000},
		{Kind: FaultReorder, On: half, Every: 5 * s, Shortest: s, Longest: 10 * s, Least: 1_000, Most: 500_000},
		{Kind: FaultCorrupt, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s, Least: 100, Most: 50_000},
		{Kind: FaultThrottle, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s, Least: 10_000, Most: 10_000_000},
		{Kind: FaultReset, On: half, Every: 5 * s},
		{Kind: FaultPause, On: half, Every: 10 * s, Shortest: 10 * ms, Longest: 10 * s},
		{Kind: FaultCrash, On: half, Every: 10 * s, Shortest: 10 * ms, Longest: 10 * s, Least: 0, Most: 3},
		{Kind: FaultKill, On: half, Every: 10 * s, Shortest: 10 * ms, Longest: 3 * s},
		{Kind: FaultUpgrade, On: some, Every: 20 * s, Shortest: 10 * ms, Longest: 3 * s, Least: 1, Most: 4},
		{Kind: FaultRestart, On: some, Every: 10 * s},
		{Kind: FaultSlow, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s, Least: 10_000, Most: int64(20 * ms)},
		{Kind: FaultDrift, On: some, Every: 10 * s, Shortest: s, Longest: 30 * s, Least: -200, Most: 200},
		{Kind: FaultWallJump, On: some, Every: 20 * s, Shortest: s, Longest: 30 * s, Least: -int64(10 * s), Most: int64(10 * s)},
		{Kind: FaultDiskSlow, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s, Least: 2, Most: 200},
		{Kind: FaultDiskFull, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s},
		{Kind: FaultDiskReadError, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s, Least: 10_000, Most: million},
		{Kind: FaultDiskWriteError, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s, Least: 10_000, Most: million},
		{Kind: FaultDiskSyncError, On: some, Every: 10 * s, Shortest: s, Longest: 10 * s, Least: 10_000, Most: million},
	}
}

// PointClass returns a class that activates the named buggify points. See [Host.Point].
func PointClass(names ...string) FaultClass {
	return FaultClass{
		Kind: FaultPoint, Points: names, On: million / 2, Every: 5 * time.Second, Shortest: time.Second, Longest: 20 * time.Second,
		Least: 10_000, Most: million,
	}
}

// Without returns a copy of the mix without the given kinds.
func (m FaultMix) Without(kinds ...FaultKind) FaultMix {
	return slices.DeleteFunc(slices.Clone(m), func(c FaultClass) bool { return slices.Contains(kinds, c.Kind) })
}

// Draw returns the faults for a seed, ordered by time. Each class draws from its own random stream,
// so removing a class affects the others only through targets.Allow.
func (m FaultMix) Draw(seed uint64, targets FaultTargets) []Fault {
	var candidates []Fault
	if len(targets.Hosts) == 0 {
		return nil
	}
	for _, class := range m {
		candidates = append(candidates, class.draw(seed, targets)...)
	}
	slices.SortStableFunc(candidates, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	if targets.Allow == nil {
		return candidates
	}
	var kept []Fault
	for _, f := range candidates {
		var overlapping []Fault
		for _, other := range kept {
			if other.For == 0 || other.At+other.For+targets.Recovery > f.At {
				overlapping = append(overlapping, other)
			}
		}
		if targets.Allow(f, overlapping) {
			kept = append(kept, f)
		} else {
			m.countRejected(f.Kind)
		}
	}
	return kept
}

// countRejected records in the kind's account that Allow rejected a fault.
func (m FaultMix) countRejected(kind FaultKind) {
	for _, class := range m {
		if class.Kind == kind && class.account != nil {
			class.account.Refused++
		}
	}
}

func (c FaultClass) draw(seed uint64, targets FaultTargets) []Fault {
	source := random.Derive(seed, "faults/"+c.Kind.String()+c.Stream)
	on := source.Chance(c.On)
	every := c.Every / 4 << source.Between(0, 4)
	if !on || every <= 0 {
		return nil
	}
	var faults []Fault
	first := targets.From + source.Exponential(every)
	for at := first; at < targets.Until; at += source.Exponential(every) {
		f := Fault{At: at, Kind: c.Kind, Amount: source.Between(c.Least, c.Most)}
		if !c.Kind.Instant() {
			f.For = max(source.Duration(c.Shortest, c.Longest), 1)
		}
		if len(c.Points) > 0 {
			f.Point = c.Points[source.IntN(len(c.Points))]
		}
		f.Hosts, f.Peers = c.drawHosts(source, targets.Hosts)
		faults = append(faults, f)
	}
	if c.account != nil {
		*c.account = FaultAccount{First: first, Until: targets.Until, Drawn: len(faults)}
	}
	return faults
}

// drawHosts draws the targets of a fault. A machine or disk fault gets one host. A network fault
// gets one host, one side of a split of all hosts, the links between two disjoint groups, or all
// links.
func (c FaultClass) drawHosts(source *random.Stream, names []string) (hosts, peers []string) {
	order := slices.Clone(names)
	source.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if !c.Kind.Network() || len(order) == 1 {
		return order[:1], nil
	}
	first := int(source.Between(1, int64(len(order)-1)))
	second := int(source.Between(1, int64(len(order)-first)))
	switch source.IntN(4) {
	case 0:
		return order[:1], nil
	case 1:
		return sorted(order[:first]), nil
	case 2:
		return sorted(order[:first]), sorted(order[first : first+second])
	}
	if c.Kind == FaultPartition || c.Kind == FaultPartitionOneWay || c.Kind == FaultClog {
		return sorted(order[:first]), nil // isolating every host is rarely interesting
	}
	return slices.Clone(names), slices.Clone(names)
}

func sorted(names []string) []string { return slices.Sorted(slices.Values(names)) }

// AtMostStopped returns a rule for FaultTargets.Allow under which at most limit of the named hosts
// are down or paused at a time. Other hosts are not limited. With no names, the rule applies to all
// hosts.
func AtMostStopped(limit int, names ...string) func(f Fault, overlapping []Fault) bool {
	counts := func(name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	stops := func(f Fault) bool {
		return f.Kind.Down() || f.Kind == FaultPause || f.Kind == FaultBusy || f.Kind == FaultSuspend
	}
	return func(f Fault, overlapping []Fault) bool {
		if !stops(f) {
			return true
		}
		var stopped []string
		for _, other := range append(slices.Clone(overlapping), f) {
			if !stops(other) {
				continue
			}
			for _, name := range other.Hosts {
				if counts(name) && !slices.Contains(stopped, name) {
					stopped = append(stopped, name)
				}
			}
		}
		return len(stopped) <= limit
	}
}
