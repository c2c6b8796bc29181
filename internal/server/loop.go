package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/server/oserror"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage/logdriver"
	"github.com/ember-cluster/ember/transport/busy"
)

// loop is the event loop. Its fields belong to the goroutine that calls run, except mail, to which
// any goroutine may post.
type loop struct {
	node    *core.Node
	clients clientio.Driver
	// splitter divides a batch whose replies are large.
	splitter batchSplitter
	// published sends the node's messages on the streams, and may delay those of PUBLISH.
	published publishBatch
	// paused are the clients whose input is left unread.
	paused []core.ClientID
	// tlsPorts accepts TLS clients. It is nil without a TLS port.
	tlsPorts *tlsPorts
	// primary leads the clients of the primary port to the primary.
	primary *primaryPort
	bus     *bus
	// busReadAt is when the loop last read the bus.
	busReadAt time.Duration
	mail      *mailbox
	log       *slog.Logger
	// eventLog takes the node's log events. It has no rate limit, because the node applies its own.
	eventLog *slog.Logger
	// call sends a request to another server from a new goroutine.
	call func(*core.Call)
	// logs is indexed by core.LogID.
	logs   [2]nodeLog
	loader *loader
	// syncWaker is set if the data log's syncer may keep one of Go's processors.
	syncWaker clientio.ThreadWaker
	// released tells watchDiskSpace that the data log is about to shrink.
	released chan struct{}
	// replies decides which replies to drop after a log has rejected a record.
	replies logdriver.Replies
	// busy tells the other members of the shard that the node is alive during a long step.
	busy busy.Sender
	// clock is the node's monotonic clock.
	clock nodeClock
	delay loopDelay
	// wallOffset is Options.WallOffset, and never nil.
	wallOffset *atomic.Int64
	// onConfigured is Hooks.Configured, and configured the configuration that it was last given.
	onConfigured func(topology.NodeID, *topology.State)
	configured   *topology.State
	// beforeEffects, if not nil, is called after each step, and can withhold its effects.
	beforeEffects func(core.Event) (proceed bool)
	// stopping makes the loop end after this iteration.
	// stopRequested makes it ask the node to stop as soon as the data log is no longer stale.
	stopping, stopRequested bool
	// restarting is set if the loop ends only for the node to start again.
	restarting bool
	// ending is set once the node has been asked to stop. onStopCancelled is called if it does not.
	ending          bool
	onStopCancelled func()
	// stopOptions are those of the SHUTDOWN that has stopped the node.
	stopOptions command.StopOptions
	// bootDurable is set once this boot's record is on disk, so that peers may learn of it.
	// onBootDurable is called at that moment.
	bootDurable   bool
	onBootDurable func()
	// serving is set once the node has finished starting. Until then checkStart is called after
	// each step, and reports whether it has.
	serving    bool
	checkStart func() bool
	// fatal is the error that made the node stop, if any.
	fatal error
}

// nodeLog is one of the node's logs.
type nodeLog struct {
	*wal.Log
	// failure is the error that disabled the log, until it is reopened.
	failure error
	// appendErr is the error from an append in the current step.
	appendErr error
	// records is scratch space for appendLeading.
	records [][]byte
}

// shutdownGrace is how long clients have to read their last replies.
const shutdownGrace = time.Second

// slowIteration is the duration of client commands after which a step ends, and the loop reads the
// bus again. The node must see the answers that have arrived meanwhile before it handles its timeouts.
const slowIteration = 20 * time.Millisecond

// yieldInterval is how often a busy loop passes through Go's scheduler. The runtime preempts a
// goroutine that has not done so for 10 ms, and its monitor thread then wakes every 20 µs for a
// while, which costs a tenth of the node's CPU time.
const yieldInterval = 5 * time.Millisecond

