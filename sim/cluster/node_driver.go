package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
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
	tokenWake       = iota + 1 // hand the gathered client input to the node
	tokenSync                  // the sync of the log is done
	tokenSyncBegins            // it has begun
	tokenDrained               // what was sent to some clients has left
	tokenClose                 // some streams of the bus are closed
	tokenReopen                // the log that has failed is tried again

	// The same of the data log, of which some more is loaded, and which is to be synced or is written.
	tokenLoad
	tokenDataDue
	tokenDataWritten
	tokenDataSyncBegins
	tokenDataSync
	tokenDataReopen
	tokenRepeated  // a datagram comes once more
	tokenDataBegin // the node is to have a log of its data again
	tokenSeeds     // the names of the seed peers are looked up
	tokenCalled    // servers outside of the cluster are not found
	tokenDiscarded // the data that a full sync will erase are saved
)

// saveTime is how long a node takes to save the data that a full sync will erase. No file is written.
const saveTime = 50 * time.Millisecond

// driver is the simulator's host of one node: what embernode's loop is in production.
type driver struct {
	cluster *Cluster
	index   int // of the node in the cluster
	host    *sim.Host
	node    *core.Node
	began   time.Duration // when this life did
	log     *storage.Log
	clients transport.Bus // the port for clients
	bus     transport.Bus // the port for other nodes
	sealed  *sealedPort   // what is sealed there; nil without a secret
	streams streamNames
	conns   connectionNames
	// latestLog is that of the client whose command has begun last. While a script is suspended it stays that of its client, who may leave, and whose number another one
	// may get.
	latestLog *connectionLog

	// batch is what clients have sent since the node last looked. Its bytes are copies, in arena.
	batch  core.ClientBatch
	arena  []byte
	asleep bool // no wake-up is on its way
	// due is the node's deadline, if dueKnown is set: only a step changes it.
	due      time.Duration
	dueKnown bool
	// datagram and streamData are memory of events.
	datagram   core.Datagram
	streamData core.StreamData
	// wakes draws how long the node sleeps on arrived input, which decides where batches end.
	wakes   *random.Moments
	drained []core.ClientID // those whose replies are on their way out
	called  []uint64        // calls to other servers, of which a simulated world has none
	sync    logSync
	disk    *slowDisk // that of the log
	// closing are streams that the node has closed and that are open still: what is read from them meanwhile comes to the node.
	closing []transport.StreamID
	// spoke is set once the node has said something to others.
	spoke bool
	// logFailure is what has ended the log, if anything has, until it is open again.
	logFailure error
	data       dataLog
	ledger     ledger
	logged     logged
	flushing   flushing
	recall     recall
	boot       announcement
	pause      wakefulness
	// received are the connections of operators.
	received map[core.ClientID]*orderReceived
	watched  watched
	// busBytes counts what the node has sent to others in this life, and received from them.
	busBytes int64
	peers    incarnationsHeld
	heard    heard
	probing  probing
	repeated repeated
	sighted  sightingsHeld
	// configurations counts those that the node has had in force in this life.
	configurations int
	// slots is what a client should know of the latest of these, and noted the configuration that it was last compared with.
	slots *slotCache
	noted *topology.State
	// importsIn is the configuration by which the node's imports were checked last.
	importsIn *topology.State
}

// bootNode is the program of a node's host.
func (c *Cluster) bootNode(index int) sim.Program {
	return program{func(h *sim.Host) sim.Process {
		c.vanish(index)
		d := &driver{cluster: c, index: index, host: h, began: c.World.Now(), asleep: true, wakes: h.Moments("wakes")}
		d.clients, d.bus = h.Listen(ClientPort), h.Listen(BusPort)
		if c.Config.Sealed {
			d.sealPort()
		}
		d.streams.init()
		d.conns.init()
		c.refusals[index] = d.open()
		if err := c.refusals[index]; err != nil {
			h.Crash(err.Error())
			return d
		}
		c.survived(c.nodes[index], d)
		c.handovers.restart(d)
		c.nodes[index] = d
		c.relocate(index)
		d.step(&core.Start{})
		if d.data.loading {
			d.host.After(0, tokenLoad)
		}
		d.lookUpSeeds()
		return d
	}}
}

// vanish ends what the latest life of a node has left on its way to the disk.
func (c *Cluster) vanish(index int) {
	if d := c.nodes[index]; d != nil {
		d.sync.vanish()
		d.data.vanish()
	}
}

