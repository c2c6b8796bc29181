package datalog

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/internal/fragments"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// Replay rebuilds the data from the records of a log, read in order.
//
// A log that starts at position 1 is complete. Any other log had its beginning released after a
// [Rewrite], so it contains a finished rewrite, at whose end the data are complete:
//
//	records     … │ rewrite begins │ page │ mutations │ page │ rewrite ends │ mutations │ …
//	state         │ copying                                  │ complete
//	mutations     │ applied                                  │ applied
//	pages         │ applied                                  │ skipped: the keys are there
//
// While copying, Replay also applies mutations to keys whose page has not come yet. That is
// harmless: see keyspace.CopyCursor.
//
// A rewrite may begin with a gap, which means that earlier mutations are missing because the log
// was not written for a while. Replay sets the data from before the gap aside, and restores them if
// that rewrite never ends.
type Replay struct {
	space *keyspace.Space
	state replayState
	// aside holds the data from before a gap, or is nil if there was none.
	aside *keyspace.Space
	// foundAside is the state that goes with aside.
	foundAside logState
	// gap is the kind of the gap being read, and gapAside that of the gap before which the data
	// were set aside.
	gap, gapAside gapKind
	// parts holds the bodies of a step whose last part has not been read yet.
	parts [][]byte
	// partMutations counts the mutations in parts.
	partMutations uint64
	// found is the state after the last complete step.
	found logState
	// last is the position of the last record read, or 0.
	last uint64
	// begun is where the rewrite being read began, or 0 outside a rewrite. ended is where the last
	// finished rewrite began.
	begun, ended uint64
	// size counts the bytes read since position ended. start is its value at position begun, and
	// base its value when the last rewrite finished.
	size, start, base int64
	// copied describes the rewrite being read, and lastCopied the last finished one.
	copied, lastCopied copySize
	window             Window
	buffers            entryBuffers
	// owned is set while the replay reads a record that it may keep.
	owned bool
	// fragments is nil unless the replay is a salvage.
	fragments *fragments.List
}

// replayState describes the data at some point of the replay.
type replayState uint8

const (
	// complete means that the data reflect every mutation so far.
	complete replayState = iota
	// truncated means that the log's beginning was released and no rewrite has begun yet.
	truncated
	// copying means that only the keys that the rewrite has reached are certain to be complete.
	copying
)

// NewReplay returns a replay into an empty space.
func NewReplay(space *keyspace.Space) *Replay {
	return &Replay{space: space, found: logState{next: 1}}
}

// Read applies the next record, which is borrowed for the call. The record has passed the storage's
// checksum, so an error means that another version wrote it or that records are missing.
func (r *Replay) Read(position uint64, data []byte) error {
	switch {
	case r.last == 0 && position > 1:
		r.state = truncated
	case position != r.last+1:
		return fmt.Errorf("shard: record %d where %d is expected", position, r.last+1)
	}
	r.last = position
	size := int64(len(data)) + frameBytes
	r.size += size
	record, err := DecodeRecord(data)
	if record.Kind == Page {
		r.copied.add(size, r.space)
	}
	if err == nil {
		err = r.readRecord(&record)
	}
	if err != nil {
		return fmt.Errorf("shard: record %d: %w", position, err)
	}
	return nil
}

