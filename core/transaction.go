package core

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
)

var execSpec = command.Lookup([]byte("exec"))

// Execute implements command.Server. The queue is dropped when the command is over.
func (n commandHost) Execute(ctx *command.Context) {
	queue, own, ownArgs := n.clients.Current.Queue, ctx.Spec, ctx.Args
	// A failover may have lost the script, and then only a part of the transaction would take
	// effect.
	if len(n.State().Nodes()) > 1 && n.scripts.MustAbortTransaction(n.clients.Current) {
		ctx.Reply.Error(command.ExecAbort(command.ErrNoScript).Error())
		return
	}
	if slices.ContainsFunc(queue, clients.Queued.MayTakeLong) {
		n.scripts.Begin(n.clients.Current.ChangesData(execSpec), n.memory.Full())
	}
	ctx.Reply.Array(len(queue))
	n.executeQueue(queue, false)
	ctx.Spec = own
	ctx.Args = ownArgs
}

// executeQueue executes queued commands. If a script is suspended, endScript runs the rest.
// migrates says that the transaction has already run a MIGRATE.
func (n *Node) executeQueue(queue []clients.Queued, migrates bool) {
	ctx := &n.context
	ctx.InTransaction = true
	long, prefetched := len(queue) >= longQueue, 0
	for i := range queue {
		if long && i >= prefetched {
			prefetched = i + n.prefetchQueued(queue[i:])
		}
		if migrates && n.touchesMigrated(&queue[i]) {
			ctx.Reply.Error(errKeyBeingMigrated.Error())
			continue
		}
		if n.gates.slowAdmit && n.cluster.Resetting() && n.clients.Current.ChangesData(queue[i].Spec) {
			ctx.Reply.Error(redirect.ClusterDown.Error())
			continue
		}
		migrates = migrates || queue[i].Spec == migrateSpec
		if !ctx.Session.Unrestricted {
			if err := ctx.PermitQueued(queue[i].Spec, queue[i].Args); err != nil {
				ctx.Reply.Error(err.Error())
				continue
			}
		}
		n.run(queue[i].Spec, queue[i].Args, queue[i].Slot)
		if n.scripts.Suspended() {
			n.scripts.Running.Rest = queue[i+1:]
			n.scripts.Running.AfterMigrate = migrates
			break
		}
	}
	if long {
		n.space.EndWindow()
	}
	n.proposer.ProposeDraft()
	ctx.InTransaction = false
	n.shared.EndTransaction()
	n.disclaimed = slots.Set{}
}

// longQueue is the number of commands from which a transaction prefetches its keys, in place of
// those that follow EXEC in its batch. The window does not recognize the queue's copies of the keys,
// so each lookup of a shorter one searches the window in vain.
const longQueue = 8

// prefetchQueued prefetches the first key of the first few commands, and returns their number. It
// stops at a command that might change the slots of later keys, as SELECT does.
func (n *Node) prefetchQueued(queue []clients.Queued) (count int) {
	n.space.EndWindow()
	for ; count < len(queue) && queue[count].Spec.AllowsFastPath() && !n.space.WindowFull(); count++ {
		q := &queue[count]
		if keys, _ := q.Spec.KeyPositions(q.Args); keys.Count > 0 {
			n.space.Expect(n.slotOfQueued(q), q.Args[keys.First])
		}
	}
	n.space.Prefetch()
	return count
}

// refuse answers a command that was not admitted. Inside MULTI it makes the later EXEC abort; a
// refused EXEC aborts at once.
func (n *Node) refuse(c *clients.Client, p *clients.Request, err error) {
	n.options.Marks.Hit(marks.CommandRefused)
	n.reportRefusal(c, err)
	// A refusal reveals something about the keys too. After a lease timeout it must not wait,
	// because nothing commits. Nor does it wait for a failed disk, unless it depends on the keys.
	stalled := n.store.Status.LogFailed && err == command.LogFailed(n.store.Log().Failure())
	if n.store.Commits.Newest() > 0 && !n.store.Status.LeaseTimedOut && !stalled {
		n.waitForKeys(c, p)
	}
	n.context.Statistics.Rejected(p.Spec)
	switch {
	case p.Spec != execSpec:
		c.Session.Transaction.Failed = c.Session.Transaction.Open
	case isRedirect(err):
		n.options.Marks.Hit(marks.TransactionRedirected)
		n.sessions.EndTransaction(&c.Session)
	default:
		err = command.ExecAbort(err)
		n.sessions.EndTransaction(&c.Session)
	}
	start := n.context.Reply.Len()
	n.context.Reply.Error(err.Error())
	n.context.Statistics.Failed(n.context.Reply.From(start + 1))
}

// reportRefusal tells the Observer that a client's current command gets an error.
func (n *Node) reportRefusal(c *clients.Client, err error) {
	if observer, ok := n.options.Observer.(interface{ Refused(ClientID, uint64, error) }); ok {
		observer.Refused(c.ID, c.Ordinal, err)
	}
}

const errKeyBeingMigrated command.Error = "ERR A MIGRATE of this transaction is moving the key: send the command after EXEC"

// touchesMigrated reports whether a command may use keys that an earlier MIGRATE of the same
// transaction is moving. Their location is unknown, because only the reply waits for the transfer,
// not the transaction.
func (n *Node) touchesMigrated(q *clients.Queued) bool {
	if keys, _ := q.Spec.KeyPositions(q.Args); keys.Count == 0 {
		return n.clients.Current.MayWrite(q.Spec)
	}
	return n.sendsKeyOf(n.slotOfQueued(q), q.Spec, q.Args) || n.mayOverwriteSentKey(q.Spec, q.Args)
}

// slotOfQueued returns the slot in which a queued command would run now. In standalone mode a
// SELECT or SWAPDB may have run since it was queued.
func (n *Node) slotOfQueued(q *clients.Queued) slots.Slot {
	if n.space.Standalone() {
		return n.space.DatabaseSlot(n.context.Session.Database)
	}
	return q.Slot
}

// sendsKeyOf reports whether a key of a slot that a command names is in transit.
func (n *Node) sendsKeyOf(slot slots.Slot, spec *command.Spec, args [][]byte) bool {
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		if n.Sends(slot, args[keys.At(i)]) {
			return true
		}
	}
	return false
}

// mayOverwriteSentKey reports whether a COPY or MOVE names a key that is in transit in any
// database. Its destination need not be in the client's database.
func (n *Node) mayOverwriteSentKey(spec *command.Spec, args [][]byte) bool {
	if !n.space.Standalone() || !spansDatabases(spec) {
		return false
	}
	sending := &n.migration.HeldKeys
	for slot, ok := sending.Next(0); ok; slot, ok = sending.Next(slot + 1) {
		if n.sendsKeyOf(slot, spec, args) {
			return true
		}
	}
	return false
}

var migrateSpec = command.Lookup([]byte("migrate"))
