package migration

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// This file checks the target of an atomic migration.

type attemptName struct {
	name    topology.MigrationName
	attempt uint64
}

type importAccount struct {
	// sent counts the bytes of the stream that have arrived.
	sent uint64
	// staged is the last mutation that the stream caused. before is the node's last mutation of any
	// kind when the latest bytes arrived. Both must be durable before the target says it is ready.
	staged, before monitor.WriteTime
	ready          bool
}

// sealed reports whether the node, as a migration's target, has received the end of the stream.
func (b *boot) sealed(name topology.MigrationName) bool {
	return slices.ContainsFunc(b.SlotMigrations(), func(job command.SlotMigration) bool {
		return job.Import && job.Name == name.String() && job.State == "failover-requested"
	})
}

func (b *boot) checkImportState(i *importAccount, state *tap.Message) {
	if i.ready || state.Code&tap.Ready == 0 {
		return
	}
	i.ready = true
	last := monitor.Later(i.staged, i.before)
	if !b.Durable(last) {
		b.Failf("durable keys", "told a migration's source that it is ready, but %s", b.WhyNotDurable(last))
	}
	b.checkReplicasSynced(last)
}

// checkMigrationDecided checks that a migration commits only on its target's word.
func (c *cluster) checkMigrationDecided(change topology.Command, before *topology.State) {
	c.checkSlotsTransferred(change, before)
	if commit, ok := change.(topology.CommitMigration); ok && !c.SaidReady(commit) {
		c.Failf("durable keys", "%v was committed, but that boot of the target has not said that it is ready", change)
	}
}
