package scripting

import (
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// In an open slot, a script may come to an undeclared key that the other end of the migration
// serves. It can then neither go on nor stop halfway, so its unit is undone:
//
//	a write in an open slot ─► save the key, once ─► … ─► a key is elsewhere ─► restore, TRYAGAIN
//
// The writes and their reversal are in one record, so no client, replica or restart sees either.

// undoLog has the keys of open slots as they were before a unit wrote to them.
type undoLog struct {
	// keys are in the order in which they were saved, and saved is the same as a set.
	keys  []savedKey
	saved map[slotKey]bool
	bytes int
}

type savedKey struct {
	slotKey
	// mutations rebuild the key. They are empty if it did not exist.
	mutations []byte
}

// maxUndoBytes limits what a unit saves, because a cheap write to a large key would otherwise cost
// as much as the key, each time.
const maxUndoBytes = 1 << 20

// The reasons for which a unit is undone.
const (
	whyKeyElsewhere = "its slot is migrating, and a key that it has not declared may be at the other node"
	whyTooLarge     = "its slot is migrating, and it writes to keys of more than 1 MiB"
)

const errLargeTransaction command.Error = "TRYAGAIN The transaction has a script, " + whyTooLarge

// changesKeys reports whether a command is a write, or is PFCOUNT, which stores its result.
func changesKeys(spec *command.Spec) bool {
	return spec.Flags.Has(command.Write) || (spec.MayReplicate && spec.Flags.Has(command.ReadOnly))
}

// SaveQueue follows Begin. It saves the keys to which the other commands of a client's transaction
// write, if their slot is open. If it returns an error, the transaction must not run.
func (sr *Runner) SaveQueue(c *clients.Client) error {
	if c.QueueKeys != clients.OneSlot || !sr.host.IsOpen(c.QueueSlot) {
		return nil
	}
	migrates := slices.ContainsFunc(c.Queue, func(q clients.Queued) bool { return q.Spec.Name == "migrate" })
	if migrates || c.QueuesKeylessWrite() {
		return nil
	}
	for _, q := range c.Queue {
		keys, _ := q.Spec.KeyPositions(q.Args)
		if changesKeys(q.Spec) && !sr.save(q.Slot, q.Args, keys) {
			return errLargeTransaction
		}
	}
	sr.unit.irreversible = false
	return nil
}

// beforeWrite saves the keys of a script's write if their slot is open. It returns an error if it
// has had to stop the script instead.
func (sr *Runner) beforeWrite(p *clients.Request) error {
	if p.Keys == clients.Keyless || !sr.host.IsOpen(p.Slot) {
		sr.unit.irreversible = true
	}
	if sr.unit.irreversible {
		return nil
	}
	if keys, _ := p.Spec.KeyPositions(p.Args); !sr.save(p.Slot, p.Args, keys) {
		return sr.undo(whyTooLarge)
	}
	return nil
}

// save adds the keys of a command to the unit's undo log, and reports whether they fit.
func (sr *Runner) save(slot slots.Slot, args [][]byte, keys command.KeyRange) bool {
	if sr.unit.undo == nil {
		sr.unit.undo = &undoLog{saved: map[slotKey]bool{}}
	}
	log := sr.unit.undo
	for i := range keys.Count {
		key := slotKey{slot, string(args[keys.At(i)])}
		if log.saved[key] {
			continue
		}
		cursor := sr.space.CopyKeys(slot, []string{key.key})
		var mutations []byte
		for !cursor.Done() && log.bytes+len(mutations) <= maxUndoBytes {
			mutations = cursor.Page(mutations, maxUndoBytes/16)
		}
		log.bytes += len(mutations)
		if log.bytes > maxUndoBytes {
			return false
		}
		log.saved[key] = true
		log.keys = append(log.keys, savedKey{key, mutations})
	}
	return true
}

// refuseKey returns the error for a script's command on keys that the node does not serve. It
// undoes the unit if the script would succeed once its slot has migrated.
func (sr *Runner) refuseKey(p *clients.Request) error {
	run := sr.Running
	ownSlot := (run.keyed && run.slot == p.Slot) || sr.unit.undo != nil
	temporary := ownSlot && p.Keys == clients.OneSlot && sr.host.IsOpen(p.Slot)
	if !temporary || sr.unit.irreversible {
		return ErrKeyElsewhere
	}
	return sr.undo(whyKeyElsewhere)
}

// undo restores the saved keys, stops the script, and returns its reply. If earlier commands of its
// transaction have reported writes, no reply is true, and the connection closes instead.
func (sr *Runner) undo(why string) error {
	run := sr.Running
	if sr.ChangedData() && sr.unit.undo != nil {
		for _, key := range sr.unit.undo.keys {
			sr.restore(&key)
		}
	}
	if run.changes != sr.unit.changes {
		run.unanswered = true
		sr.clients.CloseLater(run.Client)
	}
	run.aborted = run.stopError("and its writes were undone, because " + why)
	sr.unit.undone = run.aborted
	run.engine.Charge(sr.fullSlice()) // so that the script cannot catch the error
	return run.aborted
}

// restore gives a key its saved state, and publishes that as RESTORE or DEL would.
func (sr *Runner) restore(key *savedKey) {
	ctx := sr.context
	event := command.Event("restore")
	if len(key.mutations) == 0 {
		event = command.EventDeleted
	}
	before := ctx.SetEvent(event)
	defer ctx.SetEvent(before)
	if _, exists := sr.space.Peek(key.slot, []byte(key.key)); exists {
		sr.host.Apply(&keyspace.Mutation{Kind: keyspace.Delete, Slot: key.slot, Key: []byte(key.key)})
	}
	for rest := key.mutations; len(rest) > 0; {
		mutation, size, err := keyspace.DecodeMutation(rest)
		if err != nil {
			panic("core: invalid copy of a key: " + err.Error())
		}
		if mutation.Kind != keyspace.Delete {
			sr.host.Apply(&mutation)
		}
		rest = rest[size:]
	}
	if ctx.Events != nil {
		ctx.Events.Publish()
	}
}

// Undone returns the error with which the latest unit was undone, or nil.
func (sr *Runner) Undone() error { return sr.unit.undone }