func (r *Replay) readRecord(record *Record) error {
	if record.Kind != KindRewriteBegin && r.state == truncated {
		return nil
	}
	if r.skips(record) {
		return nil
	}
	if !record.Continues {
		// Any parts are from a step that a crash interrupted.
		r.parts = nil
		r.partMutations = 0
	}
	if expected := r.found.next + r.partMutations; record.First != expected && !record.Kind.unnumbered() {
		return fmt.Errorf("it begins with mutation %d, expected %d", record.First, expected)
	}
	r.found.epoch = max(r.found.epoch, record.Epoch)
	if record.Kind != KindEntry && r.found.entries.unrepeated > 0 {
		r.found.entries.dropUnrepeated()
	}
	switch record.Kind {
	case KindMutations:
		return r.readMutations(record)
	case Page:
		if r.state == complete {
			r.space.CopiedPage(record.Body)
			return nil
		}
		if r.salvages() {
			_, err := r.salvage(record.Body, true)
			return err
		}
		_, err := r.apply(record.Body, r.owned)
		return err
	case KindRewriteBegin:
		return r.beginRewrite(record)
	case KindRewriteEnd:
		return r.endRewrite(record)
	case KindRewriteAbort:
		return r.abortRewrite()
	case KindLibraries:
		if r.state == complete && len(r.found.entries.Tail) > 0 {
			return nil // the record may be ahead of these entries, which change single libraries
		}
		r.space.Apply(keyspace.Mutation{Kind: keyspace.SetLibraries, Value: record.Body})
		return nil
	case KindOwnership:
		ownership, err := DecodeOwnership(record.Body)
		if err == nil {
			r.found.ownership = ownership
		}
		return err
	case KindBoot:
		boot, err := DecodeBootRecord(record.Body)
		if err == nil {
			r.found.boot = boot
		}
		return err
	case KindEntry:
		return r.readEntry(record)
	case KindApplied:
		return r.readApplied(record)
	}
	return fmt.Errorf("unknown record kind %d", record.Kind)
}

// skips reports whether a record belongs to a full sync that is known never to end.
func (r *Replay) skips(record *Record) bool {
	return r.aside != nil && r.gapAside == unfinishedFullSync && record.Kind != KindRewriteAbort
}

// unnumbered reports whether records of this kind are exempt from the check of Record.First.
func (k Kind) unnumbered() bool {
	switch k {
	case KindRewriteBegin, KindRewriteAbort, KindOwnership, KindLibraries, KindBoot, KindEntry, KindApplied:
		return true
	}
	return false
}

// readMutations applies a step's mutations once its last part is read.
func (r *Replay) readMutations(record *Record) error {
	if record.Continues && r.parts == nil {
		return errors.New("it continues a step that has not begun")
	}
	if record.GoesOn {
		count, err := EachMutation(record.Body, func(*keyspace.Mutation) {})
		r.parts = append(r.parts, r.own(record.Body))
		r.partMutations += count
		return err
	}
	bodies, before := append(r.parts, record.Body), r.found.next
	for i, body := range bodies {
		count, err := r.apply(body, r.owned || i < len(r.parts))
		if err != nil {
			return err
		}
		r.found.next += count
	}
	r.found.entries.advance(bodies, r.found.next-before, r.space.Scale().Of(maxRecent), &r.buffers)
	r.parts = nil
	r.partMutations = 0
	r.found.boot.Ended = false
	return nil
}

// apply applies the mutations of a body and returns their number. If the replay owns the body, the
// keyspace keeps a large element that fills it. It does not keep a string, because it would change
// that in place, and the body may become an entry of the replication log.
func (r *Replay) apply(body []byte, owned bool) (count uint64, err error) {
	r.found.dumped = AppliedPosition{}
	if r.salvages() {
		return r.salvage(body, r.loadsDump())
	}
	if !owned || len(body) <= maxChunk {
		return r.window.Apply(r.space, body, r.space.ApplyBorrowed)
	}
	return r.window.Apply(r.space, body, func(e *keyspace.Mutation) {
		if e.Kind.StoresElements() && len(body)-len(e.Value) <= len(e.Value)/8 {
			r.space.ApplyOwned(e)
		} else {
			r.space.ApplyBorrowed(e)
		}
	})
}

