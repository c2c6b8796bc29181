package keyspace

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/ember-cluster/ember/core/slots"
)

// copyProgress says which keys the reader of an interrupted CopyAll already has, so that another
// process can finish the copy without repeating them. It is derived from the pages alone:
//
//	order │ page │ page │ crash │ order │ page │ …
//	└──────── run 1 ────┘       └─── run 2 ────
//
// Each process walks a slot in the order of its own hash secret, and names that in its first page.
// A run has passed every key that precedes the first key of its last page, in its order. The reader
// has such a key whole, and keeps it so, unless the key gets its value from another key.
type copyProgress struct {
	runs []copyRun
	// moved holds, by slot, the keys that got their value from another key or from a staged value.
	// Their pages may be out of order.
	moved map[slots.Slot]map[string]bool
}

// copyRun is the part of a copy that one process has made.
type copyRun struct {
	secret hashKey
	// slot, hash and key identify the first key of the run's last page, which may be incomplete.
	slot slots.Slot
	hash uint64
	key  []byte
}

// orderSize is the size of an encoded hashKey.
const orderSize = 16

// AppendCopyOrder appends the mutation with which a resumable copy begins its first page, and its
// first page after ResumeCopy. It is a Stage without contents, which changes no key.
func (s *Space) AppendCopyOrder(dst []byte) []byte {
	secret := s.store.secret
	name := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, secret.first), secret.second)
	order := Mutation{Kind: Stage, Standalone: s.Standalone(), Key: name}
	return order.Append(dst)
}

// FollowCopy sets whether the Space records the progress of a copy of its own keys, and forgets any
// earlier one. The caller passes each page to CopiedPage, in order with the mutations it applies.
func (s *Space) FollowCopy(follow bool) {
	s.progress = nil
	if follow {
		s.progress = &copyProgress{moved: map[slots.Slot]map[string]bool{}}
	}
}

// CopiedPage records a page of the copy that the Space follows, if there is one.
func (s *Space) CopiedPage(page []byte) {
	p := s.progress
	if p == nil {
		return
	}
	first, size, err := DecodeMutation(page)
	switch {
	case err != nil: // the run's previous position still holds
	case first.Kind == Stage && len(first.Value) == 0 && len(first.Key) == orderSize:
		secret := hashKey{binary.LittleEndian.Uint64(first.Key), binary.LittleEndian.Uint64(first.Key[8:])}
		p.runs = append(p.runs, copyRun{secret: secret})
		s.CopiedPage(page[size:])
	case len(p.runs) > 0 && !first.Kind.IsMetadata() && !p.moved[first.Slot][string(first.Key)]:
		run := &p.runs[len(p.runs)-1]
		run.slot = first.Slot
		run.hash = run.secret.sum(first.Key) & s.store.hashBits
		run.key = append(run.key[:0], first.Key...)
	}
}

// ResumeCopy returns a cursor like CopyAll that skips what the reader of the followed copy has. It
// returns nil if that copy has not named its order. Closing the cursor ends FollowCopy.
func (s *Space) ResumeCopy() *CopyCursor {
	if s.progress == nil || len(s.progress.runs) == 0 {
		return nil
	}
	c := s.CopyAll()
	c.earlier = s.progress
	return c
}

// onMoved records that a key gets its value from elsewhere. p may be nil.
func (p *copyProgress) onMoved(slot slots.Slot, key []byte) {
	if p == nil {
		return
	}
	if p.moved[slot] == nil {
		p.moved[slot] = map[string]bool{}
	}
	p.moved[slot][string(key)] = true
}

// hasSlot reports whether the reader has all keys of a slot.
func (p *copyProgress) hasSlot(slot slots.Slot) bool {
	for i := range p.runs {
		if slot < p.runs[i].slot {
			return len(p.moved[slot]) == 0
		}
	}
	return false
}

// hasKey reports whether the reader has a key. hashBits is the mask of the keys' hashes.
func (p *copyProgress) hasKey(slot slots.Slot, key []byte, hashBits uint64) bool {
	for i := range p.runs {
		run := &p.runs[i]
		order := cmp.Compare(slot, run.slot)
		if order == 0 {
			order = cmp.Or(cmp.Compare(run.secret.sum(key)&hashBits, run.hash), bytes.Compare(key, run.key))
		}
		if order < 0 {
			return !p.moved[slot][string(key)]
		}
	}
	return false
}
