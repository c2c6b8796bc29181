//go:build external

package e2e

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/linearizability"
)

// zones is the number of zones, to which pods are assigned in turn.
const zones = 3

// newZonedDeployment starts pods that all have the same command line. Only their environment has
// their name and their zone.
func newZonedDeployment(t *testing.T, name string, shards, replicas, spares int) *deployment {
	t.Helper()
	d := &deployment{t: t}
	var names []string
	for i := range shards*(1+replicas) + spares {
		names = append(names, fmt.Sprint(name, i))
	}
	args := strings.Fields(fmt.Sprintf("--dir /data --protected-mode no --http-address :%d "+
		"--cluster-init --seed-peers %s:6379 --cluster-shards %d --cluster-replicas %d",
		podHTTPPort, strings.Join(names, ":6379,"), shards, replicas))
	for i, name := range names {
		env := []string{"EMBER_CLUSTER_ANNOUNCE_HOSTNAME=" + name, fmt.Sprint("EMBER_AVAILABILITY_ZONE=zone", i%zones)}
		d.add(name, func(string) container { return container{args: args, env: env} })
	}
	d.start(d.pods...)
	return d
}

// A cluster forms itself and survives a series of faults without a command from an operator. No
// acknowledged write is lost, and a backup restores the same keys in another cluster.
func TestUnattendedCluster(t *testing.T) {
	watchSources(t)
	began := time.Now()
	d := newZonedDeployment(t, "node", 3, 1, 0)
	done := func(stage string) { t.Logf("%4.1f s: %s", time.Since(began).Seconds(), stage) }
	d.expectSafePlacement()
	done("the cluster has formed")
	clients := d.startClients()
	writeEveryType(t, clients.cluster)
	clients.awaitAllShards()

	restart := clients.beginWindow()
	d.rollingRestart(clients.awaitAllShards)
	done("rolling restart: " + restart.end())

	sick := d.primaryOf("a")
	sick.limitFiles("0")
	await(t, "the primary with the failed disk hands over", func() bool { return sick.info("role") == "slave" || d.primaryOf("a") != sick })
	clients.awaitAllShards()
	if _, err := sick.get("/readyz"); err == nil {
		t.Error("a node with a failed disk is ready")
	}
	sick.limitFiles("unlimited")
	d.awaitStatus()
	done("a disk has failed and recovered")

	d.replaceVolume(d.primaryOf("b"))
	clients.awaitAllShards()
	d.expectSafePlacement()
	done("a wiped node has replaced its predecessor")

	survivor := d.loseZone(slices.Index(d.pods, d.primaryOf("c")) % zones)
	clients.awaitAllShards()
	await(t, "embernode status finds the cluster degraded but serving", func() bool {
		_, status := d.embernode("status", "--timeout", "500ms", survivor.address())
		return status == 2
	})
	done("a zone is lost")

	// A node that stops closes its connections, and one with a failed disk refuses writes.
	clients.expectLinearizable(append(failoverErrors, "MISCONF")...)
	done("the history is linearizable")

	backup := filepath.Join(t.TempDir(), "backup")
	restored := newZonedDeployment(t, "restored", 2, 0, 1) // the spare must become ready too
	d.mustRun("backup-cluster", "--host", hostIP(survivor.host), backup)
	restored.awaitStatus()
	restored.mustRun("restore-cluster", "--host", hostIP(restored.pods[0].host), backup)
	before, after := contentsOf(t, survivor), contentsOf(t, restored.pods[0])
	if len(before) < len(clients.newKeys)/2 || !maps.Equal(before, after) {
		t.Errorf("the cluster has %d keys, and the restored one has %d keys or other values", len(before), len(after))
	}
	done(fmt.Sprintf("%d keys are restored in a cluster of two shards", len(after)))
}

// expectSafePlacement waits until all nodes are ready and `embernode status` has no warning.
func (d *deployment) expectSafePlacement() {
	d.t.Helper()
	await(d.t, "embernode status finds the cluster healthy", func() bool {
		return strings.HasPrefix(d.awaitStatus(), "The cluster is healthy. Shards: 3.")
	})
}

