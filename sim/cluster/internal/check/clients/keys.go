package clients

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/history"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// checkScans checks scans in the order of their beginnings, so that each ledger is replayed about
// once.
func checkScans(scans []*facts.Scan) {
	tables := map[*facts.Node]*keyTable{}
	for _, scan := range scans {
		checkScan(lastPass(scan), tables)
	}
}

// lastPass returns the calls of a scan since it last changed its node, in standalone mode. A node
// restarts a scan with another's cursor, so those calls must return all keys by themselves.
func lastPass(scan *facts.Scan) *facts.Scan {
	pass := *scan
	for i, step := range scan.Steps {
		if n := step.Log.By; i > 0 && n != nil && n.Run.Databases > 0 && n != scan.Steps[i-1].Log.By {
			pass.Steps = scan.Steps[i:]
		}
	}
	return &pass
}

// keyTable has the keys of a node at an offset of its ledger.
type keyTable struct {
	keys   model.KeyTable
	offset int
}

// keysAt returns a copy of a node's keys at an offset, and keeps them in tables.
func keysAt(n *facts.Node, offset int, tables map[*facts.Node]*keyTable) model.KeyTable {
	if tables[n] == nil || tables[n].offset > offset {
		tables[n] = &keyTable{keys: n.Ledger.Base.Keys()}
	}
	table := tables[n]
	for _, mutation := range n.Ledger.Mutations(table.offset, offset) {
		table.keys.Apply(mutation)
	}
	table.offset = offset
	return maps.Clone(table.keys)
}

// checkScan checks that a complete SCAN returns every key that exists from its first call to its
// last, and no key that does not exist. The node's ledger shows which keys existed, so unknown
// outcomes of writes do not matter. Expiry and hidden slots are evaluated only at the calls,
// because only the calls can observe them. In cluster mode, a scan that spans a restart guarantees
// nothing.
func checkScan(scan *facts.Scan, tables map[*facts.Node]*keyTable) {
	var calls []*facts.Snapshot
	for i, step := range scan.Steps {
		call := step.Log.Snapshot(step.Ordinal)
		if call == nil || (i > 0 && call.By != calls[0].By) {
			return
		}
		calls = append(calls, call)
	}
	if len(calls) == 0 {
		return
	}
	n := calls[0].By
	// owed has the keys that existed at every call so far and have not been returned.
	keys, owed, offset := keysAt(n, calls[0].Before, tables), map[string]bool{}, calls[0].Before
	for i, call := range calls {
		for _, mutation := range n.Ledger.Mutations(offset, call.Before) {
			keys.Apply(mutation)
			switch mutation.Kind {
			case keyspace.Delete:
				delete(owed, string(mutation.Key))
			case keyspace.FlushAll, keyspace.FlushSlot:
				//unordered: the remaining keys do not depend on the order
				maps.DeleteFunc(owed, func(key string, _ bool) bool { return !keys.Has(key) })
			}
		}
		offset = call.Before
		if i == 0 {
			//unordered: the result is a set
			for key := range keys {
				if strings.HasPrefix(key, scan.Prefix) && !workload.IsCollection(key) && model.InFirstDatabase(key) {
					owed[key] = true
				}
			}
		}
		for _, key := range scan.Steps[i].Keys {
			visible := keys.Has(key) && !inSlots(call.Hidden, key) && strings.HasPrefix(key, scan.Prefix)
			expired := model.Expired(keys[key], call.Wall) && !inSlots(call.HandedOver, key)
			// The table does not know whether a collection is empty.
			if (!visible || expired) && !workload.IsCollection(key) {
				n.Failf("scan", "returned %q, which did not exist, in call %d of a scan on %s", key, i+1, scan.Steps[i].Log.Name)
			}
			delete(owed, key)
		}
		//unordered: the remaining keys do not depend on the order
		maps.DeleteFunc(owed, func(key string, _ bool) bool { return model.Expired(keys[key], call.Wall) || inSlots(call.Hidden, key) })
	}
	if scan.Complete && len(owed) > 0 {
		n.Failf("scan", "did not return %q, which existed throughout a scan on %s",
			slices.Sorted(maps.Keys(owed))[0], scan.Steps[0].Log.Name)
	}
}

func inSlots(set *slots.Set, key string) bool {
	return set != nil && set.Contains(slots.Of([]byte(key)))
}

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

// maxPossibleContents bounds the contents that unanswered transactions in a row can lead to.
const maxPossibleContents = 4096

// checkDatabases checks that in standalone mode a transaction on several databases does what Redis
// would do, and finds the databases as the last answered one left them, apart from unanswered ones
// since. Only an eviction, a FLUSHALL or an allowed loss may come between.
func checkDatabases(run *facts.Run, all []*facts.DatabaseTask, events []history.Event) {
	tasks := map[time.Duration]*facts.DatabaseTask{}
	for _, task := range all {
		if !task.Refused {
			tasks[task.Executed()] = task
		}
	}
	if len(tasks) == 0 {
		return
	}
	possible := map[model.DatabaseContents]bool{{}: true} // nil while any contents are possible
	previous := time.Duration(0)                          // of the last answered transaction
	for i := range events {
		e := &events[i]
		since := spec.Case{Key: history.OtherDatabases, From: previous, To: e.At}
		switch task := tasks[e.At]; {
		case flushesAll(e) || len(possible) > maxPossibleContents:
			possible = nil
		case task == nil || e.Kind != history.Command:
		case task.Replies == nil:
			//unordered: the result is a set
			for contents := range maps.Clone(possible) {
				_, after := contents.Run(task.Commands)
				possible[after] = true
			}
		case possible != nil && !run.Oracle.Excuses(spec.Databases, since) && !possible[task.Before]:
			e.By.Failf("databases", "had the databases %q at %v, but no earlier transaction left them so", task.Before, e.At)
		default:
			if replies, after := task.Before.Run(task.Commands); after != task.After || !slices.Equal(replies, task.Replies) {
				e.By.Failf("databases", "ran %v on %q at %v, replied %q and left %q, but Redis replies %q and leaves %q",
					task.Commands, task.Before, e.At, task.Replies, task.After, replies, after)
			}
			possible = map[model.DatabaseContents]bool{task.After: true}
			previous = e.At
		}
	}
}

func flushesAll(e *history.Event) bool {
	for _, mutation := range e.Mutations() {
		if mutation.Kind == keyspace.FlushAll {
			return true
		}
	}
	return false
}
