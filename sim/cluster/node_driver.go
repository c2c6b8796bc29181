package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

// Ports of every simulated node.
const (
	ClientPort = 7000
	BusPort    = 17000
)

// Tokens of a driver's timers.
const (
	tokenWake       = iota + 1 // pass the batched client input to the node
	tokenSync                  // the node log's sync ends
	tokenSyncBegins            // the node log's sync begins
	tokenDrained               // some clients' output buffers have drained
	tokenClose                 // close bus streams
	tokenReopen                // reopen the failed node log

	// Timers of the data log; see dataTimer.
	tokenLoad
	tokenDataDue
	tokenDataWritten
	tokenDataSyncBegins
	tokenDataSync
	tokenDataReopen

	tokenDuplicate // deliver duplicated datagrams
	tokenDataBegin // resume the data log after it was off
	tokenSeeds     // resolve the seed peers' names
	tokenCalled    // fail the calls to external servers
	tokenShutdown  // begin a clean shutdown
	tokenDiscarded // the data that a full sync will erase are saved
	tokenLate      // deliver old messages again
	tokenDump      // fetch a dump
	tokenDumpEnds  // the dump is saved, or has failed
)

// saveTime is how long a node takes to save the data that a full sync will erase. No file is
// written.
const saveTime = 50 * time.Millisecond

// driver runs one boot of a node in the simulator, as embernode's event loop does in production.
type driver struct {
	cluster *Cluster
	index   int // the node's index in the cluster
	host    *sim.Host
	node    *core.Node
	began   time.Duration // when this boot began
	log     *storage.Log
	clients transport.Bus // the port for clients
	bus     transport.Bus // the port for other nodes
	sealed  *sealedPort   // nil unless Config.Sealed is set
	streams streamNames
	conns   connectionNames
	// latestLog belongs to the client whose command began last. It stays the same while a script is
	// suspended, because the script's client may disconnect and its ID be reused.
	latestLog *connectionLog
	// latestAt is the instant at which that command began, and latestOrdinal its number.
	latestAt      time.Duration
	latestOrdinal uint64
	// swaps has the slots of the databases after each change, in standalone mode.
	swaps []databaseSlots

	// batch is the client input since the last wake-up. Its bytes are copied into arena.
	batch  core.ClientBatch
	arena  []byte
	asleep bool // no wake-up is scheduled
	// due caches the node's deadline if dueKnown is set. Only a step changes it.
	due      time.Duration
	dueKnown bool
	// datagram and streamData are reused for events.
	datagram   core.Datagram
	streamData core.StreamData
	// wakes draws the delay between input and wake-up, which decides where batches end.
	wakes   *random.Moments
	drained []core.ClientID // clients whose output is still draining
	called  []uint64        // pending calls to external servers, which do not exist here
	sync    logSync
	disk    *slowDisk // the node log's disk
	// lastSync is the sync of either log that ends last.
	lastSync runningSync
	// closing has the streams that the node has closed but the driver has not. Their input still
	// reaches the node.
	closing []transport.StreamID
	// hasSent is set once the node has sent a message to a peer.
	hasSent bool
	// stopping is set during a clean shutdown.
	stopping bool
	// steppedAt is the virtual time of the latest step.
	steppedAt time.Duration
	// logFailure is the node log's first error, until the log is reopened.
	logFailure error
	data       dataLog
	dump       dumpSaver
	// recovery are the records that RECOVER appends to the node log before the next boot.
	recovery [][]byte

	// The remaining fields belong to the checks and to the injection of duplicates.

	// previous is the node's last boot, unless that failed to start or its directory was replaced.
	previous    *driver
	ledger      ledger
	monitor     *monitor
	logged      logPositions
	replica     replicaCheck
	uncommitted uncommittedKeys
	labels      labelCheck
	losses      bootLosses
	settings    settings.Settings // the node's current settings
	durable     durableState
	boot        bootRecord
	pause       pauseState
	expiry      expiryWatch
	// received has the state of each operator's connection.
	received  map[core.ClientID]*receivedCommand
	deletions deletions
	observed  observedConfig
	// busBytes counts the bytes that this boot has sent and received on the bus.
	busBytes      int64
	busLoad       busLoad
	peers         peerIncarnations
	gossipSeen    gossipSnapshot
	probing       probing
	duplicates    duplicates
	repeated      []repeatedFrame
	late          lateFrames
	observedBoots observedBoots
	// configurations counts the distinct slot maps that this boot has had.
	configurations int
	// slots is the latest of those slot maps.
	slots *slotCache
	// slotsConfig is the configuration that slots was last compared with.
	slotsConfig *topology.State
	// importsIn is the configuration for which checkImports last ran.
	importsIn *topology.State
}

