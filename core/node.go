package core

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/internal/batch"
	"github.com/ember-cluster/ember/core/internal/blocking"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/eviction"
	"github.com/ember-cluster/ember/core/internal/export"
	"github.com/ember-cluster/ember/core/internal/info"
	"github.com/ember-cluster/ember/core/internal/notices"
	"github.com/ember-cluster/ember/core/internal/ownership"
	"github.com/ember-cluster/ember/core/internal/placement"
	"github.com/ember-cluster/ember/core/internal/propose"
	"github.com/ember-cluster/ember/core/internal/publish"
	"github.com/ember-cluster/ember/core/internal/reshard"
	"github.com/ember-cluster/ember/core/internal/roles"
	"github.com/ember-cluster/ember/core/internal/save"
	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/internal/shared"
	"github.com/ember-cluster/ember/core/internal/slotload"
	"github.com/ember-cluster/ember/core/internal/stopwatch"
	"github.com/ember-cluster/ember/core/internal/waits"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// Node is one member of a cluster. The package documentation says how to drive it.
//
// Its state is divided into named parts, most of them components in the packages under internal. A
// method that needs only one part belongs to that part. Node's own methods coordinate several parts
// or implement an interface.
type Node struct {
	options Options
	// settings are the values that CONFIG SET changes.
	settings settings.Settings
	// at is the current step: its time and its effects.
	at        step.Current
	started   bool
	startedAt time.Duration
	counters  Counters
	gates     gates
	dirty     env.Dirty

	// Clients and commands.

	clients  clients.Table
	sessions *session.Registry
	access   access
	shared   shared.Keeper
	// catchUpChanges counts the calls of onCatchUpChanged.
	catchUpChanges uint64
	batch          batch.Batch
	context        command.Context
	// hidesExpired is gates.noLazyExpiry as it was when the running command or its script began.
	hidesExpired bool
	// out collects the replies of a step.
	out replies.Out
	// muted receives the replies that CLIENT REPLY suppresses.
	muted resp.Writer
	// continued are the long-running commands, oldest first.
	continued []continued
	pause     pause
	blocking  blocking.Table
	scripts   scripting.Runner
	stopwatch stopwatch.Stopwatch
	budget    stopwatch.Budget
	load      slotload.Meter
	waits     waits.Meter
	info      info.Reporter

	// Keys and persistence.

	space *keyspace.Space
	// observed caches computeObserved, so that Apply can skip observe.
	observed bool
	expiry   activeExpiry
	memory   eviction.Limiter
	reclaim  eviction.Reclaimer
	store    shard.Store
	saves    save.Saver
	exports  export.List

	// The cluster.

	cluster *membership.Node
	// clusterDue is when advanceCluster must run even if dirty.Cluster is not set.
	clusterDue time.Duration
	// view is the configuration combined with the members' health, as commands see it.
	view topology.View
	// proposedView is view with the current client's pending changes applied.
	proposedView topology.View
	// serving caches whether cluster_state is ok, because every command with keys needs it.
	serving   bool
	slots     roles.Roles
	proposer  propose.Proposer
	publisher publish.Publisher
	notices   notices.Notifier
	placement placement.Manager
	sentinel  sentinel

	// Slot migration.

	reshard reshard.Resharder
	// migration is the machine of reshard. Routing reads it.
	migration    *migration.Machine
	blockedSlots blockedSlots
	upgrade      ownership.Upgrade
	// disclaimed are other shards' slots that the running transaction has passed to DELSLOTS. It is
	// empty between commands.
	disclaimed slots.Set
}

