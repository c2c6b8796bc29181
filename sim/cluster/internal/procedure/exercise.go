package procedure

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant (liveness): once all members are healthy again, an operator's commands succeed. A
// command that failed or timed out during the faults may have left a flag set or a request pending.
// That does no harm until the next command of its kind, so the run sends one (Config.Exercises).

// exercise sends those commands through the prober.
type exercise struct {
	*Prober
	// awaitFinished runs until the nodes have finished their work, and reports whether the run goes on.
	awaitFinished func() bool
	source        *random.Stream
	// before is the configuration in which the current exercise began.
	before *topology.State
	// skipped says why the current exercise was not tried, or has ended early. Otherwise it is 0.
	skipped spec.Condition
}

const (
	// exerciseLimit is the time in which a command must have had its effect.
	exerciseLimit = 30 * time.Second
	// exerciseRetry is the pause after an error, and exerciseTimeout the time after which a
	// command that was accepted, but has had no effect, is sent again.
	exerciseRetry, exerciseTimeout = 200 * time.Millisecond, 12 * time.Second
)

// RunExercises waits until the nodes have finished their work, and then gives them more.
func (p *Prober) RunExercises(awaitFinished, allHealthy func() bool) {
	e := exercise{Prober: p, awaitFinished: awaitFinished, source: random.Derive(p.settings.Seed, "exercises")}
	healthy := true
	for _, kind := range []struct {
		share        int // of the runs, in parts per million
		run          func()
		reconfigures bool
	}{
		{500_000, e.awaitCopies, false},
		{300_000, e.save, false},
		{300_000, e.rewriteLog, false},
		{random.Million, e.closeOpenSlots, true},
		{400_000, e.migrateAndReturn, true},
		{400_000, e.failOver, true},
		{100_000, e.replaceVoter, true},
	} {
		if !e.source.Chance(kind.share) {
			continue
		}
		// Without operators and replicas, the checks hold the nodes to the initial configuration.
		if !e.skips(kind.reconfigures && !e.Facts.Reconfigures) {
			healthy = healthy && e.awaitFinished() && allHealthy()
			e.skipped = spec.Unsettled.If(!healthy)
		}
		if e.skipped == 0 {
			e.Facts.Stable = false
			e.before = e.NewestState()
			kind.run()
		}
		e.Facts.Oracle.Excuses(spec.Exercise, spec.Case{Under: e.skipped})
	}
}

// skips records whether the exercise does not apply to the cluster, and returns that.
func (e *exercise) skips(unsuitable bool) bool {
	e.skipped = spec.Unsuitable.If(unsuitable)
	return unsuitable
}

// achieve sends a command until the node may have accepted it and done is true, or until a failover
// has changed the roles for which the command was meant. A node may refuse to repeat a command that
// it is still carrying out. If done is nil, a reply that is no error suffices.
func (e *exercise) achieve(n *facts.Node, done func(reply string) bool, words ...string) {
	defer func() { e.skipped = spec.FailedOver.If(e.failedOver()) }()
	accepted := false
	for end := e.World.Now() + exerciseLimit; !e.World.Ended() && !e.failedOver(); {
		reply := e.caller.callWithin(exerciseLimit, layout.Route(e.Addresses[n.Index]), words...)
		accepted = accepted || reply.ok || (done != nil && strings.Contains(reply.text, "outcome is unknown"))
		pause := exerciseRetry
		if reply.ok {
			pause = exerciseTimeout
		}
		achieved := func() bool { return accepted && (done == nil || done(reply.text)) }
		if e.World.RunUntil(e.World.Now()+pause, func() bool { return e.failedOver() || achieved() }) {
			return
		}
		if e.World.Now() >= end && !e.World.Ended() {
			e.World.Fail(sim.Stalled, "exercise", fmt.Sprintf(
				"all members are healthy, but %q at %s has had no effect for %v; the last reply is %q",
				words, n.Host.Name(), exerciseLimit, reply.text))
		}
	}
}

// failedOver reports whether a shard has got another primary during the exercise. A replica may
// still pursue an operator's CLUSTER FAILOVER, or a connection may be slow to recover.
func (e *exercise) failedOver() bool {
	return slices.ContainsFunc(e.NewestState().Shards(), func(shard topology.Shard) bool {
		was, existed := e.before.Shard(shard.ID)
		return existed && was.Primary != shard.Primary
	})
}

