package cluster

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

// An operator can copy a node's directory and later put the copy back. These inputs take effect at
// once, without waiting for the operator's earlier commands:
//
//	2s input operator-1 node-3 BACKUP          like embernode backup
//	2s input operator-1 node-3 COPY            like cp -r
//	5s input operator-1 node-3 RESTORE 100ms   stop the node for that long, and replace its directory
//
// They do nothing where the guarantees do not cover a restore: for a raft member, which would
// forget its votes, and for a plain copy unless the node has replicas or is one, and has restarted
// twice since. Otherwise the node may not detect the copy.
//
// BACKUP ANY and COPY ANY allow more. They restore a raft member at a moment when raft can spare
// what it forgets, and a plain copy from the node's current boot, which only a peer can detect.
const backupCommand, copyCommand, restoreCommand = "BACKUP", "COPY", "RESTORE"

// backupBootSkip is how far embernode backup advances the boot number of its copy.
const backupBootSkip = 1000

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

// isDirectoryInput reports whether an operator's input is one of this file's.
func isDirectoryInput(args []string) bool {
	return len(args) > 1 && slices.Contains([]string{backupCommand, copyCommand, restoreCommand}, args[1])
}

// parseDirectoryInput validates such an input, and returns how long it stops the node.
func parseDirectoryInput(args []string) (time.Duration, error) {
	if args[1] != restoreCommand {
		return 0, nil
	}
	down, err := time.ParseDuration(args[len(args)-1])
	if err != nil || down <= 0 || len(args) != 3 {
		return 0, errors.New(restoreCommand + " takes the time for which the node is stopped")
	}
	return down, nil
}

// changeDirectory carries out an input for which isDirectoryInput is true.
func (c *Cluster) changeDirectory(args []string) {
	index := c.env.IndexOf(args[0])
	if index < 0 || c.World.Now() >= c.env.Chaos {
		return
	}
	d := c.driverOf(c.env.IDs[index])
	if d == nil || d.data.loading || c.facts.Leaving[index] || !d.node.BootRegistered() {
		return
	}
	saved, votes := c.backups[index], d.node.Consensus().Role() != consensus.Observer
	anyNode := args[len(args)-1] == "ANY" || (args[1] == restoreCommand && saved != nil && saved.anyNode)
	if votes && !(anyNode && c.raftAtRest(d)) {
		return
	}
	switch own, _ := d.node.State().ShardOf(d.node.ID()); {
	case args[1] != restoreCommand:
		c.backUp(d, args[1] == copyCommand, anyNode)
	case saved == nil || (anyNode && saved.raftID != d.node.Consensus().ID()):
	case saved.boot == 0,
		len(own.Members) > 1 && (saved.boot+1 < d.node.Boot() || (anyNode && saved.boot == d.node.Boot())):
		c.facts.RestoredVoters[index] = votes
		down, _ := parseDirectoryInput(args) // validatePlan has checked it
		saved.restoring = c.env.Inject(sim.Fault{
			At: c.World.Now(), For: down, Kind: sim.FaultKill, Hosts: []string{d.host.Name()},
		})
	}
}

// raftAtRest reports whether at least three voters, d among them, are up and have the same log in
// the same term. No commit and no election then depends on what d has promised.
func (c *Cluster) raftAtRest(d *driver) bool {
	own := d.node.Consensus().Status()
	if len(own.Voters) < 3 || len(own.Outgoing)+len(own.Learners) > 0 || own.Leader.IsZero() {
		return false
	}
	return !slices.ContainsFunc(own.Voters, func(id topology.NodeID) bool {
		voter := c.driverOf(id)
		if voter == nil || voter.nodeLog.failure != nil ||
			(c.backups[voter.index] != nil && c.backups[voter.index].restoring) {
			return true
		}
		s := voter.node.Consensus().Status()
		return s.Term != own.Term || s.Leader != own.Leader || s.Last != own.Last || s.Durable != own.Last
	})
}

// backUp copies a running node's directory.
func (c *Cluster) backUp(d *driver, plain, anyNode bool) {
	if d.node.Outdated() || d.nodeLog.failure != nil || d.data.failure != nil {
		return
	}
	saved := &backup{disk: d.host.SimulatedDisk().Clone(), anyNode: anyNode, raftID: d.node.Consensus().ID()}
	saved.disk.SetFaults(disksim.Faults{})
	if plain {
		saved.boot = d.node.Boot()
	} else if err := skipBoots(saved.disk); err != nil {
		return // a fault has damaged the directory
	}
	c.backups[d.index] = saved
	c.facts.Copied.Emit(d.index)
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
	newest.Boot += backupBootSkip
	if _, err := log.Append(newest.Append(nil)); err != nil {
		return err
	}
	_, err = log.Sync()
	return errors.Join(err, log.Close())
}

// restoreDirectory replaces the directory of a node that is about to boot, if an operator has asked
// for that. A copy is restored only once.
func (c *Cluster) restoreDirectory(index int) {
	saved := c.backups[index]
	if saved == nil || !saved.restoring {
		return
	}
	delete(c.backups, index)
	disk := c.env.Hosts[index].SimulatedDisk()
	defer disk.SetFaults(disk.Faults())
	disk.SetFaults(disksim.Faults{})
	disk.Wipe()
	if err := copyFiles(saved.disk, disk); err != nil {
		panic(fmt.Sprintf("cluster: restoring the directory of %s: %v", c.env.Hosts[index].Name(), err))
	}
	c.facts.GrantFromNow(spec.DamagedDisk, index, "a restored directory")
	c.facts.GrantFromNow(spec.LostRecords, index, "a restored directory")
	c.facts.RolledBack.Emit(index)
	c.facts.Restored.Emit(facts.Restore{Node: index, SameBoot: saved.boot == c.nodes[index].node.Boot()})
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
