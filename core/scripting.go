package core

import (
	"strings"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/script"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
)

// scriptRunner owns the Lua engines and the running script. A script's commands run like those of a
// transaction, and their mutations go into one record. For scripts that take longer than a step,
// see scripting_slices.go.
//
//	EVAL ─► engine ─► redis.call ─► admitCall ─► run ─► Apply ─► reply as a Lua value
type scriptRunner struct {
	// eval is the engine for EVAL, or nil before its first use.
	eval *script.Engine
	// functions is the engine for FCALL, or nil if it must be built from the keyspace.
	functions *script.Functions
	// running is the current script, or nil.
	running *scriptRun
	// deferredLibraries arrived from other nodes while a script was suspended.
	deferredLibraries []string
	// debug lets scripts call the commands that debugsScripts lists.
	debug bool
	host  script.Host

	options *Options
	space   *keyspace.Space
}

// scriptRun is the state of a script from its first instruction to its reply.
type scriptRun struct {
	engine *script.Engine
	// function is set for a library function.
	function bool
	flags    script.Flags
	// readOnly is set if the script may not write, and wrote once it has tried to.
	readOnly, wrote bool
	// outOfMemory is set if maxmemory was exceeded when the script began.
	outOfMemory bool
	// slot is the slot of the keys used so far. It is valid if keyed is set.
	slot  slots.Slot
	keyed bool
	suspendedScript
}

// Redis's errors for scripts.
const (
	errUnknownInScript     command.Error = "ERR Unknown Redis command called from script"
	errArityInScript       command.Error = "ERR Wrong number of args calling Redis command from script"
	errNotInScript         command.Error = "ERR This Redis command is not allowed from script"
	errReadOnlyScript      command.Error = "ERR Write commands are not allowed from read-only scripts."
	errWriteFlagOfScript   command.Error = "ERR Can not execute a script with write flag using *_ro command."
	errNoClusterScript     command.Error = "ERR Can not run script on cluster, 'no-cluster' flag is set."
	errScriptMemory        command.Error = "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'"
	errKeyElsewhere        command.Error = "ERR Script attempted to access a non local key in a cluster node"
	errKeyOfOtherSlot      command.Error = "ERR Script attempted to access keys that do not hash to the same slot"
	errDownInScript        command.Error = "ERR Script attempted to execute a command while the cluster is down"
	errDownForWritesScript command.Error = "ERR Script attempted to execute a write command while the cluster is down and readonly"
)

// evalEngine returns the engine for EVAL, creating it on first use.
func (sr *scriptRunner) evalEngine() *script.Engine {
	if sr.eval == nil {
		sr.eval = script.New(sr.host, command.Version, uint32(sr.options.Random.Uint64()))
	}
	return sr.eval
}

// LoadScript implements command.Scripts.
func (n *Node) LoadScript(source []byte) (digest string, err error) {
	s, err := n.scripts.evalEngine().Add(string(source), true)
	if err != nil {
		return "", err
	}
	return s.Digest, nil
}

// HasScript implements command.Scripts.
func (n *Node) HasScript(digest []byte) bool { return n.scripts.evalEngine().Has(string(digest)) }

// FlushScripts implements command.Scripts.
func (n *Node) FlushScripts() { n.scripts.evalEngine().Flush() }

// RunScript implements command.Scripts.
func (n *Node) RunScript(ctx *command.Context, call *command.ScriptCall) {
	if n.sessions.Monitors() > 0 {
		n.sessions.Show(command.DescribeCommand(n.at.Wall, ctx.Session, ctx.Row, ctx.Args))
	}
	run, start, err := n.scripts.find(call)
	if err == nil {
		run.readOnly, run.outOfMemory = call.ReadOnly || run.flags.Has(script.NoWrites), n.memory.exceeded()
		run.slot, run.keyed = ctx.Slot, len(call.Keys) > 0
		if err = run.admit(call); err == nil && run.flags&(script.Declared|script.NoWrites) == script.Declared {
			err = n.admitScriptWrites()
		}
		if err == nil {
			err = start()
		}
	}
	if err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	n.beginScript(ctx, run)
}

