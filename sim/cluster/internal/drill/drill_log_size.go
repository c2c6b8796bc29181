package drill

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim"
)

// This file has the drills of the limit on the data log's size.

// overwrite tests that rewrites keep the files of each member's data log near the size of its data,
// however much clients write.
func (d *drill) overwrite() {
	const valueSize, writes, leastRewrite = 1_000, 100, 4_000
	if d.skips(d.settings.LogSegment == 0 || d.settings.LogSegment > leastRewrite) {
		return
	}
	before := strings.Fields(d.must(d.primary, "CONFIG", "GET", "auto-aof-rewrite-min-size"))
	d.configure("auto-aof-rewrite-min-size", strconv.Itoa(leastRewrite))
	for range writes {
		d.must(d.primary, "SET", "{"+d.key+"}overwritten", strings.Repeat("x", valueSize))
	}
	for _, member := range append([]int{d.primary}, d.replicas...) {
		n := d.Facts.Nodes[member]
		// A rewrite is due at twice the data. The oldest and the newest segment may have more.
		small := func() bool { return n.Driver.DataLogSize() <= 3*n.Space().Bytes()+5*leastRewrite }
		d.require("drill", "the data log of "+n.Name+" is far larger than its data", d.servesWithin(), small)
	}
	if !d.World.Ended() {
		d.configure(before[0], before[1])
	}
}

// flood tests that the limit holds at every moment, while a client writes faster than one member's
// disk syncs and removes files. Only Config.Scale makes the limit small enough to reach.
func (d *drill) flood() {
	const valueSize, keys, writes, leastRewrite, slowdown = 500, 8, 600, 4_000, 10
	scale := d.Facts.Scale
	if d.skips(scale == 0 || d.settings.LogSegment == 0) {
		return
	}
	// The scale is not linear, so the manual's 512 MB are scaled in their parts; see shard.Rewriter.
	allowance := d.settings.LogSegment + int64(scale.Of(128<<20)+4*scale.Of(64<<20)+5*scale.Of(16<<20))
	d.configure("auto-aof-rewrite-min-size", strconv.Itoa(leastRewrite))
	repair := d.begin(sim.Fault{Kind: sim.FaultDiskSlow, Amount: slowdown}, d.node)
	n := d.Facts.Nodes[d.node]
	for i := 0; i < writes && !d.World.Ended(); i++ {
		d.call(d.primary, "SET", fmt.Sprintf("{%s}flood%d", d.key, i%keys), strings.Repeat("x", valueSize))
		size, limit := n.Driver.DataLogSize(), 3*n.Space().Bytes()+allowance
		d.expect(size <= limit, "the data log of %s has %d bytes, and may have %d", n.Name, size, limit)
	}
	repair()
}
