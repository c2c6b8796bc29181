package drill

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// A drill is a step of a lifetime that tests one statement of the manual through the client ports.
// Each of its faults waits for the effect of the previous one, which faults at random times hardly
// ever do. A drill is skipped in a cluster to which its statement does not apply.
type drill struct {
	*Runner
	// node is the index of the node that the step names, and length is the step's time.
	node   int
	length time.Duration
	// primary and replicas are the indexes of the members of that node's shard, which has key.
	primary  int
	replicas []int
	key      string
}

var drills = map[string]func(*drill){
	"hanging-disk":     (*drill).hangDisk,
	"distant-voters":   (*drill).cutOffFromVoters,
	"stalling-replica": (*drill).stallReplica,
	"attrition":        (*drill).loseThreeVoters,
	"distant-leader":   (*drill).failOverWithoutLeader,
	"below-minimum":    (*drill).readBelowMinimum,
	"stop-together":    (*drill).stopTogether,
	"zone-returns":     (*drill).returnZone,
	"recovery":         (*drill).recoverBesideOthers,
	"save":             (*drill).save,
	"mass-expiry":      (*drill).expireCollections,
	"failed-shrink":    (*drill).shrinkWithoutMemory,
	"failed-disk":      (*drill).failDisk,
	"busy-member":      (*drill).keepBusy,
	"slow-read":        (*drill).readSlowly,
	"planned-stop":     (*drill).stopAlone,
	"oversized":        (*drill).writeOversized,
	"no-majority":      (*drill).joinWithoutMajority,
	"lost-member":      (*drill).loseMember,
	"needed-member":    (*drill).loseNeededMember,
	"crash-loop":       (*drill).crashRepeatedly,
	"saturation":       (*drill).saturate,
	"sick-member":      (*drill).sickenReplica,
	"needed-replica":   (*drill).keepNeededReplica,
	"deaf-primary":     cutOneWay(true),
	"mute-primary":     cutOneWay(false),
	"under-load":       (*drill).workUnderLoad,
	"libraries":        (*drill).changeLibraries,
	"hang-up":          (*drill).abandonTransaction,
	"overwrites":       (*drill).overwrite,
	"flood":            (*drill).flood,
	"slow-link":        (*drill).replicateSlowly,
	"slow-full-sync":   (*drill).syncSlowly,
	"slow-migration":   (*drill).migrateSlowly,
	"replaced-in-turn": (*drill).replaceInTurn,

	"scan-across":             (*drill).scanAcrossPrimaries,
	"interrupted-transaction": (*drill).interruptTransaction,
	"moved-transactions":      (*drill).moveTransactions,
	"revoked-user":            (*drill).revokeUser,
	"missed-revocation":       (*drill).missRevocation,
	"wrong-password":          (*drill).admitByPassword,
	"refused-commands":        (*drill).refuseCommands,
}

// drillScript is suspended for longer than a command takes.
const drillScript = "for nth = 1, 400000 do end"

// runDrill runs a drill if the named node's shard has a replica and one of lifetimeKeys.
func (r *Runner) runDrill(s *lifetimeStep) {
	d := drill{Runner: r, node: r.lost[0], length: s.length}
	r.lost = nil
	d.findMembers()
	switch {
	case d.skips(d.key == "" || len(d.replicas) == 0):
	// A node is ready although it has yet to hear that another shard is back.
	case r.shows("cluster_placement_state", "repairing"), slices.ContainsFunc(r.Facts.Nodes, refusesKeys):
		d.skipped = spec.Unsettled
	default:
		drills[s.drill](&d)
	}
	r.Facts.Oracle.Excuses(spec.Drill, spec.Case{Under: d.skipped})
}

func refusesKeys(n *facts.Node) bool { return !n.Serving() }

// findMembers sets primary, replicas and key.
func (d *drill) findMembers() {
	d.replicas = nil
	state := d.NewestState()
	shard, _ := state.ShardOf(d.IDs[d.node])
	for i, id := range d.IDs {
		if id == shard.Primary {
			d.primary = i
		} else if slices.Contains(shard.InSync, id) {
			d.replicas = append(d.replicas, i)
		}
	}
	for _, key := range lifetimeKeys {
		if state.IsPrimaryOf(slots.Of([]byte(key)), shard.Primary) {
			d.key = key
		}
	}
}

