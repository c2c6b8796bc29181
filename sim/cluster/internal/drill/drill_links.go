package drill

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// With these sizes a slow link needs more than a beat for a write of longValue, more than the
// timeout of a migration for a frame, and several seconds for the lag at which writes are slowed.
const (
	slowLinkScale, slowLinkBandwidth = 75, 60_000
	longValue, shortValue            = 15_000, 2_000
	slowLinkKeys                     = 200
)

// slowDown limits the bandwidth between the primary and another node, until the caller ends that.
func (d *drill) slowDown(other int, bandwidth int64) (end func()) {
	peers := []string{d.Hosts[other].Name()}
	return d.begin(sim.Fault{Kind: sim.FaultThrottle, Amount: bandwidth, Peers: peers}, d.primary)
}

// timeOnSlowLink returns how long a slow link takes for that many bytes.
func timeOnSlowLink(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / slowLinkBandwidth
}

// writeValue sets one of slowLinkKeys keys in the slot of d.key.
func (d *drill) writeValue(nth, size int) {
	reply := d.ask(d.caller, d.primary, "SET", fmt.Sprintf("{%s}slow%d", d.key, nth%slowLinkKeys), strings.Repeat("x", size))
	d.expect(reply.ok, "a write of %d bytes gets the reply %q", size, reply.text)
}

// replicateSlowly tests that a slow link to the only replica carries each write once.
func (d *drill) replicateSlowly() {
	const writes = 10
	if d.skips(d.Facts.Scale != slowLinkScale || len(d.replicas) != 1) {
		return
	}
	sent := func() int {
		bytes, _ := strconv.Atoi(info(d.Facts.Nodes[d.primary], "stats", "total_net_repl_output_bytes"))
		return bytes
	}
	repair := d.slowDown(d.replicas[0], slowLinkBandwidth)
	before := sent()
	for nth := range writes {
		d.writeValue(nth, longValue)
	}
	bytes, written := sent()-before, writes*longValue
	d.expect(written <= bytes && bytes < written*3/2, "the primary has sent %d bytes for writes of %d", bytes, written)
	repair()
	// Now one write takes as long as the grace period, which must not make either node seem silent.
	shard, _ := d.NewestState().ShardOf(d.IDs[d.primary])
	speedUp := d.slowDown(d.replicas[0], longValue*2/3)
	defer speedUp()
	for nth := range 3 {
		d.writeValue(nth, longValue)
	}
	after, _ := d.NewestState().Shard(shard.ID)
	d.expect(after.Epoch == shard.Epoch && slices.Equal(after.InSync, shard.InSync), "a member has lost its role")
}

// syncSlowly tests that an empty node becomes the only in-sync replica, although a client writes
// three times as fast as its link carries.
func (d *drill) syncSlowly() {
	if d.skips(d.Facts.Scale != slowLinkScale || len(d.replicas) != 1) {
		return
	}
	for nth := range slowLinkKeys {
		d.writeValue(nth, shortValue)
	}
	replica := d.replicas[0]
	speedUp := d.slowDown(replica, slowLinkBandwidth)
	defer speedUp()
	d.wipe(replica, d.length)
	d.wait(d.length)
	d.expectService()
	d.require("drill", "the new node is no replica", readyWithin, func() bool {
		d.assignIfAsked(replica)
		shard, _ := d.NewestState().ShardOf(d.IDs[d.primary])
		return d.IDs[replica] != d.destroyed && slices.Contains(shard.Members, d.IDs[replica])
	})
	options := d.nodes.Options(0).Replication
	// The link carries the lag twice while it shrinks, and one byte of writes for two of pages.
	needed := timeOnSlowLink(2*int(options.Lag) + 2*slowLinkKeys*shortValue)
	end := d.Now() + 2*needed
	for nth := 0; !d.World.Ended() && !d.isInSyncWithSlots(replica); nth++ {
		d.expect(d.Now() < end, "the replica is not in sync after %v", 2*needed)
		began := d.Now()
		d.writeValue(nth, shortValue)
		took := d.Now() - began
		d.expect(took < min(timeOnSlowLink(3*options.Window), 2*options.Lease), "a write has waited for %v, instead of being slowed", took)
		d.wait(timeOnSlowLink(shortValue) / 3)
	}
}

// isInSyncWithSlots reports whether the node that runs on a host is in sync in a shard with slots.
func (d *drill) isInSyncWithSlots(index int) bool {
	state := d.NewestState()
	shard, _ := state.ShardOf(d.IDs[index])
	return d.IDs[index] != d.destroyed && slices.Contains(shard.InSync, d.IDs[index]) && !state.SlotsOf(shard.ID).Empty()
}

// migrateSlowly tests that a migration over a slow link takes about the time that its bytes need.
func (d *drill) migrateSlowly() {
	slot := slots.Of([]byte(d.key))
	target := d.OtherThanOwner(slot)
	if d.skips(d.Facts.Scale != slowLinkScale || target < 0 || d.Facts.Repairs) {
		return
	}
	for nth := range slowLinkKeys {
		d.writeValue(nth, shortValue)
	}
	speedUp := d.slowDown(target, slowLinkBandwidth)
	defer speedUp()
	number := fmt.Sprint(slot)
	d.must(d.primary, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", d.IDs[target].String())
	d.require("drill", "the slot has not moved", timeOnSlowLink(slowLinkKeys*shortValue)*3/2+d.deadline(), func() bool {
		return d.NewestState().IsPrimaryOf(slot, d.IDs[target])
	})
}

// replaceInTurn tests that three voters keep their majority while each is replaced by an empty node
// with another address and name. Like Redis's operators, it does not wait until a node is ready.
func (d *drill) replaceInTurn() {
	hasDefaultDelay := d.Facts.VoterReplacement == core.DefaultOptions().VoterReplacement
	if d.skips(!hasDefaultDelay || !d.Standalone() || len(d.Facts.Nodes) != 3 || len(d.NewestState().Voters()) != 3) {
		return
	}
	for i := range d.Facts.Nodes {
		index := (d.node + i) % len(d.Facts.Nodes)
		d.lost = []int{index}
		d.replace(&lifetimeStep{length: d.length, moves: true, renames: true})
		d.lost = nil
		d.require("drill", "the new node is not in sync", readyWithin, func() bool { return d.isInSyncWithSlots(index) })
		d.wait(d.detectedWithin())
	}
}
