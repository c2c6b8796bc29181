package history

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Invariant: a composed transaction runs only if the key that it watches is as it was at WATCH, and
// no other node has shown a later version. As in Redis, a hash field may have expired meanwhile.

// watch is a key that a transaction has watched before it ran.
type watch struct {
	name string
	// held is the key as WATCH found it, at the node by and its wall time.
	by   *facts.Node
	held *model.Value
	wall int64
}

// watchedAt returns the instant of the WATCH on which an answered transaction has relied, or 0.
func watchedAt(op *facts.Operation) time.Duration {
	if op.Composed == nil || !op.Answered {
		return 0
	}
	sent := op.Composed.Watched
	if op.Composed.Database > 0 && sent.Log.Command(sent.Ordinal-1).Executed == 0 {
		return 0 // the node has refused SELECT
	}
	return sent.Executed()
}

// checkWatch handles a command, which may be WATCH or the EXEC of an operation.
func (l *lineage) checkWatch(e *Event, op *facts.Operation) {
	if w := l.watches[e.At]; w != nil {
		w.held = e.By.Ledger.At(e.From).Select([]string{w.name})[w.name]
		w.wall = e.wall
		w.by = e.By
	}
	if op == nil || watchedAt(op) == 0 {
		return
	}
	w := l.watches[watchedAt(op)]
	held, k := e.By.Ledger.At(e.From)[w.name], l.versionsOf(w.name)
	hasExpired := w.held.Live(w.wall) != nil && model.Expired(w.held.ExpireAt, e.wall)
	var change string
	switch wall := max(w.wall, e.wall); {
	case e.By != w.by:
		change = "was watched at " + w.by.Name
	case hasExpired:
		change = "has expired"
	case held.Live(wall).Digest() != w.held.Live(wall).Digest():
		change = fmt.Sprintf("has changed from %v to %v", w.held, held)
	case !k.IsLive(k.find(held, e)):
		change = "has changed at another node"
	default:
		return
	}
	e.By.Failf("watch", "ran operation %d %.60q at %v, although the key that it has watched since %v %s",
		op.ID, op.Args, e.At, watchedAt(op), change)
}
