package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// These hard cases keep a member of a shard away for long; see hard_cases.go.

// beginOneShard is beginScript for one shard of three voters. It returns them in a random order.
func beginOneShard(e *episode, length time.Duration) (nodes []string) {
	beginScript(e, length)
	e.config.Nodes = e.config.Nodes[:3]
	for i := 1; i < 3; i++ {
		e.config.Nodes[i].Share, e.config.Nodes[i].Follows = 0, 1
	}
	nodes = e.config.NodeNames()
	e.source.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// restoreBesideOutdatedVoter restores a voter's backup, which lacks the removal of another voter
// from the in-sync set. The two then have a majority while the third, which has all writes, is away.
func restoreBesideOutdatedVoter(e *episode) {
	nodes := beginOneShard(e, longTrial)
	restored, outdated, intact := nodes[0], nodes[1], nodes[2]
	lease := e.config.Lease
	e.send(restored, "BACKUP", "ANY")
	e.at += e.between(time.Millisecond, lease)
	e.at = e.schedule(oneOf(e.source, sim.FaultKill, sim.FaultPartition), []string{outdated}, 4*lease) - time.Millisecond
	e.send(restored, "RESTORE", e.between(time.Millisecond, lease).Round(time.Millisecond).String())
	back := e.schedule(oneOf(e.source, sim.FaultKill, sim.FaultPause, sim.FaultPartition), []string{intact}, e.between(lease, 5*lease))
	for range e.source.IntN(3) {
		e.when(back+e.between(-lease, 2*lease)).strike(oneOf(e.source, nodes...), drawTrialFault(e))
	}
}

// loseMemberWithPower cuts the power of a whole shard. One member returns only when
// longest-log-timeout has passed, or at about that time.
func loseMemberWithPower(e *episode) {
	nodes := beginOneShard(e, focusedLength)
	lease := e.config.Lease
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncNever, cluster.FsyncOff)
	if e.config.AppendFsync == cluster.FsyncOff {
		for _, node := range nodes[e.source.IntN(3):] { // dumps of different ages
			e.send(node, "BGSAVE")
			e.at += lease / 2
		}
	}
	e.at += e.between(0, time.Second)
	e.schedule(sim.FaultCrash, nodes[:1], e.between(1500*time.Millisecond, 4*time.Second))
	for _, node := range nodes[1:] {
		back := e.schedule(sim.FaultCrash, []string{node}, e.between(time.Millisecond, lease))
		e.when(back+lease).configure(node, "longest-log-timeout", fmt.Sprint(e.source.Between(1, 2500)))
	}
	if e.source.Chance(500_000) {
		mark := oneOf(e.source, marks.LongestLogChosen, marks.HistoryBegun, marks.FullSyncErased)
		e.after(mark, e.source.Exponential(time.Millisecond)).strike(oneOf(e.source, nodes[1:]...), drawTrialFault(e))
	}
}

// publishToAbsentMember publishes steadily while a member is away for so long that the others
// replace their streams to it.
func publishToAbsentMember(e *episode) {
	nodes := beginOneShard(e, mediumTrial)
	for _, client := range []string{"client-1", "client-2"} {
		e.when(trialStart/2).ask(client, "listen", "3", "SUBSCRIBE", "news0")
	}
	e.config.Clients[2].Timeout = e.config.Lease / 4
	for at := trialStart; at < e.options.Duration; at += 20 * time.Millisecond {
		e.when(at).ask("client-3", "PUBLISH", "news0", at.String())
	}
	for _, node := range nodes {
		length := e.between(e.config.Lease, 3*e.config.Lease)
		e.at = e.schedule(oneOf(e.source, sim.FaultPause, sim.FaultClog, sim.FaultPartition), []string{node}, length) + e.config.Lease
	}
}
