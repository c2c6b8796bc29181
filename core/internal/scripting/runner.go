package scripting

import (
	"cmp"
	"math"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/script"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// Host is the node, as scripts see it.
type Host interface {
	// Execute runs a script's command, which has been admitted.
	Execute(*clients.Request)
	// AdmitKeys checks that the node serves the keys of a script's command.
	AdmitKeys(*clients.Request) error
	// WritesRefused returns why no script may write now, or nil.
	WritesRefused() error
	// Suspend is called when a script needs more than one step. The host calls next when
	// NextDeadline has come, and sets Admission.
	Suspend(next command.Continuation)
	// Apply applies a change of the libraries.
	Apply(*keyspace.Mutation)
	// Room estimates how many bytes a script may take before the process runs out of memory. It
	// returns math.MaxInt outside a container.
	Room() int
	// FreeMemory measures how many more bytes fit in the container, or returns 0 if the driver
	// cannot. It is slow, because it collects garbage if fewer than the wanted bytes fit.
	FreeMemory(wanted int) int
}

// Options configure a runner. Slice and Pause are ScriptSlice and ScriptPause of core.Options.
type Options struct {
	Slice int
	Pause time.Duration
	// Resolve finds the spec of a command, or returns nil.
	Resolve func(args [][]byte) *command.Spec
	// Redirect returns the redirect of a client to a slot's primary. If it is nil, a script that
	// writes at a replica fails with READONLY.
	Redirect func(*clients.Client, slots.Slot) error
}

// Runner owns the Lua engines and the running script.
type Runner struct {
	// eval is the engine for EVAL, or nil before its first use.
	eval *script.Engine
	// functions is the engine for FCALL, or nil if it must be built from the keyspace.
	functions *script.Functions
	// described is the result of Libraries, or nil if it must be built from functions.
	described []command.Library
	// Running is the current script, or nil.
	Running *Run
	// spare is a Run that nothing refers to, or nil.
	spare *Run
	// spareMemory is measureSpareMemory, bound once so that starting a script does not allocate.
	spareMemory func(allocated, wanted int) int
	// unit describes the latest script, or the transaction that contains it.
	unit unit
	// Admission is set from the first suspension of that unit until it ends.
	Admission *Admission
	// deferredLibraries arrived from other nodes when acceptLibrary could not load them yet.
	deferredLibraries []string
	// deferredScripts arrived from the previous primary while a script was suspended.
	deferredScripts []arrivedScript
	// librariesSentIn is the newest configuration under which a library has been received.
	librariesSentIn wire.Stamp
	// Debug lets scripts call the commands that debugsScripts lists.
	Debug bool
	// sent holds the receivers to which the current libraries have been sent.
	sent map[libraryReceiver]bool

	host         Host
	options      Options
	store        *shard.Store
	clients      *clients.Table
	at           *step.Current
	context      *command.Context
	hidesExpired *bool
	sessions     *session.Registry
	space        *keyspace.Space
	cluster      *membership.Node
	counters     *env.Counters
	random       *random.Stream
	points       marks.Buggify
}

// New returns a runner, which creates its engines on first use.
func New(e *env.Env, host Host, store *shard.Store, table *clients.Table, options Options) Runner {
	return Runner{
		host: host, options: options, store: store, clients: table, at: e.At, context: e.Context, hidesExpired: e.HidesExpired,
		sessions: e.Sessions, space: e.Space, cluster: e.Cluster, counters: e.Counters, random: e.Random, points: e.Points,
	}
}

// Run is the state of a script from its first instruction to its reply.
type Run struct {
	engine *script.Engine
	// function is set for a library function.
	function bool
	flags    script.Flags
	// readOnly is set if the script may not write.
	readOnly bool
	// Wrote is set once it has tried to.
	Wrote bool
	// outOfMemory is set if the node had no room when the script or its transaction began.
	outOfMemory bool
	// maxData is the size of the keyspace beyond which its writes need a measurement of the free memory.
	maxData int64
	// slot is the slot of the keys used so far. It is valid if keyed is set.
	slot  slots.Slot
	keyed bool
	// database is the script's own selection.
	database int
	// needsPrimary is set once a replica has refused the script a write. The script then belongs at
	// the primary of slot.
	needsPrimary bool
	// published is set once the script has sent a message.
	published bool
	keys      admittedKeys
	// request is the command that the script has called last. A local one would be allocated.
	request clients.Request
	suspendedScript
}

// Redis's errors for scripts.
const (
	errUnknownInScript     command.Error = "ERR Unknown Redis command called from script"
	errArityInScript       command.Error = "ERR Wrong number of args calling Redis command from script"
	errNotInScript         command.Error = "ERR This Redis command is not allowed from script"
	errReadOnlyScript      command.Error = "ERR Write commands are not allowed from read-only scripts."
	errWriteFlagOfScript   command.Error = "ERR Can not execute a script with write flag using *_ro command."
	errNothingToShow       command.Error = "NOSCRIPT No matching script."
	errNoClusterScript     command.Error = "ERR Can not run script on cluster, 'no-cluster' flag is set."
	errScriptMemory        command.Error = "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'"
	ErrKeyElsewhere        command.Error = "ERR Script attempted to access a non local key in a cluster node"
	errKeyOfOtherSlot      command.Error = "ERR Script attempted to access keys that do not hash to the same slot"
	errDownInScript        command.Error = "ERR Script attempted to execute a command while the cluster is down"
	errDownForWritesScript command.Error = "ERR Script attempted to execute a write command while the cluster is down and readonly"
)

// evalEngine returns the engine for EVAL, creating it on first use.
func (sr *Runner) evalEngine() *script.Engine {
	if sr.eval == nil {
		sr.eval = script.New(luaHost{sr}, settings.DefaultRedisVersion, uint32(sr.random.Uint64()))
		sr.eval.LendArguments()
	}
	return sr.eval
}

// LoadScript compiles and keeps a script (SCRIPT LOAD).
func (sr *Runner) LoadScript(source []byte) (digest string, err error) {
	s, err := sr.evalEngine().Add(string(source), true)
	if err != nil {
		return "", err
	}
	noteScript(sr.clients.Current, s)
	return s.Digest, nil
}

// HasScript reports whether a script is kept (SCRIPT EXISTS).
func (sr *Runner) HasScript(digest []byte) bool {
	s := sr.evalEngine().Peek(string(digest))
	if s != nil {
		noteScript(sr.clients.Current, s)
	}
	return s != nil
}

// FlushScripts forgets all scripts (SCRIPT FLUSH).
func (sr *Runner) FlushScripts() { sr.evalEngine().Flush() }

// Memory returns the number and the size of the kept scripts, and the memory of their engine.
func (sr *Runner) Memory() (scripts, bytes, lua int) {
	if sr.eval == nil {
		return 0, 0, 0
	}
	scripts, bytes = sr.eval.Scripts()
	return scripts, bytes, sr.eval.Memory()
}

// RunScript runs a script or a function for the current client. outOfMemory reports whether
// maxmemory is exceeded, and muted says that the client's replies are suppressed.
func (sr *Runner) RunScript(ctx *command.Context, call *command.ScriptCall, outOfMemory func() bool, muted bool) {
	if call.Show {
		sr.show(ctx, call.Script)
		return
	}
	if sr.sessions.Monitors() > 0 {
		sr.sessions.Show(command.DescribeCommand(sr.at.Wall, ctx.Session, ctx.Spec, ctx.Args))
	}
	if !ctx.InTransaction {
		sr.Begin(false, outOfMemory())
	}
	run := sr.spare
	sr.spare = nil
	if run == nil {
		run = new(Run)
	}
	function, cached, err := sr.find(run, call)
	if err == nil {
		run.readOnly = call.ReadOnly || run.flags.Has(script.NoWrites)
		run.outOfMemory = sr.unit.outOfMemory
		run.slot = ctx.Slot
		run.keyed = len(call.Keys) > 0
		run.Muted = muted
		run.database = ctx.Session.Database
		run.keys = admittedKeys{slot: ctx.Slot, declared: call.Keys}
		if sr.space.Standalone() {
			run.flags &^= script.NoCluster
		}
		err = run.admit(call)
		if err == nil && run.flags&(script.Declared|script.NoWrites) == script.Declared {
			err = sr.writesRefused()
		}
		if err == nil {
			sr.limitMemory(run, ctx.Settings.ScriptMemory)
			if function != nil {
				sr.functions.StartFunction(function, call.Keys, call.Args)
			} else {
				err = sr.eval.Start(cached, call.Keys, call.Args)
			}
		}
	}
	if err != nil {
		ctx.Reply.Error(err.Error())
		return
	}
	sr.beginScript(ctx, run)
}

// defaultMemory is the default of lua-memory-limit.
var defaultMemory = settings.Default().ScriptMemory

// limitMemory fits a script into the container, unless the operator has chosen its limit. The estimate
// is cautious, so values and writes that pass it are refused only if a measurement agrees.
func (sr *Runner) limitMemory(run *Run, limit int64) {
	room := int64(sr.host.Room())
	if room == math.MaxInt || limit != defaultMemory {
		run.maxData = math.MaxInt64
		run.engine.SetMemoryLimit(int(min(limit, math.MaxInt/4)))
		return
	}
	if sr.spareMemory == nil {
		sr.spareMemory = sr.measureSpareMemory
	}
	run.engine.SetMemoryLimit(int(min(limit, room, math.MaxInt/4)))
	run.engine.AllowExcess(sr.spareMemory)
	if sr.store.Logs() {
		room /= 2 // the log has a copy of each write
	}
	run.maxData = sr.space.Bytes() + room
}

// measureSpareMemory returns by how much the values of the running script may grow.
func (sr *Runner) measureSpareMemory(allocated, wanted int) int {
	return min(sr.measureFreeMemory(wanted), int(min(defaultMemory, math.MaxInt/4))-allocated)
}

// extendMaxData raises the running script's maxData if a command with these arguments still fits. It allows
// only a quarter of the rest, because the log and the replicas get copies of each write.
func (sr *Runner) extendMaxData(args [][]byte) (fits bool) {
	const leastRest = 1 << 20
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	rest := sr.measureFreeMemory(2*size+leastRest) - 2*size
	if rest < leastRest {
		return false
	}
	sr.Running.maxData = sr.space.Bytes() + int64(rest/4)
	return true
}

// measureFreeMemory is Host.FreeMemory at the cost of a whole slice. A script that catches its refusal and
// tries again would otherwise collect garbage thousands of times in one step.
func (sr *Runner) measureFreeMemory(wanted int) int {
	if sr.Running != nil {
		sr.Running.engine.Charge(sliceWork)
	}
	return sr.host.FreeMemory(wanted)
}

// show runs SCRIPT SHOW.
func (sr *Runner) show(ctx *command.Context, digest []byte) {
	if found := sr.evalEngine().Peek(string(digest)); found != nil {
		ctx.Reply.BulkString(found.Source)
	} else {
		ctx.Reply.Error(errNothingToShow.Error())
	}
}

// find looks up a function or a script, and gives the run its engine and its flags.
func (sr *Runner) find(run *Run, call *command.ScriptCall) (*script.Function, *script.Script, error) {
	if call.Function {
		found := sr.functionEngine().Function(string(call.Script))
		if found == nil {
			return nil, nil, command.ErrNoFunction
		}
		run.engine = sr.functions.Engine
		run.function = true
		run.flags = found.Flags | script.Declared
		return found, nil, nil
	}
	found, err := sr.evalEngine().Resolve(call.Script, call.Kept)
	if found == nil {
		return nil, nil, cmp.Or(err, error(command.ErrNoScript))
	}
	noteScript(sr.clients.Current, found)
	run.engine = sr.eval
	run.flags = found.Flags
	return nil, found, nil
}

// admit checks the flags that the script declares in its shebang line.
func (r *Run) admit(call *command.ScriptCall) error {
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
