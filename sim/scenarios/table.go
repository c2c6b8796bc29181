package scenarios

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// table has the scenarios of [All] but for swarm and the measurements. Each row is a name, a
// summary, the shape of the cluster, the episodes, and the marks that a sweep must hit.
var table = []recipe{
	// The network and the machines.
	clusterScenario("steady", "no faults: clients with wrong or empty slot caches must find every key",
		shape{nodes: 6, clients: 8, duration: 30 * time.Second},
	).requiring(marks.CommandRefused),
	clusterScenario("lossy", "links lose, delay, duplicate, reorder and corrupt packets",
		shape{nodes: 6, clients: 8, duration: time.Minute, with: sharedSecret},
		faultsOf(15*time.Second, sim.FaultLoss, sim.FaultDelay, sim.FaultDuplicate, sim.FaultReorder, sim.FaultCorrupt),
	).requiring(marks.DatagramDamaged, marks.IndirectProbe, marks.NackSent),
	clusterScenario("partition", "some nodes are partitioned from the rest, in one or both directions, briefly or for long",
		shape{nodes: 8, clients: 8, duration: 2 * time.Minute}, suspectOften,
		every(10*time.Second, outage(4, 100*time.Millisecond, 40*time.Second, sim.FaultPartition, sim.FaultPartitionOneWay)),
		isolateNonVoters,
	).requiring(marks.SuspicionExpired, marks.RefutedDeath, marks.Reconnect, marks.ExchangeAfterReturn),
	clusterScenario("detour", "the link between two nodes is cut, but indirect probes work: no node may be suspected",
		shape{nodes: 5, clients: 4, duration: 2 * time.Minute}, cutSingleLinks,
	).requiring(marks.IndirectAck),
	clusterScenario("pause", "nodes and clients freeze for a while and then resume",
		shape{nodes: 6, clients: 8, duration: 2 * time.Minute},
		every(6*time.Second, outage(2, 10*time.Millisecond, 2*time.Second, sim.FaultPause)),
		every(25*time.Second, outage(2, 2*time.Second, 40*time.Second, sim.FaultPause)), every(20*time.Second, pauseClients),
	).requiring(marks.PauseForgiven, marks.SuspicionStarted),
	clusterScenario("rumours", "nodes with heavy packet loss are constantly suspected and refute it",
		shape{nodes: 8, duration: time.Minute}, smallDatagrams,
		every(2*time.Second, losePackets), every(5*time.Second, outage(2, 500*time.Millisecond, 8*time.Second, sim.FaultPause)),
	).requiring(marks.SuspicionConfirmed, marks.SuspicionRefuted, marks.SuspicionExpired, marks.PauseForgiven),
	clusterScenario("flapping", "nodes come and go: short partitions, pauses, crashes and restarts",
		shape{nodes: 9, clients: 4, duration: 3 * time.Minute, with: dataLogs | sharedSecret}, anyCoverage,
		every(7*time.Second, outage(2, time.Second, 20*time.Second, sim.FaultPartition, sim.FaultPause)),
		every(12*time.Second, outage(2, time.Millisecond, 40*time.Second, sim.FaultCrash)),
	).requiring(marks.RebootFromRecord, marks.SuspicionRefuted, marks.Refuted, marks.GossipToTheDead),
	clusterScenario("upgrade", "nodes restart with other releases, which change their settings back and forth",
		shape{nodes: 7, clients: 4, duration: 2 * time.Minute, with: dataLogs},
		changeWithRelease, faultsOf(3*time.Second, sim.FaultUpgrade),
	).requiring(marks.RebootFromRecord),
	clusterScenario("moving", "nodes restart at other IP addresses, one by one and all at once, under other faults",
		shape{nodes: 5, duration: 40 * time.Second, with: partialCoverage | lateDatagrams}, every(4*time.Second, bumpEpoch), moveNodes,
	).requiring(marks.MemberMoved, marks.MemberFound, marks.IdentityClaimed),
	clusterScenario("core", "a swarm run in which only a random subset of the nodes, or a minimal quorum, is healed",
		shape{duration: 30 * time.Second}, mixOf(mix{}), healOnlySome),
	clusterScenario("disks", "nodes restart on disks with I/O errors, bit rot, lying syncs and wipes",
		shape{nodes: 8, clients: 4, duration: 2 * time.Minute, with: partialCoverage}, damageDisks,
	).requiring(marks.RebootFromRecord, marks.LogFailed, marks.LogReopened, marks.DataLogFailed, marks.DataLogReopened),
	clusterScenario("cache", "eviction, expiry, client-side caching and CLIENT PAUSE, all at once",
		shape{nodes: 3, clients: 8, duration: 20 * time.Second}, useAsCache),
	clusterScenario("clock-skew", "wall clocks differ and go back while keys expire, primaries change and slots migrate",
		shape{duration: denseLength}, mixOf(mix{operated: true, dense: true, always: "clock skew"})),

	// The keys that survive a crash must be those that the fsync policy promises.
	clusterScenario("crash-everywhere", "recovery from a power loss is tested after every write and every sync",
		shape{nodes: 2, clients: 2, duration: 3 * time.Second, with: dataLogs}, checkEveryCrash,
	).requiring(marks.DataLoaded),
	clusterScenario("power-loss", "all nodes repeatedly lose power at once, and must recover their keys",
		shape{nodes: 4, clients: 5, duration: 20 * time.Second, with: dataLogs},
		diskLatencies(time.Millisecond, 100*time.Millisecond), every(2*time.Second, crashAll),
	).requiring(marks.DataLoaded),
	clusterScenario("restart-storm", "nodes are killed and lose power constantly, even while they load their keys",
		shape{nodes: 5, clients: 4, duration: 40 * time.Second, with: dataLogs | partialCoverage},
		every(500*time.Millisecond, restartUnregistered),
	).requiring(marks.DataLoaded),
	clusterScenario("rewrite-crash", "data logs are rewritten constantly while nodes lose power",
		shape{nodes: 4, clients: 5, duration: time.Minute, with: dataLogs}, rewriteConstantly, faults(rewriteFaults),
	).requiring(marks.DataLoaded, marks.DataRewritten),
	clusterScenario("small-disks", "steady overwrites on disks of a few times the data, with restarts and slow syncs",
		shape{nodes: 2, clients: 4, duration: 6 * time.Second}, overwriteOnSmallDisks, faults(smallDiskFaults),
	).requiring(marks.DataRewritten, marks.RewriteResumed),
	clusterScenario("long-scripts", "keys expire and nodes lose power during long scripts, which must stay atomic",
		shape{nodes: 3, clients: 6, duration: 40 * time.Second, with: dataLogs},
		runLongScripts, every(time.Second, outage(1, time.Millisecond, time.Second, sim.FaultCrash, sim.FaultCrash, sim.FaultKill)),
	).requiring(marks.DataLoaded),

	// Membership.
	clusterScenario("bootstrap", "empty nodes form a cluster as with redis-cli --cluster create, with crashes and concurrent MEETs",
		shape{duration: 30 * time.Second}, createCluster, faults(configurationFaults)),
	clusterScenario("formation", "new nodes start in any order and find each other through seed peers, under faults",
		shape{duration: 30 * time.Second}, formThroughSeeds,
	).requiring(marks.ClusterLeft),
	clusterScenario("meetings", "new nodes MEET each other in a ring and claim the same slots, with and without keys",
		shape{nodes: 8, operators: ring, duration: 30 * time.Second, with: lateDatagrams}, meetInRing, faults(configurationFaults),
	).requiring(marks.RingBroken, marks.HostBusy, marks.JoinAborted),
	clusterScenario("join-storm", "many new nodes join at once through any member, while some nodes crash",
		shape{nodes: 12, clients: 3, operators: 5, duration: 30 * time.Second}, joinAtOnce, faults(configurationFaults)),
	clusterScenario("config-race", "conflicting configuration changes on several nodes: slots, epochs, FORGET and rejoin",
		shape{nodes: 6, operators: 4, duration: 40 * time.Second, with: partialCoverage | lateDatagrams},
		oneOwner, byEach(every(time.Second, changeSlots)), every(6*time.Second, forgetAndRejoin), faults(configurationFaults)),
	clusterScenario("returns", "voters are repeatedly forgotten and rejoin, without faults",
		shape{operators: 4, duration: 40 * time.Second, with: partialCoverage | lateDatagrams}, rejoinRepeatedly,
	).requiring(marks.BecameSolo, marks.VoterForgotten),

	// Failover. No reply may reveal a write that a failover could lose.
	clusterScenario("failover", "nodes crash, pause or are partitioned, one at a time, and replicas take over without data loss",
		shape{nodes: 6, clients: 5, members: 2, duration: time.Minute}, inTurn(failMembers(10*time.Millisecond, 0))),
	clusterScenario("partition-primary", "a primary, its replica and the voters are partitioned in every way, while clients reach them all",
		shape{nodes: 6, clients: 5, members: 2, duration: time.Minute}, partitions(8*time.Second, random.Million),
	).requiring(marks.LeaseLapsed),
	clusterScenario("double-failure", "two of a shard's three nodes fail in quick succession, and the third must have all data",
		shape{nodes: 6, clients: 5, members: 3, duration: time.Minute}, inTurn(failMembers(4*time.Second, 0, time.Second))),
	clusterScenario("last-replica", "all but one node of a shard fail; the last continues alone and fails when the others return",
		shape{nodes: 6, clients: 5, members: 3, duration: time.Minute}, inTurn(failMembers(4*time.Second, 0, 0, 10*time.Second))),
	clusterScenario("orphan", "a primary loses all its replicas, gets one through replica migration, and then fails",
		shape{nodes: 6, clients: 5, members: 3, duration: time.Minute}, inTurn(failMembers(25*time.Second, 0, 0, 20*time.Second)),
	).requiring(marks.OrphanRelieved),
	clusterScenario("failover-race", "several replicas try to take over at once, automatically and through CLUSTER FAILOVER",
		shape{nodes: 6, clients: 5, members: 3, duration: time.Minute, with: longSettle},
		every(3*time.Second, raceFailovers), inTurn(failMembers(100*time.Millisecond, 0))),
	clusterScenario("reshard-failover", "the source or target shard fails over in any phase of both kinds of slot migration",
		shape{nodes: 4, clients: 4, operators: 1, members: 2, duration: time.Minute, with: migrating},
		migrateHotSlots(500_000), every(2*time.Second, failOverInMigration),
	).requiring(marks.KeysMoved, marks.MigrationCommitted, marks.MigrationRestarted),
	clusterScenario("rejoin-diverged", "a partitioned primary is replaced, and rejoins with writes that were never acknowledged",
		shape{nodes: 4, clients: 6, members: 2, duration: time.Minute},
		inTurn(isolateFromWriters), every(10*time.Second, outage(1, 10*time.Millisecond, time.Second, sim.FaultKill))),
	clusterScenario("slow-replica", "replicas fall behind because of slow links, slow disks or slow processing",
		shape{nodes: 6, clients: 6, members: 2, duration: time.Minute},
		faultsOf(10*time.Second, sim.FaultThrottle, sim.FaultDelay, sim.FaultDiskSlow, sim.FaultSlow)),
	clusterScenario("clock-drift", "clocks drift up to the lease's bound, while primaries that clients can still reach are replaced",
		shape{nodes: 6, clients: 6, members: 2, duration: time.Minute}, readHeavy, driftToBound, inTurn(isolateFromWriters)),
	clusterScenario("pause-between", "nodes pause briefly and often, even between a request and its reply, during failovers",
		shape{nodes: 6, clients: 6, members: 2, duration: time.Minute},
		readHeavy, inTurn(isolateFromWriters), every(400*time.Millisecond, outage(1, time.Millisecond, time.Second, sim.FaultPause))),
	clusterScenario("quorum-reads", "clocks drift far beyond the lease's bound, and replicas confirm reads (read-consistency quorum)",
		shape{nodes: 6, clients: 6, members: 2, duration: time.Minute}, readHeavy, driftBeyondBound),
	clusterScenario("one-fault", "a healthy cluster meets one fault or none; no outage is longer than the timeouts and round trips imply",
		shape{clients: 2}, severalNodes(drawOneFault)),
	clusterScenario("sick-machine", "one machine has a bad network card, disk, CPU or clock, and then dies; no shard stops for long",
		shape{clients: 4}, sickenOneMachine),
	clusterScenario("rolling-restart", "every node is shut down and restarted in turn; no write fails or takes more than 100 ms",
		shape{nodes: 6, clients: 4, operators: 1, duration: 30 * time.Second}, restartInTurn,
	).requiring(marks.StopHandedOver, marks.ReplicaLeaves, marks.LeadershipPassed, marks.VotePassed),

	// Slot migration.
	clusterScenario("reshard", "slots migrate atomically and key by key, under crashes and partitions, while clients use them",
		shape{nodes: 6, clients: 5, operators: 2, duration: time.Minute, with: migrating | partialCoverage | lateDatagrams},
		reshards(time.Second, 0), migrations(5*time.Second), faults(configurationFaults),
	).requiring(marks.Asked, marks.ServedAsking, marks.SplitCommand, marks.KeysMoved, marks.MigrationCommitted),
	clusterScenario("reshard-crash", "the source or target crashes in any phase of a slot migration",
		shape{duration: focusedLength}, focusOn(onKeyByKey, "sibling keys"),
	).requiring(marks.KeysMoved, marks.KeysDisowned, marks.MigrationCommitted),
	clusterScenario("reshard-resume", "slow slot migrations are interrupted on either side, and resume from the target's staged keys",
		shape{nodes: 3, clients: 4, duration: 30 * time.Second, with: migrating | partialCoverage}, every(3*time.Second, migrateSlowly),
	).requiring(marks.MigrationResumed, marks.MigrationCommitted),
	clusterScenario("reshard-return", "a slot migrates away and returns, while a node that may take over misses that",
		shape{duration: focusedLength}, focusOn(onAtomic, "absence"),
	).requiring(marks.MigrationCommitted),
	clusterScenario("reshard-partition", "slots migrate between nodes that are partitioned from each other, the voters or clients",
		shape{nodes: 4, clients: 5, operators: 2, duration: 40 * time.Second, with: migrating | partialCoverage},
		reshards(time.Second, 0), migrations(time.Second), partitions(4*time.Second, 500_000), every(4*time.Second, loseReply),
	).requiring(marks.KeysMoved, marks.KeysInDoubt, marks.MigrationCommitted, marks.MigrationResent),
	clusterScenario("migrate-unknown", "the source cannot tell whether a MIGRATE succeeded, and the operator retries it",
		shape{duration: focusedLength}, focusOn(onKeyByKey, "lost replies"),
	).requiring(marks.KeysMoved, marks.KeysInDoubt, marks.KeysDisowned),
	clusterScenario("purge-lost", "the target of an open slot loses a purge, and the source deletes the key before it knows",
		shape{nodes: 4, clients: 2, duration: 16 * time.Second}, losePrivatePurge,
	).requiring(marks.KeysDisowned),
	clusterScenario("atomic", "atomic slot migrations run back and forth while clients use the slots",
		shape{nodes: 4, clients: 6, operators: 2, duration: 30 * time.Second, with: dataLogs}, askTargetsEarly, migrations(time.Second),
	).requiring(marks.MigrationBegun, marks.MigrationCommitted, marks.CommandStalled),
	clusterScenario("atomic-crash", "atomic slot migrations with crashes, partitions and pauses in every phase",
		shape{duration: focusedLength}, focusOn(onAtomic, "aimed faults"),
	).requiring(marks.MigrationCommitted, marks.MigrationRestarted, marks.DataLoaded),
	clusterScenario("reshard-back-and-forth", "a few slots migrate back and forth without a pause, atomically and key by key",
		shape{duration: focusedLength}, focusOn(onKeyByKey, "return"),
	).requiring(marks.KeysMoved, marks.MigrationCommitted),
	clusterScenario("reshard-cancel", "slot migrations are cancelled or disturbed by other commands, in any phase",
		shape{duration: focusedLength}, focusOn(onAtomic, "second events"),
	).requiring(marks.MigrationBegun, marks.MigrationCommitted),
	clusterScenario("ttl-in-flight", "keys expire while their slots migrate, and must keep their deadlines",
		shape{duration: focusedLength}, focusOn(onKeyByKey, "expiry in handovers"),
	).requiring(marks.KeysMoved, marks.MigrationCommitted),
	clusterScenario("big-value", "slots with large values migrate while clients modify the values",
		shape{duration: focusedLength}, focusOn(onKeyByKey, "slow transfers"), largeHeavy,
	).requiring(marks.KeysMoved, marks.MigrationCommitted),
	clusterScenario("drain-node", "all slots of a node migrate to the others, under crashes and partitions",
		shape{nodes: 4, clients: 5, operators: 1, duration: 20 * time.Second, with: migrating | partialCoverage},
		drainNode, faults(configurationFaults),
	).requiring(marks.MigrationCommitted),
	clusterScenario("taken-over", "a failed node's slots are reassigned to another node, and then it returns",
		shape{nodes: 4, clients: 5, operators: 1, duration: time.Minute, with: migrating | partialCoverage}, reassignFailedSlots,
	).requiring(marks.StartAwaited),
	clusterScenario("slot-returns", "a slot is unassigned, goes to another node and returns, while its owner misses some of that",
		shape{nodes: 4, clients: 2, duration: 12 * time.Second}, returnPrivateSlot,
	).requiring(marks.MigrationCommitted),
	clusterScenario("recovered", "the configuration is recovered from a voter that has missed a migration",
		shape{nodes: 4, clients: 2, duration: 20 * time.Second}, severalNodes(recoverFromStaleVoter),
	).requiring(marks.MigrationCommitted),

	// The voters.
	clusterScenario("leader-crash", "voters, including the raft leader, crash repeatedly while the configuration changes",
		shape{nodes: 5, operators: 2, duration: time.Minute}, byEach(every(500*time.Millisecond, bumpEpoch)),
		every(3*time.Second, outage(2, time.Millisecond, 6*time.Second, sim.FaultCrash, sim.FaultCrash, sim.FaultKill))),
	clusterScenario("quorum-loss", "a majority of the voters is unreachable for a while: nothing commits, and nothing is lost",
		shape{nodes: 5, clients: 4, operators: 2, duration: time.Minute, with: partialCoverage},
		byEach(every(time.Second, bumpEpoch)), loseQuorum),
	clusterScenario("voter-replace", "voters are lost permanently, one after another, and other nodes replace them",
		shape{nodes: 9, operators: 1, duration: 90 * time.Second, with: partialCoverage}, every(2*time.Second, bumpEpoch), loseVoters),
	clusterScenario("self-repair", "a cluster places its own shards and replicas while nodes are wiped and zones are lost",
		shape{}, mixOf(mix{operated: true, anyLength: true, always: "placement"})),

	// The other kinds of run in the swarm.
	clusterScenario("risky", "only the mixes of swarm that may lose writes: weaker fsync policies, async replicas, eviction, wipes",
		shape{}, mixOf(mix{operated: true, anyLength: true, probed: true, side: outside})),
	clusterScenario("lifetime",
		"dozens of replacements, outages and changes of policy; each loss comes as soon as all nodes are ready, and is survived",
		shape{clients: 2, duration: 10 * time.Minute}, drawLifetime,
	).requiring(marks.VotersReplaced),
	clusterScenario("drills", "a healthy cluster meets a chain of faults, such as a hanging disk or the loss of three voters in turn",
		shape{clients: 2}, ownSize(drawDrill)),
	clusterScenario("trials", "a few faults are aimed at one operation of a healthy cluster, which must then finish its work",
		shape{clients: 3}, ownSize(drawTrial)),
	clusterScenario("long-faults", "an outage lasts for minutes or hours, beyond every timer of gossip, raft and self-repair",
		shape{clients: 2}, ownSize(drawLongFault),
	).requiring(marks.SuspicionExpired, marks.Reconnect, marks.RefutedDeath, marks.VotersReplaced),
	clusterScenario("unusual-states", "all commands, with several keys and long values, meet an open slot, staged values or a failed log",
		shape{clients: 3}, ownSize(drawUnusualState),
	).requiring(marks.SplitCommand, marks.ServedAsking, marks.CopiedInParts, marks.DataLogFailed),

	// Hard cases.
	clusterScenario("sessions", "the primary changes in the middle of scans, transactions and the sessions of users",
		shape{clients: 2}, ownSize(changePrimaryUnderClients),
	).requiring(marks.HandoverYielded, marks.DataRewritten),
	clusterScenario("refusals", "a new node has no password or a wrong one, and clients send commands that must be refused",
		shape{clients: 2}, ownSize(askForRefusals),
	).requiring(marks.Joined),
	clusterScenario("restored-voter", "a voter's backup and an outdated voter have a majority while the third voter is away",
		shape{clients: 3}, ownSize(restoreBesideOutdatedVoter)),
	clusterScenario("lost-member", "a whole shard loses power, and longest-log-timeout ends its wait for one member",
		shape{clients: 3}, ownSize(loseMemberWithPower),
	).requiring(marks.LongestLogChosen),
	clusterScenario("late-messages", "published messages wait on streams that their sender replaces",
		shape{clients: 3}, ownSize(publishToAbsentMember)),
	clusterScenario("old-copy", "a primary restarts without its last writes, while its replica is in a full sync and has an old copy",
		shape{clients: 3}, ownSize(askOldCopy),
	).requiring(marks.OldCopyNeeded, marks.OldCopyLoaded),
	clusterScenario("failed-disk", "the whole disk of a shard's only in-sync member fails, amid migrations and upgrades",
		shape{clients: 3}, ownSize(failOnlyMember),
	).requiring(marks.LogFailed, marks.Promoted),
}

// asyncFailover demonstrates a failure, so the table does not list it.
var asyncFailover = clusterScenario("async-failover", "failover under asynchronous replication, as in Redis: acknowledged writes are lost",
	shape{nodes: 3, clients: 2, duration: 10 * time.Second}, replicateAsynchronously)

// severalNodes makes a single node an error, for a scenario that parts some nodes from the others.
func severalNodes(draw episodeFunc) episodeFunc {
	return func(e *episode) {
		if e.options.Nodes == 1 {
			e.err = errors.New("this scenario needs at least two nodes")
			return
		}
		draw(e)
	}
}

// ownSize makes the option Nodes an error.
func ownSize(draw episodeFunc) episodeFunc {
	return func(e *episode) {
		if e.options.Nodes > 0 {
			e.err = errors.New("this scenario chooses its own number of nodes")
			return
		}
		draw(e)
	}
}
