package replicated

import (
	"context"
	"iter"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/internal/engine"
)

// A Member is a running member of a cluster. Its methods are safe for concurrent use.
//
// The methods that change the cluster return when this member's view shows the change. If the
// context ends first, or the error is [member.ErrUnknown], the change may still take effect.
type Member[T any] struct {
	engine *engine.Member
	states *table[T]
}

// Start starts a member. It loads the state that is in the directory, and returns once the member has
// joined or formed a cluster. After a restart, that needs a majority of the voters. The context limits
// only those two waits.
func Start[T any, P State[T]](ctx context.Context, options Options[T]) (*Member[T], error) {
	states := &table[T]{}
	m, err := engine.Start(ctx, convert[T, P](&options, states))
	if err != nil {
		return nil, err
	}
	return &Member[T]{m, states}, nil
}

// WaitInSync waits until this member is in sync in a shard that takes writes, or no shard needs it.
// Report that your service is ready only then, because a rolling restart would otherwise stop the last
// member that has the state. Unless [Options.Replicas] is 1, the first member waits for a second.
//
// It says nothing about other shards, and one member may be down. A spare waits at least for
// [Options.FailureTimeout] after its start, in case it replaces a member whose failure is not known yet.
// It also waits while another machine has all copies of a shard.
func (m *Member[T]) WaitInSync(ctx context.Context) error { return m.engine.WaitInSync(ctx) }

// View returns what the member knows now. It does not block.
func (m *Member[T]) View() *member.View { return m.engine.View() }

// LastView returns the latest view in which the member was in a cluster. It differs from View after
// the member has left or been removed. Its owners may then be gone, but any member in it that still
// runs knows the current ones.
func (m *Member[T]) LastView() *member.View { return m.engine.LastView() }

// Watch yields the current view and then each newer one, until the context ends or the member
// stops. A slow caller skips views, but always gets the latest.
func (m *Member[T]) Watch(ctx context.Context) iter.Seq[*member.View] { return m.engine.Watch(ctx) }

// Remove removes a member that has failed and is gone for good. Removing a shard's last in-sync member
// gives up acknowledged writes: the shard goes on from the older state of a live replica, or starts
// empty if there is none or the state is volatile. That member must never run again without a restart.
func (m *Member[T]) Remove(ctx context.Context, id member.ID) error { return m.engine.Remove(ctx, id) }

// Leave waits until a spare is in sync in the member's place, or its shard has given its slots to the
// others. It then removes the member from the cluster, and closes it. It fails if too few members
// would stay for one shard. After an error the member is still running.
func (m *Member[T]) Leave(ctx context.Context) error { return m.engine.Leave(ctx) }

// SetReplicas changes the number of replicas of each shard, from 1 to 15. It returns once the cluster has
// committed the number. The members then regroup in the background, which View().Shards() shows. It
// refuses to raise the number beyond what the live members can hold, and any change while a member runs
// release 0.8.0.
func (m *Member[T]) SetReplicas(ctx context.Context, replicas int) error {
	return m.engine.SetReplicas(ctx, replicas)
}

// SetMetadata changes the member's metadata. The views show it once it is committed.
func (m *Member[T]) SetMetadata(metadata string) error { return m.engine.SetMetadata(metadata) }

// Stats returns the member's statistics. It may wait for a write to the member's disk.
func (m *Member[T]) Stats() Stats { return convertStats(m.engine.Stats()) }

// Done returns a channel that is closed when the member has stopped, by Close or because of an
// error that Close returns, such as a failed disk.
func (m *Member[T]) Done() <-chan struct{} { return m.engine.Done() }

// Close stops the member, which keeps its place in the cluster. A primary first hands over, and the member
// leaves the in-sync set. That takes a fraction of a second, and at most three. Close logs a warning if a
// volatile state may end with the member. It returns the error that has stopped the member, if any.
func (m *Member[T]) Close() error { return m.engine.Close() }
