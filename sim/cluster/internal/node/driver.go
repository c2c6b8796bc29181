package node

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
	"github.com/ember-cluster/ember/sim/view"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/logdriver"
	"github.com/ember-cluster/ember/transport"
)

// Tokens of a driver's timers.
const (
	tokenWake       = iota + 1 // pass the batched client input to the node
	tokenSync                  // the node log's sync ends
	tokenSyncBegins            // the node log's sync begins
	tokenDrained               // some clients' output buffers have drained
	tokenClose                 // close bus streams
	tokenLogDue                // other work of the node log's syncer is due

	tokenLoad           // pass the next recovered records to the node
	tokenDataDue        // work of the data log's syncer is due
	tokenDataSyncBegins // the data log's sync begins
	tokenDataSync       // the data log's sync ends

	tokenDuplicate // deliver duplicated datagrams
	tokenDataBegin // resume the data log after it was off
	tokenSeeds     // resolve the seed peers' names
	tokenCalled    // a call to an external server ends
	tokenShutdown  // begin a clean shutdown
	tokenDiscarded // the data that a full sync will erase are saved
	tokenLate      // deliver old messages again
	tokenDump      // fetch a dump
	tokenDumpEnds  // the dump is saved, or has failed
	tokenMeasure   // report the free space of the disk
	tokenReleased  // the same, once, after a release

	tokenGuests     // look at the clients that wait for a primary
	tokenRecalled   // end the input of the recalled clients
	tokenRelayStops // report that a relay is about to stop

	tokenRead      // a read of the data log ends
	tokenTransfers // the transfers of Settings.Data make progress
)

// saveTime is how long a node takes to save the data that a full sync will erase. No file is
// written.
const saveTime = 50 * time.Millisecond

// driver runs one boot of a node in the simulator, as embernode's event loop does in production.
type driver struct {
	group   *Group
	env     *env.Env
	storage Storage
	index   int // the node's index in the cluster
	host    *sim.Host
	node    *core.Node
	began   time.Duration // when this boot began
	clients transport.Bus // the port for clients
	bus     transport.Bus // the port for other nodes
	sealed  *sealedPort   // nil unless Settings.Sealed is set
	streams streamNames
	conns   connectionNames
	guests  guests
	// facts is what the checks know about this boot, and current its fact for the running step.
	facts   *facts.Node
	current facts.Step

	// batch is the client input since the last wake-up. Its bytes are copied into arena.
	batch  core.ClientBatch
	arena  []byte
	asleep bool // no wake-up is scheduled
	// due caches the node's deadline if dueKnown is set. Only a step changes it.
	due      time.Duration
	dueKnown bool
	// busySignalSent is set by Busy, which must not call the node, until the next step.
	busySignalSent bool
	// datagram and streamData are reused for events.
	datagram   core.Datagram
	streamData core.StreamData
	// wakes draws the delay between input and wake-up, which decides where batches end.
	wakes   *random.Moments
	drained []core.ClientID // clients whose output is still draining
	calls   []externalCall  // pending calls to external servers
	// closed has the clients for deliverStaleInput.
	closed []core.ClientID
	// closing has the streams that the node has closed but the driver has not. Their input still
	// reaches the node.
	closing []transport.StreamID
	// hasSent is set once the node has sent a message to a peer.
	hasSent bool
	// stopping is set during a clean shutdown.
	stopping  bool
	nodeLog   syncer
	data      dataLog
	replies   logdriver.Replies
	dump      dumpSaver
	reads     []logRead
	transfers transfers
	// tornBoot is the latest earlier boot that ended while its data log had failed, or 0.
	tornBoot uint64
	// recovery are the records that RECOVER appends to the node log before the next boot.
	recovery [][]byte

	deletions deletions
	// busBytes counts the bytes that this boot has sent and received on the bus.
	busBytes   int64
	duplicates duplicates
	repeated   []repeatedFrame
	late       lateFrames
	unsent     unsentReplies
}

// hasNode reports whether the boot has created its node, which may have stopped since. The driver
// is nil before a host's first boot.
func (d *driver) hasNode() bool { return d != nil && d.node != nil }

