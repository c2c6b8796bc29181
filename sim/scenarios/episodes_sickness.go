package scenarios

import (
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file tests the promise that one machine cannot stop a shard. The nodes keep the timeouts of
// production, because TCP's retransmissions do not scale with them.

const (
	// sicknessBegins is when the replicas are in sync.
	sicknessBegins = 4 * sec
	// longestOutage is the bound that the guarantees state for the default timeouts.
	longestOutage = 15 * sec
)

// A sickness adds the faults of one machine, from the episode's time until its death.
type sickness func(e *episode, sick []string, death time.Duration)

var sicknesses = []sickness{
	flappingCard, flappingCard, flappingCard, lossyCard, lossyCard, slowCard, blockedStreams, wrongMTU,
	slowDisk, failingDisk, starvedCPU, wrongClock,
}

// sickenOneMachine gives one machine one or two sicknesses, and then lets it die until the run ends.
func sickenOneMachine(e *episode) {
	lasts := e.between(2*sec, oneOf(e.source, 6*sec, 20*sec))
	e.limitTo(sicknessBegins + lasts + longestOutage + 3*sec)
	redundantCluster(e)
	e.config.Network.Tunnels = e.stream("tunnels").Chance(500_000)
	// Node 1 is a primary, and the last node a replica.
	nodes := e.config.NodeNames()
	sick := []string{oneOf(e.source, nodes[0], nodes[0], nodes[len(nodes)-1], oneOf(e.source, nodes...))}
	death := sicknessBegins + lasts
	for range oneOf(e.source, 1, 1, 1, 2) {
		oneOf(e.source, sicknesses...)(e.when(sicknessBegins+e.between(0, sec)), sick, death)
	}
	e.when(death).schedule(sim.FaultCrash, sick, 0)
	// The worst moment to die is just after the shard has come to depend on the machine.
	if e.source.Chance(400_000) {
		mark := oneOf(e.source, marks.InSyncRemovalProposed, marks.Promoted)
		crash := sim.Fault{Kind: sim.FaultCrash, For: e.options.Duration}
		e.when(sicknessBegins).after(mark, 100*time.Millisecond).strike(sick[0], crash)
	}
}

// redundantCluster prepares one or two shards of two or three members, and clients that keep writing to each.
func redundantCluster(e *episode) {
	if len(e.config.Nodes) == 0 {
		e.config.Nodes = cluster.DefaultConfig(0, oneOf(e.source, 3, 3, 4, 4, 4, 5), 0).Nodes
	}
	e.replicate(2)
	e.config.AppendFsync = oneOf(e.source, cluster.FsyncEverySecond, cluster.FsyncEverySecond, cluster.FsyncAlways, cluster.FsyncNever)
	e.config.RewriteMinSize = 0
	e.config.FullCoverage = true
	e.config.ShareClocks = true
	e.config.DropBacklog = true
	e.config.Lossless = true
	e.config.LongestOutage = longestOutage
	diskLatencies(5*time.Millisecond, 10*time.Millisecond)(e)
	e.idleClients = len(e.config.Clients)
	keys := []string{"a", "b"} // their slots are in different halves
	// An impatient client soon leaves a node that hangs, and a patient one sees a slow write succeed.
	timeouts := []time.Duration{sec, sec, 8 * sec, 8 * sec}
	for i, client := range e.config.ClientNames() {
		e.config.Clients[i].Depth = 2
		e.config.Clients[i].Timeout = timeouts[i%len(timeouts)]
		for at := sicknessBegins - sec; at < e.options.Duration; at += e.between(50*time.Millisecond, 800*time.Millisecond) {
			key := keys[i%len(keys)]
			set := []string{"SET", key, fmt.Sprint(at.Milliseconds())}
			e.when(at).ask(client, oneOf(e.source, set, set, set, []string{"GET", key})...)
		}
	}
}

// onBus adds a fault of the links between a machine and the other nodes. Its clients still reach it,
// because their own timeouts would otherwise count as an outage.
func (e *episode) onBus(sick []string, f sim.Fault) {
	f.At = e.at
	f.Hosts = sick
	f.Peers = without(e.config.NodeNames(), sick)
	e.fault(f)
}

// intermittently calls strike for spells of about the same length, until the given time.
func (e *episode) intermittently(until time.Duration, strike func(length time.Duration)) {
	spell := e.between(300*time.Millisecond, oneOf(e.source, sec, 2*sec, 4*sec))
	pause := e.between(50*time.Millisecond, oneOf(e.source, 500*time.Millisecond, 3*sec))
	for e.at < until {
		length := min(e.between(spell*3/4, spell*5/4), until-e.at)
		strike(length)
		e.at += length + pause
	}
}

func flappingCard(e *episode, sick []string, death time.Duration) {
	f := sim.Fault{Hosts: sick, Peers: without(e.config.NodeNames(), sick)}
	f.Kind = oneOf(e.source, sim.FaultPartition, sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog)
	if e.source.Chance(500_000) {
		f.Hosts, f.Peers = f.Peers, f.Hosts
	}
	e.intermittently(death, func(length time.Duration) {
		f.At = e.at
		f.For = length
		e.fault(f)
	})
}

func lossyCard(e *episode, sick []string, death time.Duration) {
	rate := e.source.Between(20_000, oneOf[int64](e.source, 300_000, 800_000))
	e.onBus(sick, sim.Fault{Kind: sim.FaultLoss, For: death - e.at, Amount: rate})
}

// slowCard delays packets. A delay that grows in steps causes no silence.
func slowCard(e *episode, sick []string, death time.Duration) {
	steps := oneOf[time.Duration](e.source, 1, 5)
	delay := e.between(50*time.Millisecond, 2*sec) / steps
	for ; steps > 0 && e.at < death; steps-- {
		e.onBus(sick, sim.Fault{Kind: sim.FaultDelay, For: death - e.at, Amount: int64(delay)})
		e.at += sec / 2
	}
}

// wrongMTU loses full-sized packets, but no datagram. Some values become large enough for that.
func wrongMTU(e *episode, sick []string, death time.Duration) {
	const mtu = 1450
	e.onBus(sick, sim.Fault{Kind: sim.FaultMTU, For: death - e.at, Amount: mtu})
	for i := range e.plan.Inputs {
		if in := &e.plan.Inputs[i]; in.Args[0] == "SET" && e.source.Chance(250_000) {
			in.Args[2] += strings.Repeat("0", mtu)
		}
	}
	// A long value goes in parts, for which a primary is willing to wait.
	if e.stream("long value").Chance(500_000) {
		e.ask(e.config.ClientNames()[0], "SET", "{a}long", strings.Repeat("0", 150_000))
	}
}

// blockedStreams is like a firewall that passes UDP but not TCP.
func blockedStreams(e *episode, sick []string, death time.Duration) {
	for _, protocol := range []string{"replication", "raft-stream", "request"} {
		f := lostMessages(protocol, death-e.at)
		f.At = e.at
		f.Hosts = sick
		e.fault(f)
	}
}

// slowDisk makes a sync take from half a second to a minute. Overlapping faults add up.
func slowDisk(e *episode, sick []string, death time.Duration) {
	for range oneOf(e.source, 1, 1, 1, 6) {
		factor := e.source.Between(100, oneOf[int64](e.source, 300, 1000))
		e.fault(sim.Fault{At: e.at, For: death - e.at, Kind: sim.FaultDiskSlow, Hosts: sick, Amount: factor})
	}
}

func failingDisk(e *episode, sick []string, death time.Duration) {
	kind := oneOf(e.source, sim.FaultDiskWriteError, sim.FaultDiskSyncError)
	e.fault(sim.Fault{At: e.at, For: death - e.at, Kind: kind, Hosts: sick, Amount: e.source.Between(50_000, 1_000_000)})
}

func starvedCPU(e *episode, sick []string, death time.Duration) {
	if e.source.Chance(500_000) {
		e.intermittently(death, func(length time.Duration) { e.schedule(sim.FaultPause, sick, length) })
		return
	}
	perEvent := e.between(time.Millisecond, oneOf(e.source, 30*time.Millisecond, 300*time.Millisecond))
	e.fault(sim.Fault{At: e.at, For: death - e.at, Kind: sim.FaultSlow, Hosts: sick, Amount: int64(perEvent)})
}

func wrongClock(e *episode, sick []string, death time.Duration) {
	jump := oneOf(e.source, -time.Hour, -20*sec, 20*sec, time.Hour)
	e.fault(sim.Fault{At: e.at, For: death - e.at, Kind: sim.FaultWallJump, Hosts: sick, Amount: int64(jump)})
	e.fault(sim.Fault{At: e.at, For: death - e.at, Kind: sim.FaultDrift, Hosts: sick, Amount: e.source.Between(-50_000, 50_000)})
}
