package cluster

import (
	"bytes"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// How a client behaves, after the defaults of go-redis where those are bounded.
const (
	maxRedirects = 5               // in a row, before an operation is given up
	maxRetries   = 8               // of what was surely not executed, before an operation is given up
	maxSplit     = 2               // of what has keys on both sides of a slot's way, which may take until somebody deletes them
	replyTimeout = 3 * time.Second // from sending to the reply
	retryBackoff = 50 * time.Millisecond
)

// client is a cluster-aware client on a host of its own. It speaks RESP bytes on simulated streams,
// follows MOVED and ASK in its Style, and repeats what surely had no effect. It never repeats a write whose outcome it does not know.
type client struct {
	cluster *Cluster
	number  int
	host    *sim.Host
	random  *random.Moments
	bus     transport.Bus
	style   Style
	cache   slotCache
	// home is where a client without a map sends its commands, not valid if that is yet to be chosen.
	home transport.Address
	// depth is how many operations it has under way at once; those on one connection are pipelined.
	depth       int
	underWay    int
	beside      int // errands that go on beside these
	queue       taskQueue
	retries     []retry
	unsent      []unsent
	connections []*connection
	opened      int  // connections so far, to name them
	refreshing  bool // a CLUSTER SLOTS is under way
	// paused is the node to which it has said CLIENT PAUSE or UNPAUSE last, and most often the one to which it says so next.
	paused transport.Address
	// reply is the one that is being handled.
	reply resp.Value
	// awaited is how many replies are still to come, on all connections. The first of them is overdue at deadline, if that is not stale.
	awaited  int
	deadline time.Duration
	stale    bool
	// due is scratch of expire.
	due []*task
	// finished are tasks that are done with, whose memory others may take.
	finished []*task
	// encoded is scratch of encode.
	encoded []byte
	// half and zeros are memory of halfOf.
	half, zeros []byte
}

// bootClient is the program of a client's host.
func (c *Cluster) bootClient(index int) sim.Program {
	return program{func(h *sim.Host) sim.Process {
		settings := c.Config.Clients[index]
		p := &client{
			cluster: c, number: settings.Number, host: h, random: h.Moments("client"), bus: h.Listen(1), depth: settings.Depth, style: settings.Style,
		}
		if c.slots == nil && c.state != nil {
			c.slots = slotsOf(c.state)
		}
		p.cache.fill(settings.Cache, c.slots, c.members)
		c.clients[index] = p
		return p
	}}
}

// Handle implements sim.Process.
func (c *client) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventInput:
		c.told(e.Args)
	case sim.EventStreamData:
		c.data(e.Stream, e.Data)
	case sim.EventStreamClosed:
		if conn := c.byStream(e.Stream); conn != nil {
			c.drop(conn)
		}
	case sim.EventDeadline:
		c.expire()
	}
	c.work()
}

// told takes an input: an instruction, or an operation.
func (c *client) told(args []string) {
	if args[0] == workload.InputHalfCommand {
		size, _ := strconv.Atoi(args[1]) // as validatePlan has found
		c.sendHalf(size)
		return
	}
	c.queue.push(c.newTask(args))
}

// NextDeadline implements sim.Process: the first reply that is overdue, or the first retry.
func (c *client) NextDeadline() time.Duration {
	deadline := sim.Never
	if c.awaited > 0 {
		deadline = c.replyDeadline()
	}
	for i := range c.retries {
		deadline = min(deadline, c.retries[i].at)
	}
	for i := range c.unsent {
		deadline = min(deadline, c.unsent[i].at)
	}
	return deadline
}

// replyDeadline returns when the first of the replies that are still to come is overdue.
func (c *client) replyDeadline() time.Duration {
	if c.stale {
		c.deadline, c.stale = sim.Never, false
		for _, conn := range c.connections {
			if len(conn.waiting) > 0 {
				c.deadline = min(c.deadline, conn.waiting[0].deadline)
			}
		}
	}
	return c.deadline
}

// Idle reports whether the client has nothing left to do.
func (c *client) idle() bool { return c.underWay == 0 && c.beside == 0 && c.queue.len() == 0 }

