package engine

import (
	"time"

	"github.com/ember-cluster/ember/core/replication/shardhost"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/transport/busy"
)

// This file connects a member with Replicas to package shardhost.

// probeKind is a kind for which members have no other use. Their messages of replication have no
// framing that could tell a probe from them.
const probeKind = wire.KindOffset

func (p *Process) initDuties() {
	p.duties = &shardhost.Host{}
	p.duties.Init(shardhost.Node{
		At: &p.at, Cluster: p.node, Settings: &p.settings, Timing: &p.timing, Counters: &p.counters, ProbeKind: probeKind,
	})
}

// isDuty reports whether a message is one of package shardhost. reliable is set if it came on a stream.
func isDuty(kind wire.Kind, reliable bool) bool {
	if reliable {
		return kind == probeKind
	}
	return kind == wire.KindReplication
}

// receiveDuty handles such a message. The error is a *wire.Error.
func (p *Process) receiveDuty(envelope *wire.Envelope, reliable bool) error {
	if shardhost.IsHearing(envelope.Payload, reliable) {
		return p.duties.ReceiveHearing(envelope)
	}
	_, err := p.duties.ReceiveBusy(envelope)
	return err
}

// longSteps tracks the calls of the service that hold up the member. Only they count as a long step,
// because a shard is better off without a member that waits for its disk.
type longSteps struct {
	// sender is nil under Boot, where a call takes no time.
	sender *busy.Sender
	// running is set from a call until endCalls.
	running bool
	// signalled is set if Busy has sent the signal since the last step.
	signalled bool
	// logAt is the earliest time at which a slow call is logged.
	logAt time.Time
}

const (
	// slowCall is the time from which a call is logged, at most once in slowCallInterval.
	slowCall         = 200 * time.Millisecond
	slowCallInterval = 10 * time.Second
)

// callService runs Apply, or the function of Read, while the member does nothing else.
func (l *local) callService(call serviceCall, function func()) {
	s := &l.longSteps
	if s.sender == nil {
		function()
		return
	}
	began := time.Now()
	if !s.running {
		s.running = true
		s.sender.BeginStep(began)
	}
	function()
	if took := time.Since(began); took >= slowCall && began.After(s.logAt) {
		s.logAt = began.Add(slowCallInterval)
		l.logger.Warn("a slow function of the service has held up the member", "call", call.String(), "took", took)
	}
}

// endCalls ends the long step, if there was one, and tells the replication machine of it.
func (p *Process) endCalls() {
	s := &p.longSteps
	if s.sender != nil {
		s.running = false
		s.sender.EndStep(p.duties.BusySignal())
		s.signalled = s.sender.TakeSent()
	}
	if s.signalled {
		s.signalled = false
		p.duties.OnBusySignalSent()
	}
}

// Busy implements [sim.BusyProcess]. With [Options.Replicas], a [sim.FaultBusy] stands for a slow
// call of [State.Apply], during which the member tells its shard that it is alive.
func (p *Process) Busy(took time.Duration) (again time.Duration) {
	if p.replicator == nil || p.stopped {
		return 0
	}
	signal := p.duties.BusySignal()
	if signal == nil || took > signal.Limit {
		return 0
	}
	if took > 0 {
		p.longSteps.signalled = true
		for i := range signal.Datagrams {
			p.bus.SendDatagram(signal.Datagrams[i].To, signal.Datagrams[i].Bytes)
		}
	}
	return signal.Interval
}
