package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim/cluster"
)

// This file has the episodes that shape the workload, or add inputs to it. Their keys have the hash
// tag t0, whose slot migrates most.

// readHeavy makes clients read keys that others have just written. Half of the clients only read.
func readHeavy(e *episode) {
	e.workload.Strings, e.workload.Counters, e.workload.Readers = 4, 2, len(e.config.Clients)/2
	e.workload.Weights[cluster.FamilyGet] *= 3
}

func largeHeavy(e *episode) { e.workload.Weights[cluster.FamilyLarge] = 200 }

// narrowWorkload spends most operations on a few commands of up to three families, and on very few
// keys. A bug that needs two particular commands on one key then gets them often.
func narrowWorkload(e *episode) {
	w, total := &e.workload, 0
	w.Narrow, w.Strings, w.Counters, w.Tags = true, min(w.Strings, 2), 1, 1
	composed, large, waiting := &w.Extras.Composed, &w.Weights[cluster.FamilyLarge], &w.Weights[cluster.FamilyWaiting]
	families := []*int{
		composed, composed, composed, composed, composed, large, large, waiting, waiting,
		&w.Extras.Rearrange, &w.Extras.Rearrange, &w.Extras.FieldExpiry, &w.Extras.ReplicaReads,
		&w.Extras.Conditional, &w.Extras.References,
	}
	for _, family := range []cluster.Family{
		cluster.FamilyMulti, cluster.FamilyExpiry, cluster.FamilyRename, cluster.FamilyBits, cluster.FamilyTransaction, cluster.FamilyWatch,
		cluster.FamilyCollections, cluster.FamilyStreams, cluster.FamilyChannels,
	} {
		families = append(families, &w.Weights[family])
	}
	for _, weight := range w.Weights {
		total += weight
	}
	for range 1 + e.source.IntN(3) {
		family := oneOf(e.source, families...)
		*family += 2 * total
		if family == large { // a pipeline changes a value whose reply has not been sent
			e.shrinkThresholds(e.source)
			w.Burst = max(w.Burst, 4)
			e.config.Clients[0].Depth = max(e.config.Clients[0].Depth, 4)
		}
	}
	w.Extras.Observers = oneOf(e.source, 0, 300_000, 900_000)
	if e.config.ScriptPause == 0 && e.source.Chance(500_000) {
		e.config.ScriptPause = e.between(time.Millisecond, 10*time.Millisecond)
	}
}

// runLongScripts runs scripts for so long that keys expire between their time slices.
func runLongScripts(e *episode) {
	e.config.Scripts, e.config.ScriptPause = 400_000, e.between(time.Millisecond, 100*time.Millisecond)
	e.workload.Weights = [cluster.FamilyCount]int{
		cluster.FamilyGet: 40, cluster.FamilySet: 30, cluster.FamilySetOptions: 30, cluster.FamilyExpiry: 20,
		cluster.FamilyCounter: 10, cluster.FamilyDelete: 5,
	}
}

// useAsCache enables eviction, expiry, client-side caching and CLIENT PAUSE together.
func useAsCache(e *episode) {
	source := e.stream("cache")
	e.config.Eviction = oneOf(source, evictionPolicies[1:8]...)
	e.config.MaxMemory = source.Between(1_000, 3_000) << source.IntN(4)
	if strings.HasPrefix(e.config.Eviction, "volatile-") { // leave room for keys without a TTL
		e.config.MaxMemory *= 2
		e.workload.Cache = true
	}
	maybeSet(source, 500_000, &e.config.TrackedKeys, 1, 6)
	// Expired keys linger and use memory.
	maybeSet(source, 500_000, &e.config.ExpiryInterval, 100*time.Millisecond, 2*time.Second)
	e.workload.Crowd, e.workload.Pause = 100+source.IntN(600), 20*time.Millisecond
	// The tables of keys split, and merge again.
	maybeSet(source, 700_000, &e.config.TableHomes, 1, 2)
	w := &e.workload.Weights
	w[cluster.FamilyCrowd], w[cluster.FamilyExpiry], w[cluster.FamilyTransaction], w[cluster.FamilyWatch] = 120, 20, 15, 10
	w[cluster.FamilyCache], w[cluster.FamilyPause] = 20, 20
	w[cluster.FamilyLarge], w[cluster.FamilyFlush], w[cluster.FamilyQuit] = 0, 0, 0
}

var evictionPolicies = []string{
	"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
	"allkeys-lrm", "volatile-lrm",
}

// scatter gives inputs to random clients at random times.
func scatter(e *episode, count int, args func(i int) []string) {
	for i := range count {
		e.anyTime(100).ask(e.anyClient(), args(i)...)
	}
}

// write makes the clients write values of various sizes to a slot, a millisecond or two apart.
func write(e *episode, tag string, count int) {
	for i, at := 0, e.at; i < count; i++ {
		value := fmt.Sprintf("%0*d", oneOf(e.source, 1, 1, 300, 2000), e.source.IntN(random.Million))
		e.when(at).ask(e.anyClient(), "SET", fmt.Sprintf("s%sw%d", tag, i%6), value)
		at += e.between(0, 3*time.Millisecond)
	}
}

// hotSlot fills the slot that clients use most, and returns its number.
func hotSlot(e *episode) string {
	e.workload.Strings, e.workload.Counters, e.workload.Tags = 1, 1, 1
	e.at -= 100 * time.Millisecond
	write(e, "{t0}", 6)
	e.at += 100 * time.Millisecond
	_, shared := e.workload.Slots()
	return fmt.Sprint(shared[0])
}

