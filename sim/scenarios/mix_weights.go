package scenarios

import (
	"slices"
	"time"
)

// A focus is a set of weights: the part of Ember on which a dense mix concentrates. Such a run has
// few nodes and none of the unrelated operator commands, which cost time and block the related
// ones. Its faults are aimed at that part's marks.
type focus uint8

const (
	unfocused focus = iota
	// onKeyByKey and onAtomic migrate the slots with the most keys without pause.
	onKeyByKey
	onAtomic
	// onReplication and onDataLog migrate little.
	onReplication
	onDataLog
	// onRestarts detects failures quickly, and takes members away for longer than that.
	onRestarts
	// onQuiet has no faults, because some checks apply only to an undisturbed cluster.
	onQuiet
	focusCount
)

// weights has a number for each focus, in the order of their constants.
type weights [focusCount]int

func drawFocus(seed uint64) focus {
	var all []focus
	for f, weight := range (weights{7, 10, 4, 6, 5, 5, 1}) {
		all = append(all, slices.Repeat([]focus{focus(f)}, weight)...)
	}
	return evenly(seed, variantStep, all...)
}

// migrates reports whether the focus is on slot migration.
func (f focus) migrates() bool { return f == onKeyByKey || f == onAtomic }

// add gives an episode to a percentage of the runs that meet all conditions. The name selects its
// random stream.
func (m *mix) add(percent weights, name string, draw episodeFunc, conditions ...bool) {
	e := m.newEpisode("episodes/" + name)
	chosen := e.source.Chance(percent[m.focus]*10_000) || name == m.always && percent[m.focus] > 0
	if chosen && !slices.Contains(conditions, false) {
		draw(e)
	}
}

// addRisky is add for an episode that can lose data.
func (m *mix) addRisky(percent weights, name string, draw episodeFunc, conditions ...bool) {
	percent[m.focus] = m.risky(percent[m.focus]*10_000) / 10_000
	m.add(percent, name, draw, conditions...)
}

// often is like every, but scales the pause, and draws the first episode within one pause.
func often(pause time.Duration, draw episodeFunc) episodeFunc {
	return func(e *episode) {
		pause := e.scale(pause)
		for at := e.between(0, pause); at < e.options.Duration; at += e.source.Exponential(pause) {
			draw(e.when(at))
		}
	}
}

// drawStates draws the episodes of a dense run that set the scene for the others.
func (m *mix) drawStates() {
	if !m.dense {
		return
	}
	// The columns are: unfocused, key by key, atomic, replication, data log, restarts, quiet.
	m.add(weights{30, 30, 30, 30, 30, 20}, "narrow workload", narrowWorkload, !m.workload.Cache)
	m.add(weights{25, 35, 25, 25, 25, 25}, "unknown outcomes", unknownOutcomes)
	m.add(weights{30, 30, 30, 30, 30, 50}, "late frames", lateInput)
	m.add(weights{10, 10, 10, 50, 50, 10}, "lost pages", lostPages)
	m.add(weights{12, 12, 12, 12, 30, 12}, "long scripts", suspendedScripts)
	m.add(weights{3, 3, 3, 3, 20, 3}, "entries in parts", entriesInParts)
	m.add(weights{10, 10, 10, 10, 40, 10}, "slow rewrites", slowRewrites)
	m.add(weights{onKeyByKey: 35, onAtomic: 35}, "slow transfers", slowTransfers)
	m.add(weights{onKeyByKey: 20}, "sibling keys", useSiblingKeys)
	m.add(weights{onKeyByKey: 60}, "vanishing keys", emptyCollections)
	m.add(weights{onKeyByKey: 15, onAtomic: 35}, "little memory", limitMemory, !m.workload.Cache)
	m.add(weights{onKeyByKey: 15, onAtomic: 15}, "flushes", flushOften)
	m.add(weights{onKeyByKey: 20, onAtomic: 20}, "expiry in handovers", expireSteadily)
	m.add(weights{15, 15, 15, 15, 15, 15}, "clock skew", skewClocks)
}

