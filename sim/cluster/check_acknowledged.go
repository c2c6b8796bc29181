package cluster

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: whenever a node answers a command, each of the command's keys is in the last version
// that any reply has shown, or in one derived from it since. Only an allowed loss (loss.go) can
// take a key back, once, to the version that survived.
//
// The check replays the history's events over the nodes' ledgers and identifies versions by their
// contents. It therefore needs to know nothing of how a key got from one node to the next:
// replication, migration and recovery must all preserve it.
//
// It also prepares the history for the linearizability checker, which then judges every reply.
// Each operation that changed data counts as applied. Where a key has legally changed in another
// way, by an eviction, a flush or a rollback, a revert precedes the next operation on it.

// lineage is the state of the check.
type lineage struct {
	cluster *Cluster
	// operations is the history in the checker's type, indexed by ID.
	operations []linearizability.Operation
	keys       map[string]*keyVersions
	// attempts has the attempt that counts for each operation, by the instant of its execution.
	attempts map[time.Duration]countedAttempt
	// answered has the instants of the single commands that got a reply, such as FLUSHALL.
	answered map[time.Duration]bool
	// unfinished has the instants of the scripts and transactions whose node ended while they were
	// suspended. They make no version, because nobody may ever see their writes.
	unfinished map[time.Duration]bool
	// clocks has the wall times at which each operation was executed, by ID.
	clocks []wallRange
	// reverts are the operations that the history needs in addition to the clients'.
	reverts []linearizability.Operation
	lost    map[*Operation]bool
	tally   Tally
	// err is the first violation, and expiryErr the first of check_expiry.go.
	err, expiryErr error
}

type countedAttempt struct {
	op      *Operation
	attempt *Attempt
}

// wallRange is a closed interval of wall times, in Unix milliseconds.
type wallRange struct{ low, high int64 }

func (r *wallRange) include(wall int64) {
	if r.high == 0 {
		r.low = wall
	}
	r.low, r.high = min(r.low, wall), max(r.high, wall)
}

// traceLineage runs the check on the history, which is also given in the checker's type.
func (c *Cluster) traceLineage(operations []linearizability.Operation) *lineage {
	h := c.history
	l := &lineage{
		cluster: c, operations: operations, keys: map[string]*keyVersions{}, attempts: make(map[time.Duration]countedAttempt, len(h.Operations)),
		answered: map[time.Duration]bool{}, clocks: make([]wallRange, len(h.Operations)), lost: map[*Operation]bool{},
		unfinished: map[time.Duration]bool{},
	}
	for _, op := range h.Operations {
		for i := range op.Attempts {
			if did := op.Attempts[i].command(); did.unfinished {
				l.unfinished[did.executed] = true
			}
		}
		attempt := op.lastExecuted()
		if op.Outcome != Answered {
			attempt = op.applied()
		}
		if attempt != nil && attempt.Idle {
			// any node may have answered, so its clock must expire nothing
			l.clocks[op.ID].include(1)
			continue
		}
		if attempt != nil && operations[op.ID].Outcome != linearizability.Failed && (op.Outcome == Answered || !op.readOnly) {
			l.attempts[attempt.command().executed] = countedAttempt{op, attempt}
		}
		for i := range op.Attempts {
			if did := op.Attempts[i].command(); did.executed > 0 && (&op.Attempts[i] == attempt || op.Attempts[i].Ahead) {
				l.clocks[op.ID].include(did.wall)
			}
		}
	}
	for _, a := range h.singleCommands() {
		if at, executed := a.executed(); executed && a.end > 0 {
			l.answered[at] = true
		}
	}
	for i := range h.events {
		l.replay(&h.events[i])
	}
	return l
}

// versions returns the versions of a key.
func (l *lineage) versions(key string) *keyVersions {
	k := l.keys[key]
	if k == nil {
		k = newKeyVersions()
		k.dumped = l.cluster.data.dumped[key]
		l.keys[key] = k
	}
	return k
}

// touchedKey is a key that an event reads or changes, with its version before the event.
type touchedKey struct {
	name string
	*keyVersions
	before *version
	// named is set if the event's operation names the key, and flushed if a flush deletes it.
	named, flushed bool
}