// run serves until the loop is stopped. It returns the fatal error or log failure, if any.
func (l *loop) run() error {
	l.startLog(core.NodeLog)
	l.step(&core.Start{})
	l.loader.begin()
	var yieldAt time.Duration
	for left := false; !l.stopping || l.primary.delaysExit(); {
		deadline := min(l.node.NextDeadline(), l.primary.deadline, l.published.deadline())
		if left {
			deadline = 0
		}
		if len(l.paused) > 0 {
			l.resumeInputs()
		}
		events := l.clients.Wait(l.delay.sleepUntil(deadline, core.Inspect(l.node).RepliesWait()))
		polled := l.clock.now()
		l.delay.runs(polled)
		l.busReadAt = polled
		l.published.sendDue(polled, l.bus.sendStream)
		l.handleClients(events)
		if len(events.Batch.Inputs) > 0 {
			l.splitter.took = l.clock.now() - polled
		}
		left = l.mail.run()
		if core.Inspect(l.node).OutOfTime() {
			left = l.catchUp()
		}
		if l.node.NextDeadline() <= l.clock.now() {
			l.step(&core.DeadlineReached{})
		}
		if l.primary.standalone {
			l.primary.follow(polled)
		}
		if polled >= yieldAt {
			yieldAt = polled + yieldInterval
			runtime.Gosched()
		}
		if l.stopRequested && !l.stopping && !l.replacingStaleLog() && l.primary.drained() {
			l.stopRequested = false
			l.ending = true
			l.step(&core.End{HandOver: true})
		}
		if l.ending && !l.stopping && !core.Inspect(l.node).Stops() {
			l.ending = false
			l.onStopCancelled()
		}
	}
	return l.end()
}

// stop makes run return once the node has handed over its roles and the keys that must be saved are
// on disk. Any goroutine may call it.
func (l *loop) stop() {
	l.mail.post(func() {
		if l.node.SavesAtEnd() {
			l.log.Info("saving a dump before shutdown")
		}
		if l.stopRequested = true; l.replacingStaleLog() {
			l.log.Info("finishing the data log rewrite before shutdown, because appendonly was turned on")
		}
	})
}

// restart implements core.Options.Restart.
func (l *loop) restart() {
	if !l.stopping {
		l.stopping = true
		l.restarting = true
	}
}

// replacingStaleLog reports whether the first rewrite after turning appendonly on is still pending.
// Until it completes, a restart would load stale keys.
func (l *loop) replacingStaleLog() bool {
	data := l.logs[core.DataLog]
	return l.node.Outdated() && data.failure == nil && (l.loader.opening || data.Storage != nil)
}

// end shuts the node down cleanly. It sends the last messages and replies and syncs the logs.
func (l *loop) end() error {
	l.loader.end()
	l.step(&core.Shutdown{})
	l.published.flush(l.bus.sendStream)
	for i := range l.logs {
		l.logs[i].Finish()
	}
	l.mail.runAll() // the syncers' last events
	for l.logs[core.NodeLog].Flush() || l.logs[core.DataLog].Flush() {
		l.mail.runAll() // one log records the position of the other
	}
	l.mail.close()
	l.busy.Stop()
	if l.tlsPorts != nil {
		l.tlsPorts.closeListeners()
	}
	l.clients.Shutdown(shutdownGrace)
	l.primary.relay.Close(shutdownGrace)
	if l.tlsPorts != nil {
		l.tlsPorts.close()
	}
	if err := l.bus.close(); err != nil {
		l.log.Warn("cannot close the cluster port cleanly", "error", err)
	}
	return cmp.Or(l.fatal, l.logs[core.NodeLog].failure, l.logs[core.DataLog].failure)
}

// handleClients passes client events to the node.
func (l *loop) handleClients(r *clientio.Events) {
	for i := range r.Opened {
		l.step(&r.Opened[i])
	}
	for _, client := range r.Drained {
		l.stepClients(&core.ClientDrained{Client: client})
	}
	if len(r.Batch.Inputs) > 0 {
		l.splitter.step(l, &r.Batch)
		l.pauseInputs(&r.Batch)
	}
	for _, client := range r.Ended {
		l.step(&core.ClientInputEnded{Client: client})
	}
	for i := range r.Closed {
		l.step(&r.Closed[i])
	}
}

// stepClients is step for an event that runs commands. Many short steps of that kind would keep the node
// from answering its peers, which would then take it for sick.
func (l *loop) stepClients(event core.Event) {
	l.step(event)
	if l.clock.now()-l.busReadAt > slowIteration {
		l.readBus()
	}
}

