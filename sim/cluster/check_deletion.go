package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: a node deletes a key without a command only if the key has expired or maxmemory-policy
// allows its eviction. During CLIENT PAUSE it deletes nothing, except expired keys that another
// node may come to serve.

// deletion is a key that a node has deleted by itself.
type deletion struct {
	by *driver
	at time.Duration
	// effect is where it stands in the node's ledger, wall what the node's wall clock showed.
	effect int
	wall   int64
	// shared says that another node may come to serve the node's keys, by a wall clock of its own:
	// slots were on their way, or the shard has replicas.
	shared bool
	// paused is the pause in which it was, if any.
	paused *aside
}

// checkDeletions checks that nodes delete by themselves only what they may: keys whose time has
// passed and, for want of memory, those that maxmemory-policy names. In a pause the data stays as
// it is, but for what has ended where keys are shared.
func (c *Cluster) checkDeletions() error {
	pauses := c.history.pauses()
	byNode := map[*driver][]deletion{}
	var drivers []*driver
	for _, gone := range c.history.deletions {
		for _, p := range pauses[gone.by] {
			if p.from < gone.at && gone.at < p.to {
				gone.paused = p.by
			}
		}
		// what a key's end says is the model's affair
		if gone.paused == nil && c.Config.MaxMemory == 0 {
			continue
		}
		if byNode[gone.by] == nil {
			drivers = append(drivers, gone.by)
		}
		byNode[gone.by] = append(byNode[gone.by], gone)
	}
	for _, d := range drivers {
		if err := d.ledger.checkDeletions(c.Config.Eviction, byNode[d]); err != nil {
			return fmt.Errorf("%s: %w", d.host.Name(), err)
		}
	}
	return nil
}

// checkDeletions goes through a node's effects to what it has deleted by itself.
func (l *ledger) checkDeletions(policy string, deletions []deletion) error {
	keys, at := l.base.Keys(), 0
	for at < len(l.bytes) && len(deletions) > 0 {
		effect, size, err := keyspace.DecodeEffect(l.bytes[at:])
		if err != nil {
			return fmt.Errorf("the ledger does not decode: %w", err)
		}
		if gone := deletions[0]; gone.effect == at {
			end := keys[string(effect.Key)]
			evictable := strings.HasPrefix(policy, "allkeys-") || strings.HasPrefix(policy, "volatile-") && end != 0
			switch over := model.Expired(end, gone.wall); {
			case gone.paused != nil && !(over && gone.shared):
				return fmt.Errorf("%q was deleted at %v, in spite of %q", effect.Key, gone.at, gone.paused.args)
			case !over && !evictable:
				return fmt.Errorf("%q with the end %d was deleted at %v, when the clock showed %d and maxmemory-policy was %q", effect.Key, end, gone.at, gone.wall, policy)
			}
			deletions = deletions[1:]
		}
		keys.Apply(&effect)
		at += size
	}
	return nil
}
