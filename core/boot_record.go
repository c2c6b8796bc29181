package core

import (
	"errors"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
)

// bootRecords owns the boot records in the data log. From the last one, a restarted member of a
// replicated shard learns whether it may have lost entries that it had acknowledged.
type bootRecords struct {
	// logged is the last record written.
	logged shard.BootRecord
	// found is the record that loading found.
	found shard.BootRecord
	// stopping is set during a clean shutdown.
	stopping bool

	data *dataLog
	repl *replicationState
}

// recordBoot appends a boot record if it has changed. After a restart, that record shows whether
// acknowledged entries may have been lost.
func (n *Node) recordBoot() {
	if n.repl.machine == nil || !n.data.log.IsOpen() || n.scripts.suspended() {
		return // a record must not split a script's mutations; endScript calls again
	}
	record := shard.BootRecord{
		Boot: n.Boot(), Since: n.boot.logged.Since, System: n.options.System, Whole: true, Synced: n.settings.AppendFsync == settings.FsyncAlways,
		Ended: n.boot.stopping, Void: n.repl.machine.Incomplete(),
	}
	if record == n.boot.logged {
		return
	}
	weaker := n.boot.logged.Synced && !record.Synced
	n.boot.logged = record
	n.boot.write()
	if weaker { // until that record is on disk, a restart would trust the log too much
		n.at.Emit(Effect{Kind: Sync, Log: DataLog})
		n.tailLoss.begin(n.data.log.Last())
	}
}

// recordShutdown records a clean shutdown, after which the data log has every entry.
func (n *Node) recordShutdown() {
	n.boot.stopping = true
	n.repl.replicate()
	n.recordBoot()
}

// write appends the current boot record, for example at the start of a rewrite.
func (b *bootRecords) write() {
	if b.repl.machine != nil {
		b.data.log.Add(shard.KindBoot, 0, b.logged.Append)
	}
}

// ErrBootReused is the cause of a Stop: the node is in a replicated shard, and the cluster has
// already seen its boot number, so the directory is an older copy. The node has logged a boot
// number that was never used. The driver should sync the node log and start the node again, which
// then counts its data as possibly incomplete. Test with errors.Is.
var ErrBootReused = errors.New("the directory is an older copy: this node has run since it was made")

// skippedBoots is more boots than a node can have had that the configuration does not show.
const skippedBoots = 1000

// stopForNewBoot logs a boot number that was never used, and stops the node.
func (r *replicationState) stopForNewBoot() {
	if r.cluster.SkipToBoot > 0 {
		return
	}
	known, _ := r.cluster.State().Node(r.cluster.ID())
	r.cluster.SkipToBoot = max(known.Boot, r.cluster.Boot()) + skippedBoots
	if r.cluster.LogFailure() == nil {
		r.cluster.WriteRecord()
	}
	r.at.Emit(Effect{Kind: Stop, Err: ErrBootReused})
}