// bootNode returns the program of a node's host.
func (c *Cluster) bootNode(index int) sim.Program {
	return program{func(h *sim.Host) sim.Process {
		c.abandonSyncs(index)
		c.restoreDirectory(index)
		d := &driver{cluster: c, index: index, host: h, began: c.World.Now(), asleep: true, wakes: h.Moments("wakes")}
		d.clients, d.bus = h.Listen(ClientPort), h.Listen(BusPort)
		if c.Config.Sealed {
			d.sealPort()
		}
		d.streams.init()
		d.conns.init()
		c.startErrors[index] = d.open()
		if err := c.startErrors[index]; err != nil {
			h.Crash(err.Error())
			return d
		}
		c.recordRestart(c.nodes[index], d)
		c.nodes[index] = d
		c.updateAddress(index)
		d.step(&core.Start{})
		if d.data.loading {
			d.host.After(0, tokenLoad)
		}
		d.lookUpSeeds()
		return d
	}}
}

// abandonSyncs ends the syncs that a node's latest boot left unfinished.
func (c *Cluster) abandonSyncs(index int) {
	if d := c.nodes[index]; d != nil {
		d.sync.close()
		d.data.close()
	}
}

// open recovers the logs and creates the node.
func (d *driver) open() error {
	if err := d.writeRecovery(); err != nil {
		return err
	}
	recovered, log, err := d.openLog()
	if err != nil {
		return err
	}
	d.log = log
	if err := d.durable.recovered(recovered.Records); err != nil {
		return err
	}
	if err := d.openData(); err != nil {
		return err
	}
	options := d.cluster.nodeOptions(d.index)
	if d.cluster.mustLearnAddress(d.index) {
		options.Announce.Host = ""
	}
	options.Random = random.New(d.host.Moments("node").At(d.cluster.World.Now()).Uint64())
	options.News = true
	options.ShareOffsets = d.cluster.Config.ShareOffsets
	options.Reconfigure = d.configureData
	options.SaveDiscarded = func() { d.host.After(saveTime, tokenDiscarded) }
	if d.savesDumps() {
		options.SaveDump = func() { d.host.After(0, tokenDump) }
	}
	options.MaxDatagram = min(options.MaxDatagram, d.bus.MaxDatagram())
	if !d.cluster.Config.Unchecked {
		d.observe(&options)
	}
	d.cluster.features.watchBoot(d, &options)
	if customize := d.cluster.Customize; customize != nil {
		customize(&options)
	}
	if d.node, err = core.New(options, recovered); err != nil {
		return err
	}
	// an ID that the node never used in a message may be replaced
	if empty := d.cluster.Config.Nodes[d.index].Empty; empty && d.cluster.usedBoots[d.index] == 0 {
		d.cluster.ids[d.index] = d.node.ID()
		d.cluster.identified++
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
		d.due, d.dueKnown = max(d.node.NextDeadline(), d.host.Now()), true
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
	case e.Port == ClientPort:
		if !d.dropsDeletion(&e) {
			d.clientEvent(&e)
		}
	case e.Port == BusPort:
		d.busEvent(&e)
	default:
		panic(fmt.Sprintf("cluster: a node got %v on port %d", e.Kind, e.Port))
	}
}

func (d *driver) timer(token uint64) {
	switch token {
	case tokenWake:
		d.wake()
	case tokenSync:
		d.synced()
	case tokenSyncBegins:
		d.syncBegins()
	case tokenDrained:
		d.reportDrained()
	case tokenClose:
		d.closeStreams()
	case tokenReopen:
		d.reopenLog()
	case tokenSeeds:
		d.lookUpSeeds()
	case tokenDiscarded:
		d.step(&core.DiscardedSaved{Failed: d.data.failure != nil})
	case tokenDump:
		d.beginDump()
	case tokenDumpEnds:
		d.endDump()
	case tokenLate:
		d.deliverLate()
	case tokenDuplicate:
		d.deliverDuplicates()
	case tokenCalled:
		called := d.called
		d.called = nil
		for _, number := range called {
			d.step(&core.ServerAnswered{Number: number, Failure: core.HostUnknown})
		}
	default:
		d.dataTimer(token)
	}
}

