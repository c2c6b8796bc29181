// Package ancestry relates the positions in a shard's replication log to each other.
//
// Each epoch continues from a position of an earlier one, its origin, so the positions form a tree.
// A member's log is the path from the root to its last position:
//
//	epoch 7   … 98  99  100  101  102
//	epoch 8             └─ 101              8/101 contains 7/100, but not 7/101
//	epoch 9                  └─ 102  103    9/103 contains 7/101
package ancestry

import (
	"slices"

	"github.com/ember-cluster/ember/core/replication"
)

// Position is a position in the log. Its number may lie inside an entry.
type Position = replication.Position

// Tree is the history of one shard. The zero value is empty. If the answer to a question depends on
// an epoch that was never reported, the Tree gives the answer that fails no check.
type Tree struct{ epochs []*epoch }

type epoch struct {
	number uint64
	origin Position
	// committed is the highest number in this epoch that any primary has committed.
	committed uint64
	// commits has the number that each primary has raised it to, in order.
	commits []commit
}

type commit struct{ primary, number uint64 }

// find returns an epoch, or nil. Nearly all questions are about the latest.
func (t *Tree) find(number uint64) *epoch {
	for _, e := range slices.Backward(t.epochs) {
		if e.number == number {
			return e
		}
	}
	return nil
}

// Begin records an epoch's origin, unless it is known.
func (t *Tree) Begin(number uint64, origin Position) {
	if t.find(number) == nil && origin.Epoch < number {
		t.epochs = append(t.epochs, &epoch{number: number, origin: origin})
	}
}

// At returns the position with a number in the log of an epoch's primary.
func (t *Tree) At(primary, number uint64) (p Position, known bool) {
	for p = (Position{Epoch: primary, Number: number}); p.Epoch > 0; {
		e := t.find(p.Epoch)
		if e == nil {
			return p, false
		}
		if number > e.origin.Number {
			break
		}
		p.Epoch = e.origin.Epoch
	}
	return p, true
}

// Contains reports whether a log that ends at end contains p. Every log contains the positions of
// epoch 0, because they were never replicated.
func (t *Tree) Contains(end, p Position) bool {
	if p.Epoch == 0 {
		return true
	}
	at, known := t.At(end.Epoch, p.Number)
	return p.Number <= end.Number && (at == p || !known)
}

// Commit records that the primary of an epoch has committed a position, and those before it.
func (t *Tree) Commit(p Position, primary uint64) {
	for e := t.find(p.Epoch); e != nil && e.committed < p.Number; e = t.find(p.Epoch) {
		if last := len(e.commits) - 1; last >= 0 && e.commits[last].primary == primary {
			e.commits = e.commits[:last]
		}
		e.commits = append(e.commits, commit{primary, p.Number})
		e.committed = p.Number
		p = e.origin
	}
}

// Committed reports whether any primary has committed a position.
func (t *Tree) Committed(p Position) bool {
	e := t.find(p.Epoch)
	return e == nil || p.Number <= e.committed
}

// LastCommitted returns the last position of a log that ends at end which the primary of an epoch,
// or an earlier one, has committed.
func (t *Tree) LastCommitted(end Position, primary uint64) Position {
	for e := t.find(end.Epoch); e != nil; e = t.find(end.Epoch) {
		for _, c := range slices.Backward(e.commits) {
			if c.primary <= primary {
				return Position{Epoch: end.Epoch, Number: min(end.Number, c.number)}
			}
		}
		end = e.origin
	}
	return Position{}
}