// readBus passes the peers' messages to the node for one time slice, and reports whether any may remain.
func (l *loop) readBus() (left bool) {
	if l.bus.poller != nil {
		l.bus.poller.ReadStreams()
	}
	left = l.mail.run()
	l.busReadAt = l.clock.now()
	return left
}

// catchUp is readBus for all that has arrived during a slow step. With one time slice between two slow
// commands, the node would fall ever further behind its peers.
func (l *loop) catchUp() (left bool) {
	until := l.clock.now() + slowIteration
	left = l.readBus()
	for left && l.clock.now() < until {
		left = l.mail.run()
	}
	return left
}

// step passes one event to the node and executes the effects. It reads the clock after the event's
// input was received.
func (l *loop) step(event core.Event) {
	now := time.Now()
	l.busy.BeginStep(now)
	at := core.Clock{Now: l.clock.at(now), Wall: now.UnixMilli() + l.wallOffset.Load()}
	l.delay.runs(at.Now)
	effects := l.node.Step(at, event)
	if l.beforeEffects != nil && !l.beforeEffects(event) {
		return
	}
	// Report a new configuration before any reply shows it.
	if l.onConfigured != nil && l.node.State() != l.configured {
		l.configured = l.node.State()
		l.onConfigured(l.node.ID(), l.configured)
	}
	for len(effects) > 0 {
		switch effects[0].Kind {
		case core.Append:
			effects = l.appendLeading(effects)
		case core.SendStream:
			effects = l.published.sendLeading(effects, l.bus.sendStream)
		default:
			l.execute(&effects[0])
			effects = effects[1:]
		}
	}
	l.published.sendDue(at.Now, l.bus.sendStream)
	l.replies.EndStep()
	l.clients.Flush()
	l.busy.EndStep(l.node.BusySignal())
	if l.busy.TakeSent() {
		l.node.BusySignalSent()
	}
	for _, id := range [...]core.LogID{core.DataLog, core.NodeLog} {
		// the node must learn this before its next step
		if err := l.logs[id].appendErr; err != nil {
			l.onLogFailed(id, err)
		}
	}
	if !l.bootDurable && l.node.BootDurable() {
		l.bootDurable = true
		l.onBootDurable()
	}
	if !l.serving && l.bootDurable && l.loader.done && !l.stopping {
		l.serving = l.checkStart()
		l.delay = loopDelay{} // the long steps of the start have delayed no client
	}
}

// appendLeading executes the appends to one log with which effects begins, and returns the other
// effects. It writes the records together, to save system calls.
func (l *loop) appendLeading(effects []core.Effect) (rest []core.Effect) {
	n, size, log, acknowledged := 0, 0, &l.logs[effects[0].Log], false
	lazy := true
	for ; n < len(effects) && effects[n].Kind == core.Append && effects[n].Log == effects[0].Log; n++ {
		log.records, acknowledged = append(log.records, effects[n].Bytes), acknowledged || effects[n].Acknowledged
		size += len(effects[n].Bytes)
		lazy = lazy && effects[n].Lazy
	}
	l.busy.BeginWrite(size)
	if lazy {
		log.appendErr = log.AppendLazily(effects[n-1].Position, log.records...)
	} else {
		log.appendErr = log.Append(effects[n-1].Position, log.records...)
	}
	l.busy.EndWrite()
	if log.appendErr != nil {
		l.replies.Rejected(acknowledged)
	}
	clear(log.records)
	log.records = log.records[:0]
	return effects[n:]
}