// configure changes a setting of all nodes.
func (d *drill) configure(name, value string) {
	for i := range d.Facts.Nodes {
		d.must(i, "CONFIG", "SET", name, value)
	}
}

// awaitScript runs until a node has suspended the script that it was just sent.
func (d *drill) awaitScript(n *facts.Node) {
	suspended := d.World.RunUntil(d.Now()+d.servesWithin(), n.ScriptSuspended)
	d.expect(suspended, "%s does not run the script", n.Name)
}

// hangDisk tests that a shard goes on without a member whose syncs hang.
func (d *drill) hangDisk() {
	const slowdown = 1000
	leastSync := 5 * time.Second
	if d.settings.AppendFsync != settings.FsyncAlways { // a sync is overdue only after some seconds
		leastSync = 20 * time.Second
	}
	if d.skips(slowdown*d.Facts.Members[d.node].DiskLatency < leastSync) {
		return
	}
	repair := d.begin(sim.Fault{Kind: sim.FaultDiskSlow, Amount: slowdown}, d.node)
	if d.settings.AppendFsync == settings.FsyncNever {
		d.call(d.node, "BGREWRITEAOF") // it ends with a sync
	}
	d.require("survival", "the member whose syncs hang is still in sync", d.servesWithin(), func() bool {
		d.expectService()
		shard, _ := d.NewestState().ShardOf(d.IDs[d.node])
		return !slices.Contains(shard.InSync, d.IDs[d.node])
	})
	repair()
}

// cutOffFromVoters tests that a replica takes over from a primary that must remove another one
// from the in-sync set, but reaches no voter.
func (d *drill) cutOffFromVoters() {
	voters := d.NewestState().Voters()
	at := slices.IndexFunc(d.replicas, func(i int) bool { return !slices.Contains(voters, d.IDs[i]) })
	if d.skips(at < 0 || len(d.replicas) < 2 || len(voters) < 5) {
		return
	}
	successor, dead := d.replicas[at], d.replicas[(at+1)%len(d.replicas)]
	var unreached []string
	for _, i := range d.othersThan(d.primary) {
		if i != successor {
			unreached = append(unreached, d.Hosts[i].Name())
		}
	}
	d.lost = []int{d.primary, dead}
	restart := d.begin(sim.Fault{Kind: sim.FaultKill}, dead)
	reconnect := d.begin(sim.Fault{Kind: sim.FaultPartition, Peers: unreached}, d.primary)
	d.expectService()
	reconnect()
	restart()
}

// failDisk tests that a shard goes on without a member whose disk rejects all writes.
func (d *drill) failDisk() {
	repair := d.begin(sim.Fault{Kind: sim.FaultDiskWriteError, Amount: 1_000_000}, d.node)
	d.expectService()
	repair()
}

// keepBusy tests that a member keeps its role through a step that outlasts the grace period.
func (d *drill) keepBusy() {
	before, _ := d.NewestState().ShardOf(d.IDs[d.node])
	end := d.begin(sim.Fault{Kind: sim.FaultBusy}, d.node)
	d.wait(d.nodes.Options(0).Replication.Grace + d.length)
	end()
	after, _ := d.NewestState().ShardOf(d.IDs[d.node])
	d.expect(after.Epoch == before.Epoch && after.Revision == before.Revision, "the busy node has lost its role")
}

// saturate tests that a primary keeps its role while its members spend most of their time in
// steps of the drill's length.
func (d *drill) saturate() {
	before, _ := d.NewestState().ShardOf(d.IDs[d.primary])
	members := append([]int{d.primary}, d.replicas...)
	freeAt, gaps := make([]time.Duration, len(members)), d.caller.host.Random("saturation")
	for end := d.Now() + 25*d.length; d.Now() < end && !d.World.Ended(); d.wait(d.length / 50) {
		for i, member := range members {
			if d.Now() <= freeAt[i] {
				continue
			}
			d.apply(sim.Fault{Kind: sim.FaultBusy, For: d.length}, member)
			freeAt[i] = d.Now() + d.length + gaps.Duration(0, d.length)
		}
	}
	d.wait(2 * d.length)
	after, _ := d.NewestState().ShardOf(d.IDs[d.primary])
	d.expect(after.Epoch == before.Epoch && after.Revision == before.Revision, "a busy node has lost its role")
}

