package cluster

import (
	"cmp"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
)

// evictionPolicies returns the words of maxmemory-policy, the first of which is that nothing is said.
func evictionPolicies() []string {
	words := []string{""}
	for policy := keyspace.EvictionPolicy(0); policy <= keyspace.VolatileTTL; policy++ {
		settings := settings.Settings{Eviction: keyspace.Eviction{Policy: policy}}
		words = append(words, settings.PolicyName())
	}
	return words
}

// nodeSettings returns the settings of a node that CONFIG SET could change, nil if they are the defaults.
func (c *Config) nodeSettings() *settings.Settings {
	if c.MaxMemory == 0 && c.TrackedKeys == 0 && c.AppendFsync == "" && !c.QuorumReads {
		return nil
	}
	settings := settings.Default()
	settings.MaxMemory, settings.TrackedKeys = c.MaxMemory, cmp.Or(c.TrackedKeys, settings.TrackedKeys)
	if c.QuorumReads {
		settings.ReadConsistency = "quorum"
	}
	for i, word := range evictionPolicies()[1:] {
		if word == c.Eviction {
			settings.Eviction.Policy = keyspace.EvictionPolicy(i)
		}
	}
	if keepsData(c.AppendFsync) {
		settings.AppendOnly, settings.AppendFsync = true, c.AppendFsync
		settings.RewriteMinSize = cmp.Or(c.RewriteMinSize, settings.RewriteMinSize)
		settings.RewritePercentage = cmp.Or(c.RewritePercentage, settings.RewritePercentage)
	}
	return &settings
}

// ownEffect notes what a node does to its data without a client, where that may be more than to delete what has come to its end.
func (d *driver) ownEffect(effect *keyspace.Effect) {
	if effect.Kind != keyspace.Delete {
		return
	}
	if d.node.MovesKeys() {
		d.lostOnItsWay(effect.Slot, string(effect.Key))
		return
	}
	loss := unseenLoss{slot: effect.Slot, key: string(effect.Key), by: d, effects: len(d.ledger.bytes)}
	bounded, undecided := d.cluster.Config.MaxMemory > 0, d.isUndecided(effect.Slot) || d.isInDoubt(&loss)
	if bounded && !undecided && !d.node.Recalled() { // the node may have forgotten that the slot has left
		given := d.mayHaveGiven()
		undecided = given.Contains(effect.Slot)
	}
	if bounded && undecided { // if the slot or the key goes to another node, that has the key
		d.cluster.lose(d.index, loss)
		if mark, marked := d.node.State().MarkOf(effect.Slot); marked { // either may come to serve the slot
			if source := d.cluster.primaryOf(mark.Source); source != nil && source != d {
				d.cluster.lose(source.index, loss)
			}
		}
	}
	if hidden := d.node.Space().Hidden(); hidden.Contains(effect.Slot) || d.copies(effect.Slot, string(effect.Key)) {
		return // the copy of a key that another node serves
	}
	h := d.cluster.history
	_, onItsWay := d.node.State().MarkOf(effect.Slot)
	given := d.gives()
	h.deletions = append(h.deletions, deletion{
		by: d, at: h.instant(d.cluster.World.Now()), effect: d.ledger.latest, wall: d.node.Wall(), shared: onItsWay || !given.Empty() || d.node.Replication() != nil,
	})
	if bounded && !undecided {
		d.did(d.cluster.history.own(d.cluster.World.Now(), []string{"DEL", string(effect.Key)}))
	}
}