// isUp reports whether the boot has a node, and its host is up.
func (d *driver) isUp() bool { return d.hasNode() && d.host.Up() }

// bootNode returns the program of a node's host.
func (g *Group) bootNode(index int) sim.Program {
	return report.Program(func(h *sim.Host) sim.Process {
		g.abandonSyncs(index)
		g.restoreDirectory(index)
		g.replaceIfWiped(index)
		d := &driver{group: g, env: g.env, index: index, host: h, began: g.env.Now(), asleep: true, wakes: h.Moments("wakes")}
		d.storage = g.hooks.Storage(index)
		d.deletions = deletions{}
		d.conns.clients = map[transport.StreamID]core.ClientID{}
		d.streams = streamNames{map[transport.StreamID]core.StreamID{}, map[core.StreamID]transport.StreamID{}}
		d.clients = h.Listen(layout.ClientPort)
		d.bus = h.Listen(layout.BusPort)
		h.World().Network().SetConnectTimeout(h.Address(), transport.ConnectTimeout)
		if g.env.Standalone() {
			d.clients = bothPorts{d.clients, h.Listen(layout.PrimaryPort)}
		}
		if g.settings.Sealed {
			d.sealPort()
		}
		g.env.Facts.SetStartError(index, d.open())
		if err := g.env.Facts.StartErrors[index]; err != nil {
			h.Crash(err.Error())
			return d
		}
		d.tornBoot = g.nodes[index].lastTornBoot()
		g.nodes[index] = d
		g.env.Facts.Add(d.facts)
		g.env.UpdateAddress(index)
		d.step(&core.Start{})
		if d.data.loading {
			d.beginLoad()
		}
		d.lookUpSeeds()
		if g.settings.DiskSize > 0 {
			d.host.After(0, tokenMeasure)
		}
		return d
	})
}

// lastTornBoot returns the tornBoot of the boot that follows this one, which may be nil.
func (d *driver) lastTornBoot() uint64 {
	switch {
	case !d.hasNode():
		return 0
	case d.data.failure != nil:
		return d.node.Boot()
	}
	return d.tornBoot
}

// abandonSyncs ends the syncs that a node's latest boot left unfinished.
func (g *Group) abandonSyncs(index int) {
	if d := g.nodes[index]; d != nil {
		d.nodeLog.running.close()
		d.data.running.close()
	}
}

// open recovers the logs and creates the node.
func (d *driver) open() error {
	if err := d.writeRecovery(); err != nil {
		return err
	}
	d.nodeLog = d.newSyncer(core.NodeLog, logdriver.SyncAlways, d.wakes)
	recovered, memory, log, err := d.openLog()
	if err != nil {
		return err
	}
	d.nodeLog.opened(log)
	if err := d.openData(); err != nil {
		return err
	}
	options := d.group.Options(d.index)
	if d.env.MustLearnAddress(d.index) {
		options.Announce.Host = ""
	}
	options.Random = random.New(d.host.Moments("node").At(d.env.Now()).Uint64())
	options.News = true
	options.Pool = &d.group.configurations
	options.Reconfigure = d.configureData
	options.SaveDiscarded = func() { d.host.After(saveTime, tokenDiscarded) }
	options.ReadLog = d.readLog
	options.MeasureLog = d.measureLog
	options.Restart = func() { d.stop(nil) }
	if d.storage.SavesDumps {
		options.SaveDump = func() { d.host.After(0, tokenDump) }
	}
	options.MaxDatagram = min(options.MaxDatagram, d.bus.MaxDatagram())
	d.facts = &facts.Node{
		Run: d.env.Facts, Index: d.index, Name: d.host.Name(), Host: d.host, Driver: d,
		Options: &options, Began: d.began, Ledger: &facts.Ledger{}, Recovered: memory,
	}
	d.followSettings(&options)
	if !d.env.Facts.Unchecked {
		options.Observer = d
		d.facts.Reconfigured.Subscribe(func(*topology.State) { d.group.Milestones.Observe(d.node.State()) })
	}
	if beforeStart := d.group.hooks.BeforeStart; beforeStart != nil {
		beforeStart(&options)
	}
	d.node, err = core.New(options, recovered)
	if err != nil {
		return err
	}
	d.facts.View = facts.ViewOf(d.node)
	// an ID that the node never used in a message may be replaced
	empty := d.env.Planned[d.index].Empty
	if (empty && d.env.Facts.UsedBoots[d.index] == 0) || d.env.IDs[d.index].IsZero() {
		d.env.IDs[d.index] = d.node.ID()
	}
	return d.openDump()
}

