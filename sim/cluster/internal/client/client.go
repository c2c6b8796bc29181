package client

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// Client limits. They follow the defaults of go-redis where those are finite.
const (
	maxRedirects = facts.MaxRedirects // in a row, before the client backs off
	maxRetries   = 8                  // of a command that was certainly not executed
	// of a command whose keys a migration has split, which may last until they are deleted
	maxSplitRetries = 2
	ReplyTimeout    = 3 * time.Second // from sending a command to its reply
	retryBackoff    = 50 * time.Millisecond
)

// client is a cluster-aware client on its own host. It speaks RESP on simulated streams, follows
// MOVED and ASK according to its Style, and retries commands that certainly had no effect. Only with
// a Policy does it retry a write whose outcome is unknown.
type client struct {
	group   *Group
	env     *env.Env
	history *History
	number  int
	host    *sim.Host
	random  *random.Moments
	bus     transport.Bus
	style   Style
	timeout time.Duration // for a reply
	policy  Policy
	cache   slotCache
	// loadedAt is when the cache was last loaded, and unreachable has the nodes to which a connection
	// has failed since. Only a client with a Policy uses them.
	loadedAt    time.Duration
	unreachable []transport.Address
	// home is where a client without a slot map sends commands. It is invalid until chosen.
	home transport.Address
	// primaryPort is set if the client sends its operations to the primary port.
	primaryPort bool
	// notices is set if the client asks for notices of failovers and migrations.
	notices bool
	// depth limits the operations in flight. Operations on one connection are pipelined.
	depth       int
	inFlight    int
	background  int     // tasks in flight that do not count toward depth
	queue       []*task // tasks that have not started
	timers      []timer
	connections []*connection
	opened      int  // connections opened so far, for their names
	refreshing  bool // a CLUSTER SLOTS is in flight
	// paused is the node that got the latest CLIENT PAUSE or UNPAUSE. The next one usually goes
	// there too.
	paused transport.Address
	// reply is the reply being handled.
	reply resp.Value
	// encoded is scratch space for write.
	encoded []byte
}

// Handle implements sim.Process.
func (c *client) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventInput:
		c.handleInput(e.Args)
	case sim.EventStreamOpened:
		if conn := c.byStream(e.Stream); conn != nil {
			c.onOpened(conn)
		}
	case sim.EventStreamData:
		c.data(e.Stream, e.Data)
	case sim.EventStreamClosed:
		if conn := c.byStream(e.Stream); conn != nil && !c.followPrimary(conn, e.Reason) {
			c.drop(conn)
		}
	case sim.EventDeadline:
		c.expire()
	}
	c.work()
}

// handleInput handles one input of the plan.
func (c *client) handleInput(args []string) {
	if args[0] == aim.After {
		c.group.aims.Add(c.host.Name(), args)
		return
	}
	if args[0] == workload.InputHalfCommand {
		size, _ := strconv.Atoi(args[1]) // Validate has checked it
		c.sendHalf(size)
		return
	}
	t := c.newTask(args)
	if t.op != nil && c.hasPolicy() {
		t.op.asked = c.env.Now()
	}
	c.queue = append(c.queue, t)
}

// NextDeadline implements sim.Process. It returns the next reply timeout or timer.
func (c *client) NextDeadline() time.Duration {
	deadline := sim.Never
	for _, conn := range c.connections {
		deadline = min(deadline, conn.deadline())
	}
	for i := range c.timers {
		deadline = min(deadline, c.timers[i].at)
	}
	return deadline
}

// idle reports whether the client has nothing left to do.
func (c *client) idle() bool { return c.inFlight == 0 && c.background == 0 && len(c.queue) == 0 }

// work starts queued tasks until depth is reached.
func (c *client) work() {
	for c.inFlight < c.depth && len(c.queue) > 0 {
		t := c.queue[0]
		c.queue = c.queue[1:]
		if c.group.worthTrying(t) {
			c.start(t)
		}
	}
}

// start begins a task and sends its first command.
func (c *client) start(t *task) {
	c.begin(t)
	c.send(t)
}

// begin counts a task as in flight, and adds it to the history.
func (c *client) begin(t *task) {
	if t.inBackground() {
		c.background++
	} else {
		c.inFlight++
	}
	c.history.start(t, c.env.Now())
}

// end counts a task as no longer in flight.
func (c *client) end(t *task) {
	if t.inBackground() {
		c.background--
	} else {
		c.inFlight--
	}
}