func (r *Replay) beginRewrite(record *Record) error {
	reader := wire.NewReader(record.Body)
	gap := reader.Bool()
	if err := reader.Err(); err != nil {
		return err
	}
	r.begun = r.last
	r.start = r.size
	r.copied = copySize{}
	r.space.FollowCopy(r.state == complete && !gap)
	if r.state == complete && !gap {
		if record.First != r.found.next {
			return fmt.Errorf("a rewrite begins after mutation %d, but the last one is %d",
				record.First-1, r.found.next-1)
		}
		return nil
	}
	r.gap = gapKindOf(record)
	if r.state == complete && r.gap != finishedFullSync {
		r.gapAside = r.gap
		r.aside = r.space.Detach()
		r.foundAside = r.found
	}
	r.space.Apply(keyspace.Mutation{Kind: keyspace.FlushAll}) // an unfinished rewrite's keys
	r.space.Apply(keyspace.Labels{}.Restore())
	r.space.Apply(keyspace.Mutation{Kind: keyspace.SetLibraries}) // a rewrite omits an empty set
	// Entries from before the gap must not be applied to the rewrite's keys.
	r.state = copying
	r.found.next = record.First
	r.found.entries = RecoveredEntries{}
	return nil
}

func (r *Replay) endRewrite(record *Record) (err error) {
	reader := wire.NewReader(record.Body)
	keys := reader.Uvarint()
	if err := reader.Err(); err != nil {
		return err
	}
	if r.begun == 0 {
		return errors.New("a rewrite ends that has not begun")
	}
	if keys != uint64(r.space.Len()) {
		return fmt.Errorf("there were %d keys at the end of a rewrite, but the replay has %d", keys, r.space.Len())
	}
	r.found.dumped = AppliedPosition{}
	if reader.Len() > 0 {
		r.found.dumped, err = DecodeAppliedPosition(reader.Bytes(reader.Len()))
		if err != nil {
			return err
		}
	}
	if r.salvages() {
		r.fragments.Forget()
	}
	r.ended = r.begun
	r.begun = 0
	r.size -= r.start
	r.base = r.size
	r.copied.add(0, r.space)
	r.lastCopied = r.copied
	r.space.FollowCopy(false)
	r.state = complete
	r.aside = nil
	return nil
}

// abortRewrite restores the data from before a gap.
func (r *Replay) abortRewrite() error {
	switch {
	case r.aside != nil:
	case r.state == copying: // those data were released, because a later rewrite finished
		r.state = truncated
		r.begun = 0
		return nil
	default:
		return errors.New("it aborts a rewrite with a gap, but there is none")
	}
	r.space.Attach(r.aside)
	r.found.next = r.foundAside.next
	r.found.ownership = r.foundAside.ownership
	r.found.boot = r.foundAside.boot
	r.found.entries = r.foundAside.entries
	r.found.dumped = r.foundAside.dumped
	r.found.boot.Whole = false // that boot went on after its log had stopped
	r.state = complete
	r.aside = nil
	r.begun = 0
	return nil
}

// RewriteBegan returns the position at which the last finished rewrite began, or 0. Earlier records
// can be released.
func (r *Replay) RewriteBegan() uint64 { return r.ended }

// Size returns the size of the records in bytes, from the start of the last finished rewrite.
func (r *Replay) Size() int64 { return r.size }

// End finishes the replay of a log whose last record is at position last, and returns the state
// with which to continue it. If the log ends inside a rewrite with a gap, End restores the data
// from before the gap. The error says what is missing.
func (r *Replay) End(last uint64) (Numbers, error) {
	if last != r.last {
		return Numbers{}, fmt.Errorf("shard: the log ends at record %d, but %d was the last one read", last, r.last)
	}
	if r.aside != nil {
		if err := r.abortRewrite(); err != nil {
			return Numbers{}, err
		}
		r.found.endsInGap = true
		r.found.endsInFullSync = r.gapAside != missingMutations
	}
	if r.fragments != nil {
		r.deleteFragments()
		if r.loadsDump() {
			return Numbers{}, errors.New("shard: the log ends inside the dump with which it begins")
		}
	}
	if r.state != complete {
		return Numbers{}, errors.New("shard: the log's first records are missing, and the rest contains no finished rewrite")
	}
	return r.found.numbers(), nil
}