// work begins queued operations as long as there is room.
func (c *client) work() {
	for c.underWay < c.depth && c.queue.len() > 0 {
		t := c.queue.pop()
		if !c.cluster.answerable(t) {
			continue
		}
		if t.aside() {
			c.beside++
		} else {
			c.underWay++
		}
		c.cluster.history.start(t, c.cluster.World.Now())
		c.send(t)
	}
}

// send puts a task on the connection to whom it concerns.
func (c *client) send(t *task) {
	switch {
	case t.transaction != nil:
		c.sendTransaction(t)
		return
	case t.scan != nil:
		c.sendScan(t)
		return
	case t.errand != nil:
		t.errand.next(c, t)
		return
	}
	conn := c.connectionFor(t, c.target(t))
	if t.asking {
		conn.write(c, askingCommand, nil)
	}
	t.target, t.asking = transport.Address{}, false
	if t.op == nil {
		conn.write(c, slotsCommand, t)
		return
	}
	c.sendOperation(conn, t)
}

func (c *client) sendOperation(conn *connection, t *task) {
	args, script := c.asScript(t.op)
	conn.write(c, c.encode(args...), t)
	t.op.attempted(Attempt{
		At: c.cluster.World.Now(), log: conn.log, Ordinal: conn.sent, Script: script,
	})
}

// operate begins an operation at once, on a connection that an errand has to itself. If it is sent elsewhere it goes on as all others do.
func (c *client) operate(conn *connection, args []string) {
	t := c.newTask(args)
	t.waits = false // it has somewhere to wait
	c.underWay++
	c.cluster.history.start(t, c.cluster.World.Now())
	c.sendOperation(conn, t)
}

// target is where a task goes next: where a redirect said, else to the owner as cached, else anywhere.
func (c *client) target(t *task) transport.Address {
	if t.target.IsValid() {
		return t.target
	}
	if !c.keepsMap() {
		return c.homeNode()
	}
	if t.keyed {
		if heir, early := c.heir(t.slot); early {
			return heir
		}
		if owner, ok := c.cache.owner(t.slot); ok && !c.cluster.givenUp(owner) {
			return owner
		}
	}
	return c.anyone()
}

// anyone draws a member.
func (c *client) anyone() transport.Address {
	members := c.cluster.members
	if c.cluster.partial {
		if healed := slices.DeleteFunc(slices.Clone(members), c.cluster.givenUp); len(healed) > 0 {
			members = healed
		}
	}
	return members[c.random.At(c.cluster.World.Now()).IntN(len(members))]
}

// heir reports whether a client goes to the node that a whole slot is on its way to, before that has it, as somebody does who was told of the move
// (Config.Heirs), and returns its address.
func (c *client) heir(slot slots.Slot) (address transport.Address, early bool) {
	if c.cluster.Config.Heirs == 0 {
		return address, false
	}
	state := c.cluster.reference()
	if state == nil {
		return address, false
	}
	for _, move := range state.Migrations() {
		if move.Slots.Contains(slot) && !move.Committed && c.random.At(c.cluster.World.Now()).Chance(c.cluster.Config.Heirs) {
			if target := c.cluster.primaryOf(move.Target); target != nil {
				return c.cluster.addresses[target.index], true
			}
		}
	}
	return address, false
}

// answered handles the reply to a task.
func (c *client) answered(conn *connection, t *task, reply *resp.Value) {
	switch {
	case t.scan != nil:
		c.scanned(t, reply)
		return
	case t.errand != nil:
		t.errand.answered(c, t, reply)
		return
	}
	if t.op == nil {
		c.refreshing = false
		if !c.cache.load(reply, conn.address) && reply.Kind != resp.KindError {
			c.cluster.World.Fail(sim.Violation, "cluster slots", fmt.Sprintf("CLUSTER SLOTS on %v is not what clients understand: %v", conn.address, reply))
			return
		}
		c.cluster.checkView(&c.cache, conn.address, reply.Kind)
		return
	}
	if t.transaction != nil {
		c.transactionReply(conn, t, reply)
		return
	}
	if t.waits {
		conn.held = false
		t.op.unblocked = c.cluster.unblocks(conn, t.lastAttempt().At)
	}
	if reply.Kind == resp.KindError && bytes.HasPrefix(reply.Str, []byte("UNBLOCKED ")) {
		t.harmless(reply.Str)
		c.finish(t, Refused)
		return
	}
	if reply.Kind == resp.KindError && isRefusal(reply.Str) {
		t.harmless(reply.Str)
		c.again(conn, t, reply.Str)
		return
	}
	if t.op.crossSlot {
		if reply.Kind == resp.KindError && bytes.HasPrefix(reply.Str, []byte("CROSSSLOT ")) {
			t.harmless(reply.Str)
			c.finishWith(t, c.cluster.history.replies.model(reply))
			return
		}
		c.cluster.World.Fail(sim.Violation, "cross slot", fmt.Sprintf("%q has keys in several slots, and %v answers %v", t.op.Args, conn.address, reply))
		return
	}
	c.finishWith(t, c.cluster.history.replies.model(reply))
}

