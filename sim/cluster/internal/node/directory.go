package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/storage/disksim"
)

// This file copies a node's directory, and puts the copy back; see package operator.

// BackupBootSkip is how far embernode backup advances the boot number of its copy.
const BackupBootSkip = 1000

// backup is a copy of a node's directory.
type backup struct {
	disk *disksim.Disk
	// boot is the number of the boot that was copied by cp -r, or 0 for a proper backup.
	boot uint64
	// anyNode is set by the word ANY, and raftID is the node's raft ID in the copy.
	anyNode bool
	raftID  uint64
	// restoring is set from RESTORE until the node's next boot.
	restoring bool
}

// BackUp copies a node's directory, as cp -r does if plain is set, and otherwise as embernode
// backup does. Unless anyNode is set, it does nothing for a raft member.
func (g *Group) BackUp(index int, plain, anyNode bool) (done bool) {
	d := g.restorable(index, anyNode)
	if d == nil || (d.inRaft() && !g.raftAtRest(d)) {
		return false
	}
	if d.node.Outdated() || d.nodeLog.failure != nil || d.data.failure != nil {
		return false
	}
	saved := &backup{disk: d.host.SimulatedDisk().Clone(), anyNode: anyNode, raftID: d.node.Consensus().ID()}
	saved.disk.SetFaults(disksim.Faults{})
	if plain {
		saved.boot = d.node.Boot()
	} else if err := skipBoots(saved.disk); err != nil {
		return false // a fault has damaged the directory
	}
	g.backups[d.index] = saved
	g.env.Facts.Copied.Emit(d.index)
	return true
}

// Restore stops a node for a time, and replaces its directory by the latest copy. It does nothing
// where the guarantees do not cover that.
func (g *Group) Restore(index int, down time.Duration) (done bool) {
	saved := g.backups[index]
	if saved == nil {
		return false
	}
	d := g.restorable(index, saved.anyNode)
	if d == nil || (saved.anyNode && saved.raftID != d.node.Consensus().ID()) {
		return false
	}
	// A backup abstains until the others readmit it, which protects raft if they have lost nothing.
	abstains := saved.boot == 0 && len(d.node.Consensus().Status().Voters) >= 3 && !slices.Contains(g.env.Facts.RestoredVoters, true)
	if d.inRaft() && !abstains && !g.raftAtRest(d) {
		return false
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	detectable := saved.boot+1 < d.node.Boot() || (saved.anyNode && saved.boot == d.node.Boot())
	if saved.boot != 0 && (len(own.Members) <= 1 || !detectable) {
		return false
	}
	g.env.Facts.RestoredVoters[index] = d.inRaft()
	saved.restoring = g.env.Inject(sim.Fault{At: g.env.Now(), For: down, Kind: sim.FaultKill, Hosts: []string{d.host.Name()}})
	return saved.restoring
}

// restorable returns a node if its directory may be copied or replaced now, and otherwise nil.
func (g *Group) restorable(index int, anyNode bool) *driver {
	d := g.driverOf(g.env.IDs[index])
	if d == nil || !g.env.InChaos() {
		return nil
	}
	if d.data.loading || g.env.Facts.Leaving[index] || !d.node.BootRegistered() {
		return nil
	}
	if d.inRaft() && !anyNode {
		return nil
	}
	return d
}

func (d *driver) inRaft() bool { return d.node.Consensus().Role() != consensus.Observer }

// raftAtRest reports whether at least three voters, d among them, are up and have the same log in
// the same term. No commit and no election then depends on what d has promised.
func (g *Group) raftAtRest(d *driver) bool {
	own := d.node.Consensus().Status()
	if len(own.Voters) < 3 || len(own.Outgoing)+len(own.Learners) > 0 || own.Leader.IsZero() {
		return false
	}
	return !slices.ContainsFunc(own.Voters, func(id topology.NodeID) bool {
		voter := g.driverOf(id)
		if voter == nil || voter.nodeLog.failure != nil ||
			(g.backups[voter.index] != nil && g.backups[voter.index].restoring) {
			return true
		}
		s := voter.node.Consensus().Status()
		return s.Term != own.Term || s.Leader != own.Leader || s.Last != own.Last || s.Durable != own.Last
	})
}

// skipBoots raises the boot number in a directory's node log.
func skipBoots(disk *disksim.Disk) error {
	recovered, log, err := recoverLog(disk, 0, 0)
	if err != nil {
		return err
	}
	var newest core.Record
	for _, data := range recovered.Records {
		if record, err := core.DecodeRecord(data); err == nil {
			newest = record
		}
	}
	newest.Boot += BackupBootSkip
	if _, err := log.Append(newest.Append(nil)); err != nil {
		return err
	}
	_, err = log.Sync()
	return errors.Join(err, log.Close())
}

// restoreDirectory replaces the directory of a node that is about to boot, if an operator has asked
// for that. A copy is restored only once.
func (g *Group) restoreDirectory(index int) {
	saved := g.backups[index]
	if saved == nil || !saved.restoring {
		return
	}
	delete(g.backups, index)
	disk := g.env.Hosts[index].SimulatedDisk()
	defer disk.SetFaults(disk.Faults())
	disk.SetFaults(disksim.Faults{})
	disk.Wipe()
	if err := copyFiles(saved.disk, disk); err != nil {
		panic(fmt.Sprintf("cluster: restoring the directory of %s: %v", g.env.Hosts[index].Name(), err))
	}
	g.env.Facts.GrantFromNow(spec.DamagedDisk, index, "a restored directory")
	g.env.Facts.GrantFromNow(spec.LostRecords, index, "a restored directory")
	g.env.Facts.RolledBack.Emit(index)
	g.env.Facts.Restored.Emit(facts.Restore{Node: index, SameBoot: saved.boot == g.nodes[index].node.Boot()})
}

// copyFiles copies all files to an empty disk, durably.
func copyFiles(from, to *disksim.Disk) error {
	names, err := from.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		source, err := from.Open(name)
		if err != nil {
			return err
		}
		target, err := to.Create(name)
		if err != nil {
			return err
		}
		size, err := source.Size()
		data := make([]byte, size)
		if err == nil && size > 0 {
			_, err = source.ReadAt(data, 0)
		}
		if err := errors.Join(err, target.Append(data), target.Sync(), target.Close(), source.Close()); err != nil {
			return err
		}
	}
	return to.Sync()
}