// New returns a node, whose first event must be Start. With an empty log it is a new node, which
// forms a single-node cluster without slots. The error names an invalid option or record.
func New(options Options, log Recovered) (*Node, error) {
	if err := options.validate(); err != nil {
		return nil, err
	}
	n := &Node{options: options, space: keyspace.New(options.Random.Uint64())}
	n.space.SetMarks(options.Marks)
	n.space.SetScale(options.Scale)
	n.at.Scale = options.Scale
	n.space.OnAllocation(options.Allocated)
	n.space.BeforeLargePage(options.CollectGarbage)
	if options.TableHomes > 0 {
		n.space.SetTableHomes(options.TableHomes)
	}
	if options.ChunkUnits > 0 {
		n.space.SetChunkUnits(options.ChunkUnits)
	}
	if options.SmallCollections {
		n.space.SetSmallCollections()
	}
	if options.Databases > 0 {
		n.space.SetStandalone()
	}
	n.settings = options.settings()
	n.observed = options.Observer != nil
	n.out = replies.New(&n.at, &n.store.Commits, replies.Limits{
		Burst: options.Limits.ReplyBurst, Waiting: options.Limits.ParkedReplies, Pushes: options.Limits.ParkedPushes,
	}, &n.counters.Counters, options.Marks)
	n.out.Answered = &n.dirty.Replies
	n.out.Writer.PieceSize = n.at.Scale.Of(step.MaxArena)
	if err := n.initCluster(log); err != nil {
		return nil, err
	}
	n.sessions = session.NewRegistry(commandHost{n})
	n.connectParts()
	n.view = topology.View{Self: n.ID(), CachesSlots: true}
	n.connectView()
	n.updateView()
	n.context = command.Context{
		Marks: options.Marks, Reply: &n.out.Writer, Unmuted: &n.out.Writer, Space: n.space,
		Sessions: n.sessions, Users: n.access.users, Settings: &n.settings, Statistics: options.Statistics,
		Databases: options.Databases, Server: commandHost{n},
	}
	n.sentinel.node = n
	if options.Databases > 0 {
		n.context.Sentinel = &n.sentinel
	}
	if options.Statistics == nil {
		n.context.Statistics = command.NewStatistics()
	}
	n.at.EnableLog(options.News)
	commandHost{n}.SettingsChanged()
	return n, nil
}

// Step handles one event and returns the effects that the driver must carry out, in order. The
// effects and their bytes are valid until the next Step.
func (n *Node) Step(at Clock, event Event) []Effect {
	if at.Now < n.at.Now {
		panic(fmt.Sprintf("core: the monotonic clock fell from %v to %v", n.at.Now, at.Now))
	}
	if _, start := event.(*Start); start == n.started {
		panic(fmt.Sprintf("core: %T out of place: Start comes first, and once", event))
	}
	n.beginStep(at)
	n.space.SetTime(at.Wall)
	if e, failed := event.(*LogFailed); failed {
		n.store.Commits.MayHaveRejected(e.Unanswered != nil && len(*e.Unanswered) > 0)
	} else {
		n.store.Commits.Accepted()
	}
	if e, closed := event.(*ClientClosed); closed {
		n.clientClosed(e) // first, because BeginStep may answer or close clients
	}
	if e, persisted := event.(*Persisted); !persisted || e.Log != DataLog {
		n.store.WatchSync()
	}
	if n.store.Status.Replicated {
		n.store.BeginStep()
	}
	if n.space.Floor() != 0 { // only now, because the lease watches the real clock
		n.expiry.followFloor()
	}
	n.shared.BeginStep(n.clusterDue)
	if n.info.Rates.Next <= at.Now {
		n.info.Rates.Sample()
		if n.store.Status.Replica() {
			n.memory.WarnIfDataExceed()
		}
	}
	switch event.(type) {
	case *ClientBatch:
	case *DeadlineReached:
		n.dirty.Cluster = n.dirty.Cluster || n.dirty.WakeNow || !n.store.OwesAck()
		n.budget.OnDeadline()
	default:
		n.dirty.Cluster = true
	}
	switch e := event.(type) {
	case *Start:
		n.start()
	case *ClientOpened:
		n.clientOpened(e)
	case *RelayStopping:
		n.clients.RelayStops(e.Relay, e.Now)
	case *ClientBatch:
		n.clientBatch(e)
	case *ClientDrained:
		n.clientDrained(e)
	case *ClientInputEnded:
		n.clientInputEnded(e)
	case *ClientClosed: // handled above
	case *Datagram:
		n.cluster.Datagram(e.From, e.Bytes)
	case *StreamOpened:
		n.cluster.StreamOpened(e.Stream, e.Peer)
	case *StreamData:
		n.cluster.StreamData(e.Stream, e.Bytes)
	case *StreamClosed:
		n.cluster.StreamClosed(e.Stream)
	case *Persisted:
		n.logPersisted(e)
	case *LogFailed:
		n.logFailed(e)
	case *LogReopened:
		n.logReopened(e)
	case *DiskMeasured:
		n.store.DiskMeasured(e.Free, e.Total, e.WasReached)
	case *MemoryMeasured:
		n.memoryMeasured(e)
	case *DataRecords:
		n.loadData(e)
		n.memory.WarnIfDataExceed()
	case *DataRead:
		n.store.Reader.Deliver(e.Request, e.Records, e.Reason)
	case *DeadlineReached:
	case *Meet:
		n.cluster.Meet(e.At, nil)
	case *ServerAnswered:
		n.reshard.OnAnswer(e.Number, e.Replies, e.Failure)
	case *Seeds:
		n.cluster.SetUnresolvedSeeds(e.Unresolved)
		n.cluster.SetSeeds(e.At)
	case *DumpSaved:
		n.saves.DumpSaved(e.Reason)
	case *DiscardedSaved:
		n.store.Discards.Saved(e.Failed)
	case *End:
		n.saves.End(e.HandOver)
	case *Shutdown:
		n.cluster.Leave()
		n.store.RecordShutdown()
	default:
		panic(fmt.Sprintf("core: unknown event %T", event))
	}
	n.advance()
	n.out.Flush()
	n.store.EndStep(n.serving, n.observed && n.migration.Busy()) // observed is the cheaper test
	n.cluster.CountSent()
	return n.at.Effects
}