// isRefusal reports whether an error says that nothing was executed, since the command has to go elsewhere or wait.
func isRefusal(text []byte) bool {
	if _, ok := redirect.Parse(text); ok {
		return true
	}
	if bytes.HasPrefix(text, []byte("ERR Script attempted to ")) {
		return true // what the script calls was refused
	}
	code, _, _ := bytes.Cut(text, []byte(" "))
	return slices.Contains([]string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "OOM", "MISCONF", "BUSY"}, string(code))
}

// again sends a refused task once more: where a redirect points, or later.
func (c *client) again(conn *connection, t *task, refusal []byte) {
	to, redirected := redirect.Parse(refusal)
	switch {
	case redirected:
		c.follow(conn, t, to)
	case bytes.HasPrefix(refusal, []byte("TRYAGAIN ")):
		if c.cluster.calm() { // nobody brings the keys together any more
			c.finish(t, Refused)
		} else {
			c.laterUpTo(t, maxSplit)
		}
	case bytes.HasPrefix(refusal, []byte("OOM ")): // which may last
		c.finish(t, Refused)
	case bytes.HasPrefix(refusal, []byte("CLUSTERDOWN Hash slot not served")):
		// The node may have left the cluster, or have the address of one that did: others know more. An owner whose cluster is down is the owner still.
		c.cache.owners[t.slot] = 0
		c.leaveHome(conn.address)
		c.later(t)
	default:
		c.later(t)
	}
}

func (t *task) lastAttempt() *Attempt { return &t.op.Attempts[len(t.op.Attempts)-1] }

// harmless notes that a node has answered the latest attempt with an error instead of executing it.
func (t *task) harmless(refusal []byte) {
	attempt := t.lastAttempt()
	attempt.Harmless, attempt.Refusal = true, string(refusal)
}

// endpointOf returns the address that a redirect of a node points to; false if it is none.
func endpointOf(to redirect.Redirect, source transport.Address) (transport.Address, bool) {
	if to.Endpoint == "" {
		return source, true
	}
	host, err := netip.ParseAddr(to.Endpoint)
	return netip.AddrPortFrom(host, to.Port), err == nil
}

// follow goes where a redirect points.
func (c *client) follow(conn *connection, t *task, to redirect.Redirect) {
	address, ok := endpointOf(to, conn.address)
	if !ok {
		c.cluster.World.Fail(sim.Violation, "redirect", fmt.Sprintf("%v redirects to %q, which is no address", conn.address, to.Endpoint))
		return
	}
	if to.Kind == redirect.KindMoved && address == conn.address {
		if c.cluster.plans(sim.FaultMove) && !c.cluster.agreed { // the owner was at this address before
			c.later(t)
			return
		}
		c.cluster.World.Fail(sim.Violation, "redirect", fmt.Sprintf("%v redirects %q to itself", address, t.op.Args))
		return
	}
	if t.waits && t.lastAttempt().command().executed > 0 {
		t.redirects = 0 // it has come to the slot's owner and waited there, until the slot moved on
	}
	t.redirects++
	t.asked = t.asked || to.Kind == redirect.KindAsk
	if most := c.cluster.mostRedirects(); t.redirects > most && (most == 1 || !t.asked) {
		c.cluster.World.Fail(sim.Violation, "redirects", fmt.Sprintf("%q is redirected %d times, the last time from %v to %v, and nothing keeps them from knowing who serves it",
			t.op.Args, t.redirects, conn.address, address))
		return
	}
	if t.redirects > maxRedirects {
		c.later(t)
		return
	}
	c.learn(to, address)
	if to.Kind == redirect.KindAsk {
		c.cluster.history.asked++
		t.target, t.asking = address, true
		if c.hesitates(t) {
			return
		}
	} else {
		c.cluster.history.moved++
		t.target = address
	}
	c.send(t)
}