// recoverLog opens a node log and reads its records.
func recoverLog(disk storage.Directory, segment int64, salt uint64) (core.Recovered, *storage.Log, error) {
	var recovered core.Recovered
	log, err := storage.OpenLog(disk, storage.LogOptions{
		Name: "ember",
		Salt: salt, SegmentSize: segment,
		Recover: func(_ uint64, record []byte) error {
			recovered.Records = append(recovered.Records, append([]byte(nil), record...))
			return nil
		},
	})
	if err != nil {
		return core.Recovered{}, nil, err
	}
	recovered.Position = log.Last()
	return recovered, log, nil
}

// NextDeadline implements sim.Process.
func (d *driver) NextDeadline() time.Duration {
	if d.node == nil || d.stopping {
		return sim.Never
	}
	if !d.dueKnown {
		// a deadline in the past would look like a pause
		d.due = max(d.node.NextDeadline(), d.host.Now())
		d.dueKnown = true
	}
	return d.due
}

// Handle implements sim.Process.
func (d *driver) Handle(e sim.Event) {
	switch {
	case d.stopping:
		d.handleStopping(&e)
	case e.Kind == sim.EventDeadline:
		d.step(&core.DeadlineReached{})
	case e.Kind == sim.EventTimer:
		d.timer(e.Token)
	case e.Port == layout.ClientPort:
		if !d.dropsDeletion(&e) {
			d.clientEvent(&e)
		}
	case e.Port == layout.PrimaryPort:
		d.guestEvent(&e)
	case e.Port == layout.BusPort:
		d.busEvent(&e)
	default:
		panic(fmt.Sprintf("cluster: a node got %v on port %d", e.Kind, e.Port))
	}
}

func (d *driver) timer(token uint64) {
	switch token {
	case tokenWake:
		d.wake()
	case tokenDrained:
		d.reportDrained()
	case tokenClose:
		d.closeStreams()
	case tokenLoad:
		d.load()
	case tokenDataBegin:
		d.beginData()
	case tokenSeeds:
		d.lookUpSeeds()
	case tokenDiscarded:
		d.step(&core.DiscardedSaved{Failed: d.data.failure != nil})
	case tokenTransfers:
		d.advanceTransfers()
	case tokenRead:
		d.endRead()
	case tokenDump:
		d.beginDump()
	case tokenDumpEnds:
		d.endDump()
	case tokenReleased:
		d.reportSpace()
	case tokenMeasure:
		d.measureDisk()
	case tokenGuests:
		d.pollGuests()
	case tokenRecalled:
		d.closeRecalled()
	case tokenRelayStops:
		d.stopRelay()
	case tokenLate:
		d.deliverLate()
	case tokenDuplicate:
		d.deliverDuplicates()
	case tokenCalled:
		d.answerCall()
	default:
		if !d.logTimer(token) {
			panic(fmt.Sprintf("cluster: unknown timer %d", token))
		}
	}
}

// logTimer handles a timer of either log's syncer, and returns false for any other.
func (d *driver) logTimer(token uint64) bool { return d.nodeLog.timer(token) || d.data.timer(token) }

// clientEvent batches client input. It flushes the batch before it reports an opened or closed
// connection, to keep the order.
func (d *driver) clientEvent(e *sim.Event) {
	switch e.Kind {
	case sim.EventStreamOpened:
		d.wake()
		local := netip.AddrPortFrom(d.host.Address(), layout.ClientPort)
		d.step(&core.ClientOpened{Client: d.conns.open(e.Stream), Remote: e.From, Local: local})
	case sim.EventStreamClosed:
		d.wake()
		if client, ok := d.conns.close(e.Stream); ok {
			d.forgetDrain(client)
			d.step(&core.ClientClosed{Client: client})
		}
	case sim.EventStreamData:
		if client, ok := d.conns.clients[e.Stream]; ok {
			d.gather(client, e.Data)
		}
	}
}

