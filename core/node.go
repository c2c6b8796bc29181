package core

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
)

// Node is one member of a cluster. It composes the protocols; see the package documentation for how it is driven.
type Node struct {
	options Options
	// at is the step that is under way: its time, and its effects.
	at      step.Current
	started bool

	// cluster has the configuration, and this node's place in it.
	cluster *membership.Node
	// view is the configuration together with health, as commands see it.
	view topology.View
	// proposedView is view with what the client of the moment has proposed.
	proposedView topology.View
	// serving caches view.Serving, which every keyed command asks.
	serving bool
	// publisher sends published messages to the other nodes.
	publisher publisher
	// migration moves slots with their keys.
	migration *migration.Machine
	space     *keyspace.Space
	counters  Counters
	// baseline is what counters were at the last CONFIG RESETSTAT: INFO shows the difference.
	baseline Counters
	// settings are what CONFIG SET changes.
	settings settings.Settings

	access
	persisting
	replicating
	rewriting
	saving
	receipts
	exporting
	dumping
	pointSaving
	clients
	waiting
	execution
	scripting
	openSlots
	stalling
	evicting
	expiring
	blocking
	rates

	// stirred is set by every event that may have changed more than keys. Only then, or once dueAt has passed, does advance run the cluster's
	// protocols. Nearly all commands of clients leave both as they are.
	stirred bool
	dueAt   time.Duration
}

// New returns a node, whose first event must be Start. With an empty log it is a new node, which
// forms a single-node cluster without slots. The error names an invalid option or record.
func New(options Options, log Recovered) (*Node, error) {
	if err := options.validate(); err != nil {
		return nil, err
	}
	n := &Node{options: options, space: keyspace.New(options.Random.Uint64())}
	n.space.SetMarks(options.Marks)
	n.space.OnAllocation(options.Allocated)
	if options.TableHomes > 0 {
		n.space.SetTableHomes(options.TableHomes)
	}
	if options.ChunkUnits > 0 {
		n.space.SetChunkUnits(options.ChunkUnits)
	}
	if options.SmallCollections {
		n.space.SetSmallCollections()
	}
	n.settings = options.settings()
	n.access = newAccess(&options, &n.settings)
	n.round = shard.NewRound(&n.journal, n.space)
	n.journal.SetPartSize(options.RecordBytes)
	if options.RecordBytes > 0 {
		n.round.SetPageBytes(options.RecordBytes)
	}
	n.migration = migration.New(migrationHost{n}, n.space, options.Marks)
	n.migration.Points, n.migration.MakeRoom = options.Points, n.makeRoomForImport
	n.observed = options.Observer != nil
	if options.DataLog {
		n.replay = shard.NewReplay(n.space)
	}
	n.window = make([]parsed, 0, windowSize)
	n.out = replies.New(&n.at, replyGate{n}, replies.Limits{
		Burst: options.Limits.ReplyBurst, Waiting: options.Limits.ParkedReplies, Pushes: options.Limits.ParkedPushes,
	}, &n.counters.Counters, options.Marks)
	if err := n.beginCluster(log); err != nil {
		return nil, err
	}
	n.beginTie()
	n.sessions = session.NewRegistry(n)
	n.view = topology.View{Self: n.ID()}
	n.connectView()
	n.refreshView()
	n.context = command.Context{
		Marks: options.Marks, Reply: &n.out.Writer, Unmuted: &n.out.Writer, Space: n.space, Server: n,
		Sessions: n.sessions, Users: n.users, Settings: &n.settings, Statistics: command.NewStatistics(),
	}
	n.at.EnableLog(options.News)
	n.SettingsChanged()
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
	if at.Wall < n.at.Wall && n.hidesDead() {
		at.Wall = n.at.Wall
	}
	n.beginStep(at)
	n.space.SetTime(at.Wall)
	if n.replicated {
		n.lookAtCopies()
	}
	if n.nextSample <= at.Now {
		n.takeSample()
	}
	if _, commands := event.(*ClientBatch); !commands {
		n.stirred = true
	}
	switch e := event.(type) {
	case *Start:
		n.start()
	case *ClientOpened:
		n.clientOpened(e)
	case *ClientBatch:
		n.clientBatch(e)
	case *ClientDrained:
		n.clientDrained(e)
	case *ClientClosed:
		n.clientClosed(e)
	case *Datagram:
		n.cluster.Datagram(e.From, e.Bytes)
	case *StreamOpened:
		n.cluster.StreamOpened(e.Stream, e.Peer)
	case *StreamData:
		n.cluster.StreamData(e.Stream, e.Bytes)
	case *StreamClosed:
		n.cluster.StreamClosed(e.Stream)
	case *Persisted:
		if e.Log == DataLog {
			n.dataPersisted(e.Position, e.Written)
		} else {
			n.nodePersisted(e.Position)
		}
	case *LogFailed:
		n.logFailed(e)
	case *LogReopened:
		n.logReopened(e)
	case *DataRecords:
		n.loadData(e)
	case *DeadlineReached:
	case *Meet:
		n.cluster.Meet(e.At, nil)
	case *ServerAnswered:
		n.serverAnswered(e)
	case *Seeds:
		n.cluster.SetUnresolvedSeeds(e.Unresolved)
		n.cluster.SetSeeds(e.At)
	case *DumpSaved:
		n.dumpSaved(e)
	case *DiscardedSaved:
		n.fullSync.discard.onSaved(at.Now, e)
	case *End:
		n.endSaved(step.StopOptions{}, nil)
	case *Shutdown:
		n.cluster.Leave()
		n.endLife()
	default:
		panic(fmt.Sprintf("core: unknown event %T", event))
	}
	n.advance()
	n.endStep()
	return n.at.Effects
}