// open recovers the log and makes the node from it.
func (d *driver) open() error {
	recovered, log, err := d.openLog()
	if err != nil {
		return err
	}
	d.log = log
	if err := d.recall.recovered(recovered.Records); err != nil {
		return err
	}
	if err := d.openData(); err != nil {
		return err
	}
	options := d.cluster.nodeOptions(d.index)
	if d.cluster.untold(d.index) {
		options.Announce.Host = ""
	}
	options.Random = random.New(d.host.Moments("node").At(d.cluster.World.Now()).Uint64())
	options.News = true
	options.Reconfigure = d.configureData
	options.SaveDiscarded = func() { d.host.After(saveTime, tokenDiscarded) }
	options.MaxDatagram = min(options.MaxDatagram, d.bus.MaxDatagram())
	if !d.cluster.Config.Unchecked {
		options.Observer = d
	}
	if d.node, err = core.New(options, recovered); err != nil {
		return err
	}
	if empty := d.cluster.Config.Nodes[d.index].Empty; empty && d.cluster.spoken[d.index] == 0 { // an identity that was drawn and never told counts for nothing
		d.cluster.ids[d.index] = d.node.ID()
		d.cluster.named++
	}
	return nil
}

// recoverLog opens a node's log and reads what it holds.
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
	if d.node == nil {
		return sim.Never
	}
	if !d.dueKnown {
		d.due, d.dueKnown = max(d.node.NextDeadline(), d.host.Now()), true // a past one is no sign that the node was stopped
	}
	return d.due
}