// hesitation is how late a client follows an ASK at most, if it is late (Config.Hesitations).
const hesitation = 3 * time.Second

// hesitates reports whether a client follows an ASK later: the slot may have gone another way by then, and come back to this one.
func (c *client) hesitates(t *task) bool {
	if c.cluster.Config.Hesitations == 0 {
		return false
	}
	source := c.random.At(c.cluster.World.Now())
	if !source.Chance(c.cluster.Config.Hesitations) {
		return false
	}
	c.retries = append(c.retries, retry{at: c.host.Now() + source.Duration(0, hesitation), task: t})
	return true
}

// mostRedirects returns how often an operation may be redirected. Where nobody changes the configuration, and where everybody has come to
// the same one, the first redirect leads to whoever serves the slot. Where nothing disturbs the nodes, no two of them take each other for the owner
// of a slot that changes hands; but one that does not import it any more may still be taken for its target (ASK).
func (c *Cluster) mostRedirects() int {
	switch {
	case c.agreed || !c.reconfigures() && !c.plans(sim.FaultMove):
		return 1
	case c.faultless():
		return maxRedirects
	}
	return math.MaxInt
}

// refresh asks a node for all slots, unless such a question is under way.
func (c *client) refresh(address transport.Address) {
	if c.refreshing {
		return
	}
	c.refreshing = true
	c.send(&task{target: address})
}

var slotsCommand = resp.AppendCommand(nil, "CLUSTER", "SLOTS")

// later sends a task again after a while, or gives it up.
func (c *client) later(t *task) { c.laterUpTo(t, maxRetries) }

// laterUpTo sends a task again after a while, unless it has been sent that often.
func (c *client) laterUpTo(t *task, retries int) {
	t.retries++
	if t.retries > retries {
		c.finish(t, Refused)
		return
	}
	c.retryLater(t)
}

// retryLater sends a task again after a while, the longer the more often that was so. It finds its way anew: the cache may have changed.
func (c *client) retryLater(t *task) {
	t.redirects, t.asked = 0, false
	wait := c.random.At(c.cluster.World.Now()).Duration(retryBackoff/2, retryBackoff) << min(t.retries, 5)
	c.retries = append(c.retries, retry{at: c.host.Now() + wait, task: t})
}

// lost handles a task whose reply will never come.
func (c *client) lost(t *task) {
	switch {
	case t.scan != nil:
		c.scanLost(t)
	case t.errand != nil:
		t.errand.lost(c, t)
	case t.op == nil:
		c.refreshing = false
	case t.op.readOnly || t.transaction != nil && t.transaction.isAhead:
		c.later(t)
	default:
		c.finish(t, Unknown)
	}
}

// finishWith ends the task of an operation that was answered.
func (c *client) finishWith(t *task, reply linearizability.Reply) {
	t.op.Reply = reply
	c.finish(t, Answered)
}

// finish ends the task of an operation. Nothing may hold the task afterwards.
func (c *client) finish(t *task, outcome Outcome) {
	if t.op.Outcome != Pending {
		panic(fmt.Sprintf("cluster: operation %d finishes twice", t.op.ID))
	}
	t.op.Outcome, t.op.Return = outcome, c.cluster.World.Now()
	if t.aside() {
		c.beside--
	} else {
		c.underWay--
	}
	c.finished = append(c.finished, t)
}

// expire drops the connections with overdue replies and sends what is due again.
func (c *client) expire() {
	c.sendUnsent()
	now := c.host.Now()
	for _, conn := range slices.Clone(c.connections) {
		if len(conn.waiting) > 0 && conn.waiting[0].deadline <= now {
			if t := conn.waiting[0].task; t != nil && t.waits && t.patience > 0 {
				t.lastAttempt().overdue = c.cluster.World.Now()
			}
			c.bus.CloseStream(conn.stream)
			c.drop(conn)
		}
	}
	c.due = c.due[:0]
	c.retries = slices.DeleteFunc(c.retries, func(r retry) bool {
		if r.at > now {
			return false
		}
		c.due = append(c.due, r.task)
		return true
	})
	for _, t := range c.due {
		c.send(t)
	}
}