// crashRepeatedly tests that a primary loses its role if it never lives long enough to serve.
func (d *drill) crashRepeatedly() {
	grace, crashing := d.nodes.Options(0).Replication.Grace, d.primary
	for range 8 {
		restart := d.begin(sim.Fault{Kind: sim.FaultKill}, crashing)
		d.wait(grace / 15)
		restart()
		d.wait(grace * 2 / 3)
	}
	isReplaced := func() bool {
		shard, _ := d.NewestState().ShardOf(d.IDs[crashing])
		return shard.Primary != d.IDs[crashing]
	}
	d.expect(isReplaced(), "the primary keeps its role through eight crashes in a row")
	d.expectService() // no node counts as lost, because that one is back, and may lead raft
	d.expect(isReplaced(), "the role has returned to the node that kept crashing")
}

// readSlowly tests that a write does not wait for a long script at a replica.
func (d *drill) readSlowly() {
	replica := d.Facts.Nodes[d.replicas[0]]
	d.caller.send(replica.Index, "EVAL_RO", drillScript, "0")
	d.awaitScript(replica)
	d.must(d.primary, "PSETEX", "{"+d.key+"}fleeting", "1", "1")
	d.expect(replica.ScriptSuspended(), "a write has waited for the replica's script")
	d.require("drill", "the script does not end", d.servesWithin(), func() bool { return !replica.ScriptSuspended() })
}

// stopAlone tests that a member leaves the in-sync set before it shuts down, so that no write has
// to wait for a timeout.
func (d *drill) stopAlone() {
	if d.skips(d.settings.ShutdownTimeout == 0) {
		return
	}
	boot := d.Facts.Nodes[d.node]
	d.caller.send(d.node, "SHUTDOWN")
	d.require("drill", "the node has not stopped", d.servesWithin(), func() bool { return boot.Driver.Stopping() })
	shard, _ := d.NewestState().ShardOf(d.IDs[d.node])
	d.expect(!slices.Contains(shard.InSync, d.IDs[d.node]), "the node has stopped while it was in sync")
	d.wait(layout.RestartDelay)
}

// writeOversized tests that a primary refuses a string that a reader of its log need not accept.
// Only Config.Scale makes such a string small enough to send.
func (d *drill) writeOversized() {
	const leastLimit = 2 << 20
	if d.skips(d.Facts.Scale.Of(keyspace.MaxStringLength) > leastLimit) {
		return
	}
	reply := d.ask(d.caller, d.primary, "SET", "{"+d.key+"}oversized", strings.Repeat("x", leastLimit+1))
	d.expect(strings.Contains(reply.text, "exceeds maximum allowed size"), "an oversized string gets the reply %q", reply.text)
}

// joinWithoutMajority tests that a new node says why it cannot join: it replaces one of three
// voters while another is down.
func (d *drill) joinWithoutMajority() {
	if d.skips(len(d.Facts.Nodes) != 3 || len(d.replicas) != 2 || len(d.NewestState().Voters()) != 3) {
		return
	}
	restart := d.begin(sim.Fault{Kind: sim.FaultKill}, d.replicas[0])
	replaced := d.replicas[1]
	d.wipe(replaced, d.length)
	d.wait(d.length)
	d.require("drill", "the new node does not say that the cluster lacks a majority", 2*d.detectedWithin(), func() bool {
		node := d.Facts.Nodes[replaced]
		return node != nil && strings.Contains(node.WhyNotReady(), "majority of that cluster's voters")
	})
	restart()
}

// loseMember tests that a spare takes the place of a member that stays down.
func (d *drill) loseMember() {
	d.awaitSpare(d.node, sim.Fault{Kind: sim.FaultKill})
}

// loseNeededMember tests the same for a shard that accepts no write until then. Other runs end that
// wait by lowering min-in-sync, or by restarting the member.
func (d *drill) loseNeededMember() {
	d.configure("min-in-sync", strconv.Itoa(len(d.replicas)+1))
	d.loseMember()
	d.awaitReady()
	d.configure("min-in-sync", "1")
}

