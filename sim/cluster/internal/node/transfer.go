package node

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// A run cannot hold gigabytes of keys. It holds only those of its clients, and the driver makes each
// load, full sync and migration of these last as long as the whole data would take. This file keeps
// that time, and transfer_hold.go makes the nodes wait for it.

// Data describes keys that are not simulated. They are spread evenly over the slots.
type Data struct {
	// Bytes is their size in the whole cluster, without the replicas' copies.
	Bytes int64
	// These are the most bytes per second that a node loads from its disk, receives in a full sync
	// together with the clients' writes, and sends in all its migrations.
	LoadRate, SyncRate, MigrationRate int64
}

// The values of Transfer.Kind.
const (
	load      = "load"
	fullSync  = "full sync"
	migration = "migration"
)

// Transfer is a load, a full sync or a migration of Data.
type Transfer struct {
	// Kind is "load", "full sync" or "migration".
	Kind string `json:"kind"`
	// Node is the host that gets the data.
	Node  string        `json:"node"`
	Bytes int64         `json:"bytes"`
	Start time.Duration `json:"start_ns"`
	// Length is sim.Never for a full sync that the clients' writes have outrun until the heal.
	Length time.Duration `json:"length_ns"`
	// Abandoned is set if a fault or a change of the cluster has ended the transfer.
	Abandoned bool `json:"abandoned,omitempty"`
	// SlowsWrites is set if a real primary would have slowed its clients, which the run does not do.
	SlowsWrites bool `json:"slows_writes,omitempty"`
}

// String describes the transfer in a sentence.
func (t Transfer) String() string {
	length := t.Length.Round(100 * time.Millisecond)
	outcome := fmt.Sprint("takes ", length)
	switch {
	case t.Length == sim.Never:
		outcome = "never ends, because the writes outrun it"
	case t.Abandoned:
		outcome = fmt.Sprint("is abandoned after ", length)
	case t.SlowsWrites:
		outcome += ", because the primary slows the writes that outrun it; the clients' figures leave that out"
	}
	return fmt.Sprintf("%s's %s of %d MB from %v %s", t.Node, t.Kind, t.Bytes>>20, t.Start.Round(10*time.Millisecond), outcome)
}

// transfer is a Transfer with its progress.
type transfer struct {
	Transfer
	// to is the boot that gets the data, and from the one that sends or loads them.
	to, from *driver
	// name is that of a migration.
	name topology.MigrationName
	// left counts the bytes that remain, and rate is their latest rate per second.
	left, rate int64
	// sizes has the size of all writes of the sender at each of the latest ticks.
	sizes []int
	ended bool
}

// transferTick is the interval at which a transfer makes progress.
const transferTick = 100 * time.Millisecond

// Transfers returns those that have begun, in that order.
func (g *Group) Transfers() (all []Transfer) {
	for _, t := range g.transfers {
		shown := t.Transfer
		shown.Abandoned = shown.Abandoned || !t.ended
		all = append(all, shown)
	}
	return all
}

// Transferring reports whether a transfer is under way, or has been since a time.
func (g *Group) Transferring(since time.Duration) bool {
	return slices.ContainsFunc(g.transfers, func(t *transfer) bool { return t.Length != sim.Never && t.Start+t.Length >= since })
}

// bytesIn returns the size of the Data in some slots.
func (g *Group) bytesIn(set slots.Set) int64 {
	return g.settings.Data.Bytes / slots.Count * int64(set.Len())
}

// shardBytes returns the size of the Data in the node's shard.
func (d *driver) shardBytes() int64 {
	state := d.node.State()
	shard, _ := state.ShardOf(d.node.ID())
	return d.group.bytesIn(state.SlotsOf(shard.ID))
}

// beginLoad schedules the node's first recovered records.
func (d *driver) beginLoad() {
	if bytes := d.shardBytes(); bytes > 0 && d.data.size > 0 {
		d.beginTransfer(load, d, bytes)
	} else {
		d.host.After(0, tokenLoad)
	}
}

// beginTransfer begins a transfer to this node.
func (d *driver) beginTransfer(kind string, from *driver, bytes int64) *transfer {
	t := &transfer{
		Transfer: Transfer{Kind: kind, Node: d.host.Name(), Bytes: bytes, Start: d.env.Now()},
		to:       d, from: from, left: bytes, sizes: []int{from.facts.Ledger.Len()},
	}
	d.group.transfers = append(d.group.transfers, t)
	d.transfers.running = append(d.transfers.running, t)
	if len(d.transfers.running) == 1 {
		d.host.After(transferTick, tokenTransfers)
	}
	return t
}