// gather buffers input until the node wakes up. The delay is random, so that batches end anywhere.
func (d *driver) gather(client core.ClientID, data []byte) {
	start := len(d.arena)
	d.arena = append(d.arena, data...)
	d.batch.Inputs = append(d.batch.Inputs, core.ClientInput{Client: client, Bytes: d.arena[start:len(d.arena):len(d.arena)]})
	if d.asleep {
		d.asleep = false
		d.host.After(d.wakes.At(d.env.Now()).Exponential(30*time.Microsecond), tokenWake)
	}
}

// wake passes the batched input to the node.
func (d *driver) wake() {
	d.asleep = true
	if len(d.batch.Inputs) == 0 {
		return
	}
	d.step(&d.batch)
	d.batch.Inputs = d.batch.Inputs[:0]
	d.arena = d.arena[:0]
}

func (d *driver) busEvent(e *sim.Event) {
	d.facts.BusEvent.Emit(struct{}{})
	if d.sealed != nil {
		d.sealed.arrives(e)
		return
	}
	d.fromPeer(e)
}

// fromPeer passes a bus event to the node.
func (d *driver) fromPeer(e *sim.Event) {
	d.busBytes += int64(len(e.Data))
	e.From = d.env.Source(e.From)
	switch e.Kind {
	case sim.EventDatagram:
		d.maybeDuplicate(e)
		d.datagram = core.Datagram{From: e.From, Bytes: e.Data}
		d.step(&d.datagram)
	case sim.EventStreamOpened:
		if e.Inbound {
			stream := core.StreamID(e.Stream) | core.InboundStream
			d.streams.pair(stream, e.Stream)
			d.tapStream(stream, e.From.Addr())
			d.step(&core.StreamOpened{Stream: stream, Peer: e.From})
		}
	case sim.EventStreamData:
		if stream, ok := d.streams.toNode[e.Stream]; ok {
			d.keepFrame(e)
			d.streamData = core.StreamData{Stream: stream, Bytes: e.Data}
			d.step(&d.streamData)
		}
	case sim.EventStreamClosed:
		if stream, ok := d.streams.forget(e.Stream); ok {
			d.step(&core.StreamClosed{Stream: stream})
		}
	}
}

// step gives the node one event and carries out the effects. If one of them makes a log fail, it
// reports that in a further step.
func (d *driver) step(event core.Event) {
	if d.node == nil {
		return
	}
	d.reportBusySignal()
	step := d.beginStep(event)
	d.data.annotate(event)
	effects := d.node.Step(core.Clock{Now: d.host.Now(), Wall: d.host.Wall()}, event)
	step.Effects = effects
	d.traceMarks()
	d.facts.Returned(step)
	for i := range effects {
		d.carryOut(&effects[i])
	}
	d.replies.EndStep()
	d.reclaimBuffers(event, effects)
	d.facts.EndStep(step)
	if afterStep := d.group.hooks.AfterStep; afterStep != nil {
		afterStep(d.facts)
	}
	// checked separately, because each report is a step in which the other log may fail
	d.data.reportFailure()
	d.nodeLog.reportFailure()
	d.deliverStaleInput()
}

// deliverStaleInput gives the node input of the clients that it has just closed, which a real
// driver may have read before. The node must ignore it.
func (d *driver) deliverStaleInput() {
	closed := d.closed
	d.closed = nil
	for _, client := range closed {
		d.step(&core.ClientBatch{Inputs: []core.ClientInput{{Client: client, Bytes: []byte("PING\r\n")}}})
	}
}

// beginStep emits the fact of a step that is about to begin, and returns it.
func (d *driver) beginStep(event core.Event) *facts.Step {
	d.current = facts.Step{Event: event}
	if opened, ok := event.(*core.ClientOpened); ok {
		d.current.Operator = layout.IsOperatorAddress(opened.Remote.Addr())
	}
	d.dueKnown = false
	d.facts.BeginStep(&d.current)
	return &d.current
}