// send sends a task's next command to the right node.
func (c *client) send(t *task) {
	if c.hasPolicy() {
		c.reloadIfOld()
	}
	switch {
	case t.side != nil:
		t.side.Start()
	case t.op.composed != nil:
		c.sendComposed(t)
	case t.transaction != nil:
		c.sendTransaction(t)
	default:
		c.askTarget(t)
		c.sendOperation(c.connectionFor(t, c.target(t)), t)
	}
}

func (c *client) sendOperation(conn *connection, t *task) {
	args, script := c.asScript(t.op)
	t.function = script && strings.HasPrefix(args[0], "FCALL")
	c.sendCommand(conn, t, 0, args, script)
}

// sendCommand sends an attempt that is one command, or one call of a script, for a database.
func (c *client) sendCommand(conn *connection, t *task, database int, args []string, script bool) {
	if t.takeRedirect() {
		conn.write(c, nil, "ASKING")
	}
	ordinal := c.writeIn(database, conn, t, args)
	t.op.Attempts = append(t.op.Attempts, Attempt{At: c.env.Now(), log: conn.log, Ordinal: ordinal, Script: script})
}

// target returns the node that gets a task next: the one named by a redirect, else the cached owner
// of the slot, else any member.
func (c *client) target(t *task) transport.Address {
	if t.target.IsValid() {
		return t.target
	}
	if c.primaryPort && t.op != nil && !c.env.Reading {
		return Balancer
	}
	if !c.keepsMap() {
		return c.homeNode()
	}
	if t.keyed {
		if importer, early := c.migrationTarget(t.slot); early {
			return importer
		}
		// In standalone mode no other node would redirect the client to the owner.
		if owner, ok := c.cache.owner(t.slot); ok && (c.env.Standalone() || !c.group.unhealedAddress(owner)) {
			return owner
		}
	}
	return c.randomMember()
}

// randomMember returns the address of a random member. The final reads must succeed, so they avoid
// the nodes that have left the cluster, and use those that have joined if no others remain.
func (c *client) randomMember() transport.Address {
	members := c.env.InitialMembers
	if c.env.Facts.PartlyHealed || c.env.Reading {
		for _, all := range [][]transport.Address{members, c.env.Addresses} {
			if usable := slices.DeleteFunc(slices.Clone(all), c.group.cannotServeAt); len(usable) > 0 {
				members = usable
				break
			}
		}
	}
	return members[c.random.At(c.env.Now()).IntN(len(members))]
}

// askTarget may send a new operation on an open slot straight to the slot's target, after ASKING
// (Settings.Askers). A client does that if it was redirected for another key or in an earlier
// migration, and the target must then find out whether the source has the key.
func (c *client) askTarget(t *task) {
	share := c.group.settings.Askers
	isNew := t.keyed && t.op != nil && len(t.op.Attempts) == 0
	if share == 0 || !isNew || !c.env.InChaos() {
		return
	}
	state := c.env.Reference()
	if state == nil {
		return
	}
	if open, ok := state.OpenSlotOf(t.slot); ok && c.random.At(c.env.Now()).Chance(share) {
		if target := c.env.PrimaryOf(open.Target); target != nil {
			t.target = c.env.Addresses[target.Index]
			t.asking = true
		}
	}
}

// migrationTarget returns the target of the slot's atomic migration, and true, if the client
// decides to go there before the migration has committed (Settings.Heirs).
func (c *client) migrationTarget(slot slots.Slot) (address transport.Address, early bool) {
	if c.group.settings.Heirs == 0 {
		return address, false
	}
	state := c.env.Reference()
	if state == nil {
		return address, false
	}
	for _, migration := range state.Migrations() {
		if migration.Slots.Contains(slot) && !migration.Committed &&
			c.random.At(c.env.Now()).Chance(c.group.settings.Heirs) {
			if target := c.env.PrimaryOf(migration.Target); target != nil {
				return c.env.Addresses[target.Index], true
			}
		}
	}
	return address, false
}

