package clientio

import (
	"log/slog"
	"math"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core"
)

// netDriver is a portable Driver with one reader goroutine for each socket.
//
// A reader waits for its socket, reads into a pooled buffer, and queues the buffer for the loop.
// Only the first reader that finds the loop asleep wakes it, and the loop then yields to the other
// ready readers (see sleep). So on one processor, a whole batch is collected with a single switch
// to the loop. On more processors the readers run in parallel with the loop, which costs more than
// it gains unless the machine is otherwise idle.
//
// The loop writes replies itself, without blocking. A writer goroutine sends what the socket does
// not accept immediately.
type netDriver struct {
	// The policy belongs to the loop, which changes its options only under the mutex.
	outputPolicy
	clientCount
	listeners []net.Listener
	// accepting waits for the listeners' goroutines, and ended for the connections'.
	accepting, ended sync.WaitGroup

	// The following fields belong to the loop.

	events Events
	// connections holds the open connections by ID.
	connections []*netConnection
	// free lists the unused IDs below len(connections).
	free []core.ClientID
	// dirty lists the connections with new output since the last Flush.
	dirty []*netConnection
	// drained lists the connections to report in the next Events.Drained.
	drained []*netConnection
	// lost lists those that failed a write or exceeded a limit, for the next Events.Closed.
	lost []*netConnection
	// leaving lists the connections in the current Events.Closed, to release after this iteration.
	leaving []*netConnection
	// writing counts the writer goroutines.
	writing  int
	alarm    alarm
	stopping bool
	// taken holds the arrivals of the current iteration.
	taken arrivals
	// plain holds its decrypted input, and records is scratch space for the TLS records of one write.
	plain, records []byte

	// mutex guards the following fields and some of netConnection's.
	mutex   sync.Mutex
	arrived arrivals
	// asleep is set while the loop waits on signal. woken keeps it from going to sleep.
	asleep, woken bool
	// closed is set when Shutdown is about to collect new connections for the last time.
	closed  bool
	buffers bufferPool

	// signal wakes the loop. It is sent to only while asleep is set.
	signal chan struct{}
}

// arrivals holds what the goroutines have queued for the loop.
type arrivals struct {
	opened  []*netConnection
	inputs  []chunk
	ended   []*netConnection
	written []*netConnection
}

// chunk is the result of one read.
type chunk struct {
	connection *netConnection
	buffer     []byte // from the pool
	size       int
}

func (a *arrivals) empty() bool {
	return len(a.opened)+len(a.inputs)+len(a.ended)+len(a.written) == 0
}

func (a *arrivals) reset() {
	clear(a.opened)
	clear(a.inputs)
	clear(a.ended)
	clear(a.written)
	a.opened, a.inputs, a.ended, a.written = a.opened[:0], a.inputs[:0], a.ended[:0], a.written[:0]
}

// newNetDriver serves the clients that connect to the listeners.
func newNetDriver(listeners []net.Listener, options Options, log *slog.Logger) *netDriver {
	d := &netDriver{outputPolicy: newOutputPolicy(options, log), listeners: listeners, signal: make(chan struct{}, 1)}
	d.setLimits(&options)
	d.alarm.init(d.Wake)
	for _, listener := range listeners {
		d.accepting.Go(func() { d.accept(listener) })
	}
	return d
}

// Wake implements Driver.
func (d *netDriver) Wake() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.woken = true
	d.signalLoop()
}

// signalLoop wakes the loop if it is asleep. The mutex must be held.
func (d *netDriver) signalLoop() {
	if d.asleep {
		d.asleep = false
		d.signal <- struct{}{}
	}
}

// Wait implements Driver.
func (d *netDriver) Wait(deadline time.Duration) *Events {
	d.endIteration()
	d.sleep(min(deadline, d.nextCheck))
	d.now = d.options.Clock()
	d.beginIteration()
	d.checkTimeouts()
	return &d.events
}

// checkTimeouts enforces all deadlines. It is called in every iteration, but scans the connections
// only when a check is due.
func (d *netDriver) checkTimeouts() {
	if d.nextCheck > d.now {
		return
	}
	d.nextCheck = d.nextIdleCheck()
	for _, c := range d.connections {
		if c != nil && d.knows(c) {
			d.checkClient(c)
		}
	}
}

// checkClient closes a client that has given up, or has been idle or over the soft limit for too
// long.
func (d *netDriver) checkClient(c *netConnection) {
	if c.hasGivenUp(d.now, func() bool { return connectionIsReset(c.socket) }) {
		d.abandon(c)
	}
	if c.beyondSoft || c.slowed {
		c.creditIfStuck(d.now, c.hasInput)
		d.afterOutput(c)
	}
	if d.timedOut(&c.clientState) {
		d.leave(c)
	}
}

// Configure implements Driver.
func (d *netDriver) Configure(options Options) {
	d.mutex.Lock() // the listeners' goroutines read the options
	defer d.mutex.Unlock()
	d.options = d.options.changed(options)
	d.setLimits(&options)
	d.checkAt(0)
}

// endIteration releases the connections that were reported as closed.
func (d *netDriver) endIteration() {
	for _, c := range d.leaving {
		c.finishing = true
		d.afterOutput(c)
	}
	clear(d.leaving)
	d.leaving = d.leaving[:0]
	d.events.reset()
	d.plain = d.plain[:0]
	if cap(d.plain) > maxLargeKept*largeBuffer {
		d.plain = nil
	}
}