// must sends a command until the reply is no error.
func (e *exercise) must(n *facts.Node, words ...string) {
	e.achieve(n, nil, words...)
}

// anyMember returns a random member that meets a condition, or nil.
func (e *exercise) anyMember(meets func(*facts.Node) bool) *facts.Node {
	together := e.Goals.Goal().Together
	candidates := slices.DeleteFunc(slices.Clone(e.Facts.Nodes), func(n *facts.Node) bool {
		return n == nil || !together[n.Index] || !meets(n)
	})
	if len(candidates) == 0 {
		return nil
	}
	return candidates[e.source.IntN(len(candidates))]
}

// awaitCopies makes a primary wait until a write is on every replica and on every disk. Its
// settings may make it refuse the write, and it then waits for the earlier ones.
func (e *exercise) awaitCopies() {
	n := e.anyMember(func(n *facts.Node) bool {
		return n.IsPrimary() && probeKey(n.State(), n.Shard().ID) != ""
	})
	if e.skips(n == nil) {
		return
	}
	shard := *n.Shard()
	ownLogs, replicas, replicaLogs := 0, len(shard.InSync)-1, 0
	for _, id := range shard.InSync {
		switch member := e.Facts.Running(id); {
		case !member.KeepsData():
		case member == n:
			ownLogs++
		default:
			replicaLogs++
		}
	}
	counts := func(wanted ...int) func(string) bool {
		return func(reply string) bool {
			changed := n.Shard().Revision != shard.Revision
			return changed || reply == strings.Trim(fmt.Sprint(wanted), "[]")
		}
	}
	key := probeKey(n.State(), shard.ID)
	e.caller.call(layout.Route(e.Addresses[n.Index]), "SET", key, "1")
	e.achieve(n, counts(replicas), "WAIT", strconv.Itoa(replicas), "0")
	e.achieve(n, counts(ownLogs, replicaLogs), "WAITAOF", strconv.Itoa(ownLogs), strconv.Itoa(replicaLogs), "0")
}

func (e *exercise) save() {
	if n := e.anyMember(func(n *facts.Node) bool { return n.KeepsData() || n.Driver.SavesDumps() }); !e.skips(n == nil) {
		e.must(n, "SAVE")
	}
}

func (e *exercise) rewriteLog() {
	n := e.anyMember(func(n *facts.Node) bool { return n.KeepsData() })
	if e.skips(n == nil) {
		return
	}
	before := info(n, "persistence", "aof_rewrites")
	e.achieve(n, func(string) bool { return hasRewrittenSince(n, before) }, "BGREWRITEAOF")
}

// hasRewrittenSince reports whether a rewrite has ended since INFO gave this number of rewrites.
func hasRewrittenSince(n *facts.Node, rewrites string) bool {
	return info(n, "persistence", "aof_rewrites") != rewrites && info(n, "persistence", "aof_rewrite_in_progress") == "0"
}

// info returns a field of the node's INFO.
func info(n *facts.Node, section, name string) string {
	for _, field := range n.Info(section) {
		if field.Name == name {
			return field.Value
		}
	}
	return ""
}

// failOver promotes a replica, which ends achieve like any failover. The cluster may move that
// replica to another shard first.
func (e *exercise) failOver() {
	n := e.anyMember(func(n *facts.Node) bool {
		return !n.IsPrimary() && slices.Contains(n.Shard().InSync, n.ID())
	})
	if e.skips(n == nil || e.Facts.Repairs) {
		return
	}
	shard := n.Shard().ID
	moved := func(string) bool { return n.Shard().ID != shard }
	e.achieve(n, moved, "CLUSTER", "FAILOVER")
	e.skipped = spec.Unsettled.If(e.PrimaryOf(shard) != n)
}

// replaceVoter takes the vote from a node, if another may vote.
func (e *exercise) replaceVoter() {
	votes := func(n *facts.Node) bool { return slices.Contains(e.NewestState().Voters(), n.ID()) }
	n := e.anyMember(votes)
	mayVote := func(other *facts.Node) bool { return other != n && other.Settings.Voter }
	if !e.skips(n == nil || !e.NewestState().Labeled() || e.anyMember(mayVote) == nil) {
		e.achieve(n, func(string) bool { return !votes(n) }, "CONFIG", "SET", "cluster-voter", "no")
	}
}