// clientEvent batches client input. It flushes the batch before it reports an opened or closed
// connection, to keep the order.
func (d *driver) clientEvent(e *sim.Event) {
	switch e.Kind {
	case sim.EventStreamOpened:
		d.wake()
		local := netip.AddrPortFrom(d.host.Address(), ClientPort)
		d.step(&core.ClientOpened{Client: d.conns.open(e.Stream), Remote: e.From, Local: local})
	case sim.EventStreamClosed:
		d.wake()
		if client, ok := d.conns.close(e.Stream); ok {
			d.forgetDrain(client)
			d.step(&core.ClientClosed{Client: client})
		}
	case sim.EventStreamData:
		if client, ok := d.conns.client(e.Stream); ok {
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
		d.host.After(d.wakes.At(d.cluster.World.Now()).Exponential(30*time.Microsecond), tokenWake)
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
	d.checkStorm()
	if d.sealed != nil {
		d.sealed.arrives(e)
		return
	}
	d.fromPeer(e)
}

// fromPeer passes a bus event to the node.
func (d *driver) fromPeer(e *sim.Event) {
	d.busBytes += int64(len(e.Data))
	switch e.Kind {
	case sim.EventDatagram:
		d.maybeDuplicate(e)
		d.datagram = core.Datagram{From: e.From, Bytes: e.Data}
		d.step(&d.datagram)
	case sim.EventStreamOpened:
		if e.Inbound {
			d.step(&core.StreamOpened{Stream: d.streams.inbound(e.Stream), Peer: e.From})
		}
	case sim.EventStreamData:
		if stream, ok := d.streams.ofBus(e.Stream); ok {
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
	d.recordPause()
	d.dueKnown, d.steppedAt = false, d.cluster.World.Now()
	if !d.cluster.Config.Unchecked && d.cluster.reconfigures() {
		d.receive(event) // before the node executes it
	}
	d.monitor.beginStep(event)
	effects := d.node.Step(core.Clock{Now: d.host.Now(), Wall: d.host.Wall()}, event)
	if !d.cluster.Config.Unchecked && carriesGossip(event) && d.gossipChanged() {
		if err := d.cluster.checkIncarnations(d); err != nil {
			d.cluster.World.Fail(sim.Violation, "incarnations", err.Error())
		}
	}
	if _, heard := event.(*core.Datagram); heard && d.cluster.hostsMove {
		if err := d.checkObservedAddresses(); err != nil {
			d.cluster.World.Fail(sim.Violation, "whereabouts", err.Error())
		}
	}
	d.recordSuspension()
	d.traceMarks()
	d.inspect(event, effects)
	d.monitor.endStep(effects)
	for i := range effects {
		d.carryOut(&effects[i])
	}
	d.data.dropsReplies = false
	d.reclaimBuffers(event, effects)
	d.cluster.afterStep(d)
	d.cluster.fireAims(d)
	d.cluster.stopReplacedPrimary(d)
	// checked separately, because each report is a step in which the other log may fail
	if d.data.failure != nil && !d.data.failureReported {
		d.reportDataFailure()
	}
	if d.logFailure != nil && !d.sync.failureReported {
		d.reportLogFailure()
	}
}

// carriesGossip reports whether an event may change the incarnations that a node knows.
func carriesGossip(event core.Event) bool {
	switch event.(type) {
	// the last two can start gossip
	case *core.Datagram, *core.StreamData, *core.Persisted, *core.DeadlineReached:
		return true
	}
	return false
}

func (d *driver) carryOut(effect *core.Effect) {
	if check, err := d.checkOutput(effect); err != nil {
		d.cluster.World.Fail(sim.Violation, check, err.Error())
		return
	}
	d.cluster.features.effects[effect.Kind] = true
	if d.receiveDump(effect) {
		return
	}
	if d.data.dropsReplies && (effect.Kind == core.Reply || effect.Kind == core.ReplyAndDrain) {
		d.data.unanswered = append(d.data.unanswered, effect.Client)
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
	case core.SendDatagram:
		d.checkBootNumber()
		d.busBytes += int64(len(effect.Bytes))
		d.bus.SendDatagram(effect.To, effect.Bytes)
		d.releaseDuplicates(effect.To, effect.Bytes)
	case core.OpenStream:
		d.checkBootNumber()
		d.streams.outbound(effect.Stream, d.bus.OpenStream(effect.To))
	case core.SendStream:
		d.busBytes += int64(len(effect.Bytes))
		d.sendFrame(effect)
	case core.CloseStream:
		if stream := d.streams.ofNode(effect.Stream); stream != 0 {
			d.closing = append(d.closing, stream)
			d.host.After(d.wakes.At(d.cluster.World.Now()).Exponential(100*time.Microsecond), tokenClose)
		}
	case core.Append:
		if effect.Log == core.DataLog {
			d.appendData(effect)
			d.data.dropsReplies = d.data.dropsReplies || effect.Acknowledged && d.data.failure != nil
		} else {
			d.append(effect)
		}
	case core.Release:
		if effect.Log == core.DataLog {
			d.releaseData(effect.Position)
		} else {
			d.releaseLog(effect.Position)
		}
	case core.Sync:
		d.syncData()
	case core.Stop:
		d.stop(effect.Err)
	case core.CallServer: // the simulation has no external servers
		d.called = append(d.called, effect.Call.Number)
		d.host.After(0, tokenCalled)
	case core.Log:
		d.traceLog(effect.News)
	default:
		panic(fmt.Sprintf("cluster: unknown effect %v", effect.Kind))
	}
}

// failLog records the node log's first error.
func (d *driver) failLog(err error) {
	if d.logFailure == nil {
		d.logFailure = err
	}
}

// drainLater schedules the report that a client's output has drained.
func (d *driver) drainLater(client core.ClientID) {
	d.drained = append(d.drained, client)
	d.host.After(d.wakes.At(d.cluster.World.Now()).Exponential(100*time.Microsecond), tokenDrained)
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

// Busy implements sim.BusyProcess. It sends the node's core.BusySignal as embernode does.
func (d *driver) Busy(took time.Duration) (again time.Duration) {
	if d.node == nil {
		return 0
	}
	signal := d.node.BusySignal()
	if signal == nil || took > signal.Limit {
		return 0
	}
	if took > 0 {
		for i := range signal.Datagrams {
			d.carryOut(&signal.Datagrams[i])
		}
	}
	return signal.Interval
}