// Handle implements sim.Process.
func (d *driver) Handle(e sim.Event) {
	switch {
	case e.Kind == sim.EventDeadline:
		d.step(&core.DeadlineReached{})
	case e.Kind == sim.EventTimer:
		d.timer(e.Token)
	case e.Port == ClientPort:
		d.clientEvent(&e)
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
		d.tellDrained()
	case tokenClose:
		d.closeStreams()
	case tokenReopen:
		d.reopenLog()
	case tokenSeeds:
		d.lookUpSeeds()
	case tokenDiscarded:
		d.step(&core.DiscardedSaved{Failed: d.data.failure != nil})
	case tokenRepeated:
		d.repeat()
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

// clientEvent gathers input; connections that open or close are told to the node behind the input that came before.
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

// gather keeps input until the node wakes up. How long that takes is drawn, so that batches end anywhere.
func (d *driver) gather(client core.ClientID, data []byte) {
	start := len(d.arena)
	d.arena = append(d.arena, data...)
	d.batch.Inputs = append(d.batch.Inputs, core.ClientInput{Client: client, Bytes: d.arena[start:len(d.arena):len(d.arena)]})
	if d.asleep {
		d.asleep = false
		d.host.After(d.wakes.At(d.cluster.World.Now()).Exponential(30*time.Microsecond), tokenWake)
	}
}

// wake hands over the gathered input.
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
	if d.sealed != nil {
		d.sealed.arrives(e)
		return
	}
	d.fromPeer(e)
}

// fromPeer hands the node what other nodes send.
func (d *driver) fromPeer(e *sim.Event) {
	d.busBytes += int64(len(e.Data))
	switch e.Kind {
	case sim.EventDatagram:
		d.repeatLater(e)
		d.datagram = core.Datagram{From: e.From, Bytes: e.Data}
		d.step(&d.datagram)
	case sim.EventStreamOpened:
		if e.Inbound {
			d.step(&core.StreamOpened{Stream: d.streams.inbound(e.Stream), Peer: e.From})
		}
	case sim.EventStreamData:
		if stream, ok := d.streams.ofBus(e.Stream); ok {
			d.streamData = core.StreamData{Stream: stream, Bytes: e.Data}
			d.step(&d.streamData)
		}
	case sim.EventStreamClosed:
		if stream, ok := d.streams.forget(e.Stream); ok {
			d.step(&core.StreamClosed{Stream: stream})
		}
	}
}

// step gives the node one event and carries out its effects. If one of them has ended the log, the node is told so next.
func (d *driver) step(event core.Event) {
	if d.node == nil {
		return
	}
	d.noteStop()
	d.dueKnown = false
	if !d.cluster.Config.Unchecked && d.cluster.reconfigures() {
		d.receive(event) // before it is executed
	}
	effects := d.node.Step(core.Clock{Now: d.host.Now(), Wall: d.host.Wall()}, event)
	if !d.cluster.Config.Unchecked && carriesGossip(event) && d.heardMore() {
		if err := d.cluster.checkIncarnations(d); err != nil {
			d.cluster.World.Fail(sim.Violation, "incarnations", err.Error())
		}
	}
	if _, heard := event.(*core.Datagram); heard && d.cluster.moves {
		if err := d.checkSightings(); err != nil {
			d.cluster.World.Fail(sim.Violation, "whereabouts", err.Error())
		}
	}
	d.inspect(event, effects)
	for i := range effects {
		d.carryOut(&effects[i])
	}
	d.takeBack(event, effects)
	d.cluster.stepped(d)
	if d.logFailure != nil && !d.sync.knowsFailure { // by now: what is told is a step of its own, in which the other log may fail
		d.tellLogFailed()
	}
	if d.data.failure != nil && !d.data.knowsFailure {
		d.tellDataFailed()
	}
}

// carriesGossip reports whether an event may change what a node believes of incarnations.
func carriesGossip(event core.Event) bool {
	switch event.(type) {
	case *core.Datagram, *core.StreamData, *core.Persisted, *core.DeadlineReached: // by the last two it may begin
		return true
	}
	return false
}

func (d *driver) carryOut(effect *core.Effect) {
	if check, err := d.checkSaid(effect); err != nil {
		d.cluster.World.Fail(sim.Violation, check, err.Error())
		return
	}
	switch effect.Kind {
	case core.Reply:
		d.clients.SendStream(d.conns.stream(effect.Client), effect.Bytes)
	case core.ReplyAndDrain:
		d.clients.SendStream(d.conns.stream(effect.Client), effect.Bytes)
		d.drained = append(d.drained, effect.Client)
		d.host.After(d.wakes.At(d.cluster.World.Now()).Exponential(100*time.Microsecond), tokenDrained)
	case core.CloseClient:
		stream := d.conns.stream(effect.Client)
		d.conns.close(stream)
		d.forgetDrain(effect.Client)
		d.clients.CloseStream(stream)
	case core.SendDatagram:
		d.speak()
		d.busBytes += int64(len(effect.Bytes))
		d.bus.SendDatagram(effect.To, effect.Bytes)
		d.answerOld(effect.To, effect.Bytes)
	case core.OpenStream:
		d.speak()
		d.streams.outbound(effect.Stream, d.bus.OpenStream(effect.To))
	case core.SendStream:
		d.busBytes += int64(len(effect.Bytes))
		d.bus.SendStream(d.streams.ofNode(effect.Stream), effect.Bytes)
	case core.CloseStream:
		if stream := d.streams.ofNode(effect.Stream); stream != 0 {
			d.closing = append(d.closing, stream)
			d.host.After(d.wakes.At(d.cluster.World.Now()).Exponential(100*time.Microsecond), tokenClose)
		}
	case core.Append:
		if effect.Log == core.DataLog {
			d.appendData(effect)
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
	case core.Stop: // takes hold when Handle returns
		if effect.Err == nil {
			d.host.Crash("stopped")
			return
		}
		d.cluster.refuse(d, effect.Err)
	case core.CallServer: // there are no servers but those of the cluster
		d.called = append(d.called, effect.Call.Number)
		d.host.After(0, tokenCalled)
	case core.Tell:
		d.tell(effect.News)
	default:
		panic(fmt.Sprintf("cluster: unknown effect %v", effect.Kind))
	}
}

// endLog notes the first error of the log.
func (d *driver) endLog(err error) {
	if d.logFailure == nil {
		d.logFailure = err
	}
}

// forgetDrain takes a client that is gone out of those whose replies are on their way: its number may be another's soon.
func (d *driver) forgetDrain(client core.ClientID) {
	d.drained = slices.DeleteFunc(d.drained, func(c core.ClientID) bool { return c == client })
}

// tellDrained lets clients go on whose replies have left. A simulated stream takes any number of bytes at once.
func (d *driver) tellDrained() {
	drained := d.drained
	d.drained = nil
	for _, client := range drained {
		d.step(&core.ClientDrained{Client: client})
	}
}

// closeStreams closes the streams of the bus that the node has done with.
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
