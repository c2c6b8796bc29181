package replies

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
)

// calledBy returns the command that a script without declared keys calls, or nil. Only a script
// whose arguments are one command is known to call that.
func calledBy(spec *command.Spec, args [][]byte) *request {
	isEval := spec.Name == "eval" || spec.Name == "eval_ro"
	if !isEval || len(args) < 5 || string(args[2]) != "0" {
		return nil
	}
	if called := requestOf(args[3:]); len(called.keys) > 0 {
		return &called
	}
	return nil
}

// recordCalled records that the reply to such a script reveals the last writes to those keys.
func (b *boot) recordCalled(r *request) {
	if r.called == nil || b.IsReplica() {
		return
	}
	slot := r.called.slot
	if b.Run.Databases > 0 {
		slot = 0 // that of database 0
	}
	for _, key := range r.called.keys {
		r.shows = monitor.Later(r.shows, b.Writes.Of(slot, key))
	}
}
