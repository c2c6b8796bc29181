package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// replicatedShard is the shard with the lower half of the slots, in a cluster of two shards with
// one replica each.
type replicatedShard struct {
	t *testing.T
	// other is the primary of the other shard.
	primary, replica, other *process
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
	ports := servertest.FreePorts(t, 4)
	nodes, dirs := make([]topology.Node, len(ports)), make([]string, len(ports))
	for i, port := range ports {
		nodes[i] = topology.Node{Host: "127.0.0.1", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset)}
		dirs[i] = newDir()
	}
	if err := bootstrap.CreateCluster(nodes, dirs, 1); err != nil {
		t.Fatal(err)
	}
	var all []*process
	for i, port := range ports {
		all = append(all, start(t, dirs[i], append([]string{"--port", fmt.Sprint(port)}, args...)...))
	}
	awaitAddresses(t, all)
	s := &replicatedShard{t: t, primary: all[0], other: all[1], replica: all[2]}
	for _, p := range all[:2] {
		servertest.Await(t, "the replica is in sync", func() bool { return p.replicationField("ember_in_sync_replicas") == "1" })
	}
	s.epoch = s.primary.replicationField("ember_shard_epoch")
	return s
}

// replicationField returns a field of INFO replication.
func (p *process) replicationField(name string) string {
	p.t.Helper()
	c := servertest.Dial(p.t, p.address())
	defer c.Close()
	_, rest, _ := strings.Cut(c.Call("INFO", "replication"), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

// expectUnchanged checks that the replica has neither taken over nor left the in-sync set.
func (s *replicatedShard) expectUnchanged() {
	s.t.Helper()
	epoch, inSync := s.primary.replicationField("ember_shard_epoch"), s.primary.replicationField("ember_in_sync_replicas")
	if epoch != s.epoch || inSync != "1" {
		s.t.Fatalf("epoch %s has become %s, with %s replicas in sync:\n%s", s.epoch, epoch, inSync, s.primary.log)
	}
}

// The replica takes over from a killed primary and has its acknowledged write.
func TestFailover(t *testing.T) {
	t.Parallel()
	s := startReplicatedShard(t)
	primary, replica := servertest.Dial(t, s.primary.address()), servertest.Dial(t, s.replica.address())
	servertest.Await(t, "the write succeeds", func() bool { return primary.Call("SET", "b", "1") == "OK" })
	s.expectUnchanged()
	s.primary.kill()
	servertest.Await(t, "the replica serves the key", func() bool { return replica.Call("GET", "b") == "1" })
}