// answered handles the reply to a task.
func (c *client) answered(conn *connection, t *task, reply *resp.Value) {
	if t.side != nil {
		t.side.base().answered(reply)
		return
	}
	if t.op == nil {
		c.refreshing = false
		if !reply.IsError() {
			c.onReloaded()
		}
		if conn.sentinel {
			c.sentinelAnswered(conn, reply)
			return
		}
		if !c.cache.load(reply, conn.address) && !reply.IsError() {
			c.cannotUse(conn.address, reply, "CLUSTER", "SLOTS")
		}
		return
	}
	if t.transaction != nil {
		c.transactionReply(conn, t, reply)
		return
	}
	if t.op.composed != nil {
		c.composedAnswered(conn, t, respconn.Model(reply))
		return
	}
	if reply.IsError() && IsKilled(string(reply.Str)) {
		c.replyLost(t)
		return
	}
	if t.function && c.functionAnswered(conn, t, reply) {
		return
	}
	if t.blocks() {
		conn.inUse = false
		t.op.unblocked = c.group.mayHaveUnblocked(conn, t.lastAttempt().At)
	}
	if reply.IsError() && bytes.HasPrefix(reply.Str, []byte("UNBLOCKED ")) {
		t.markRefused(reply.Str)
		c.finish(t, Refused)
		return
	}
	if reply.IsError() && IsRefusal(reply.Str) {
		t.markRefused(reply.Str)
		c.handleRefusal(conn, t, reply.Str)
		return
	}
	if t.op.crossSlot {
		if !reply.IsError() || !bytes.HasPrefix(reply.Str, []byte("CROSSSLOT ")) {
			c.cannotUse(conn.address, reply, t.op.Args...)
			return
		}
		t.markRefused(reply.Str)
	}
	c.finishWith(t, respconn.Model(reply))
}

// IsRefusal reports whether an error means that the command was not executed, and must be sent
// elsewhere or later.
func IsRefusal(text []byte) bool {
	if _, ok := redirect.Parse(text); ok {
		return true
	}
	if bytes.HasPrefix(text, []byte("ERR Script attempted to ")) {
		return true // the command that the script called was refused
	}
	code, _, _ := bytes.Cut(text, []byte(" "))
	refusals := []string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "OOM", "MISCONF", "NOREPLICAS", "BUSY", "MASTERDOWN"}
	return slices.Contains(refusals, string(code))
}

// handleRefusal follows a redirect, schedules a retry, or gives the task up.
func (c *client) handleRefusal(conn *connection, t *task, refusal []byte) {
	to, redirected := redirect.Parse(refusal)
	switch {
	case redirected:
		c.follow(conn, t, to)
	case bytes.HasPrefix(refusal, []byte("TRYAGAIN ")):
		if c.group.operatorsDone() { // no operator will finish the migration
			c.finish(t, Refused)
		} else {
			c.retryUpTo(t, maxSplitRetries)
		}
	case bytes.HasPrefix(refusal, []byte("OOM ")): // memory may stay full
		c.finish(t, Refused)
	case c.env.Standalone():
		c.findPrimary(conn.address)
		c.retry(t)
	case c.hasPolicy():
		if c.policy.ReloadOnFailure && bytes.HasPrefix(refusal, []byte("CLUSTERDOWN")) {
			c.reload()
		}
		c.retry(t)
	case bytes.HasPrefix(refusal, []byte("CLUSTERDOWN Hash slot not served")),
		bytes.HasPrefix(refusal, []byte("CLUSTERDOWN")) && len(t.op.Attempts) > maxRetries/2:
		// The node may have left the cluster, or have the address of one that left, so ask another
		// node. For any other CLUSTERDOWN the cached owner is usually right, unless it is cut off.
		c.cache.set(t.slot, transport.Address{})
		c.leaveHome(conn.address)
		c.retry(t)
	default:
		c.retry(t)
	}
}

func (t *task) lastAttempt() *Attempt { return &t.op.Attempts[len(t.op.Attempts)-1] }

// markRefused records that the node refused the latest attempt without executing it.
func (t *task) markRefused(refusal []byte) {
	attempt := t.lastAttempt()
	attempt.Harmless = true
	attempt.Refusal = string(refusal)
}

// endpointOf returns the address in a redirect from source, or false if it is malformed.
func endpointOf(to redirect.Redirect, source transport.Address) (transport.Address, bool) {
	if to.Endpoint == "" {
		return source, true
	}
	host, err := netip.ParseAddr(to.Endpoint)
	return netip.AddrPortFrom(host, to.Port), err == nil
}

// follow follows a redirect.
func (c *client) follow(conn *connection, t *task, to redirect.Redirect) {
	address, ok := endpointOf(to, conn.address)
	if !ok {
		c.cannotUse(conn.address, "a redirect to "+to.Endpoint, t.op.Args...)
		return
	}
	fact := facts.Redirect{Args: t.op.Args, From: conn.address, To: address}
	if to.Kind == redirect.KindMoved && address == conn.address {
		c.env.Facts.Redirected.Emit(fact)
		c.retry(t)
		return
	}
	if t.blocks() && t.lastAttempt().command().Executed > 0 {
		t.beforeBlocking = t.redirects // it blocked at the owner until the slot migrated
	}
	t.redirects++
	inARow := t.redirects - t.beforeBlocking
	fact.InARow = inARow
	c.env.Facts.Redirected.Emit(fact)
	if t.redirects > maxRedirects {
		if inARow > maxRedirects {
			c.group.reportRedirectLoop(t)
		}
		c.retry(t)
		return
	}
	c.applyRedirect(to, address)
	t.target = address
	if to.Kind == redirect.KindAsk {
		c.history.asked++
		t.asking = true
		if c.delayAsk(t) {
			return
		}
	} else {
		c.history.moved++
	}
	c.send(t)
}