// sickenReplica tests the same for a replica that runs, but whose disk rejects all writes.
func (d *drill) sickenReplica() {
	d.awaitSpare(d.replicas[0], sim.Fault{Kind: sim.FaultDiskWriteError, Amount: 1_000_000})
}

// awaitSpare applies a fault to a member until its shard has as many others in sync as it should.
func (d *drill) awaitSpare(member int, f sim.Fault) {
	if d.skips(d.policy.Members == 0 || len(d.Facts.Nodes) <= d.policy.Shards*d.policy.Members) {
		return
	}
	before, _ := d.NewestState().ShardOf(d.IDs[member])
	d.lost = []int{member}
	end := d.begin(f, member)
	if d.Facts.Nodes[d.primary].MinInSync() < len(before.InSync) {
		d.expectService()
	}
	d.require("drill", "no spare has taken the member's place", d.Facts.VoterReplacement+2*d.detectedWithin(), func() bool {
		shard, _ := d.NewestState().Shard(before.ID)
		return len(shard.InSync) >= d.policy.Members && !slices.Contains(shard.InSync, d.IDs[member])
	})
	d.expectService()
	end()
}

// keepNeededReplica tests that self-repair leaves a shard the replicas that a setting requires,
// although the policy asks for fewer.
func (d *drill) keepNeededReplica() {
	before, lower := d.policy, d.policy
	lower.Members--
	if d.skips(lower.Members < 1) {
		return
	}
	for _, setting := range []struct {
		name           string
		needed, normal int
	}{{"min-in-sync", before.Members, 1}, {"min-replicas-to-write", before.Members - 1, 0}} {
		d.configure(setting.name, strconv.Itoa(setting.needed))
		d.changePolicy(lower)
		d.wait(d.length)
		d.expectService()
		d.changePolicy(before)
		d.configure(setting.name, strconv.Itoa(setting.normal))
	}
}

// stallReplica tests probation: writes do not wait for a replica that has just stalled twice.
// Its subscribers still get their messages.
func (d *drill) stallReplica() {
	lease := d.nodes.Options(0).Replication.Lease
	for stall := 1; stall <= 3; stall++ {
		resume := d.begin(sim.Fault{Kind: sim.FaultPause}, d.replicas[0])
		began := d.Now()
		d.expectService()
		took := d.Now() - began
		d.expect(stall < 3 || took < lease, "writes wait %v for a replica that is on probation", took)
		d.World.Run(max(d.Now(), began+2*lease))
		resume()
		d.wait(lease + min(d.length, 4*lease))
	}
	d.expectMessages(d.replicas[0])
}

// detectedWithin returns how long the failure detector of a small cluster may take to suspect a
// node. A failed probe takes several intervals.
func (d *drill) detectedWithin() time.Duration {
	return 15 * max(d.Facts.Gossip.ProbeInterval, time.Second)
}

// loseThreeVoters tests that the five voters of one shard become three live ones when two are lost,
// the step's time apart, and that the shard then survives a third loss.
func (d *drill) loseThreeVoters() {
	voters := func() []topology.NodeID { return d.NewestState().Voters() }
	noticed := d.length+d.detectedWithin() <= d.Facts.VoterReplacement
	if d.skips(len(d.Facts.Nodes) != 5 || len(voters()) != 5 || len(d.replicas) != 4 || !noticed) {
		return
	}
	var restarts []func()
	lose := func(node int) {
		d.lost = append(d.lost, node)
		restarts = append(restarts, d.begin(sim.Fault{Kind: sim.FaultKill}, node))
	}
	lose(d.node)
	d.wait(d.length)
	lose((d.node + 1) % 5)
	d.expectService()
	shrunk := func() bool { return len(voters()) == 3 }
	d.require("survival", "there are still five voters", d.Facts.VoterReplacement+2*d.detectedWithin(), shrunk)
	// Raft follows the configuration, and survives a third loss once it has dropped both lost
	// voters.
	d.require("survival", "raft still counts on a lost voter", d.deadline(), func() bool { return d.survivor(d.countsOnLostVoter) < 0 })
	if voter := d.survivor(func(n *facts.Node) bool { return slices.Contains(voters(), n.ID()) }); voter >= 0 {
		lose(voter)
	}
	d.expectService()
	for _, restart := range slices.Backward(restarts) {
		restart()
	}
	d.require("drill", "the nodes that are back do not vote", readyWithin, func() bool { return len(voters()) == 5 })
}