func (l *loop) execute(effect *core.Effect) {
	switch effect.Kind {
	case core.Reply, core.ReplyAndDrain:
		if l.replies.Drop(effect.Client) {
			return
		}
		l.clients.Send(effect.Client, effect.Bytes, effect.Kept)
		if effect.Kind == core.ReplyAndDrain {
			l.clients.ReportDrained(effect.Client, core.Inspect(l.node).ResetWait(effect.Client))
		}
	case core.CloseClient:
		if effect.Abort {
			l.clients.Abort(effect.Client)
		} else {
			l.clients.Finish(effect.Client)
		}
	case core.RecallClient:
		l.clients.Recall(effect.Client)
		l.primary.onRecall()
	case core.ReturnClient:
		l.clients.Return(effect.Client, effect.Bytes)
	case core.SendDatagram:
		l.bus.sendDatagram(effect.To, effect.Bytes)
	case core.OpenStream:
		l.bus.openStream(effect.Stream, effect.To)
	case core.CloseStream:
		l.published.flush(l.bus.sendStream)
		l.bus.closeStream(effect.Stream)
	case core.Release:
		l.logs[effect.Log].ReleaseBefore(effect.Position)
		if effect.Log == core.DataLog {
			select {
			case l.released <- struct{}{}:
			default: // a measurement is due already
			}
		}
	case core.Sync:
		l.logs[effect.Log].RequestSync()
	case core.Stop:
		l.stopping = true
		l.restarting = false
		l.stopOptions = effect.Stop
		if effect.Err != nil {
			l.fatal = l.loader.explain(effect.Err)
		}
	case core.CallServer:
		l.call(effect.Call)
	case core.Log:
		l.busy.BeginWrite(0) // the log file may be on the same disk
		logging.LogEvent(l.eventLog, effect.News)
		l.busy.EndWrite()
	default:
		panic(fmt.Sprintf("embernode: unknown effect %v", effect.Kind))
	}
}

// logNames are the names of the logs in messages.
var logNames = [...]string{core.NodeLog: "node log", core.DataLog: "data log"}

// startLog starts the syncer of an open log and forwards its events to the node.
func (l *loop) startLog(id core.LogID) {
	name := logNames[id]
	events := wal.Events{
		Persisted: func(position uint64) { l.mail.post(func() { l.step(&core.Persisted{Log: id, Position: position}) }) },
		Written: func(position uint64) {
			l.mail.post(func() { l.step(&core.Persisted{Log: id, Position: position, Written: true}) })
		},
		Failed:   func(err error) { l.mail.post(func() { l.onLogFailed(id, err) }) },
		Reopened: func(position uint64) { l.mail.post(func() { l.onLogReopened(id, position) }) },
		Damaged: func(err error) {
			l.log.Error("cannot reopen the "+name+": commands that need it fail until the node is restarted", "error", err)
		},
		Slow: func(waiting int64) {
			l.log.Warn("the disk is slow: fsync of the "+name+" is still running", "seconds_so_far", wal.SlowSync.Seconds(), "waiting_bytes", waiting)
		},
	}
	if id == core.DataLog && l.syncWaker != nil {
		events.Persisted = func(position uint64) { l.mail.postOwn(func() { l.step(&core.Persisted{Log: id, Position: position}) }) }
		events.Wake = l.syncWaker.WakeFromThread
	}
	l.logs[id].Start(events)
}

// onLogFailed reports a failed log to the node and schedules a reopen. The node keeps serving under
// its current configuration, or stops if its boot record is not durable.
func (l *loop) onLogFailed(id core.LogID, err error) {
	l.logs[id].appendErr = nil
	if l.logs[id].failure != nil {
		return // already reported
	}
	l.logs[id].failure = fmt.Errorf("%s: %w", logNames[id], err)
	l.step(&core.LogFailed{Log: id, Reason: oserror.Reason(err), Unanswered: l.replies.TakeUnanswered()})
	l.logs[id].Retry()
}

// onLogReopened reports to the node that a failed log works again.
func (l *loop) onLogReopened(id core.LogID, position uint64) {
	l.logs[id].failure = nil
	l.step(&core.LogReopened{Log: id, Position: position})
}

// heldMemory is the argument of Host.WatchMemory. It must not be called by the loop.
func (l *loop) heldMemory(ctx context.Context) (bytes uint64, loading, ok bool) {
	type state struct {
		bytes   int64
		loading bool
	}
	held, ok := askLoop(ctx, l, func() state {
		return state{l.node.HeldMemory() + core.Inspect(l.node).LogBuffers(), l.node.Loading()}
	})
	return uint64(held.bytes), held.loading, ok
}

// askLoop calls read on the loop, and returns its result unless ctx ends first. It must not be
// called by the loop.
func askLoop[T any](ctx context.Context, l *loop, read func() T) (result T, ok bool) {
	answer := make(chan T, 1)
	l.mail.post(func() { answer <- read() })
	select {
	case result = <-answer:
		return result, true
	case <-ctx.Done():
		return result, false
	}
}