// drawOperatorEpisodes draws the episodes that need an operator.
func (m *mix) drawOperatorEpisodes() {
	if !m.operated {
		return
	}
	// Commands queue up while nodes are down.
	m.config.Settle = m.scale(5 * time.Minute)
	replicas, log, clustered := m.replicated(), m.keepsLog(), m.config.Databases == 0
	// The columns are: unfocused, key by key, atomic, replication, data log, restarts, quiet.
	m.add(weights{unfocused: 100}, "administration", administer)
	m.add(weights{onKeyByKey: 100}, "hot slots", migrateHotSlots(900_000))
	m.add(weights{onAtomic: 100}, "hot slots", migrateHotSlots(100_000))
	if m.restoresLonePrimary() {
		restoreLonePrimary(m.newEpisode("lone restore"))
	} else {
		m.drawDisturbances()
	}
	m.add(weights{12, 12, 12, 12, 12, 12}, "placement", m.place, clustered, !m.removesNodes)
	m.add(weights{5, 5, 5, 5, 5, 5}, "old format", beginAtOldFormat)
	m.add(weights{20, 20, 20, 20, 20, 20}, "last release", beginAtLastRelease, m.config.HoldUpgrade == 0)
	if m.config.SavePoint > 0 {
		fromOldDump := m.dense && replicas && m.stream("old dump").Chance(600_000)
		m.add(weights{100, 100, 100, 100, 100, 100}, "dumps", restartFromOldDump, fromOldDump)
		m.add(weights{100, 100, 100, 100, 100, 100}, "dumps", often(10*sec, restartFromDumps), !fromOldDump)
	}
	if !clustered {
		m.add(weights{0, 0, 0, 30, 30, 30, 30}, "new replica", joinLate, !m.removesNodes, m.options.Nodes == 0)
		m.add(weights{0, 0, 0, 50, 50, 50}, "moves during rewrites", moveDuringRewrites, log)
		m.add(weights{0, 0, 0, 50, 50, 50}, "switchovers", switchOver)
		m.add(weights{0, 0, 0, 30, 30, 30}, "replacements", often(4*sec, replacePrimary), replicas)
		m.add(weights{0, 0, 0, 50, 50, 50, 50}, "grants", grantTogether)
	} else {
		m.add(weights{20, 20, 20, 20, 20, 20, 20}, "cluster grants", grantTogether)
	}
}

// restoresLonePrimary reports whether the run has that episode, and none that would spoil it.
func (m *mix) restoresLonePrimary() bool {
	fits := m.focus == onRestarts && m.config.Databases == 0 && m.options.Nodes == 0 && !m.removesNodes
	return fits && m.stream("lone primary").Chance(m.risky(400_000))
}

// drawDisturbances draws the episodes in which an operator takes nodes away or changes their roles.
func (m *mix) drawDisturbances() {
	replicas, log, clustered, removes := m.replicated(), m.keepsLog(), m.config.Databases == 0, m.removesNodes
	// The columns are: unfocused, key by key, atomic, replication, data log, restarts, quiet.
	m.add(weights{25, 25, 25, 25, 25, 25}, "minimum", changeMinimum, replicas)
	noMinimum := m.config.MinInSync == 0
	m.add(weights{80, 80, 80, 80, 80, 80, 80}, "auto minimum", useAutoMinimum, replicas, noMinimum, !removes)
	m.add(weights{60, 80, 80, 80, 30, 30}, "failover", often(8*sec, failOver), replicas)
	m.add(weights{30, 15, 15, 80, 15, 15}, "replicate", often(15*sec, attachReplica), replicas)
	m.add(weights{12, 6, 6, 36, 36, 6}, "round trip", often(5*sec, leaveAndReturn), replicas)
	m.add(weights{10, 10, 10, 10, 10, 10}, "slow handover", often(8*sec, handOverSlowly), replicas, m.dense)
	m.add(weights{20, 20, 20, 20, 20, 20}, "planned stop", often(15*sec, stopPlanned), replicas, noMinimum)
	m.addRisky(weights{12, 6, 6, 36, 6, 6}, "takeover", often(20*sec, takeOver), replicas)

	m.add(weights{50, 25, 25, 25, 80, 25}, "setting", often(4*sec, changeSetting))
	m.add(weights{20, 10, 10, 10, 60, 10}, "shutdown", often(15*sec, shutDown), noMinimum)
	m.add(weights{25, 12, 12, 75, 75, 12}, "power loss", often(20*sec, losePower))
	m.add(weights{20, 10, 10, 10, 60, 10}, "failed log", often(15*sec, interruptRewrite), log)
	m.add(weights{20, 20, 20, 20, 20, 20}, "failed disk", often(20*sec, failDisk), replicas, log)
	m.add(weights{6, 3, 3, 3, 3, 42}, "lost replica", often(15*sec, loseReplica), replicas, m.dense)
	m.add(weights{10, 5, 5, 30, 5, 30}, "slow rejoin", often(10*sec, rejoinSlowly), replicas, log, m.dense)
	m.add(weights{10, 5, 5, 5, 5, 5}, "restarts", often(15*sec, restartUnregistered), replicas, log)
	m.addRisky(weights{15, 45, 45, 8, 45, 8}, "gap", often(8*sec, openGap), log)
	m.addRisky(weights{30, 15, 15, 80, 15, 15}, "restore", often(20*sec, restore), log, noMinimum)
	m.addRisky(weights{11, 6, 6, 6, 6, 77}, "any restore", often(7*sec, restoreAny), replicas, log, noMinimum, m.dense)
	m.addRisky(weights{20, 20, 20, 20, 20, 20}, "restored voter", restoreVoter, replicas, log, noMinimum, clustered, !removes)

	m.add(weights{25, 0, 25}, "absence", often(20*sec, missConfigurations))
	m.add(weights{25, 0, 75}, "slow migration", often(15*sec, migrateSlowly))
	m.add(weights{onKeyByKey: 20}, "lost replies", often(4*sec, loseReply))
	m.add(weights{30, 15, 15, 15, 15, 15}, "return", often(8*sec, returnSlot))
	m.add(weights{30, 60, 10, 10, 30, 10}, "lost purge", often(15*sec, losePurge), log, !replicas)
	m.add(weights{10, 10, 20, 20, 10, 5}, "export", often(sec, exportKey))
	m.addRisky(weights{20, 10, 10, 10, 10, 10}, "reassignment", often(10*sec, reassign), !removes)

	m.add(weights{100, 100, 100, 100, 100, 50}, "removal", often(30*sec, remove), removes)
	m.add(weights{onRestarts: 100}, "orphan", forgetOrphan, removes, m.options.Duration > focusedLength)
	m.add(weights{onRestarts: 100}, "reset", resetWhileWritten, removes, m.options.Duration <= focusedLength, clustered)
	m.addRisky(weights{40, 40, 40, 40, 40, 40}, "wipe", wipe, removes)
	m.addRisky(weights{12, 0, 0, 12, 12, 12}, "recover", recoverVoters, !removes)
}

