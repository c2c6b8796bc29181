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

// deletion is a key that a node deleted without a command.
type deletion struct {
	by *driver
	at time.Duration
	// offset is the deletion's position in the node's ledger.
	offset int
	// wall is the node's wall clock at that time.
	wall int64
	// shared is set if another node, with its own wall clock, may come to serve the keys: a slot
	// was migrating, or the shard has replicas.
	shared bool
	// paused is the CLIENT PAUSE in effect at that time, if any.
	paused *singleCommand
}

// checkDeletions checks all deletions that no command caused.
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
		// the linearizability check covers plain expiry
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

// checkDeletions replays the ledger and checks each deletion against the key's expiry time.
func (l *ledger) checkDeletions(policy string, deletions []deletion) error {
	keys, at := l.base.Keys(), 0
	for at < len(l.bytes) && len(deletions) > 0 {
		mutation, size, err := keyspace.DecodeMutation(l.bytes[at:])
		if err != nil {
			return fmt.Errorf("decoding the ledger: %w", err)
		}
		if gone := deletions[0]; gone.offset == at {
			end := keys[string(mutation.Key)]
			evictable := strings.HasPrefix(policy, "allkeys-") || strings.HasPrefix(policy, "volatile-") && end != 0
			switch expired := model.Expired(end, gone.wall); {
			case gone.paused != nil && !(expired && gone.shared):
				return fmt.Errorf("%q was deleted at %v despite %q", mutation.Key, gone.at, gone.paused.args)
			case !expired && !evictable:
				return fmt.Errorf("%q with expiry time %d was deleted at %v, when the wall clock was %d and maxmemory-policy was %q", mutation.Key, end, gone.at, gone.wall, policy)
			}
			deletions = deletions[1:]
		}
		keys.Apply(&mutation)
		at += size
	}
	return nil
}
