package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/oserror"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// loop drives the node. Its fields belong to the goroutine that calls run, except for mail, which anyone may write to.
type loop struct {
	node    *core.Node
	clients clientio.Driver
	// gate is where clients come in by TLS, nil if there is none.
	gate *tlsGate
	bus  *bus
	mail *mailbox
	log  *slog.Logger
	// eventLog takes the node's log events. It has no rate limit, because the node applies its own.
	eventLog *slog.Logger
	// call runs a request to another server beside the loop.
	call func(*core.Call)
	// logs are the node's, by core.LogID.
	logs [2]nodeLog
	// loading brings back the keys.
	loading *loading
	// busy tells the other members of the shard that the node is alive during a long step.
	busy busySender
	// clock is the node's monotonic one.
	clock nodeClock
	// stopping is set when the loop has to end, asked when it has been asked to, as soon as it may.
	stopping, asked bool
	// finalSave is set once the node has been asked to save its keys and then stop.
	finalSave bool
	// opened says that this start of the node is durable, so that others may hear of it; onOpened is called then.
	opened   bool
	onOpened func()
	// serves is set once the node has finished starting. Until then checkStart is called after each
	// step, and reports whether it has.
	serves     bool
	checkStart func() bool
	// refusal is why the node does not go on with what its directory holds.
	refusal error
}

// nodeLog is one of the node's logs.
type nodeLog struct {
	*wal.Log
	// failure is why nothing is appended to the log, until it is open again.
	failure error
	// refused is why the log has not taken a record of the present step.
	refused error
}

// shutdownGrace is how long the clients have to take their last replies.
const shutdownGrace = time.Second

// run serves until it is stopped. It returns the error that has ended the log, if one has.
func (l *loop) run() error {
	l.startLog(core.NodeLog)
	l.step(&core.Start{})
	l.loading.begin()
	for left := false; !l.stopping; {
		deadline := l.node.NextDeadline()
		if left {
			deadline = 0
		}
		l.take(l.clients.Wait(deadline))
		left = l.mail.open()
		if l.node.NextDeadline() <= l.clock.now() {
			l.step(&core.DeadlineReached{})
		}
		l.stopping = l.stopping || l.asked && !l.writesKeys()
	}
	return l.end()
}

// stop makes run return, once the log of the keys has all that it is to have. It may be called from anywhere.
func (l *loop) stop() {
	l.mail.post(func() {
		if l.node.SavesAtEnd() {
			l.log.Info("all keys are saved first, as save asks for")
			l.finalSave = true
			l.step(&core.End{})
			return
		}
		if l.asked = true; l.writesKeys() {
			l.log.Info("all keys are written first, since appendonly has been turned on")
		}
	})
}

// writesKeys reports whether the log of the keys is on its way to have them all, and would bring back old ones now.
func (l *loop) writesKeys() bool {
	data := l.logs[core.DataLog]
	return l.node.Outdated() && data.failure == nil && (l.loading.opening || data.Storage != nil)
}

// end leaves the cluster in good order: peers and clients are told what is still to be told, the logs are complete.
func (l *loop) end() error {
	l.loading.end()
	l.step(&core.Shutdown{})
	for i := range l.logs {
		l.logs[i].Finish()
	}
	l.mail.openAll() // the journals' last words
	for l.logs[core.NodeLog].Flush() || l.logs[core.DataLog].Flush() {
		l.mail.openAll() // the one log notes how far the other has come
	}
	l.mail.close()
	l.busy.stop()
	if l.gate != nil {
		l.gate.closeListeners()
	}
	l.clients.Shutdown(shutdownGrace)
	if l.gate != nil {
		l.gate.close(shutdownGrace)
	}
	if err := l.bus.close(); err != nil {
		l.log.Warn("cluster port not closed in order", "error", err)
	}
	return cmp.Or(l.refusal, l.logs[core.NodeLog].failure, l.logs[core.DataLog].failure)
}

// take gives the node what has happened to clients.
func (l *loop) take(r *clientio.Events) {
	for i := range r.Opened {
		l.step(&r.Opened[i])
	}
	for _, client := range r.Drained {
		l.step(&core.ClientDrained{Client: client})
	}
	if len(r.Batch.Inputs) > 0 {
		l.step(&r.Batch)
	}
	for i := range r.Closed {
		l.step(&r.Closed[i])
	}
}

