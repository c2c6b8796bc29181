package redis

import (
	"fmt"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// Resolve uses the servers' log to resolve unknown outcomes. It removes the Unknown operations that
// never took effect, and marks the others Applied with the logged time as their Return. It modifies
// history in place and returns the shortened slice.
//
// This is sound if applied is complete, which [Unlogged] checks. Resolve panics if an operation
// took effect before its call, because then the times come from different clocks or the IDs from
// different histories.
func Resolve(history []Operation, applied checker.Log) []Operation {
	kept := 0
	for i := range history {
		o := &history[i]
		if o.Outcome == checker.Unknown {
			at, ok := applied(o.ID)
			if !ok {
				continue
			}
			if at < o.Call {
				panic(fmt.Sprintf("linearizability: operation %d was called at %v and applied at %v", o.ID, o.Call, at))
			}
			o.Outcome, o.Return = checker.Applied, at
		}
		if kept < i {
			history[kept] = *o
		}
		kept++
	}
	clear(history[kept:])
	return history[:kept]
}

// Unlogged returns the operations that are missing from applied although their replies prove that
// they changed data. If there are any, applied is incomplete and a check of the resolved history
// proves nothing. Unlogged skips operations that are not modelled, which [Check] reports.
func Unlogged(history []Operation, applied checker.Log) []Operation {
	var missing []Operation
	for i := range history {
		o := &history[i]
		if o.Outcome != checker.OK {
			continue
		}
		if _, ok := applied(o.ID); !ok && provesChange(o) {
			missing = append(missing, *o)
		}
	}
	return missing
}

// provesChange reports whether an operation's reply proves that it changed a key.
func provesChange(o *Operation) bool {
	c, err := o.command()
	return err == nil && !c.reads && o.Reply.Kind != Error && c.changed(o.Reply)
}
