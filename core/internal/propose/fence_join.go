package propose

import "github.com/ember-cluster/ember/core/topology"

// fencingJoin wraps done so that a node first raises the revision of a shard to which it may be
// returning. The primary may have proposed the node for the in-sync set before it left and
// discarded its data, and that proposal must not commit after its return. Once labels are enabled,
// AddMember raises the revision itself. Until then it must do what earlier releases do.
func (p *Proposer) fencingJoin(change topology.Command, done func(error)) func(error) {
	if batch, ok := change.(topology.Batch); ok {
		for _, inner := range batch.Commands {
			done = p.fencingJoin(inner, done)
		}
	}
	add, ok := change.(topology.AddMember)
	if !ok || p.store.Replication() == nil { // a proposal for an earlier boot is refused anyway
		return done
	}
	return func(err error) {
		shard, _ := p.cluster.State().Shard(add.Shard)
		if err != nil || shard.Revision == 0 {
			done(err)
			return
		}
		same := topology.Reconfigure{
			Shard: shard.ID, Epoch: shard.Epoch, Revision: shard.Revision, Primary: shard.Primary,
		}
		for _, id := range shard.InSync {
			listed, _ := shard.InSyncReplica(id)
			same.InSync = append(same.InSync, listed)
		}
		// A refusal means that another command has raised the revision or the epoch.
		if err := p.cluster.Propose(same, func(_ topology.Result, err error) { done(err) }); err != nil {
			done(err)
		}
	}
}
