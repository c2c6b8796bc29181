package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// A focus is the part of Ember on which a dense run concentrates. Such a run has few nodes and none
// of the unrelated operator commands, which cost time and block the related ones. Its faults are
// aimed at that part's marks.
type focus uint8

const (
	unfocused focus = iota
	// onKeyByKey and onAtomic migrate the slots with the most keys without pause.
	onKeyByKey
	onAtomic
	// onReplication and onDataLog migrate nothing.
	onReplication
	onDataLog
	// onRestarts detects failures quickly, and takes members away for longer than that.
	onRestarts
	// onQuiet has no faults, because some checks apply only to an undisturbed cluster.
	onQuiet
)

// focusedLength is the duration of a run with a focus.
const focusedLength = 5 * time.Second

func drawFocus(seed uint64) focus {
	weights := [...]int{unfocused: 7, onKeyByKey: 10, onAtomic: 4, onReplication: 6, onDataLog: 5, onRestarts: 5, onQuiet: 1}
	var all []focus
	for f, weight := range weights {
		all = append(all, slices.Repeat([]focus{focus(f)}, weight)...)
	}
	return oneOf(random.Derive(seed, "focus"), all...)
}

// marks returns the marks at which faults are aimed.
func (f focus) marks() []marks.Mark {
	between := func(first, last marks.Mark) (all []marks.Mark) {
		for mark := first; mark <= last; mark++ {
			all = append(all, mark)
		}
		return all
	}
	switch f {
	case onKeyByKey:
		return append(between(marks.KeysMoved, marks.KeyElsewhere), marks.KeysMoved, marks.KeysArrived, marks.KeysArrived, marks.KeysArrived, marks.Asked, marks.ServedAsking, marks.Promoted)
	case onAtomic:
		return append(between(marks.MigrationBegun, marks.CommandStalled), marks.MigrationFrozen, marks.MigrationResumed, marks.Promoted)
	case onReplication, onRestarts:
		return append(between(marks.TakeoverProposed, marks.LongestLogChosen), marks.InSyncJoinProposed, marks.InSyncJoinProposed, marks.Promoted)
	case onDataLog:
		return append(between(marks.DataLoaded, marks.DataRewritten), marks.FullSyncErased, marks.FullSyncLoaded, marks.TailTruncated, marks.Promoted)
	}
	return between(marks.DataLoaded, marks.Count-1)
}

// migrates reports whether the focus is on slot migration.
func (f focus) migrates() bool { return f == onKeyByKey || f == onAtomic }

// concentrate adapts the settings and the workload to the focus.
func (s *builder) concentrate() {
	w, source := &s.workload, random.Derive(s.options.Seed, "concentrated")
	w.Weights[cluster.FamilyProposal] = 0
	if s.focus.migrates() { // most commands use the migrating slots
		w.Strings, w.Counters = 1, 1
		w.Weights[cluster.FamilyMulti] += 30
		w.Weights[cluster.FamilyCollections] += source.IntN(20)
	}
	// Only these make the target ask about any key.
	if s.focus == onKeyByKey && source.Chance(600_000) {
		s.config.Askers = max(s.config.Askers, 100_000+source.IntN(300_000))
	}
	// Commands arrive while a key's removal is not durable.
	if s.focus == onKeyByKey && source.Chance(400_000) {
		for i := range s.config.Nodes {
			s.config.Nodes[i].DiskLatency = source.Duration(5*time.Millisecond, 20*time.Millisecond)
		}
	}
	if !s.focus.migrates() && source.Chance(600_000) { // steps and syncs have many parts
		s.config.Scripts, s.config.ScriptPause = max(s.config.Scripts, 300_000), source.Duration(time.Millisecond, 10*time.Millisecond)
		s.config.RecordBytes = 50 << source.IntN(3)
		w.Crowd, w.Weights[cluster.FamilyCrowd] = max(w.Crowd, 50), max(w.Weights[cluster.FamilyCrowd], 20)
		w.Weights[cluster.FamilyMulti] += 10
		w.Weights[cluster.FamilyRename] += 10
	}
	if (s.focus == onDataLog || s.focus == onRestarts) && !keepsLog(s.config.AppendFsync) {
		s.config.AppendFsync = oneOf(source, cluster.FsyncAlways, cluster.FsyncEverySecond)
	}
	if s.focus == onRestarts {
		s.config.Gossip.Alpha, s.config.Gossip.Beta = 2, 1+source.IntN(2)
	}
	if s.focus == onQuiet { // large messages go to other nodes in parts
		s.shrinkThresholds(source)
		s.config.LostFrames, w.Extras.LargeMessages, w.Extras.ReplicaReads = 0, 30, 10
		s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: 100 * time.Millisecond, Host: "client-1", Args: []string{"listen", "4", "SUBSCRIBE", "news0"}})
	}
}

// drawFocusedOperators adds the operators of a run with a focus.
func (s *builder) drawFocusedOperators() {
	s.config.Settle = time.Minute
	if s.focus.migrates() {
		single, shared := s.workload.Slots()
		hot := slices.Concat(shared[:min(len(shared), 2)], single[:1])
		for i, slot := range hot[:1+random.Derive(s.options.Seed, "hot slots").IntN(len(hot))] {
			e := episode{builder: s, source: random.Derive(s.options.Seed, fmt.Sprint("hot slot ", i)), operator: s.newOperator(), rival: s.newOperator()}
			pause := oneOf(e.source, 300*time.Millisecond, time.Second, 2*time.Second)
			for e.wait(time.Second); e.at < s.options.Duration; e.wait(pause) {
				if (s.focus == onKeyByKey) == e.source.Chance(900_000) {
					e.reshard(fmt.Sprint(slot))
				} else {
					e.migrateAtomically(fmt.Sprint(slot))
				}
			}
		}
	}
	if s.restoresLonePrimary() {
		(&episode{builder: s, source: random.Derive(s.options.Seed, "restarts"), operator: s.newOperator()}).restoreLonePrimary()
	} else if s.focus != onQuiet {
		s.drawEpisodes()
		s.drawRestarts()
	}
}