func (n *Node) logFailed(e *LogFailed) {
	if e.Log == DataLog {
		n.dataFailed(e.Reason)
	} else {
		n.cluster.LogFailed(e.Reason)
	}
}

func (n *Node) logReopened(e *LogReopened) {
	if e.Log == DataLog {
		n.dataReopened(e.Position)
	} else {
		n.cluster.LogReopened(e.Position)
	}
}

// endStep emits the step's replies, data log records and replication messages.
func (n *Node) endStep() {
	n.out.Flush()
	n.share()
	if n.journal.IsOpen() {
		n.notePlace()
		n.appendData()
	}
	if n.copies != nil {
		n.markPlace()
		n.advanceCopies()
	}
	n.cluster.CountSent()
}

// start handles the Start event.
func (n *Node) start() {
	n.started = true
	n.context.LastSave, n.loaded.begun, n.saveBegun = n.at.Wall, n.at.Now, n.at.Now
	n.nextExpiry, n.pauseEnd, n.nextTimeout = Never, Never, Never
	n.followCopies()
	n.followMigrations()
	n.cluster.Resume()
}

// advance does the work that is due, whichever event caused the step.
func (n *Node) advance() {
	look := n.stirred || n.dueAt <= n.at.Now
	if look {
		n.stirred = false
		n.advanceCluster()
	}
	n.publisher.advance()
	n.endUncertainty()
	if n.standsStill() {
		n.endPatience()
	}
	if n.followsLate && !n.standsStill() {
		n.followCopies()
	}
	if n.regranted {
		n.regranted = false
		n.resumePostponed()
	}
	if n.heldFor(heldByMove) > 0 {
		n.endStalls()
	}
	if n.pauseEnd <= n.at.Now {
		n.endPause()
	}
	if n.nextExpiry <= n.at.Now && !n.expiryOff && !n.still {
		n.expireDue()
	}
	n.tidy()
	if n.redirecting {
		n.redirectWaiters()
	}
	if n.nextTimeout <= n.at.Now {
		n.endTimeouts()
	}
	if n.nextLook <= n.at.Now {
		n.lookAtSavePoints()
	}
	n.sessions.End()
	n.followUp()
	if len(n.exports) > 0 {
		n.continueExports()
	}
	n.giveTurns()
	n.relax() // resumed clients may have changed what others wait for
	if look || n.stirred {
		n.dueAt = n.clusterDeadline()
	}
}

// advanceCluster runs gossip, raft and slot migration.
func (n *Node) advanceCluster() {
	n.advanceEnding()
	n.cluster.Advance()
	n.advanceMigrations()
	n.cluster.Watch(n.serving, n.whyDown())
	n.answerReceipts()
	n.relax()
}

// releaseCommitted sends the replies and published messages that no longer have to wait.
func (n *Node) relax() {
	for n.relaxed {
		n.relaxed = false
		n.releaseReplies()
		n.releaseMessages()
		n.followBacklog()
		n.nameDataLog()
	}
}

// clusterDeadline returns when advanceCluster has something to do next.
func (n *Node) clusterDeadline() time.Duration {
	return min(n.cluster.NextDeadline(), n.migrationDeadline(), n.endingDeadline(), n.receiptsDeadline())
}

// NextDeadline returns when the node needs a DeadlineReached event, or Never. It may be in the
// past.
func (n *Node) NextDeadline() time.Duration {
	if n.restless || n.untidy() || len(n.exports) > 0 && n.exportsUrgent() {
		return n.at.Now
	}
	deadline := min(n.dueAt, n.publisher.deadline, n.pauseEnd, n.nextTimeout, n.waitDeadline(), n.scriptDeadline(), n.lapseDeadline())
	if n.nextLook != Never {
		deadline = min(deadline, n.savePointsDeadline())
	}
	if !n.standsStill() {
		deadline = min(deadline, n.round.Deadline(n.counters.Commands))
	}
	if !n.expiryOff && !n.still {
		deadline = min(deadline, n.nextExpiry)
	}
	if n.copies != nil && n.Open() {
		deadline = min(deadline, n.copies.NextDeadline())
	}
	return deadline
}

// Wall returns the node's wall time in Unix milliseconds. It is that of the latest Step, unless the
// clock went back while expired keys were still stored.
func (n *Node) Wall() int64 { return n.at.Wall }

// Space returns the node's data. The caller must not modify them.
func (n *Node) Space() *keyspace.Space { return n.space }

// Loading reports whether the node is still loading its data. Loading ends with the last
// DataRecords.
func (n *Node) Loading() bool { return n.replay != nil }

// DataLog returns the node's data log. The caller must not modify it.
func (n *Node) Journal() *shard.Log { return &n.journal }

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
	n.fanOut, n.cause = 0, 0
	n.out.Begin()
}