// replay handles one event.
func (l *lineage) replay(e *event) {
	counted := l.attempts[e.at]
	if e.kind == eventLoss {
		l.allow(e)
		return
	}
	if prefix, listed := l.cluster.history.listed[e.at]; listed {
		l.hideUnlisted(e, prefix)
	}
	if l.unfinished[e.at] || (counted.op == nil && e.from == e.to) {
		return
	}
	data := e.by.ledger.at(e.from)
	touched := l.touch(e, counted.op, data)
	var shown []string
	if counted.op != nil && counted.op.Outcome == Answered {
		shown = counted.shownKeys(l.operations[counted.op.ID].Keys())
	}
	for _, t := range touched {
		if t.named && e.kind == eventCommand {
			l.align(e, t, data[t.name])
		}
		if t.named && slices.Contains(shown, t.name) && !t.isLive(t.before) {
			l.violation(e, counted.op, t, data[t.name])
		}
		if e.kind == eventCommand && slices.Contains(shown, t.name) {
			l.checkExpiry(e, counted.op, t, data[t.name])
		}
	}
	l.forgetHidden(e)
	data = e.by.ledger.at(e.to)
	for _, t := range touched {
		v := t.change(e, counted.op, data[t.name])
		if t.named {
			if t.modelled = v; model.Expired(v.expireAt, e.wall+1) {
				t.overdue = append(t.overdue, counted.op)
			}
		}
		flushed := t.flushed && l.answered[e.at] && !slices.Contains(e.spared, t.name) && t.isLive(t.before)
		if t.isLive(v) && (flushed || t.named && slices.Contains(shown, t.name)) {
			for _, survivor := range t.show(v) {
				l.count(t.name, survivor.lost, survivor.loss)
			}
		}
		t.allowPurge(t.name, e)
	}
}

// touch returns the keys that an event's operation names and those that its mutations change.
func (l *lineage) touch(e *event, op *Operation, data model.Contents) (touched []touchedKey) {
	add := func(key string) *touchedKey {
		at := slices.IndexFunc(touched, func(t touchedKey) bool { return t.name == key })
		if at < 0 {
			k := l.versions(key)
			at, touched = len(touched), append(touched, touchedKey{name: key, keyVersions: k, before: k.find(data[key], e)})
		}
		return &touched[at]
	}
	if op != nil {
		for _, key := range l.operations[op.ID].Keys() {
			add(key).named = true
		}
	}
	for mutation := range e.by.ledger.mutations(e.from, e.to) {
		switch mutation.Kind {
		case keyspace.FlushAll, keyspace.FlushSlot:
			for _, key := range slices.Sorted(maps.Keys(data)) {
				if model.Flushes(mutation, key) {
					add(key).flushed = true
				}
			}
		case keyspace.Rename, keyspace.Copy:
			add(string(mutation.Value))
			add(string(mutation.Key))
		default:
			add(string(mutation.Key))
		}
	}
	return touched
}

// change returns the key's version after an event.
func (t *touchedKey) change(e *event, op *Operation, now *model.Value) *version {
	if now.Digest() == t.before.digest {
		return t.before
	}
	v := &version{digest: now.Digest(), parent: t.before, event: e, op: op, impliedFrom: neverImplied, afterSeal: slices.Contains(e.frozen, t.name)}
	if now != nil {
		v.expireAt = now.Deadline()
	}
	switch {
	case t.named:
	case t.flushed || e.kind == eventEviction:
		// The node may have had only a stale copy of a migrating key.
		if v.lingers = e.open; !t.isLive(t.before) {
			v.parent = t.live[0]
		}
	default:
		v.impliedFrom, v.lingers = e.wall, e.open
	}
	return t.derive(v)
}

// shownKeys returns those of an answered operation's keys on which its reply depends. A transaction
// that did not run shows only the keys that it read before MULTI.
func (c countedAttempt) shownKeys(all []string) []string {
	if !c.attempt.Ahead {
		return all
	}
	split, _ := linearizability.SplitTransaction(c.op.Args)
	read := linearizability.Operation{Args: split.Read}
	return read.Keys()
}

// align makes the checker's model hold the version on which a node executes an operation.
func (l *lineage) align(e *event, t touchedKey, held *model.Value) {
	overdue := t.overdue
	if t.before != t.modelled {
		t.overdue = nil
	}
	if t.modelReaches(t.before, e.wall) {
		// Those operations did not look at the key, because they would have deleted it, and the
		// clock has gone back since.
		for _, op := range overdue {
			if held != nil && t.before == t.modelled && !model.Expired(held.Deadline(), e.wall) && !op.dependsOnAllKeys(l.operations) {
				l.clocks[op.ID].include(e.wall)
			}
		}
		return
	}
	args := linearizability.RevertToNothing(t.name)
	if held != nil {
		args = linearizability.Revert(t.name, held.Text(l.cluster.World.Epoch()), l.cluster.sinceEpoch(held.ExpireAt))
	}
	id := uint64(len(l.operations) + len(l.reverts))
	l.reverts = append(l.reverts, linearizability.Operation{ID: id, Args: args, Call: e.at - 1, Return: e.at - 1, Outcome: linearizability.Applied})
	l.clocks = append(l.clocks, wallRange{e.wall, e.wall})
}

// dependsOnAllKeys reports whether the operation's reply surely shows whether its key exists: it
// was answered without an error, and is a read of a single key.
func (op *Operation) dependsOnAllKeys(operations []linearizability.Operation) bool {
	return op.Outcome == Answered && op.readOnly && op.Reply.Kind != linearizability.Error &&
		!linearizability.IsTransaction(op.Args) && len(operations[op.ID].Keys()) == 1
}

