package client

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// A SideTask is a client action other than an operation on data. It is not part of the
// linearizability history: its own check runs at the end. Its type embeds Side.
type SideTask interface {
	// Start sends the first command.
	Start()
	// Describe returns a line for the timeline, which follows the client's name.
	Describe() string
	// Record adds what the task has seen to the history for the checks.
	Record(*facts.History)
	base() *Side
}

// Side is a side task's means to act. The task uses one connection at a time. Each of its steps
// ends with a call that takes the next step, such as Ask, or with Finish or Close. If a reply is
// lost, the task finishes.
type Side struct {
	// Route is the key that selects the node, or "" for any node.
	Route string
	// Background exempts the task from the client's depth limit.
	Background bool
	// AnyRole lets Listen use a replica in standalone mode.
	AnyRole bool
	// Env and Random are set before Start.
	Env    *env.Env
	Random *random.Moments

	client   *client
	task     *task
	conn     *connection
	call     time.Duration
	finished bool
	// answered is the step for the next reply, and lost the one for when that will never arrive.
	answered func(*resp.Value)
	lost     func()
}

func (s *Side) base() *Side { return s }

// Record adds nothing, for a task that no check needs at the end.
func (s *Side) Record(*facts.History) {}

// newSideTask wraps a side task in a task.
func (c *client) newSideTask(side SideTask) *task {
	s, t := side.base(), &task{side: side}
	s.Env = c.env
	s.Random = c.random
	s.client = c
	s.task = t
	s.lost = s.Finish
	if s.Route != "" {
		t.slot = slots.Of([]byte(s.Route))
		t.keyed = true
	}
	return t
}

// describeSideTask returns a side task's line for the timeline.
func describeSideTask(side SideTask) string {
	return workload.ClientName(side.base().client.number) + " " + side.Describe()
}

// Finish ends the task, unless it has ended.
func (s *Side) Finish() {
	if !s.finished {
		s.finished = true
		s.client.end(s.task)
	}
}

// Ignore is the step for a last reply that says nothing of interest.
func (s *Side) Ignore(*resp.Value) { s.Finish() }

// Draw returns the client's random numbers for this instant.
func (s *Side) Draw() *random.Stream { return s.Random.At(s.Env.Now()) }

// Target returns the node that a MOVED has named, else the cached owner of Route, else any member.
func (s *Side) Target() transport.Address { return s.client.target(s.task) }

// AnyMember draws a member of the cluster.
func (s *Side) AnyMember() transport.Address { return s.client.randomMember() }

// AnyReplica draws a member of Route's shard, and returns it if it is a replica.
func (s *Side) AnyReplica() (transport.Address, bool) { return s.client.anyReplica(s.task.slot) }

// PauseTarget returns the node for a CLIENT PAUSE or UNPAUSE, usually the one that got the last.
func (s *Side) PauseTarget() transport.Address {
	c := s.client
	if !c.paused.IsValid() || !s.Draw().Chance(random.Million*3/4) {
		c.paused = s.Target()
	}
	return c.paused
}

// FollowMoved reports whether the reply is a MOVED, and if so makes the new node the Target.
func (s *Side) FollowMoved(reply *resp.Value) bool {
	if !reply.IsError() || s.task.redirects == maxRedirects {
		return false
	}
	to, redirected := redirect.Parse(reply.Str)
	address, known := endpointOf(to, s.conn.address)
	if !redirected || !known || to.Kind != redirect.KindMoved {
		return false
	}
	s.task.redirects++
	s.task.target = address
	s.client.cache.set(slots.Slot(to.Slot), address)
	return true
}

// UseShared selects the connection to a node on which the client pipelines its operations.
func (s *Side) UseShared(address transport.Address) {
	s.conn = s.client.connectionTo(address, purpose{})
}

// UseReadOnly selects the connection to a node on which the client has sent READONLY.
func (s *Side) UseReadOnly(address transport.Address) {
	s.conn = s.client.connectionTo(address, purpose{readOnly: true})
}