// reshard migrates a slot key by key, or gives that up halfway.
func (e *episode) reshard(slot string) {
	source, target := "owner-"+slot, "other-"+slot
	e.send(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", "#"+source)
	e.send(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", "#"+target)
	move := func(keys int, once ...string) {
		e.wait(300 * time.Millisecond)
		e.send(source, append([]string{"MOVEKEYS", slot, "@" + target, fmt.Sprint(keys), fmt.Sprint(oneOf(e.source, 5, 50, 500))}, once...)...)
	}
	if e.rival > 0 && e.source.Chance(100_000) {
		e.abortWhileAssigned(slot)
		move(100)
		e.send(source, "CLUSTER", "SETSLOT", slot, "NODE", "#"+target)
		return
	}
	for range e.source.IntN(4) {
		move(1+e.source.IntN(3), "ONCE")
	}
	if e.source.Chance(300_000) {
		e.wait(300 * time.Millisecond)
		// The target restarts once it has returned its keys.
		if kind := oneOf(e.source, sim.FaultKill, sim.FaultCrash); e.source.Chance(400_000) && !e.switchedOff(kind) {
			e.send("after", append([]string{marks.KeysArrived.String(), "0s", "partner-marked"}, faultWords(sim.Fault{Kind: kind, For: time.Millisecond})...)...)
		}
		e.delayCommit(target)
		e.send(oneOf(e.source, source, target, target), "CLUSTER", "SETSLOT", slot, "STABLE")
		return
	}
	if e.rival > 0 && e.source.Chance(300_000) { // it does not wait for the reply to MIGRATE
		delay := e.source.Duration(0, 40*time.Millisecond).Round(time.Millisecond)
		e.commandTo(e.at, e.rival, "after", marks.KeysArrived.String(), delay.String(), source, "CLUSTER", "SETSLOT", slot, "NODE", "#"+target)
	}
	move(1 + e.source.IntN(30))
	e.delayCommit(source)
	e.send(oneOf(e.source, source, target), "CLUSTER", "SETSLOT", slot, "NODE", "#"+target)
}

// abortWhileAssigned makes the source's proposal to give a slot away get lost, and the target
// abort the import while that outcome is unknown. The source may restart and forget its proposal.
func (e *episode) abortWhileAssigned(slot string) {
	after := func(mark marks.Mark, delay time.Duration, words ...string) {
		e.commandTo(e.at, e.rival, "after", append([]string{mark.String(), delay.Round(time.Millisecond).String()}, words...)...)
	}
	lost := sim.Fault{Kind: sim.FaultPoint, Point: points.LostProposal.String(), Amount: random.Million, For: 80 * time.Millisecond}
	if e.switchedOff(lost.Kind) || e.switchedOff(sim.FaultKill) {
		return
	}
	after(marks.KeysMoved, 0, append([]string{"node-marked"}, faultWords(lost)...)...)
	after(marks.KeysArrived, e.source.Duration(20*time.Millisecond, 100*time.Millisecond), "node-marked", "CLUSTER", "SETSLOT", slot, "STABLE")
	if e.source.Chance(500_000) {
		after(marks.ProposalUnknown, 0, append([]string{"node-marked"}, faultWords(sim.Fault{Kind: sim.FaultKill, For: time.Millisecond})...)...)
	}
}

// delayCommit sometimes holds up a node's next proposal for longer than the node waits for it.
func (e *episode) delayCommit(node string) {
	if e.source.Chance(80_000) {
		e.inject(oneOf(e.source, node, "leader"), sim.FaultClog, 4*time.Second)
	}
}

// migrateAtomically migrates a slot with MIGRATESLOTS, and sometimes cancels that.
func (e *episode) migrateAtomically(slot string) {
	source := "owner-" + slot
	if e.source.Chance(100_000) && !e.switchedOff(sim.FaultKill) {
		// The stream reaches a boot of the target that the configuration does not have yet.
		e.activateAt("other-"+slot, points.LostProposal, time.Second)
		e.send("after", append([]string{marks.MigrationBegun.String(), "0s", "partner-marked"}, faultWords(sim.Fault{Kind: sim.FaultKill, For: time.Millisecond})...)...)
	}
	e.send(source, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", "#other-"+slot)
	if e.source.Chance(200_000) {
		e.wait(100 * time.Millisecond)
		e.send(source, "CLUSTER", "CANCELSLOTMIGRATIONS")
	}
	e.wait(time.Second)
}

// episodeShare adapts the share of runs that have a kind of episode to the focus.
func (f focus) episodeShare(name string, share int) int {
	favoured := map[focus][]string{
		onKeyByKey:    {"failover", "gap"},
		onAtomic:      {"failover", "slow migration", "gap"},
		onReplication: {"failover", "replicate", "power loss", "takeover", "restore", "round trip", "slow rejoin"},
		onDataLog:     {"setting", "failed log", "power loss", "shutdown", "gap", "round trip"},
		onRestarts:    {"slow rejoin"},
	}
	switch {
	case f == onRestarts && (name == "any restore" || name == "lost replica"):
		return min(7*share, 800_000)
	case f == unfocused || name == "removal" && f != onRestarts:
		return share
	case slices.Contains(favoured[f], name):
		return min(3*share, 800_000)
	case name == "absence" || name == "slow migration":
		return onlyIf(f == onAtomic, share)
	}
	return share / 2
}