// allow lets each key that a loss affects go back to the version that survived.
func (l *lineage) allow(e *event) {
	data := e.by.ledger.at(e.from)
	//unordered: each key is handled independently
	for key, k := range l.keys {
		slot := slots.Of([]byte(key))
		switch {
		case !e.loss.slots.Contains(slot):
		case e.loss.refusal != "":
			k.refusal = e.loss.refusal
		default:
			k.allowReturn()
			if !e.loss.slotsGivenUp {
				if e.loss.partial[key] {
					k.addPartial(data[key])
				}
				survivor := data[key].Digest()
				if latestWith(k.all, survivor) == nil {
					survivor = k.saved(survivor)
				}
				k.rollBack(survivor, e.loss, e.loss.open.Contains(slot))
				if data[key] != nil && e.loss.open.Contains(slot) && k.findLive(survivor) != nil {
					k.revived = e
				}
			}
			fragment := slices.Contains(e.loss.fragments, key)
			if e.loss.slotsGivenUp || fragment || e.loss.stale.Contains(slot) || e.loss.total && e.loss.staged.Contains(slot) {
				k.rollBack(0, e.loss, e.loss.open.Contains(slot))
			}
		}
	}
}

// allowPurge is called after an event on a key. If the key's source has it again after a loss, and
// the event is by a target that cannot know that yet, the source's purge will undo the event.
func (k *keyVersions) allowPurge(key string, e *event) {
	lost := k.revived
	if lost == nil {
		return
	}
	open, isOpen := e.state.OpenSlotOf(slots.Of([]byte(key)))
	if target, _ := e.state.Shard(open.Target); !isOpen || open.Source != lost.loss.shard || target.Primary != e.by.node.ID() {
		return
	}
	known, _ := e.state.Shard(open.Source)
	actual, _ := lost.state.Shard(open.Source)
	if node, _ := e.state.Node(lost.by.node.ID()); known.Epoch < actual.Epoch || node.Boot < lost.by.node.Boot() {
		k.rollBack(lost.by.ledger.at(lost.from)[key].Digest(), &allowedLoss{reason: lost.loss.reason, at: e.at, total: true}, true)
	}
}

// count counts the acknowledged writes among the versions that a loss has undone.
func (l *lineage) count(key string, undone []*version, loss *allowedLoss) {
	for _, v := range undone {
		if v.op == nil || v.op.Outcome != Answered || v.op.readOnly || l.lost[v.op] {
			continue
		}
		l.lost[v.op] = true
		l.tally.add(loss.reason)
		if l.cluster.Config.Lossless && l.err == nil {
			l.err = fmt.Errorf("%s was lost from key %q: %s at %v", describeVersion(v), key, loss.reason, loss.at)
		}
	}
}

// violation records that an operation found a key in a version that is not live. The check goes on
// from that version, so that it counts all lost writes.
func (l *lineage) violation(e *event, op *Operation, t touchedKey, held *model.Value) {
	if l.err == nil {
		l.err = l.describe(e, op, t, held)
	}
	l.count(t.name, undone(t.live[0], t.before), &allowedLoss{reason: lossViolation})
	t.live = []*version{t.before}
}

// describe explains why an operation must not have found a key as it did.
func (l *lineage) describe(e *event, op *Operation, t touchedKey, held *model.Value) error {
	value := "absent"
	if held != nil {
		value = fmt.Sprintf("%.60q", held.Text(l.cluster.World.Epoch()))
	}
	found := fmt.Sprintf("%s answered operation %d %.60q at %v with key %q %s", e.by.host.Name(), op.ID, op.Args, e.at, t.name, value)
	root := t.before
	for root.parent != nil {
		root = root.parent
	}
	if root != t.all[0] {
		return fmt.Errorf("%s, which is not what any command wrote", found)
	}
	lost := undone(t.live[0], t.before)
	if len(lost) == 0 {
		return fmt.Errorf("%s, although an earlier reply showed that %s was rolled back", found, describeVersion(t.before))
	}
	if t.refusal != "" {
		found += " (" + t.refusal + ")"
	}
	return fmt.Errorf("%s was lost: %s", describeVersion(lost[0]), found)
}

// describeVersion names the write that made a version.
func describeVersion(v *version) string {
	switch {
	case v.event == nil:
		return "that version"
	case v.op == nil:
		return fmt.Sprintf("the change that %s made at %v", v.event.by.host.Name(), v.event.at)
	case v.op.Outcome == Answered:
		return fmt.Sprintf("operation %d %.60q, which %s acknowledged at %v,", v.op.ID, v.op.Args, v.event.by.host.Name(), v.op.Return)
	}
	return fmt.Sprintf("operation %d %.60q, which %s executed at %v,", v.op.ID, v.op.Args, v.event.by.host.Name(), v.event.at)
}
