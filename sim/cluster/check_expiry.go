package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: once a reply has shown a key or a hash field as expired, no node answers a command on
// that key at a time when it has not expired, unless it was written again or a loss was allowed.
//
// check_acknowledged.go covers what a command deletes. This check covers what it only hides. It
// knows nothing of the expiry floor: it compares the nodes' times with the stored expiry times.

// hiddenExpiry is an expiry time that a reply has treated as past.
type hiddenExpiry struct {
	model.Expiry
	by *event
}

// hide records that the reply to an event has shown as expired whatever has expired of a key.
func (k *keyVersions) hide(e *event, held *model.Value) {
	if !e.state.Labeled() { // nothing is promised while the cluster is being upgraded
		return
	}
	for _, expiry := range held.Expiries() {
		if model.Expired(expiry.At, e.wall) && k.hiddenBy(expiry) == nil {
			k.hidden = append(k.hidden, hiddenExpiry{expiry, e})
		}
	}
}

// hiddenBy returns the event that has hidden an expiry time, or nil.
func (k *keyVersions) hiddenBy(expiry model.Expiry) *event {
	if at := slices.IndexFunc(k.hidden, func(h hiddenExpiry) bool { return h.Expiry == expiry }); at >= 0 {
		return k.hidden[at].by
	}
	return nil
}

// checkExpiry handles a key on which an operation was answered, as the node held it beforehand.
func (l *lineage) checkExpiry(e *event, op *Operation, t touchedKey, held *model.Value) {
	for _, expiry := range held.Expiries() {
		if by := t.hiddenBy(expiry); by != nil && !model.Expired(expiry.At, e.wall) && l.expiryErr == nil {
			what := fmt.Sprintf("key %q", t.name)
			if expiry.OfField {
				what = fmt.Sprintf("field %q of %s", expiry.Field, what)
			}
			l.expiryErr = fmt.Errorf("%s came back: %s showed it as expired at %v, but it had %d ms to live when %s answered operation %d %.60q at %v",
				what, by.by.host.Name(), by.at, expiry.At-e.wall, e.by.host.Name(), op.ID, op.Args, e.at)
		}
	}
	if op.dependsOnAllKeys(l.operations) {
		t.hide(e, held)
	}
}

// hideUnlisted handles an answered KEYS command, which has shown the expired keys with a prefix as
// expired. It proves nothing about the keys of a migrating slot, which may just have left.
func (l *lineage) hideUnlisted(e *event, prefix string) {
	//unordered: each key is handled independently
	for key, held := range e.by.ledger.at(e.from) {
		if !model.Expired(held.ExpireAt, e.wall) || !strings.HasPrefix(key, prefix) {
			continue
		}
		slot := slots.Of([]byte(key))
		owner, _ := e.state.Owner(slot)
		_, open := e.state.OpenSlotOf(slot)
		migrates := slices.ContainsFunc(e.state.Migrations(), func(m topology.Migration) bool { return m.Slots.Contains(slot) })
		if owner.Primary == e.by.node.ID() && !open && !migrates {
			l.versions(key).hide(e, &model.Value{ExpireAt: held.ExpireAt})
		}
	}
}

// forgetHidden handles the mutations of an event that may give a key an expiry time again.
func (l *lineage) forgetHidden(e *event) {
	for mutation := range e.by.ledger.mutations(e.from, e.to) {
		switch {
		case mutation.Kind == keyspace.Rename || mutation.Kind == keyspace.Copy:
			l.versions(string(mutation.Value)).hidden = nil
		case mutation.ExpireAt != 0:
			l.versions(string(mutation.Key)).hidden = nil
		}
	}
}

// allowReturn handles an allowed loss, after which what was hidden may come back.
func (k *keyVersions) allowReturn() {
	if len(k.hidden) > 0 {
		// The checker's model has dropped it, so it needs a revert, which no known version avoids.
		k.hidden, k.modelled = nil, &version{digest: ^k.modelled.digest}
	}
}
