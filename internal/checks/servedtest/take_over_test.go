package servedtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/server"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const markRedisRan = "Redis has written newer keys between two starts of a waiting primary"

// Six nodes take over from a Redis Cluster. They start in any order, and crash between any two
// changes of their disks. The replicas have older keys, and Redis may run again on a primary that
// has not served. Clients only ever read the primaries' last keys, and lose no write of their own.
func TestSimulatedTakeOver(t *testing.T) {
	c := &redisCluster{cluster: newCluster("node", redisShards, 1, nil)}
	w := newWorkload(c.cluster)
	test := w.test()
	test.Duration, test.Clients, test.Every = 8*time.Second, 3, 50*time.Millisecond
	for i := range test.Hosts {
		test.Hosts[i].Main = func() { c.run(i) }
	}
	for _, kind := range []sim.FaultKind{sim.FaultCrash, sim.FaultKill} {
		test.Faults = append(test.Faults, sim.FaultClass{
			Kind: kind, On: 1_000_000, Every: 700 * time.Millisecond, Shortest: 10 * time.Millisecond, Longest: 500 * time.Millisecond,
			Least: 1, Most: 8, Points: []string{"name", "sync"},
		})
	}
	test.Client = func(inputs <-chan []string) {
		go c.watchKeys()
		w.send(inputs)
	}
	test.Invariant = func(_, line string) error {
		if text, found := strings.CutPrefix(line, violation); found {
			return errors.New(text)
		}
		return nil
	}
	test.Recovered = func() error { return cmp.Or(c.readKeys(newClient(c.addresses())), w.recovered()) }
	simulate(t, test, 4, markWritten, markRedisRan)
}

const redisShards = 3

// A redisCluster writes the volumes that Redis would leave. Node i is in shard i%redisShards, and
// the first nodes are the primaries. Its fields survive a crash.
type redisCluster struct {
	*cluster
	volumes [2 * redisShards]struct {
		// version is the value of all keys in the dump. Only a replica has 0.
		version int
		written bool
	}
}

// shardKeys has a key of each shard.
var shardKeys = [redisShards]string{"b", "c", "a"}

func (c *redisCluster) run(i int) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if !c.volumes[i].written {
		<-time.After(rand.N(2 * time.Second))
	}
	err := c.runRedis(i)
	var settings *config.Config
	if err == nil {
		settings, err = config.ParseAs("redis-server", strings.Fields(
			"--port 7000 --dir data --cluster-enabled yes --protected-mode no --appendfsync always"), io.Discard)
	}
	logger := slog.New(slog.NewTextHandler(os.Stderr, nil))
	var node *server.Server
	if err == nil {
		node, err = server.Open(settings, server.Options{Log: logger})
	}
	if err == nil {
		err = node.Run(ctx)
	}
	logger.Info("exiting", "error", err)
}

// runRedis writes a new volume, and sometimes adds to that of a primary that waits.
func (c *redisCluster) runRedis(i int) error {
	volume, isPrimary := &c.volumes[i], i < redisShards
	record, _ := os.ReadFile("data/" + wal.DumpRecord) // it is missing at first
	if volume.written && isPrimary && bytes.Contains(record, []byte(`"waiting"`)) && rand.IntN(2) == 0 {
		goroutines.Mark(markRedisRan)
		volume.written = false
	}
	if volume.written {
		return nil
	}
	if isPrimary {
		volume.version++
	}
	value := strconv.Itoa(volume.version)
	dump := fmt.Sprintf("REDIS0009\xfa\x08used-mem\x011\xfe\x00\x00\x01%s%c%s\xff\x00\x00\x00\x00\x00\x00\x00\x00",
		shardKeys[i%redisShards], len(value), value)
	err := cmp.Or(os.MkdirAll("data", 0o777), writeSynced("data/dump.rdb", dump), writeSynced("data/nodes.conf", c.nodesFile(i)),
		syncPath("data"), syncPath("."))
	volume.written = err == nil
	return err
}

func (c *redisCluster) nodesFile(self int) string {
	id := func(i int) string { return strings.Repeat(strconv.Itoa(i+1), 40) }
	var text strings.Builder
	for i, name := range c.names {
		role, owned := "slave "+id(i%redisShards), ""
		if i < redisShards {
			role, owned = "master -", fmt.Sprintf("%d-%d", i*slots.Count/redisShards, (i+1)*slots.Count/redisShards-1)
		}
		if i == self {
			role = "myself," + role
		}
		fmt.Fprintf(&text, "%s %s%s@17000 %s 0 0 1 connected %s\n", id(i), name, port, role, owned)
	}
	return text.String() + "vars currentEpoch 6 lastVoteEpoch 0\n"
}

func writeSynced(path, content string) error {
	return cmp.Or(os.WriteFile(path, []byte(content), 0o666), syncPath(path))
}

func syncPath(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(file.Sync(), file.Close())
}

// watchKeys reads the keys of Redis during the faults.
func (c *redisCluster) watchKeys() {
	client := newClient(c.addresses())
	for range 40 {
		<-time.After(200 * time.Millisecond)
		_ = c.readKeys(client) // it reports a wrong value itself
	}
}

// readKeys returns an error if a key is not served, and reports a violation if it is outdated.
func (c *redisCluster) readKeys(client *client) (err error) {
	for shard, key := range shardKeys {
		reply, failure := client.do("GET", key)
		if want := strconv.Itoa(c.volumes[shard].version); failure == nil && reply.Text != want {
			fmt.Fprintf(os.Stderr, "%s%s is %v, but Redis's primary had %s\n", violation, key, reply, want)
		}
		err = cmp.Or(err, failure)
	}
	return err
}