// countsOnLostVoter reports whether a node's raft group has a voter that the drill has taken away.
func (d *drill) countsOnLostVoter(n *facts.Node) bool {
	status := n.Consensus().Status()
	voters := slices.Concat(status.Voters, status.Outgoing)
	return slices.ContainsFunc(d.lost, func(i int) bool { return slices.Contains(voters, d.IDs[i]) })
}

// returnZone tests that the voters spread again as soon as a failure domain is back, after it has
// been cut off for at least the step's time and found to have failed.
func (d *drill) returnZone() {
	spreadsWithin := d.Facts.Gossip.ReconnectInterval + d.deadline()
	d.lost = d.coveredLoss(&lifetimeStep{verb: "DOMAIN-OUTAGE", node: d.Hosts[d.node].Name()})
	if d.skips(len(d.lost) == 0) {
		return
	}
	before := len(d.NewestState().Voters())
	reconnect := d.begin(sim.Fault{Kind: sim.FaultPartition}, d.lost...)
	d.expectService()
	d.wait(d.length)
	overlooksFailure := func(n *facts.Node) bool {
		return slices.ContainsFunc(d.lost, func(i int) bool { return n.Health(d.IDs[i]) != topology.Failed })
	}
	d.require("drill", "a node has not found the zone to have failed", readyWithin, func() bool { return d.survivor(overlooksFailure) < 0 })
	reconnect()
	d.require("drill", "the voters are fewer than before, or in fewer than three failure domains", spreadsWithin, func() bool {
		state := d.NewestState()
		return len(state.Voters()) >= before && len(facts.DomainsOf(state, state.Voters())) >= 3
	})
}

// failOverWithoutLeader tests that a replica takes over although it reaches every voter but the
// raft leader, which keeps its majority.
func (d *drill) failOverWithoutLeader() {
	leader := d.IndexOf("leader")
	outsider := leader >= 0 && leader != d.primary && leader != d.replicas[0]
	if d.skips(!outsider || len(d.replicas) > 1 || len(d.NewestState().Voters()) < 5) {
		return
	}
	reconnect := d.begin(sim.Fault{Kind: sim.FaultPartition, Peers: []string{d.Hosts[leader].Name()}}, d.replicas[0])
	d.wait(d.length)
	d.lost = []int{d.primary}
	restart := d.begin(sim.Fault{Kind: sim.FaultKill}, d.primary)
	d.expectService()
	restart()
	reconnect()
}

// readBelowMinimum tests that a primary answers reads while a replica's failed log keeps it from
// committing any write. That includes PFCOUNT, which normally stores its result.
func (d *drill) readBelowMinimum() {
	counter := "{" + d.key + "}counter"
	d.must(d.primary, "PFADD", counter, d.step)
	d.configure("min-in-sync", strconv.Itoa(len(d.replicas)+1))
	repair := d.begin(sim.Fault{Kind: sim.FaultDiskWriteError, Amount: 1_000_000}, d.replicas[0])
	d.call(d.replicas[0], "BGREWRITEAOF") // the log fails only when it is written
	d.wait(3 * time.Second)
	d.must(d.primary, "GET", d.key)
	d.must(d.primary, "PFCOUNT", counter)
	repair()
	d.configure("min-in-sync", "1")
}

// save tests Redis's procedure for backups: LASTSAVE changes when a save has finished, and at no
// other time.
func (d *drill) save() {
	before := d.must(d.node, "LASTSAVE")
	changed := func() bool { return d.must(d.node, "LASTSAVE") != before }
	d.wait(time.Second) // LASTSAVE counts seconds
	d.expectService()
	d.wait(d.length)
	d.expect(!changed(), "LASTSAVE changes without a save")
	d.must(d.node, "BGSAVE")
	d.require("drill", "LASTSAVE does not show the save", d.servesWithin(), changed)
}