// canMigrate reports whether nothing but a bug can keep a slot from migrating. A node may lack the
// memory, self-repair may want the slot elsewhere, and after `embernode recover` a node may have an
// orphan in its place.
func (e *exercise) canMigrate() bool {
	state := e.NewestState()
	served := e.Goals.Goal().Serving && state.AssignedSlots() == slots.Count
	supported := state.Labeled() && !e.Standalone()
	mayRefuse := e.Facts.MaxMemory > 0 || e.Facts.Repairs || state.Generation > 1
	return served && supported && !mayRefuse
}

// allowMigration lifts the settings under which a node would migrate slowly, or refuse keys.
func (e *exercise) allowMigration(ends ...*facts.Node) {
	for _, n := range ends {
		e.must(n, "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", "0", "min-replicas-to-write", "0", "min-in-sync", "1")
	}
}

// closeOpenSlots aborts the key-by-key migrations that the operators have left unfinished.
func (e *exercise) closeOpenSlots() {
	if e.skips(!e.canMigrate()) {
		return
	}
	for _, open := range e.NewestState().OpenSlots() {
		source, target := e.PrimaryOf(open.Source), e.PrimaryOf(open.Target)
		closed := func(string) bool {
			_, isOpen := e.NewestState().OpenSlotOf(open.Slot)
			return !isOpen
		}
		e.allowMigration(source, target)
		e.achieve(target, closed, "CLUSTER", "SETSLOT", fmt.Sprint(open.Slot), "STABLE")
	}
}

// mostKeysByHand is the most keys that migrateAndReturn migrates key by key.
const mostKeysByHand = 8

// migrateAndReturn migrates a slot with keys to another shard and back.
func (e *exercise) migrateAndReturn() {
	state := e.NewestState()
	movable := func(n *facts.Node) slots.Set {
		return n.Space().Occupied().Intersect(stableSlots(state, n.Shard().ID))
	}
	home := e.anyMember(func(n *facts.Node) bool { return n.IsPrimary() && !movable(n).Empty() })
	away := e.anyMember(func(n *facts.Node) bool { return n.IsPrimary() && n != home })
	if e.skips(home == nil || away == nil || !e.canMigrate()) {
		return
	}
	if state.Migrating() { // a throttled migration may outlast the run
		e.skipped = spec.Unsettled
		return
	}
	candidates := movable(home)
	slot, _ := candidates.Next(0)
	e.allowMigration(home, away)
	for _, n := range []*facts.Node{home, away} { // an IMPORTING that no MIGRATING has followed
		for _, intent := range slices.Clone(e.nodes.Node(n.Index).View().Intents) {
			e.must(n, "CLUSTER", "SETSLOT", fmt.Sprint(intent.Slot), "STABLE")
		}
	}
	e.migrate(slot, home, away)
	if !e.awaitFinished() {
		return
	}
	if e.NewestState().Migrating() { // a proposal of unknown outcome has opened a slot meanwhile
		e.skipped = spec.Unsettled
		return
	}
	e.migrate(slot, away, home)
}

// migrate migrates a slot in either way.
func (e *exercise) migrate(slot slots.Slot, source, target *facts.Node) {
	number, sourceID, targetID := fmt.Sprint(slot), source.ID().String(), target.ID().String()
	arrived := func(string) bool { return e.NewestState().IsPrimaryOf(slot, target.ID()) }
	space := source.Space()
	if space.Count(slot) > mostKeysByHand || e.source.Chance(500_000) {
		e.achieve(source, arrived, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", targetID)
		return
	}
	e.must(target, "CLUSTER", "SETSLOT", number, "IMPORTING", sourceID)
	e.must(source, "CLUSTER", "SETSLOT", number, "MIGRATING", targetID)
	var keys []string
	for key := range space.Keys(slot, mostKeysByHand) {
		keys = append(keys, string(key))
	}
	for _, key := range keys {
		e.must(source, "MIGRATE", target.Host.Address().String(), strconv.Itoa(layout.ClientPort), key, "0", "5000")
	}
	e.achieve(source, arrived, "CLUSTER", "SETSLOT", number, "NODE", targetID)
}

// stableSlots returns the slots of a shard that are not migrating.
func stableSlots(state *topology.State, shard topology.ShardID) slots.Set {
	stable := state.SlotsOf(shard)
	for _, migration := range state.Migrations() {
		stable = stable.Subtract(migration.Slots)
	}
	for _, open := range state.OpenSlots() {
		stable.Remove(open.Slot)
	}
	return stable
}