// maxAskDelay limits how late a client follows an ASK (Settings.Hesitations).
const maxAskDelay = 3 * time.Second

// delayAsk decides whether to follow an ASK late, and schedules it if so. By then the slot may have
// migrated elsewhere and be migrating to the same target again.
func (c *client) delayAsk(t *task) bool {
	// If a slot stays open, the delays alone could use up the time that the cluster has to settle.
	config := &c.group.settings
	if config.Hesitations == 0 || c.env.Now() > c.env.Chaos+config.Settle/2 {
		return false
	}
	source := c.random.At(c.env.Now())
	if !source.Chance(config.Hesitations) {
		return false
	}
	c.sendAfter(source.Duration(0, maxAskDelay), t)
	return true
}

// refresh asks a node for the slot map, or for the primary, unless such a request is in flight.
func (c *client) refresh(address transport.Address) {
	if c.refreshing {
		return
	}
	c.refreshing = true
	if c.env.Standalone() {
		c.connectionTo(address, purpose{sentinel: true}).write(c, &task{}, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
	} else {
		c.connectionTo(address, purpose{reloads: c.hasPolicy()}).write(c, &task{}, "CLUSTER", "SLOTS")
	}
}

// retry schedules a retry of the task, or gives it up.
func (c *client) retry(t *task) { c.retryUpTo(t, maxRetries) }

// retryUpTo is like retry, with the given limit on retries unless the client has a Policy. The task
// is routed again, because the slot cache may have changed.
func (c *client) retryUpTo(t *task, retries int) {
	t.retries++
	allowed := t.retries <= retries
	if c.hasPolicy() && t.op != nil {
		allowed = c.policyRetries(t)
	}
	if !allowed {
		c.finish(t, Refused)
		return
	}
	t.redirects = 0
	t.beforeBlocking = 0
	c.sendAfter(c.backoff(t), t)
}

// backoff draws the time before a task's next retry, which grows exponentially.
func (c *client) backoff(t *task) time.Duration {
	source := c.random.At(c.env.Now())
	if c.hasPolicy() {
		longest := min(retryBackoff<<min(t.retries-1, 20), c.policy.Backoff)
		return source.Duration(longest/2, longest)
	}
	return source.Duration(retryBackoff/2, retryBackoff) << min(t.retries, 5)
}

// sendAfter schedules a call of send.
func (c *client) sendAfter(delay time.Duration, t *task) { c.after(delay, t, func() { c.send(t) }) }

// after schedules a step of a task.
func (c *client) after(delay time.Duration, t *task, step func()) {
	c.timers = append(c.timers, timer{at: c.host.Now() + delay, task: t, step: step})
}

// replyLost handles a task whose reply will never arrive.
func (c *client) replyLost(t *task) {
	switch {
	case t.side != nil:
		t.side.base().lost()
	case t.op == nil:
		c.refreshing = false
	case t.op.readOnly || (t.transaction != nil && t.transaction.isAhead):
		c.retry(t)
	case c.hasPolicy() && c.resend(t):
	default:
		c.finish(t, Unknown)
	}
}

// finishWith ends an operation with its reply.
func (c *client) finishWith(t *task, reply linearizability.Reply) {
	t.op.Reply = reply
	c.finish(t, Answered)
}

// finish ends an operation.
func (c *client) finish(t *task, outcome Outcome) {
	if t.op.Outcome != Pending {
		panic(fmt.Sprintf("cluster: operation %d finished twice", t.op.ID))
	}
	t.op.Outcome = outcome
	t.op.Return = c.env.Now()
	c.end(t)
}

// expire closes the connections whose replies have timed out, and takes the steps that are due.
func (c *client) expire() {
	now := c.host.Now()
	for _, conn := range slices.Clone(c.connections) {
		if conn.deadline() <= now {
			c.closeConnection(conn)
		}
	}
	due := slices.DeleteFunc(slices.Clone(c.timers), func(t timer) bool { return t.at > now })
	c.timers = slices.DeleteFunc(c.timers, func(t timer) bool { return t.at <= now })
	for _, t := range due {
		t.step()
	}
}