// advanceTransfers runs at each tick.
func (d *driver) advanceTransfers() {
	for _, t := range d.transfers.running {
		t.advance()
		if t.ended && t.Kind == load {
			d.host.After(0, tokenLoad)
		}
	}
	d.transfers.running = slices.DeleteFunc(d.transfers.running, func(t *transfer) bool { return t.ended })
	if len(d.transfers.running) > 0 {
		d.host.After(transferTick, tokenTransfers)
	}
}

func (t *transfer) advance() {
	inChaos := t.to.env.InChaos()
	t.Length = t.to.env.Now() - t.Start
	if !t.goesOn() {
		t.Abandoned = true
		t.ended = true
		return
	}
	// A full sync keeps its rate at the heal, because the end of the run must not speed it up.
	if keepsRate := t.Kind == fullSync && !inChaos && t.Start+syncWindow < t.to.env.Chaos; !keepsRate {
		t.rate = t.currentRate()
	}
	if t.rate <= 0 && !inChaos {
		t.Length = sim.Never
		t.ended = true
		return
	}
	// What the writes add beyond the rate is never sent twice, so a transfer does not grow.
	t.left = min(t.left-t.rate/int64(time.Second/transferTick), t.Bytes)
	t.ended = t.left <= 0
}

// goesOn reports whether both ends still want the transfer, and reach each other.
func (t *transfer) goesOn() bool {
	if t.Kind == load {
		return true
	}
	_, isCut := t.link()
	if t.from != t.to.group.nodes[t.from.index] || !t.from.isUp() || isCut {
		return false
	}
	state := t.to.node.State()
	if t.Kind == migration {
		_, runs := state.MigrationNamed(t.name)
		return runs
	}
	shard, _ := state.ShardOf(t.to.node.ID())
	return shard.Primary == t.from.node.ID()
}

// link returns the bandwidth between the two ends, which is 0 if it has no limit.
func (t *transfer) link() (bandwidth int64, isCut bool) {
	run, a, b := t.to.env.Facts, t.from.host.Name(), t.to.host.Name()
	bandwidth = run.Network.Bandwidth
	if !t.to.env.InChaos() {
		return bandwidth, false
	}
	for _, f := range run.Oracle.Active(run.Now()) {
		separates := func(host, peer string) bool {
			isPeer := slices.Contains(f.Peers, peer) || (len(f.Peers) == 0 && !slices.Contains(f.Hosts, peer))
			return slices.Contains(f.Hosts, host) && isPeer
		}
		switch {
		case !separates(a, b) && !separates(b, a):
		case f.Kind == sim.FaultThrottle:
			bandwidth = atMost(f.Amount, bandwidth)
		case f.Kind == sim.FaultPartition, f.Kind == sim.FaultPartitionOneWay, f.Kind == sim.FaultClog, f.Kind == sim.FaultMTU:
			isCut = true
		}
	}
	return bandwidth, isCut
}

// atMost returns a rate within a limit, unless that is 0.
func atMost(rate, limit int64) int64 { return min(rate, cmp.Or(limit, rate)) }

// currentRate returns the bytes per second by which the transfer advances. It is negative if the
// writes outrun a full sync.
func (t *transfer) currentRate() int64 {
	data := &t.to.group.settings.Data
	if t.Kind == load {
		return data.LoadRate
	}
	if t.from.host.Paused() {
		return 0
	}
	bandwidth, _ := t.link()
	if t.Kind == migration {
		var sharing int64
		for _, other := range t.to.group.transfers {
			if other.Kind == migration && other.from == t.from && !other.ended && other.to.isUp() {
				sharing++
			}
		}
		return atMost(atMost(data.MigrationRate, t.from.facts.Settings.MoveBandwidth)/sharing, bandwidth)
	}
	capacity, writes := atMost(data.SyncRate, bandwidth), t.writeRate()
	// As core/replication/throttle.go, a primary that has no other replica lets its clients write half
	// of what this one receives, but not less than a floor.
	const throttleFloor = 512 << 10
	shard, _ := t.from.node.State().ShardOf(t.from.node.ID())
	if writes >= capacity && capacity > throttleFloor && len(shard.InSync) == 1 && !t.to.env.Facts.Async {
		t.SlowsWrites = true
		return capacity - max(capacity/2, throttleFloor)
	}
	return capacity - writes
}

// syncWindow is the time over which the rate of the writes is averaged.
const syncWindow = 2 * time.Second

// writeRate returns the bytes per second that the sender's clients have written lately.
func (t *transfer) writeRate() int64 {
	t.sizes = append(t.sizes, t.from.facts.Ledger.Len())
	t.sizes = t.sizes[max(len(t.sizes)-1-int(syncWindow/transferTick), 0):]
	ticks := int64(len(t.sizes) - 1)
	return int64(t.sizes[ticks]-t.sizes[0]) * int64(time.Second/transferTick) / ticks
}
