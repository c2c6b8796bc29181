package clients

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// cache checks a client with CLIENT TRACKING, by replaying its events alongside the node's ledger.
// When a reply arrives, no key that the client still caches may have changed before that command. A
// key leaves the cache by an invalidation or, with NOLOOP, by the client's own write. The client
// gets no invalidation for a key that it does not cache.
type cache struct {
	*facts.Cache
	run *facts.Run
	// cached counts the invalidations that the client may still receive for each key.
	cached  map[string]int
	changed map[string]bool
	// offset is how much of the ledger was replayed, and own has the client's commands whose
	// mutations end after it.
	offset int
	own    []facts.Snapshot
}

func checkCache(run *facts.Run, client *facts.Cache) {
	c := &cache{Cache: client, run: run, cached: map[string]int{}, changed: map[string]bool{}, own: client.Log.Snapshots}
	for _, event := range client.Events {
		if event.Ordinal > 0 {
			c.answered(event)
		} else {
			c.invalidate(event.Invalidated)
		}
	}
}

// answered handles a reply. All earlier changes must have been invalidated.
func (c *cache) answered(event facts.CacheEvent) {
	command := c.Log.Snapshot(event.Ordinal)
	if command == nil {
		c.run.Failf("tracking", "%v answered command %d of %s without executing it", c.Log.To, event.Ordinal, c.Log.Name)
		return
	}
	if len(c.cached) == 0 { // earlier changes need no invalidation
		c.offset = command.Before
	}
	for offset, mutation := range command.By.Ledger.Mutations(c.offset, command.Before) {
		c.record(offset, mutation)
	}
	for _, key := range c.Keys {
		if c.changed[key] {
			command.By.Failf("tracking", "sent no invalidation for %q, which changed before command %d of %s",
				key, event.Ordinal, c.Log.Name)
		}
	}
	// A read may delete an expired key. That causes an invalidation too, and the read counts as
	// coming after it.
	for _, mutation := range command.By.Ledger.Mutations(max(c.offset, command.Before), command.After) {
		if !c.NoLoop && c.cached[string(mutation.Key)] > 0 {
			c.cached[string(mutation.Key)]++
		}
	}
	c.offset = max(c.offset, command.After)
	for _, key := range event.Read {
		c.cached[key] = max(c.cached[key], 1)
	}
}

// record records the cached keys that a mutation changes.
func (c *cache) record(offset int, mutation *keyspace.Mutation) {
	for len(c.own) > 0 && c.own[0].After <= offset {
		c.own = c.own[1:]
	}
	switch key := string(mutation.Key); {
	case mutation.Kind == keyspace.FlushAll || mutation.Kind == keyspace.FlushSlot:
		for _, key := range c.Keys {
			c.changed[key] = c.changed[key] || (c.cached[key] > 0 && model.Flushes(mutation, key))
		}
	case c.NoLoop && len(c.own) > 0 && c.own[0].Before <= offset:
		delete(c.cached, key)
		delete(c.changed, key)
	case c.cached[key] > 0:
		c.changed[key] = true
	}
}

// invalidate removes keys from the cache. A node with a small tracking table may invalidate a key
// because a read evicted it from the table, even a read of that same key.
func (c *cache) invalidate(keys []string) {
	if keys == nil {
		clear(c.cached)
		clear(c.changed)
	}
	table := spec.Case{Under: spec.SmallTrackingTable.If(c.run.SmallTrackingTable)}
	for _, key := range keys {
		if !c.run.Oracle.Excuses(spec.Invalidation, table) && c.cached[key] == 0 {
			c.run.Failf("tracking", "%v sent %s an invalidation for %q, which it does not cache", c.Log.To, c.Log.Name, key)
		}
		c.cached[key]--
		if c.cached[key] <= 0 {
			delete(c.cached, key)
		}
		delete(c.changed, key)
	}
}
