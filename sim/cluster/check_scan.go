package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// Invariant: a complete SCAN returns every key that exists from its first call to its last, and no
// key that does not exist.

// commandSnapshot is a node's state when it executed a command.
type commandSnapshot struct {
	ordinal uint64
	by      *driver
	// before and after are the ledger's length before and after the command's own mutations.
	before, after int
	// wall is the node's wall clock.
	wall int64
	// hidden has the slots whose keys clients must not see, or is nil.
	hidden *slots.Set
}

func (n *commandSnapshot) hides(key string) bool {
	return n.hidden != nil && n.hidden.Contains(slots.Of([]byte(key)))
}

// snapshotOf returns the snapshot for a command.
func (l *connectionLog) snapshotOf(ordinal uint64) (commandSnapshot, bool) {
	at, found := slices.BinarySearchFunc(l.snapshots, ordinal, func(n commandSnapshot, ordinal uint64) int { return cmp.Compare(n.ordinal, ordinal) })
	if !found {
		return commandSnapshot{}, false
	}
	return l.snapshots[at], true
}

// checkScans checks the results of all scans. The node's ledger shows which keys existed, so
// unknown outcomes of writes do not matter. Expiry and hidden slots are evaluated only at the
// calls, because only the calls can observe them. A scan that spans a restart guarantees nothing.
func (c *Cluster) checkScans() error {
	byNode := map[*driver][]*scanCheck{}
	var drivers []*driver
	for _, s := range c.history.scans {
		check, ok := newScanCheck(s)
		if !ok {
			continue
		}
		d := check.snapshots[0].by
		if byNode[d] == nil {
			drivers = append(drivers, d)
		}
		byNode[d] = append(byNode[d], check)
	}
	for _, d := range drivers {
		if err := checkScansOf(&d.ledger, byNode[d]); err != nil {
			return fmt.Errorf("%s: %w", d.host.Name(), err)
		}
	}
	return nil
}

// scanCheck is the state of checking one scan.
type scanCheck struct {
	*scan
	snapshots []commandSnapshot // one for each call
	// owed has the keys that existed at every call so far and have not been returned.
	owed map[string]bool
	// soonest is a lower bound on their expiry times.
	soonest int64
}

// newScanCheck finds the snapshot for each call. It returns false if the scan guarantees nothing.
func newScanCheck(s *scan) (*scanCheck, bool) {
	check := &scanCheck{scan: s}
	for i := range s.steps {
		stop, found := s.steps[i].log.snapshotOf(s.steps[i].ordinal)
		if !found || i > 0 && stop.by != check.snapshots[0].by {
			return nil, false
		}
		check.snapshots = append(check.snapshots, stop)
	}
	return check, len(check.snapshots) > 0
}

// scanCall identifies one call of a scan.
type scanCall struct {
	check *scanCheck
	step  int
}

func (s scanCall) snapshot() *commandSnapshot { return &s.check.snapshots[s.step] }

// checkScansOf replays one boot's ledger, and checks each call against the keys at that point.
func checkScansOf(l *ledger, checks []*scanCheck) error {
	var stops []scanCall
	for _, check := range checks {
		for step := range check.snapshots {
			stops = append(stops, scanCall{check, step})
		}
	}
	slices.SortStableFunc(stops, func(a, b scanCall) int { return cmp.Compare(a.snapshot().before, b.snapshot().before) })
	keys, rest := l.base.Keys(), l.bytes
	var open []*scanCheck
	for _, s := range stops {
		for len(l.bytes)-len(rest) < s.snapshot().before {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				return fmt.Errorf("decoding the ledger: %w", err)
			}
			rest = rest[size:]
			keys.Apply(&mutation)
			for _, check := range open {
				check.changed(&mutation, keys)
			}
		}
		if s.step == 0 {
			s.check.begin(keys)
			open = append(open, s.check)
		}
		if err := s.check.checkCall(s.step, keys); err != nil {
			return err
		}
		if s.step == len(s.check.snapshots)-1 {
			open = slices.DeleteFunc(open, func(check *scanCheck) bool { return check == s.check })
		}
	}
	return nil
}

// begin records the keys that exist at the first call.
func (c *scanCheck) begin(keys model.KeyTable) {
	c.owed, c.soonest = map[string]bool{}, 0
	//unordered: the result is a set
	for key := range keys {
		if strings.HasPrefix(key, c.prefix) && !workload.IsCollection(key) && model.InFirstDatabase(key) {
			c.owed[key] = true
		}
	}
}

// changed handles a mutation between two calls.
func (c *scanCheck) changed(mutation *keyspace.Mutation, keys model.KeyTable) {
	switch mutation.Kind {
	case keyspace.Delete:
		delete(c.owed, string(mutation.Key))
	case keyspace.FlushSlot, keyspace.FlushAll:
		//unordered: the remaining keys do not depend on the order
		maps.DeleteFunc(c.owed, func(key string, _ bool) bool { return !keys.Has(key) })
	}
	if mutation.ExpireAt != 0 {
		c.soonest = min(c.soonest, mutation.ExpireAt)
	}
}

// checkCall checks the keys that a call returned and, at the last call, that no key is missing.
func (c *scanCheck) checkCall(step int, keys model.KeyTable) error {
	stop := &c.snapshots[step]
	for _, key := range c.steps[step].keys {
		if workload.IsCollection(key) { // the table does not know whether a collection is empty
			continue
		}
		if end, there := keys[key]; !there || stop.hides(key) || !strings.HasPrefix(key, c.prefix) || model.Expired(end, stop.wall) {
			return fmt.Errorf("call %d of %q returned %q, which did not exist", step+1, c.describe(), key)
		}
		delete(c.owed, key)
	}
	if stop.hidden != nil {
		//unordered: the remaining keys do not depend on the order
		maps.DeleteFunc(c.owed, func(key string, _ bool) bool { return stop.hides(key) })
	}
	if stop.wall > c.soonest {
		c.dropExpired(stop.wall, keys)
	}
	if !c.complete || step < len(c.snapshots)-1 || len(c.owed) == 0 {
		return nil
	}
	return fmt.Errorf("%q did not return %q, which existed throughout", c.describe(), slices.Sorted(maps.Keys(c.owed))[0])
}

// dropExpired removes expired keys from owed, because SCAN skips them even before they are deleted.
func (c *scanCheck) dropExpired(wall int64, keys model.KeyTable) {
	c.soonest = math.MaxInt64
	//unordered: neither the remaining keys nor the minimum depends on the order
	maps.DeleteFunc(c.owed, func(key string, _ bool) bool {
		end := keys[key]
		if end != 0 && !model.Expired(end, wall) {
			c.soonest = min(c.soonest, end)
		}
		return model.Expired(end, wall)
	})
}