// sleep releases the buffers of the last iteration, waits for arrivals, and takes them.
func (d *netDriver) sleep(deadline time.Duration) {
	d.mutex.Lock()
	for i := range d.taken.inputs {
		d.taken.inputs[i].release()
	}
	d.taken.reset()
	idle := d.arrived.empty() && !d.woken && len(d.drained)+len(d.lost) == 0
	if idle && d.alarm.set(deadline, d.options.Clock()) {
		d.asleep = true
		d.mutex.Unlock()
		<-d.signal
		// Let the other ready readers add their input to this iteration.
		runtime.Gosched()
		d.mutex.Lock()
	}
	d.woken = false
	d.taken, d.arrived = d.arrived, d.taken
	d.mutex.Unlock()
}

// beginIteration converts the arrivals to events.
func (d *netDriver) beginIteration() {
	for _, c := range d.taken.written {
		d.written(c)
	}
	for _, c := range d.taken.opened {
		d.open(c)
	}
	for i := range d.taken.inputs {
		input := &d.taken.inputs[i]
		if c := input.connection; d.knows(c) {
			d.addInput(c, input.buffer[:input.size])
		}
	}
	for _, c := range d.drained {
		if d.knows(c) {
			d.events.Drained = append(d.events.Drained, c.id)
		}
	}
	d.drained = d.drained[:0]
	for _, c := range d.taken.ended {
		d.endInput(c)
	}
	for _, c := range d.lost {
		d.leave(c)
	}
	d.lost = d.lost[:0]
}

// addInput adds what a connection has read to the batch.
func (d *netDriver) addInput(c *netConnection, input []byte) {
	c.active = d.now
	if c.tls != nil {
		input = d.decrypt(c, input)
	}
	if len(input) > 0 {
		d.events.Batch.Inputs = append(d.events.Batch.Inputs, core.ClientInput{Client: c.id, Bytes: input})
	}
}

// decrypt returns the plaintext of a TLS client's input, and sends the alert or key update that the
// input may cause.
func (d *netDriver) decrypt(c *netConnection, input []byte) []byte {
	start := len(d.plain)
	var ended bool
	d.plain, ended = c.tls.decrypt(d.plain, input)
	if ended {
		d.stopReader(c)
	}
	if c.hasRecords() {
		d.write(c)
		d.afterOutput(c)
	}
	return d.plain[start:]
}

// endInput handles the end of a connection's reader.
func (d *netDriver) endInput(c *netConnection) {
	c.ended = true
	if c.recalled {
		d.leave(c)
	} else if d.knows(c) {
		d.events.Ended = append(d.events.Ended, c.id)
	}
}

// knows reports whether the node still regards the connection as open.
func (d *netDriver) knows(c *netConnection) bool {
	return int(c.id) < len(d.connections) && d.connections[c.id] == c && !c.finishing
}

// open assigns a client ID to a connection and starts its reader.
func (d *netDriver) open(c *netConnection) {
	if d.stopping {
		c.socket.Close()
		d.socketClosed(c)
		return
	}
	c.id = d.newID()
	d.connections[c.id] = c
	c.active = d.now
	d.events.Opened = append(d.events.Opened, c.from.opened(c.id))
	d.ended.Go(c.serve)
	if c.tls != nil {
		c.tls.enterLoop()
		d.addInput(c, nil) // the handshake may have read a request
	}
}

func (d *netDriver) newID() core.ClientID {
	if len(d.free) == 0 {
		d.free = append(d.free, core.ClientID(len(d.connections)))
		d.connections = append(d.connections, nil)
	}
	id := d.free[len(d.free)-1]
	d.free = d.free[:len(d.free)-1]
	return id
}

func (d *netDriver) reserve(from *Origin) (id core.ClientID, refusal string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if refusal = d.countClient(&d.options, from); refusal != "" {
		return 0, refusal
	}
	return d.newID(), ""
}

func (d *netDriver) unreserve(id core.ClientID, from *Origin) {
	d.free = append(d.free, id)
	d.uncountClient(from)
}

// leave reports a connection as closed. The node can still reply to it in this iteration.
func (d *netDriver) leave(c *netConnection) {
	if d.knows(c) && !c.leaving {
		c.leaving = true
		d.events.Closed = append(d.events.Closed, core.ClientClosed{Client: c.id, Overrun: c.overrun})
		d.leaving = append(d.leaving, c)
	}
}

// forget frees the ID of a connection that is being released.
func (d *netDriver) forget(c *netConnection) {
	d.connections[c.id] = nil
	d.free = append(d.free, c.id)
}

// Shutdown implements Driver.
func (d *netDriver) Shutdown(grace time.Duration) {
	d.stopping = true
	for _, listener := range d.listeners {
		listener.Close() // no data is at stake
	}
	d.accepting.Wait()
	deadline := d.options.Clock() + grace
	for d.writing > 0 && d.options.Clock() < deadline {
		d.Wait(deadline)
	}
	d.mutex.Lock()
	d.closed = true
	d.mutex.Unlock()
	d.Wait(0) // collect the connections accepted at the last moment
	for _, c := range d.connections {
		if c == nil {
			continue
		}
		if !c.blocked && c.addCloseNotify() {
			d.write(c)
		}
		c.release(false)
	}
	d.ended.Wait()
	d.alarm.timer.Stop() // a pending timer would keep the node in memory
}

// alarm wakes the loop at a deadline.
type alarm struct {
	timer *time.Timer
	// at is when the timer fires, or has fired.
	at time.Duration
}

func (a *alarm) init(wake func()) {
	a.timer = time.AfterFunc(math.MaxInt64, wake)
	a.at = math.MaxInt64
}

// set makes the alarm fire no later than deadline. It may fire sooner, for an earlier deadline that
// no longer applies. set reports false if deadline has already passed.
func (a *alarm) set(deadline, now time.Duration) bool {
	if deadline <= now {
		return false
	}
	if a.at <= now || deadline < a.at {
		a.timer.Reset(deadline - now)
		a.at = deadline
	}
	return true
}