// start handles the Start event.
func (n *Node) start() {
	n.started = true
	n.startedAt = n.at.Now
	n.info.Load.Began = n.at.Now
	n.saves.Start()
	n.store.Start()
	n.expiry.next = Never
	n.pause.end = Never
	n.store.OnConfig()
	n.reshard.Follow()
	n.shared.Apply()
	n.cluster.Resume()
}

// advance does the work that is due, whichever event caused the step.
func (n *Node) advance() {
	due := n.dirty.Cluster || n.clusterDue <= n.at.Now
	if due {
		n.dirty.Cluster = false
		n.advanceCluster()
	}
	n.publisher.Advance()
	if n.store.ScriptBlocksEntries() {
		n.abortScript("too many writes of the primary were waiting for it")
	}
	if n.pause.end <= n.at.Now {
		n.endPause()
	}
	if n.expiry.next <= n.at.Now && !n.expiry.off && !n.gates.noActiveExpiry {
		n.expiryCycle()
	}
	wasSuspended := n.scripts.Suspended()
	n.doBackgroundWork()
	scriptEnded := wasSuspended && !n.scripts.Suspended()
	if n.blocking.Recheck {
		n.redirectWaiters()
	}
	if n.blocking.HasDelayed() && !n.gates.noActiveExpiry && !n.holdsWrites() {
		n.blocking.Resume()
	}
	if n.blocking.NextTimeout <= n.at.Now {
		n.blocking.TimeOut(!n.gates.mayBlock && !n.gates.noActiveExpiry)
	}
	if n.saves.NextCheck <= n.at.Now {
		n.saves.CheckPoints()
	}
	n.sessions.End()
	n.runPendingWork()
	if n.exports.Len() > 0 {
		n.continueExports()
	}
	// After a script, held clients resume in the next step. One of them may begin the next script,
	// and expiry, eviction, migrations and rewrites would then never run.
	if n.clients.AnyHeld() && !scriptEnded && !n.budget.IsSpent() {
		n.clients.Retest()
	}
	n.releaseCommitted() // resumed clients may have changed what others wait for
	n.sessions.End()     // they may also have evicted keys without running a command
	if n.clients.HasLeavers() && !n.scripts.Suspended() {
		n.clients.CloseAnswered()
	}
	if n.clients.HasEnded() {
		n.clients.CloseEnded()
	}
	if due || n.dirty.Cluster {
		n.clusterDue = n.clusterDeadline()
	}
}

