package clients

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Cluster clients write, read and delete keys while their slots move to a new node and back. No
// command may fail or return a wrong value.
func TestClientsDoNotNoticeChanges(t *testing.T) {
	t.Parallel()
	const moved = 6
	processes := nodetest.StartSteadyCluster(t, 3)
	joining := nodetest.Start(t, t.TempDir(), "--cluster-node-timeout", "15000")
	var nodes []*servertest.Client
	for _, p := range append(processes, joining) {
		nodes = append(nodes, servertest.Dial(t, p.Address()))
	}
	var tags []string
	for slot := range moved {
		tags = append(tags, tagOf(t, slots.Slot(slot)))
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var workers []*worker
	for i, store := range []cycle{goRedisCycle(t, processes[0]), goRedisCycle(t, processes[2]), rueidisCycle(t, processes[1])} {
		w := &worker{name: fmt.Sprint("worker ", i), tags: tags, cycle: store, ended: make(chan error, 1)}
		workers = append(workers, w)
		go func() { w.ended <- w.work(ctx) }()
	}

	nodes[3].Expect("OK", "CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(processes[0].Port), fmt.Sprint(processes[0].BusPort))
	for _, c := range nodes {
		servertest.Await(t, "every node knows the new one",
			func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_known_nodes:4") })
	}
	for slot := range moved {
		nodetest.SetSlot(t, nodes, slot, 0, 3)
		awaitRound(t, workers)
	}
	for slot := range moved {
		nodetest.SetSlot(t, nodes, slot, 3, 0)
		awaitRound(t, workers)
	}
	// Stop the clients before the node leaves, because they could still send it commands and get
	// CLUSTERDOWN, as with Redis.
	stop()
	for _, w := range workers {
		if err := <-w.ended; err != nil {
			t.Errorf("%s: %v", w.name, err)
		}
	}
	leaving := nodes[3].Call("CLUSTER", "MYID")
	for _, c := range nodes[:3] {
		servertest.Await(t, "the node is forgotten", func() bool { return c.Call("CLUSTER", "FORGET", leaving) == "OK" })
	}
	nodes[3].Expect("OK", "CLUSTER", "RESET", "SOFT")
}

// worker is a client that runs cycles until it is stopped.
type worker struct {
	name   string
	tags   []string
	cycle  cycle
	rounds atomic.Int64
	ended  chan error
}

// cycle writes, reads and deletes a key. It returns the value read and the number of keys deleted.
type cycle func(ctx context.Context, key, value string) (read string, deleted int64, err error)

func (w *worker) work(ctx context.Context) error {
	for ctx.Err() == nil {
		for _, tag := range w.tags {
			key, value := fmt.Sprintf("{%s}%s", tag, w.name), fmt.Sprint(w.rounds.Load())
			// Finish the cycle even if ctx is canceled, so that any error comes from the cluster.
			read, deleted, err := w.cycle(context.WithoutCancel(ctx), key, value)
			if err != nil || read != value || deleted != 1 {
				return fmt.Errorf("%s: read %q, want %q; deleted %d; %w", key, read, value, deleted, err)
			}
		}
		w.rounds.Add(1)
	}
	return nil
}

func goRedisCycle(t *testing.T, p *nodetest.Process) cycle {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.Address()}})
	t.Cleanup(func() { client.Close() })
	return func(ctx context.Context, key, value string) (read string, deleted int64, err error) {
		if err = client.Set(ctx, key, value, 0).Err(); err != nil {
			return "", 0, err
		}
		if read, err = client.Get(ctx, key).Result(); err != nil {
			return "", 0, err
		}
		deleted, err = client.Del(ctx, key).Result()
		return read, deleted, err
	}
}

func rueidisCycle(t *testing.T, p *nodetest.Process) cycle {
	client := rueidisClient(t, p)
	return func(ctx context.Context, key, value string) (read string, deleted int64, err error) {
		if err = client.Do(ctx, client.B().Set().Key(key).Value(value).Build()).Error(); err != nil {
			return "", 0, err
		}
		if read, err = client.Do(ctx, client.B().Get().Key(key).Build()).ToString(); err != nil {
			return "", 0, err
		}
		deleted, err = client.Do(ctx, client.B().Del().Key(key).Build()).AsInt64()
		return read, deleted, err
	}
}

// tagOf returns a hash tag of a slot.
func tagOf(t *testing.T, slot slots.Slot) string {
	t.Helper()
	for i := range 64 * slots.Count {
		if tag := fmt.Sprint(i); slots.Of([]byte(tag)) == slot {
			return tag
		}
	}
	t.Fatalf("no tag for slot %d", slot)
	return ""
}

// awaitRound waits until every worker has finished another round or failed, so that the workers
// run between all migrations even on a loaded machine.
func awaitRound(t *testing.T, workers []*worker) {
	t.Helper()
	for _, w := range workers {
		before := w.rounds.Load()
		servertest.Await(t, w.name+" makes progress", func() bool { return w.rounds.Load() > before || len(w.ended) > 0 })
	}
}