// takeSnapshots makes clients ask for the snapshots of which a backup of the cluster consists.
func takeSnapshots(e *episode) {
	if e.stream("slow snapshots").Chance(300_000) {
		slow := pointFor(marks.SlowSnapshot, e.options.Duration)
		slow.Hosts = e.config.NodeNames()
		e.fault(slow)
	}
	scatter(e, 5+e.source.IntN(40), func(int) []string { return []string{"snapshot"} })
}

func flushOften(e *episode) {
	scatter(e, 25, func(int) []string { return []string{"flush", oneOf(e.source, "{t0}a", "s0", "n0")} })
}

// limitMemory leaves so little memory that the target of a migration runs out of it.
func limitMemory(e *episode) {
	e.config.MaxMemory, e.config.Eviction = e.source.Between(300, 2_500), oneOf(e.source, "noeviction", "noeviction", "allkeys-random")
}

// changeMemory makes clients remove and restore maxmemory. Nodes then have much to evict at once,
// and a tenacity of 0 makes writes wait for that.
func changeMemory(e *episode) {
	scatter(e, 30, func(int) []string {
		if e.source.Chance(250_000) {
			return []string{"CONFIG", "SET", "maxmemory-eviction-tenacity", "0"}
		}
		return []string{"CONFIG", "SET", "maxmemory", fmt.Sprint(oneOf(e.source, 0, e.config.MaxMemory))}
	})
}

// expireSteadily makes a key expire every few milliseconds, so that some do while they are handed
// over.
func expireSteadily(e *episode) {
	e.config.ExpiryInterval = 10 * time.Millisecond
	scatter(e, 20, func(i int) []string {
		args := []string{"MULTI"}
		for key := range 10 {
			args = append(args, ";", "SET", fmt.Sprintf("{t0}brief%d.%d", i%4, key), "v", "PX", fmt.Sprint(1+e.source.IntN(600)))
		}
		return append(args, ";", "EXEC")
	})
}

// emptyCollections makes keys disappear without a DEL.
func emptyCollections(e *episode) {
	for i := range 40 {
		key := func(suffix string) string { return fmt.Sprintf("{t0}%d:%s", i%8, suffix) }
		pair := oneOf(e.source,
			[2][]string{{"RPUSH", key("list"), "v"}, {"LPOP", key("list")}},
			[2][]string{{"RPUSH", key("list"), "v"}, {"LTRIM", key("list"), "1", "0"}},
			[2][]string{{"SADD", key("set"), "v"}, {"SREM", key("set"), "v"}},
			[2][]string{{"HSET", key("hash"), "f", "v"}, {"HDEL", key("hash"), "f"}},
			[2][]string{{"ZADD", key("zset"), "1", "v"}, {"ZREMRANGEBYRANK", key("zset"), "0", "-1"}})
		client, e := e.anyClient(), e.anyTime(75)
		e.ask(client, pair[0]...)
		e.at += e.between(0, e.options.Duration/8)
		e.ask(client, pair[1]...)
	}
}

// readExpiredTogether makes all clients read a key at once that has expired during a pause of
// writes. The primary cannot delete it, and each reply rests on what the first read has logged.
func readExpiredTogether(e *episode) {
	owner := "owner-" + hotSlot(e)
	for round := range 4 {
		key := fmt.Sprint("s{t0}fleeting", round)
		e.ask("client-1", "SET", key, "1.1,", "PX", "60")
		e.at += 40 * time.Millisecond
		e.send(owner, "CLIENT", "PAUSE", "80", "WRITE")
		e.at += 50 * time.Millisecond
		read := oneOf(e.source, "GET", "EXISTS", "PTTL")
		for _, client := range e.config.ClientNames() {
			e.ask(client, read, key)
		}
		e.at += 70 * time.Millisecond
	}
}

// grantTogether makes clients change one user through the primary port, two at a time.
func grantTogether(e *episode) {
	for i := range 15 {
		e := e.anyTime(100)
		e.ask(e.anyClient(), "grant", fmt.Sprint("k", 2*i))
		e.ask(e.anyClient(), "grant", fmt.Sprint("k", 2*i+1))
	}
}

// moveDuringRewrites makes keys change their databases between the pages of a rewrite. Other inputs
// are too far apart for that.
func moveDuringRewrites(e *episode) {
	e.shrinkThresholds(e.source)
	e.config.RecordBytes = min(e.config.RecordBytes, 200) // also the size of a page
	// It begins early, while a rewrite soon passes database 0.
	e = e.anyTime(5)
	for i := range 100 {
		client := fmt.Sprint("client-", 1+i%len(e.config.Clients))
		e.ask(client, slices.Concat([]string{"databases"}, drawMove(e.source), drawMove(e.source), drawMove(e.source))...)
		if i%3 == 0 {
			e.send(e.any("node"), "BGREWRITEAOF")
		}
		e.at += e.between(0, 6*time.Millisecond)
	}
}

// drawMove draws a SELECT and a write for the input "databases", usually a MOVE or COPY.
func drawMove(source *random.Stream) []string {
	key, from := oneOf(source, "s0", "s1", "{t0}:list"), 1+source.IntN(3)
	to := 1 + (from+source.IntN(2))%3
	write := fmt.Sprintf("SET,%s,%0200d", key, source.IntN(random.Million)) // it fills a small page
	if key == "{t0}:list" {
		write = fmt.Sprintf("RPUSH,%s,%d", key, source.IntN(random.Million))
	}
	move, duplicate := fmt.Sprintf("MOVE,%s,%d", key, to), fmt.Sprintf("COPY,%s,%[1]s,DB,%d,REPLACE", key, to)
	change := oneOf(source, write, write, write, move, move, move, move, duplicate, duplicate, "FLUSHDB")
	return []string{fmt.Sprint("SELECT,", from), change}
}