// limitFiles makes every write beyond a size fail, as on a full disk.
func (p *pod) limitFiles(size string) {
	p.t.Helper()
	if err := runWithInput("", "prlimit", fmt.Sprint("--pid=", p.process.Command.Process.Pid), "--fsize="+size+":"); err != nil {
		p.t.Fatal(err)
	}
}

// replaceVolume kills a pod and starts it with an empty volume. The pod must not be ready before it
// has its shard's data, because a rolling update would then stop the only other copy.
func (d *deployment) replaceVolume(p *pod) {
	d.t.Helper()
	p.kill()
	p.wipe()
	d.start(p)
	if p.awaitReady(); p.info("ember_in_sync_replicas") == "" {
		d.t.Errorf("%s is ready before it has joined a shard", p.name)
	}
}

// loseZone disconnects all pods of a zone for good, and returns a pod of another zone.
func (d *deployment) loseZone(zone int) (survivor *pod) {
	d.t.Helper()
	for i := zone; i < len(d.pods); i += zones {
		if err := runWithInput("", "ip", "link", "set", hostName(d.pods[i].host), "down"); err != nil {
			d.t.Fatal(err)
		}
	}
	return d.pods[(zone+1)%zones]
}

func (d *deployment) mustRun(args ...string) {
	d.t.Helper()
	if output, status := d.embernode(args...); status != 0 {
		d.t.Fatalf("embernode %s exits with %d:\n%s", args[0], status, output)
	}
}

// writeEveryType writes keys that the workload does not, for the backup.
func writeEveryType(t *testing.T, cluster *redis.ClusterClient) {
	t.Helper()
	for _, command := range [][]any{
		{"SET", "expiring", "1", "EX", 86400}, {"RPUSH", "list", "a", "b"}, {"HSET", "hash", "a", "1"},
		{"SADD", "set", "a"}, {"ZADD", "zset", "1", "a", "2", "b"}, {"XADD", "stream", "1-1", "a", "1"},
	} {
		if err := cluster.Do(t.Context(), command...).Err(); err != nil {
			t.Fatal(err)
		}
	}
}

// contentsOf returns the serialized value and the expiry time of every key in a pod's cluster.
func contentsOf(t *testing.T, p *pod) map[string]string {
	t.Helper()
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.address()}, ReadTimeout: 20 * time.Second})
	defer cluster.Close()
	var mutex sync.Mutex
	contents := map[string]string{}
	err := cluster.ForEachMaster(t.Context(), func(ctx context.Context, primary *redis.Client) error {
		keys, err := primary.Keys(ctx, "*").Result()
		if err != nil {
			return err
		}
		replies, err := primary.Pipelined(ctx, func(pipe redis.Pipeliner) error {
			for _, key := range keys {
				pipe.Do(ctx, "DUMP", key)
				pipe.Do(ctx, "PEXPIRETIME", key)
			}
			return nil
		})
		mutex.Lock()
		defer mutex.Unlock()
		for i, reply := range replies {
			contents[keys[i/2]] += reply.String()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return contents
}

// awaitAllShards waits until the clients have written some more keys in every part of the slot
// space.
func (u *clients) awaitAllShards() {
	u.t.Helper()
	const some = 3
	var before [len(u.written)]int64
	for i := range before {
		before[i] = u.written[i].Load()
	}
	for i := range before {
		await(u.t, "clients write to all shards", func() bool { return u.written[i].Load() >= before[i]+some })
	}
}

// window measures what the clients see from a moment on.
type window struct {
	clients     *clients
	began       time.Duration
	clusterDown int64
}

func (u *clients) beginWindow() window { return window{u, time.Since(u.began), u.clusterDown.Load()} }

// end describes the writes since the window began.
func (w window) end() string {
	u := w.clients
	u.mutex.Lock()
	defer u.mutex.Unlock()
	var writes, failed int
	var longest time.Duration
	for i := range u.history {
		if o := &u.history[i]; o.Args[0] == "SET" && o.Return >= w.began {
			writes, longest = writes+1, max(longest, o.Return-o.Call)
			if o.Outcome != linearizability.OK {
				failed++
			}
		}
	}
	return fmt.Sprintf("the longest of %d writes took %v, %d failed or got no reply, and there were %d CLUSTERDOWN replies",
		writes, longest.Round(time.Millisecond), failed, u.clusterDown.Load()-w.clusterDown)
}