// drawOtherEpisodes draws the episodes that need to know the final cluster.
func (m *mix) drawOtherEpisodes() {
	replicas, aims := m.replicated(), m.operated && !m.restoresLonePrimary()
	// The columns are: unfocused, key by key, atomic, replication, data log, restarts, quiet.
	m.add(weights{60, 60, 60, 60, 60, 60, 60}, "memory changes", changeMemory, m.config.MaxMemory > 0)
	m.add(weights{40, 40, 40, 40, 40, 40, 40}, "snapshots", takeSnapshots)
	m.add(weights{10, 10, 10, 10, 10, 10, 10}, "disk size", smallDisks, m.keepsLog())
	m.add(weights{4, 4, 4, 4, 4, 4}, "reused address", reuseAddress, len(m.config.Nodes) >= 3)
	m.add(weights{15, 15, 15, 15, 15, 15}, "stalling disk", stallDisk, replicas)
	m.add(weights{30, 30, 30, 30, 30, 30}, "absences", stayAway, replicas)
	m.add(weights{85, 100, 100, 100, 100, 40}, "aimed faults", m.aimFaults, aims)
	m.add(weights{80, 90, 90, 60, 70, 25}, "second events", m.aimEvents, aims)
	m.add(weights{80, 80, 80, 80, 80, 80}, "held faults", holdFaults, replicas, m.probed)
}

// administer makes one or two operators join new nodes to the cluster, bump epochs and, in most
// runs, migrate slots. Each kind of command queues up behind the others.
func administer(e *episode) {
	members, added := len(e.config.Nodes), onlyIf(!e.removesNodes, e.source.IntN(4))
	if e.speed > 1 {
		added /= 3
	}
	if e.source.Chance(300_000) {
		e.config.VoterReplacement = e.scale(e.between(2*time.Second, 20*time.Second))
	}
	e.config.Operators = 1 + e.source.IntN(2)
	e.at = min(e.scale(time.Second), e.options.Duration/2)
	for range added {
		joinAndLeave(e, members)
	}
	byEach(every(5*time.Second, func(e *episode) { e.send(nodeName(1+e.source.IntN(members)), "CLUSTER", "BUMPEPOCH") }))(e)
	if e.source.Chance(850_000) {
		reshards(e.scale(6*time.Second), 600_000)(e)
	}
	if e.source.Chance(800_000) {
		migrations(e.scale(4 * time.Second))(e)
	}
}