// advanceCluster runs gossip, raft and slot migration.
func (n *Node) advanceCluster() {
	n.store.Copies.Reconcile()
	n.reshard.AdvanceOpenSlots()
	n.upgrade.Advance()
	n.cluster.Advance()
	n.reshard.Advance()
	n.placement.Advance()
	n.store.Advance()
	n.saves.AdvanceStop()
	if n.slots.FailoverDeadline <= n.at.Now {
		n.updateServing()
	}
	n.cluster.Watch(n.serving, n.store.Lease.WhyDown())
	n.store.Acks.Answer()
	if n.space.Standalone() {
		n.sentinel.advance()
	}
	n.notices.Advance()
	n.releaseCommitted()
}

// clusterDeadline returns when advanceCluster has something to do next.
func (n *Node) clusterDeadline() time.Duration {
	return min(n.cluster.NextDeadline(), n.reshard.NextDeadline(), n.upgrade.Deadline(), n.placement.Deadline(),
		n.store.Acks.Deadline(), n.store.AdvanceDeadline(), n.saves.StopDeadline(), n.slots.FailoverDeadline, n.notices.Deadline())
}

// NextDeadline returns when the node needs a DeadlineReached event, or Never. It may be in the
// past.
func (n *Node) NextDeadline() time.Duration {
	// A command that evicts a key and is then held leaves the key's waiters to the next step.
	hasPendingWork := n.dirty.PendingWork && !n.scripts.Suspended()
	if n.dirty.WakeNow || hasPendingWork || n.hasBackgroundWork() || n.budget.IsSpent() {
		return n.at.Now
	}
	deadline := min(n.clusterDue, n.publisher.NextDeadline(), n.pause.end, n.blocking.NextTimeout,
		n.clients.NextDeadline(), n.scripts.NextDeadline(), n.store.NextDeadline())
	if n.exports.Len() > 0 {
		deadline = min(deadline, n.exports.NextDeadline())
	}
	if n.reclaim.Pending() {
		deadline = min(deadline, n.reclaim.NextDeadline(n.scripts.Suspended()))
	}
	if n.saves.NextCheck != Never {
		deadline = min(deadline, n.saves.PointsDeadline())
	}
	if !n.expiry.off && !n.gates.noActiveExpiry {
		deadline = min(deadline, n.expiry.next)
	}
	return deadline
}

// Wall returns the node's wall time in Unix milliseconds. It is that of the latest Step, or the
// expiry floor if that is later.
func (n *Node) Wall() int64 { return n.at.Wall }

// Space returns the node's data. The caller must not modify them.
func (n *Node) Space() *keyspace.Space { return n.space }

// Counters returns what the node has counted so far.
func (n *Node) Counters() *Counters { return &n.counters }

// Serving reports whether cluster_state is ok, so that the node executes commands on its own slots.
func (n *Node) Serving() bool { return n.serving }

// beginStep sets the clock and reclaims the memory of the previous step's effects.
func (n *Node) beginStep(at Clock) {
	if n.cluster.Suspects() {
		n.cluster.Woken(at.Now, max(n.NextDeadline(), n.at.Now))
	}
	n.at.Begin(at)
	n.expiry.watchClock()
	n.budget.BeginStep()
	n.clients.BeginStep()
	n.out.Begin()
}

// doBackgroundWork does one piece each of reclaiming memory, eviction and long-running commands.
func (n *Node) doBackgroundWork() {
	if n.reclaim.Pending() {
		n.reclaim.Advance(n.scripts.Suspended())
	}
	if n.memory.Limit > 0 {
		n.reclaim.LimitUnsynced(n.memory.Limit)
	}
	if n.memory.EvictionPending && !n.gates.noActiveExpiry && !n.exports.Behind {
		n.continueEviction()
	}
	n.continueCommands()
}

// hasBackgroundWork reports whether eviction or a long-running command must continue.
func (n *Node) hasBackgroundWork() bool {
	evicts := n.memory.EvictionPending && !n.gates.noActiveExpiry && !n.exports.Behind
	return evicts || (len(n.continued) > 0 && !n.scripts.Suspended())
}