// find looks up a script or function. It returns its run and a function that starts it.
func (sr *scriptRunner) find(call *command.ScriptCall) (run *scriptRun, start func() error, err error) {
	if call.Function {
		found := sr.functionEngine().Function(string(call.Script))
		if found == nil {
			return nil, nil, command.ErrNoFunction
		}
		return &scriptRun{engine: sr.functions.Engine, function: true, flags: found.Flags | script.Declared}, func() error {
			sr.functions.StartFunction(found, call.Keys, call.Args)
			return nil
		}, nil
	}
	var found *script.Script
	if !call.Kept {
		found, err = sr.evalEngine().Add(string(call.Script), false)
	} else if found = sr.evalEngine().Find(string(call.Script)); found == nil {
		err = command.ErrNoScript
	}
	if err != nil {
		return nil, nil, err
	}
	return &scriptRun{engine: sr.eval, flags: found.Flags}, func() error { return sr.eval.Start(found, call.Keys, call.Args) }, nil
}

// admit checks the flags that the script declares in its shebang line.
func (r *scriptRun) admit(call *command.ScriptCall) error {
	switch declared := r.flags.Has(script.Declared); {
	case !declared:
	case r.flags.Has(script.NoCluster):
		return errNoClusterScript
	case call.ReadOnly && !r.flags.Has(script.NoWrites):
		return errWriteFlagOfScript
	case r.outOfMemory && r.flags&(script.AllowOOM|script.NoWrites) == 0:
		return errScriptMemory
	}
	return nil
}

// scriptHost adapts Node to script.Host.
type scriptHost struct{ node *Node }

// Log implements script.Host.
func (h scriptHost) Log(level int, line string) {
	event := [...]LogEventKind{step.ScriptDebug, step.ScriptVerbose, step.ScriptNotice, step.ScriptWarning}[level]
	h.node.at.Log(LogEvent{Event: event, Details: []LogField{{Name: "text", Value: line}}})
}

// Allowed implements script.Host.
func (h scriptHost) Allowed(args [][]byte) (allowed, known bool) {
	spec := h.node.options.resolve(args)
	known = spec != nil && spec.ArityFits(len(args))
	return known && h.node.context.Permits(spec, args), known
}

// Call implements script.Host.
func (h scriptHost) Call(args [][]byte, reply *resp.Writer) {
	n, ctx := h.node, &h.node.context
	p := parsed{args: args, spec: n.options.resolve(args)}
	if err := n.admitCall(&p); err != nil {
		reply.Error(err.Error())
		return
	}
	spec, own, slot, to, inTransaction := ctx.Row, ctx.Args, ctx.Slot, ctx.Reply, ctx.InTransaction
	ctx.Reply, ctx.InTransaction, ctx.InScript = reply, true, true
	n.scripts.running.wrote = n.scripts.running.wrote || p.spec.Flags.Has(command.Write)
	work := ctx.Work
	n.run(p.spec, args, p.slot)
	n.scripts.running.engine.Charge(ctx.Work - work)
	ctx.Row, ctx.Args, ctx.Slot, ctx.Reply, ctx.InTransaction, ctx.InScript = spec, own, slot, to, inTransaction, false
	if len(n.stopwatch.group) >= windowSize {
		n.stopwatch.endGroup()
	}
	if len(reply.Buf) == 0 {
		reply.Error(errNotInScript.Error())
	}
}

