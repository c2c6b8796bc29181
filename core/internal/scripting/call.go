package scripting

import (
	"strings"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/script"
)

// This file runs the commands that a script calls.

// luaHost adapts Runner to script.Host.
type luaHost struct{ runner *Runner }

// Log implements script.Host.
func (h luaHost) Log(level int, line string) {
	event := [...]step.LogEventKind{step.ScriptDebug, step.ScriptVerbose, step.ScriptNotice, step.ScriptWarning}[level]
	h.runner.at.Log(step.LogEvent{Event: event, Details: []step.LogField{{Name: "text", Value: line}}})
}

// Allowed implements script.Host.
func (h luaHost) Allowed(args [][]byte) (allowed, known bool) {
	spec := h.runner.options.Resolve(args)
	known = spec != nil && spec.ArityFits(len(args))
	return known && h.runner.context.Permits(spec, args), known
}

// Call implements script.Host.
func (h luaHost) Call(args [][]byte, reply *resp.Writer) {
	sr, ctx := h.runner, h.runner.context
	p := &sr.Running.request
	*p = clients.Request{Args: args, Spec: sr.options.Resolve(args)}
	// SELECT in a script lasts until the script ends.
	run, caller := sr.Running, ctx.Session
	run.database, caller.Database = caller.Database, run.database
	defer func() { run.database, caller.Database = caller.Database, run.database }()
	if err := sr.admitCall(p); err != nil {
		ctx.Statistics.Rejected(p.Spec)
		reply.Error(err.Error())
		return
	}
	spec, own, slot, to, inTransaction := ctx.Spec, ctx.Args, ctx.Slot, ctx.Reply, ctx.InTransaction
	ctx.Reply = reply
	ctx.InTransaction = true
	ctx.InScript = true
	if p.Spec.Flags.Has(command.Write) {
		run.Wrote = true
		sr.unit.writes = true
	}
	run.published = run.published || p.Spec.Flags.Has(command.PubSub)
	work := ctx.Work
	sr.host.Execute(p)
	sr.Running.engine.Charge(ctx.Work - work)
	ctx.Spec = spec
	ctx.Args = own
	ctx.Slot = slot
	ctx.Reply = to
	ctx.InTransaction = inTransaction
	ctx.InScript = false
	if len(reply.Buf) == 0 {
		reply.Error(errNotInScript.Error())
	}
}

// admitCall finds the keys of a script's command and makes Redis's checks in Redis's order.
func (sr *Runner) admitCall(p *clients.Request) error {
	switch {
	case p.Spec == nil:
		return errUnknownInScript
	case !p.Spec.ArityFits(len(p.Args)):
		return errArityInScript
	case (p.Spec.Flags.Has(command.NoScript) && !(sr.Debug && debugsScripts(p))) || needsConsensus(p.Spec):
		return errNotInScript
	}
	keys, ok := p.Spec.KeyPositions(p.Args)
	if !ok {
		return errArityInScript
	}
	if keys.Count > 0 {
		p.Args[keys.First] = sr.Running.keys.original(p.Args[keys.First])
	}
	standalone := sr.space.Standalone()
	if !standalone {
		p.FindSlot(keys)
	} else if keys.Count > 0 {
		p.Slot = sr.space.DatabaseSlot(sr.context.Session.Database)
		p.Keys = clients.OneSlot
	}
	if err := sr.context.PermitInScript(p.Spec, p.Args); err != nil {
		return err
	}
	if sr.unit.leaseTimedOut && p.Keys == clients.Keyless && clients.MayReadData(p.Spec, true) {
		return errDownInScript // AdmitKeys does the same for commands with keys
	}
	run := sr.Running
	// A read-only script runs during CLIENT PAUSE WRITE, so it may run nothing that a pause holds.
	if run.readOnly && (p.Spec.Flags.Has(command.Write) || p.Spec.MayReplicate) {
		return errReadOnlyScript
	}
	if p.Spec.Flags.Has(command.Write) {
		// Only a client that has sent READONLY means to run the script at a replica of a cluster.
		misrouted := sr.store.Status.Replica() && !standalone && !sr.context.Session.ReadOnly
		if misrouted && p.Keys != clients.Keyless {
			return ErrKeyElsewhere
		}
		// A client cannot follow a redirect from within the reply to EXEC.
		run.needsPrimary = sr.store.Status.Replica() && !standalone && run.keyed && !sr.context.InTransaction
		if err := sr.writesRefused(); err != nil {
			return err
		}
	}
	if run.outOfMemory && !run.Wrote && !run.flags.Has(script.AllowOOM) && p.Spec.Flags.Has(command.DenyOOM) {
		return command.OutOfMemory()
	}
	if p.Spec.Flags.Has(command.DenyOOM) && sr.space.Bytes() > run.maxData && !sr.extendMaxData(p.Args) {
		return command.OutOfMemory()
	}
	if p.Keys == clients.Keyless {
		return nil
	}
	switch err := sr.host.AdmitKeys(p); err {
	case nil:
	case redirect.ClusterDown:
		return errDownInScript
	case redirect.ClusterDownReadOnly:
		return errDownForWritesScript
	default:
		if standalone {
			return err
		}
		return ErrKeyElsewhere
	}
	otherSlot := !standalone && run.keyed && p.Slot != run.slot
	if otherSlot && run.flags.Has(script.Declared) && !run.flags.Has(script.AllowCrossSlotKeys) {
		return errKeyOfOtherSlot
	}
	run.slot = p.Slot
	run.keyed = true
	return nil
}

// writesRefused returns why the script may not write, or nil. A script or transaction that has
// begun to write may finish, because it cannot be rolled back.
func (sr *Runner) writesRefused() error {
	switch {
	case sr.store.Status.Replica():
		return command.WritesReplica()
	case sr.unit.writes:
		return nil
	}
	return sr.host.WritesRefused()
}

// debugsScripts reports whether a command is one that script tests need.
func debugsScripts(p *clients.Request) bool {
	if p.Spec.Name == "debug" && len(p.Args) == 3 {
		subcommand := string(p.Args[1])
		return strings.EqualFold(subcommand, "protocol") || strings.EqualFold(subcommand, "sleep")
	}
	return p.Spec.Name == "client|list"
}

// needsConsensus reports whether a command's reply may wait for other nodes, which a script cannot
// do.
func needsConsensus(spec *command.Spec) bool {
	return spec.Flags.Has(command.Admin) && strings.HasPrefix(spec.Name, "cluster|")
}