// Reserve selects a connection that no other task uses until Release or Close.
func (s *Side) Reserve(address transport.Address) { s.conn = s.client.reserveConnection(address) }

// Open is like Reserve, but the connection is new.
func (s *Side) Open(address transport.Address) { s.conn = s.client.open(address).reserve() }

// Listen is like Open, but the connection uses RESP3, and its push messages go to a function.
func (s *Side) Listen(address transport.Address, pushed func(*resp.Value)) {
	s.conn = s.client.openWithProtocol(address, "3").reserve()
	s.conn.listener = pushed
	s.conn.anyRole = s.AnyRole
}

// Release lets other tasks reserve the connection.
func (s *Side) Release() { s.conn.inUse = false }

// Disconnect closes the connection.
func (s *Side) Disconnect() { s.client.closeConnection(s.conn) }

// Close closes the connection and ends the task.
func (s *Side) Close() {
	s.Disconnect()
	s.Finish()
}

// Last identifies the last command that was sent on the connection.
func (s *Side) Last() facts.Sent { return s.conn.last() }

// Send sends a command whose reply the client ignores.
func (s *Side) Send(args ...string) { s.conn.write(s.client, nil, args...) }

// Ask sends a command, and continues with its reply.
func (s *Side) Ask(then func(*resp.Value), args ...string) { s.AskIn(0, 0, then, args) }

// AskIn is like Ask, for a command in any database that may block for some time.
func (s *Side) AskIn(database int, blocks time.Duration, then func(*resp.Value), args []string) {
	s.answered = then
	s.task.timeout = blocks
	s.client.writeIn(database, s.conn, s.task, args)
}

// AskAll sends commands in one piece, and continues with the index and the reply of each.
func (s *Side) AskAll(commands [][]string, then func(int, *resp.Value)) {
	var p pipeline
	for _, args := range commands {
		p.add(args...)
		s.conn.expect(s.client, s.task)
	}
	replies := 0
	s.answered = func(reply *resp.Value) {
		replies++
		then(replies-1, reply)
	}
	s.conn.Send(p.encoded)
}

// Download appends all further bytes of the connection to a file. The task ends when the node
// closes the connection.
func (s *Side) Download(file *[]byte) {
	s.conn.file = file
	s.conn.await(s.client, s.task)
}

// Sleep continues after some time.
func (s *Side) Sleep(delay time.Duration, then func()) { s.client.after(delay, s.task, then) }

// Hold is like Sleep, but ends the task instead if the connection has closed by then.
func (s *Side) Hold(delay time.Duration, then func()) {
	s.Sleep(delay, func() {
		if s.conn.dropped {
			s.Finish()
		} else {
			then()
		}
	})
}

// Operate starts an operation that does not block, at once and on the connection. After a redirect
// it continues like any other operation.
func (s *Side) Operate(args ...string) *Operation {
	t := s.client.newTask(args)
	s.client.begin(t)
	s.client.sendOperation(s.conn, t)
	return t.op
}

// Spawn starts another side task at once.
func (s *Side) Spawn(side SideTask) { s.client.start(s.client.newSideTask(side)) }

// QueueFirst puts an input before all that the client has not started.
func (s *Side) QueueFirst(args ...string) {
	s.client.queue = slices.Insert(s.client.queue, 0, s.client.newTask(args))
}

// CannotUse reports that the node has sent something with which the task cannot go on.
func (s *Side) CannotUse(reply *resp.Value, request ...string) {
	s.client.cannotUse(s.conn.address, reply, request...)
}

// ExpectRefusal calls CannotUse unless the reply says that the node has not executed the command.
func (s *Side) ExpectRefusal(reply *resp.Value, request ...string) {
	if !IsRefusal(reply.Str) {
		s.CannotUse(reply, request...)
	}
}