// admitCall finds the keys of a script's command and makes Redis's checks in Redis's order.
func (n *Node) admitCall(p *parsed) error {
	switch {
	case p.spec == nil:
		return errUnknownInScript
	case !p.spec.ArityFits(len(p.args)):
		return errArityInScript
	case p.spec.Flags.Has(command.NoScript) && !(n.scripts.debug && debugsScripts(p)) || needsConsensus(p.spec):
		return errNotInScript
	}
	keys, ok := p.spec.KeyPositions(p.args)
	if !ok {
		return errArityInScript
	}
	p.findSlot(keys)
	if err := n.context.PermitInScript(p.spec, p.args); err != nil {
		return err
	}
	if n.store.Status.LeaseTimedOut && p.keys == keyless && mayReadData(p.spec, true) {
		return errDownInScript // admitScriptKeys does the same for commands with keys
	}
	run := n.scripts.running
	if p.spec.Flags.Has(command.Write) {
		if run.readOnly {
			return errReadOnlyScript
		}
		if n.store.Status.Replica() && p.keys == keyless {
			return command.WritesReplica()
		}
		// A script that has written may finish, because it cannot be rolled back.
		if err := n.admitScriptWrites(); err != nil && !run.wrote {
			return err
		}
	}
	if run.outOfMemory && !run.wrote && !run.flags.Has(script.AllowOOM) && p.spec.Flags.Has(command.DenyOOM) {
		return command.OutOfMemory()
	}
	if err := n.admitScriptKeys(p); err != nil {
		return err
	}
	if n.store.Log().Written() > 0 {
		n.waitForKeys(n.current, p)
	}
	return nil
}

// admitScriptWrites returns why no script may write now, or nil. A script that declares its flags
// is refused before it starts.
func (n *Node) admitScriptWrites() error {
	if n.store.Status.BelowMinInSync {
		return command.TooFewReplicas()
	}
	return n.writesRefused()
}

// LetScriptsDebug implements command.Debugger.
func (n *Node) LetScriptsDebug(allowed bool) { n.scripts.debug = allowed }

// debugsScripts reports whether a command is one that script tests need.
func debugsScripts(p *parsed) bool {
	return p.spec.Name == "client|list" || p.spec.Name == "debug" && len(p.args) == 3 &&
		(strings.EqualFold(string(p.args[1]), "protocol") || strings.EqualFold(string(p.args[1]), "sleep"))
}

// needsConsensus reports whether a command's reply may wait for other nodes, which a script cannot
// do.
func needsConsensus(spec *command.Spec) bool {
	return spec.Flags.Has(command.Admin) && strings.HasPrefix(spec.Name, "cluster|")
}

// redirectScript is redirect for a script's command. A script that has written may finish even if
// the cluster went down, or if one of its slots became unassigned, because no other shard can get
// that slot before the script ends.
func (n *Node) redirectScript(p *parsed) error {
	if run := n.scripts.running; run.wrote && !n.Joining() {
		owner, assigned := n.State().PrimaryOf(p.slot)
		switch {
		case assigned:
			return n.redirectOwned(n.current, p, &owner)
		case run.suspended && run.stable.Contains(p.slot):
			return nil
		}
	}
	return n.redirect(n.current, p)
}

// isInTransfer reports whether one of a command's keys is being transferred to another node.
func (n *Node) isInTransfer(p *parsed) bool {
	for key := range n.current.keysOf(p) {
		if n.migration.Waits(p.slot, key, true, n.current.mayWrite(p.spec)) {
			return true
		}
	}
	return false
}

// admitScriptKeys checks that this node serves the keys of a script's command. The declared keys
// were checked when the script began.
func (n *Node) admitScriptKeys(p *parsed) error {
	run := n.scripts.running
	switch {
	case p.keys == keyless:
		return nil
	case p.keys == crossSlot, n.store.LogLacksSlot(p.slot):
		return errKeyElsewhere
	case n.slots.stable.Contains(p.slot) && n.serving && !(n.gates.mayBlock && n.blockedSlots.any()):
	case run.suspended && run.stable.Contains(p.slot) && n.slots.migrating.Contains(p.slot):
		if n.isInTransfer(p) {
			return errKeyElsewhere
		}
	case n.migration.Frozen.Contains(p.slot), n.blockedSlots.anyKeys() && n.awaitsKeys(n.current, p, p.slot, false):
		return errKeyElsewhere
	default:
		switch err := n.redirectScript(p); err {
		case nil:
		case redirect.ClusterDown:
			return errDownInScript
		case redirect.ClusterDownReadOnly:
			return errDownForWritesScript
		default:
			return errKeyElsewhere
		}
	}
	if run.keyed && p.slot != run.slot && run.flags.Has(script.Declared) && !run.flags.Has(script.AllowCrossSlotKeys) {
		return errKeyOfOtherSlot
	}
	run.slot, run.keyed = p.slot, true
	return nil
}