// expireCollections tests that expiry keeps up when many collections expire at once.
func (d *drill) expireCollections() {
	const script = `local value = string.rep('x', 1000)
	for i = 1, 200 do
		redis.call('HSET', KEYS[1] .. i, 'a', value, 'b', value, 'c', value)
		redis.call('PEXPIRE', KEYS[1] .. i, 100)
	end`
	expired := func() int {
		keys, _ := strconv.Atoi(info(d.Facts.Nodes[d.primary], "stats", "expired_keys"))
		return keys
	}
	before := expired()
	d.must(d.primary, "EVAL", script, "1", "{"+d.key+"}fleeting")
	d.require("drill", "no hash has expired", time.Second+d.Facts.ExpiryInterval, func() bool { return expired() > before })
	d.wait(pollInterval)
	d.expect(expired() >= before+200, "only %d of 200 hashes have expired together", expired()-before)
}

// shrinkWithoutMemory tests that no node reports "settled", after which an operator would remove
// nodes, while the cluster cannot dissolve a shard for lack of memory.
func (d *drill) shrinkWithoutMemory() {
	policy := d.policy
	policy.Shards--
	if d.skips(policy.Shards < 1) {
		return
	}
	d.configure("maxmemory", "1")
	d.changePolicy(policy)
	for end := d.Now() + d.length; d.Now() < end && !d.World.Ended(); d.wait(4 * pollInterval) {
		settled := d.shows("cluster_placement_state", "settled")
		d.expect(!settled || !d.hasExtraShards(), "a node reports that the cluster has settled, but it has too many shards")
	}
	d.configure("maxmemory", "0")
	d.awaitRepair()
}

// stopTogether tests that both members of a shard stay in sync if they are stopped within a moment,
// so that either can later serve without the other.
func (d *drill) stopTogether() {
	if d.skips(len(d.replicas) > 1 || d.settings.ShutdownTimeout == 0) {
		return
	}
	first, second := d.replicas[0], d.primary
	if d.node == d.primary {
		first, second = second, first
	}
	boots := []*facts.Node{d.Facts.Nodes[first], d.Facts.Nodes[second]}
	d.caller.send(first, "SHUTDOWN")
	d.wait(10*time.Millisecond + d.length%(90*time.Millisecond))
	d.caller.send(second, "SHUTDOWN")
	stopped := func() bool { return boots[0].Driver.Stopping() && boots[1].Driver.Stopping() }
	d.require("drill", "a node has not stopped", d.servesWithin(), stopped)
	shard, _ := d.NewestState().ShardOf(d.IDs[first])
	d.expect(len(shard.InSync) == 2, "a member has left the in-sync set")
	d.wait(layout.RestartDelay)
}

// expectRecoverable tests that `embernode recover` would find the named node's configuration in its
// directory, although the log need not say that the last entries are committed.
func (d *drill) expectRecoverable() {
	version, err := d.nodes.RecoverableVersion(d.node)
	d.expect(err == nil, "the node cannot start from its log: %v", err)
	applied := d.Facts.Nodes[d.node].State().Version
	d.expect(version >= applied, "a recovery would find version %d, but the node has applied %d", version, applied)
}

// recoverBesideOthers tests that running nodes follow a raft leader on which the operator has run
// `embernode recover`, and become voters again. Their slow disks keep them in the old generation
// for long enough to campaign there.
func (d *drill) recoverBesideOthers() {
	before := d.NewestState()
	d.node = d.IndexOf("leader")
	if d.skips(d.node < 0 || d.Facts.Nodes[d.node].State().Stamp() != before.Stamp()) {
		return
	}
	d.expectRecoverable()
	end := d.begin(sim.Fault{Kind: sim.FaultDiskSlow, Amount: 300}, d.othersThan(d.node)...)
	name := d.Hosts[d.node].Name()
	d.AddFault(sim.Fault{At: d.Now(), Kind: sim.FaultKill, Hosts: []string{name}, For: time.Millisecond})
	d.nodes.Recover(d.node, false)
	d.wait(d.length)
	end()
	d.require("drill", "raft has not regained its voters", 2*d.detectedWithin(), func() bool {
		node := d.Facts.Nodes[d.node]
		return node.State().Generation > before.Generation && len(node.Consensus().Status().Voters) >= len(before.Voters())
	})
	d.expectService()
}