// step gives the node one event and carries out what it wants done. The clock is read now, after the event's input was taken.
func (l *loop) step(event core.Event) {
	now := time.Now()
	l.busy.beginStep(now)
	effects := l.node.Step(core.Clock{Now: l.clock.at(now), Wall: now.UnixMilli()}, event)
	for i := range effects {
		l.carryOut(&effects[i])
	}
	l.clients.Flush()
	l.busy.endStep(l.node.BusySignal(), l.bus)
	for id := range l.logs {
		if err := l.logs[id].refused; err != nil { // the node must not take the record for written in its next step
			l.endLog(core.LogID(id), err)
		}
	}
	if !l.opened && l.node.Open() {
		l.opened = true
		l.onOpened()
	}
	if !l.serves && l.opened && l.loading.done && !l.stopping {
		l.serves = l.checkStart()
	}
}

func (l *loop) carryOut(effect *core.Effect) {
	switch effect.Kind {
	case core.Reply:
		l.clients.Send(effect.Client, effect.Bytes, effect.Kept)
	case core.ReplyAndDrain:
		l.clients.Send(effect.Client, effect.Bytes, effect.Kept)
		l.clients.ReportDrained(effect.Client)
	case core.CloseClient:
		if effect.Abort {
			l.clients.Abort(effect.Client)
		} else {
			l.clients.Finish(effect.Client)
		}
	case core.SendDatagram:
		l.bus.sendDatagram(effect.To, effect.Bytes)
	case core.OpenStream:
		l.bus.openStream(effect.Stream, effect.To)
	case core.SendStream:
		l.bus.sendStream(effect.Stream, effect.Bytes)
	case core.CloseStream:
		l.bus.closeStream(effect.Stream)
	case core.Append:
		l.logs[effect.Log].refused = l.logs[effect.Log].Append(effect.Position, effect.Bytes)
	case core.Release:
		l.logs[effect.Log].ReleaseBefore(effect.Position)
	case core.Sync:
		l.logs[effect.Log].RequestSync()
	case core.Stop:
		l.stopping = true
		if effect.Err != nil {
			l.refusal = l.loading.explain(effect.Err)
		}
	case core.CallServer:
		l.call(effect.Call)
	case core.Tell:
		logging.LogEvent(l.eventLog, effect.News)
	default:
		panic(fmt.Sprintf("embernode: unknown effect %v", effect.Kind))
	}
}

// logNames are what the logs are called in messages.
var logNames = [...]string{core.NodeLog: "log", core.DataLog: "log of the keys"}

// startLog has a journal that is open write and sync, and tell the node of it.
func (l *loop) startLog(id core.LogID) {
	name := logNames[id]
	l.logs[id].Start(wal.Events{
		Persisted: func(position uint64) { l.mail.post(func() { l.step(&core.Persisted{Log: id, Position: position}) }) },
		Written: func(position uint64) {
			l.mail.post(func() { l.step(&core.Persisted{Log: id, Position: position, Written: true}) })
		},
		Failed:   func(err error) { l.mail.post(func() { l.endLog(id, err) }) },
		Reopened: func(position uint64) { l.mail.post(func() { l.reopenedLog(id, position) }) },
		Damaged: func(err error) {
			l.log.Error("the "+name+" cannot be opened again: what needs it is refused until the node is started again", "error", err)
		},
		Slow: func(waiting int64) {
			l.log.Warn("the disk is slow: the "+name+" waits for it", "seconds_so_far", wal.SlowSync.Seconds(), "waiting_bytes", waiting)
		},
	})
}

// endLog notes that a log has ended. The node serves its data on, in the configuration that is in force, or stops if this
// start of it is not durable.
func (l *loop) endLog(id core.LogID, err error) {
	l.logs[id].refused = nil
	if l.logs[id].failure != nil {
		return // it has been told already
	}
	l.logs[id].failure = fmt.Errorf("%s: %w", logNames[id], err)
	l.step(&core.LogFailed{Log: id, Reason: oserror.Reason(err)})
	l.logs[id].Retry()
}

// reopenedLog goes on with a log that had ended.
func (l *loop) reopenedLog(id core.LogID, position uint64) {
	l.logs[id].failure = nil
	l.step(&core.LogReopened{Log: id, Position: position})
}

// heldMemory asks the loop how much the node holds.
func (l *loop) heldMemory(ctx context.Context) (uint64, bool) {
	answer := make(chan uint64, 1)
	l.mail.post(func() { answer <- uint64(l.node.HeldMemory()) })
	select {
	case held := <-answer:
		return held, true
	case <-ctx.Done():
		return 0, false
	}
}
