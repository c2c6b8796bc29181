package clients

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: a complete SCAN returns every string that exists from its first call to its last, and
// no key that does not exist. Other types are not owed, because a scan may have TYPE string.
//
// The node's ledger shows which keys existed, so unknown outcomes of writes do not matter. Expiry
// and hidden slots are evaluated only at the calls, because only the calls can observe them.

// scanPass is the part of a scan that one boot has executed.
type scanPass struct {
	facts.Scan
	// owed has the keys that existed at every call so far and have not been returned.
	owed map[string]bool
	// offset is the length of the ledger at the previous call.
	offset int
}

// scanCall is the step of a pass with an index.
type scanCall struct {
	*facts.Snapshot
	pass  *scanPass
	index int
}

// checkScans checks all calls in the order of their offsets, so that it replays each ledger once.
func checkScans(scans []*facts.Scan) {
	var calls []scanCall
	for _, scan := range scans {
		calls = append(calls, lastPass(scan)...)
	}
	slices.SortStableFunc(calls, func(a, b scanCall) int { return cmp.Compare(a.Before, b.Before) })
	for _, call := range calls {
		call.check()
	}
}

// lastPass returns the calls of a scan since it last changed its node. In standalone mode a node
// restarts a scan with another's cursor, so those calls must return all keys by themselves. In
// cluster mode it restarts only the slot, and no one ledger shows what such a scan owes.
func lastPass(scan *facts.Scan) (calls []scanCall) {
	pass := &scanPass{Scan: *scan, owed: map[string]bool{}}
	for i, step := range scan.Steps {
		call := step.Log.Snapshot(step.Ordinal)
		if call == nil {
			return nil
		}
		if i > 0 && call.By != calls[0].By {
			if call.By.Run.Databases == 0 {
				return nil
			}
			pass.Steps = scan.Steps[i:]
			calls = nil
		}
		calls = append(calls, scanCall{call, pass, len(calls)})
	}
	return calls
}

func (c scanCall) check() {
	n, pass, step := c.By, c.pass, c.pass.Steps[c.index]
	data := n.Ledger.At(c.Before)
	if c.index == 0 {
		pass.offset = c.Before
		//unordered: the result is a set
		for key := range data {
			if strings.HasPrefix(key, pass.Prefix) && model.InFirstDatabase(key) {
				pass.owed[key] = true
			}
		}
	}
	pass.forgetRemoved(n.Ledger, c.Before)
	for _, key := range step.Keys {
		held := data[key]
		visible := held != nil && !inSlots(c.Hidden, key) && strings.HasPrefix(key, pass.Prefix)
		if !visible || (model.Expired(held.ExpireAt, c.Wall) && !inSlots(c.HandedOver, key)) {
			n.Failf("scan", "returned %q, which did not exist, in call %d of a scan on %s", key, c.index+1, step.Log.Name)
		}
		delete(pass.owed, key)
	}
	//unordered: the remaining keys do not depend on the order
	maps.DeleteFunc(pass.owed, func(key string, _ bool) bool {
		held := data[key]
		isString := held != nil && held.Type() == 0
		return !isString || model.Expired(held.ExpireAt, c.Wall) || inSlots(c.Hidden, key)
	})
	if pass.Complete && c.index == len(pass.Steps)-1 && len(pass.owed) > 0 {
		n.Failf("scan", "did not return %q, which existed throughout a scan on %s", slices.Sorted(maps.Keys(pass.owed))[0], step.Log.Name)
	}
}

// forgetRemoved drops the keys that were removed since the previous call, even if they exist again.
func (p *scanPass) forgetRemoved(ledger *facts.Ledger, offset int) {
	for _, mutation := range ledger.Mutations(p.offset, offset) {
		switch mutation.Kind {
		case keyspace.Delete, keyspace.Rename:
			delete(p.owed, string(mutation.Key))
		case keyspace.FlushAll, keyspace.FlushSlot:
			//unordered: the remaining keys do not depend on the order
			maps.DeleteFunc(p.owed, func(key string, _ bool) bool { return model.Flushes(mutation, key) })
		}
	}
	p.offset = offset
}

func inSlots(set *slots.Set, key string) bool {
	return set != nil && set.Contains(slots.Of([]byte(key)))
}