func (d *driver) carryOut(effect *core.Effect) {
	d.facts.Outputs.Emit(effect)
	if d.receiveDump(effect) {
		return
	}
	effect = d.holdForTransfer(effect)
	if effect == nil {
		return
	}
	if (effect.Kind == core.Reply || effect.Kind == core.ReplyAndDrain) && d.replies.Drop(effect.Client) {
		return
	}
	switch effect.Kind {
	case core.Reply:
		d.clients.SendStream(d.conns.stream(effect.Client), effect.Bytes)
	case core.ReplyAndDrain:
		d.clients.SendStream(d.conns.stream(effect.Client), effect.Bytes)
		d.drainLater(effect.Client)
	case core.CloseClient:
		stream := d.conns.stream(effect.Client)
		d.conns.close(stream)
		d.forgetDrain(effect.Client)
		d.clients.CloseStream(stream)
		if d.host.Point("stale-input") {
			d.closed = append(d.closed, effect.Client)
		}
	case core.RecallClient:
		d.recall(effect.Client)
	case core.ReturnClient:
		d.returnClient(effect)
	case core.SendDatagram:
		d.useBootNumber()
		d.busBytes += int64(len(effect.Bytes))
		if d.loses(effect) {
			return
		}
		d.bus.SendDatagram(layout.Route(effect.To), effect.Bytes)
		d.releaseDuplicates(effect.To, effect.Bytes)
	case core.OpenStream:
		d.useBootNumber()
		d.streams.pair(effect.Stream, d.bus.OpenStream(layout.Route(effect.To)))
		d.tapStream(effect.Stream, layout.Route(effect.To).Addr())
	case core.SendStream:
		d.busBytes += int64(len(effect.Bytes))
		if !d.loses(effect) {
			d.sendFrame(effect)
		}
	case core.CloseStream:
		if stream := d.streams.ofNode(effect.Stream); stream != 0 {
			d.closing = append(d.closing, stream)
			d.host.After(d.wakes.At(d.env.Now()).Exponential(100*time.Microsecond), tokenClose)
		}
	case core.Append:
		if !d.append(effect) {
			d.replies.Rejected(effect.Acknowledged)
		}
	case core.Release:
		d.syncerOf(effect.Log).release(effect.Position)
	case core.Sync:
		d.syncerOf(effect.Log).requestSync()
	case core.Stop:
		d.stop(effect.Err)
	case core.CallServer:
		d.callServer(effect.Call)
	case core.Log:
		d.traceLog(effect.News)
	default:
		panic(fmt.Sprintf("cluster: unknown effect %v", effect.Kind))
	}
}

// useBootNumber records the boot's number at its first message. A node that has lost synced
// records, or its identity, may have any number.
func (d *driver) useBootNumber() {
	if g := d.group; !d.hasSent && d.node.ID() == g.env.IDs[d.index] && !g.env.Facts.LostSynced(d.index) {
		g.env.Facts.UsedBoots[d.index] = d.node.Boot()
	}
	d.hasSent = true
}

// drainLater schedules the report that a client's output has drained.
func (d *driver) drainLater(client core.ClientID) {
	d.drained = append(d.drained, client)
	d.host.After(d.wakes.At(d.env.Now()).Exponential(100*time.Microsecond), tokenDrained)
}

// forgetDrain removes a disconnected client from drained, because its ID may be reused.
func (d *driver) forgetDrain(client core.ClientID) {
	d.drained = slices.DeleteFunc(d.drained, func(c core.ClientID) bool { return c == client })
}

// reportDrained tells the node that output has drained. A simulated stream accepts any number of
// bytes at once.
func (d *driver) reportDrained() {
	drained := d.drained
	d.drained = nil
	for _, client := range drained {
		d.step(&core.ClientDrained{Client: client})
	}
}

// closeStreams closes the bus streams that the node has closed.
func (d *driver) closeStreams() {
	for _, stream := range d.closing {
		if _, open := d.streams.forget(stream); open {
			d.bus.CloseStream(stream)
		}
	}
	d.closing = d.closing[:0]
}

// Facts implements view.Subject.
func (d *driver) Facts(f *view.Facts) {
	if d.node != nil {
		shown := report.Node{Node: d.node, Index: d.index, Host: d.host, Milestones: d.group.Milestones}
		shown.AcceptsWrites = d.facts.AcceptsWrites()
		shown.Facts(f)
	}
}
