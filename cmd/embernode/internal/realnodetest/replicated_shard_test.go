package realnodetest

import (
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// replicatedShard is the shard with the lower half of the slots, in a cluster of two shards with
// one replica each.
type replicatedShard struct {
	t *testing.T
	// other is the primary of the other shard.
	primary, replica, other *nodetest.Process
	epoch                   string
}

// startReplicatedShard starts the cluster and waits until the replicas are in sync.
func startReplicatedShard(t *testing.T, args ...string) *replicatedShard {
	t.Helper()
	return startReplicatedShardIn(t, t.TempDir, args...)
}

// startReplicatedShardIn is startReplicatedShard with the directories that newDir returns.
func startReplicatedShardIn(t *testing.T, newDir func() string, args ...string) *replicatedShard {
	t.Helper()
	all := nodetest.Layout{Shards: 2, Replicas: 1, NewDir: newDir}.Start(t, args...)
	awaitAddresses(t, all)
	s := &replicatedShard{t: t, primary: all[0], other: all[1], replica: all[2]}
	for _, p := range all[:2] {
		servertest.Await(t, "the replica is in sync", func() bool { return p.ReplicationField("ember_in_sync_replicas") == "1" })
	}
	s.epoch = s.primary.ReplicationField("ember_shard_epoch")
	return s
}

// expectUnchanged checks that the replica has neither taken over nor left the in-sync set.
func (s *replicatedShard) expectUnchanged() {
	s.t.Helper()
	epoch, inSync := s.primary.ReplicationField("ember_shard_epoch"), s.primary.ReplicationField("ember_in_sync_replicas")
	if epoch != s.epoch || inSync != "1" {
		s.t.Fatalf("epoch %s has become %s, with %s replicas in sync:\n%s", s.epoch, epoch, inSync, s.primary.Log)
	}
}

// The replica takes over from a killed primary and has its acknowledged write.
func TestFailover(t *testing.T) {
	t.Parallel()
	s := startReplicatedShard(t)
	primary, replica := servertest.Dial(t, s.primary.Address()), servertest.Dial(t, s.replica.Address())
	servertest.Await(t, "the write succeeds", func() bool { return primary.Call("SET", "b", "1") == "OK" })
	s.expectUnchanged()
	s.primary.Kill()
	servertest.Await(t, "the replica serves the key", func() bool { return replica.Call("GET", "b") == "1" })
}
