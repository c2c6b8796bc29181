package scripting

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/script"
)

// This file lets the node route and hold a script by the flags that it declares, before it runs.

// flagsOf returns the flags that the script or function of a command declares. It returns none for
// any other command, and for a script that the node does not have.
func (sr *Runner) flagsOf(spec *command.Spec, args [][]byte) script.Flags {
	if spec.Categories&command.ScriptingCategory == 0 || !spec.ArityFits(len(args)) {
		return 0
	}
	switch spec.Name {
	case "eval":
		return script.DeclaredFlags(args[1])
	case "evalsha":
		if found := sr.evalEngine().Peek(string(args[1])); found != nil {
			return found.Flags
		}
	case "fcall":
		if sr.store.Status.Loading { // the libraries may still change
			return 0
		}
		if found := sr.functionEngine().Function(string(args[1])); found != nil {
			return found.Flags
		}
	}
	return 0
}

// RunsAtReplica reports whether a command runs a script that a READONLY client may run at a
// replica: one with the flag no-writes or, as in Redis, one without a shebang line, whose writes
// then fail.
func (sr *Runner) RunsAtReplica(p *clients.Request) bool {
	flags := sr.flagsOf(p.Spec, p.Args)
	undeclared := (p.Spec.Name == "eval" || p.Spec.Name == "evalsha") && !flags.Has(script.Declared)
	return undeclared || flags.Has(script.NoWrites)
}

// NoWrites reports whether a command runs a script or function with the flag no-writes.
func (sr *Runner) NoWrites(p *clients.Request) bool {
	return sr.flagsOf(p.Spec, p.Args).Has(script.NoWrites)
}

// MayWrite is clients.Client.MayWrite, except that no-writes scripts do not count.
func (sr *Runner) MayWrite(c *clients.Client, p *clients.Request) bool {
	if !c.MayWrite(p.Spec) {
		return false
	}
	if p.Spec.Name != "exec" {
		return !sr.NoWrites(p)
	}
	return slices.ContainsFunc(c.Queue, func(q clients.Queued) bool {
		return c.MayWrite(q.Spec) && !sr.flagsOf(q.Spec, q.Args).Has(script.NoWrites)
	})
}
