package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/slots"
)

// Inspector tells a simulation what a node would do if it were asked now. A wrong decision then
// shows without a command or a message that arrives in the right millisecond. Its methods change
// nothing, and are called between steps.
type Inspector struct{ node *Node }

// Inspect returns the Inspector of a node.
func Inspect(n *Node) Inspector { return Inspector{n} }

// Check is the part of Node.Check that is cheap enough to run after every step.
func (i Inspector) Check() error {
	n := i.node
	if !n.started {
		return nil
	}
	return errors.Join(
		checkCache("gates", n.gates, n.computeGates()), n.store.CheckStep(), n.reshard.CheckStep(), i.checkParked(), i.checkExpiry(), checkReleases(n))
}

// checkParked checks that each parked reply waits for something that will happen.
func (i Inspector) checkParked() error {
	log := i.node.store.Log()
	unreachable := func(position uint64) bool { return position > log.Last()+1 && log.Awaits(position) }
	for _, q := range i.node.out.Waiting() {
		if q.AwaitsAny(unreachable) {
			return fmt.Errorf("core: a reply to client %d waits for a position after the end of the data log, %d", q.Client(), log.Last())
		}
		if c := i.node.clients.ByID[q.Client()]; c != nil && c.Closing && i.node.scripts.Suspended() {
			continue // it gets no more replies, and is closed when the script ends
		}
		if err := i.node.out.Check(q); err != nil && i.node.NextDeadline() > i.node.at.Now {
			return err
		}
	}
	return nil
}

// checkExpiry checks that the node obeys the expiry floor, and has a cycle scheduled if it needs
// one.
func (i Inspector) checkExpiry() error {
	n := i.node
	if n.Loading() {
		return nil
	}
	if n.at.Wall < n.space.Floor() {
		return fmt.Errorf("core: the time is %d, before the expiry floor %d", n.at.Wall, n.space.Floor())
	}
	if n.expiry.next != Never || n.gates.noActiveExpiry {
		return nil
	}
	if _, expires := n.space.NextExpiry(); expires {
		return errors.New("core: a key has a TTL, but no expiry cycle is scheduled")
	}
	return nil
}

// Positions returns the positions in the data log on which slot migration relies.
func (i Inspector) Positions() migration.Positions { return i.node.store.Positions() }

// Synced returns the last record of the data log that the node takes for synced.
func (i Inspector) Synced() uint64 { return i.node.store.Synced() }

// Migration returns the migration machine. The caller must not modify it.
func (i Inspector) Migration() *migration.Machine { return i.node.migration }

// LacksKeys reports whether the node is loading, or is a primary that has not yet acted on the end
// of its recovery. Without a lease it does that in the step after its replication machine serves.
func (i Inspector) LacksKeys() bool { return i.node.store.Status.LacksKeys() }

// Blocks reports whether a key-by-key migration would make a command on a key wait.
func (i Inspector) Blocks(slot slots.Slot, key []byte, writes bool) bool {
	n := i.node
	_, here := n.space.Peek(slot, key)
	inTransit := n.migration.HeldKeys.Contains(slot) || n.migration.Doubtful.Contains(slot)
	return n.gates.mayBlock && inTransit && n.migration.Waits(slot, key, here, writes)
}

// Releasing returns the slots that the node refuses, because it has proposed to unassign them and
// does not know the outcome. The caller must not modify them.
func (i Inspector) Releasing() *slots.Set { return i.node.cluster.Releasing() }

// WaitsForKeys reports whether a client is blocked in the command with the given ordinal, such as
// BLPOP.
func (i Inspector) WaitsForKeys(client ClientID, ordinal uint64) bool {
	c := i.node.clients.ByID[client]
	return c != nil && c.Ordinal == ordinal && i.node.blocking.Of(c) != nil
}

// Delays reports whether the node has a reason not to have answered a client's next command: the
// reply is parked, or the client waits for something that is still going on. Output that has yet to
// drain does not count, because the driver knows of that itself.
func (i Inspector) Delays(client ClientID) bool {
	n := i.node
	c := n.clients.ByID[client]
	switch {
	case c == nil:
		return false
	case c.Closing:
		return true
	case c.Held&clients.HeldByKeys != 0:
		return n.blocking.Of(c) != nil
	case c.Held&clients.HeldByPause != 0:
		return n.gates.mayBlock || n.clients.NextDeadline() <= n.at.Now
	}
	return c.Held != 0 || c.Out.Len() > 0
}

// ScriptRuns reports whether a script is suspended and has not been aborted. Unlike the other
// methods, it may be called from the Observer.
func (i Inspector) ScriptRuns() bool {
	run := i.node.scripts.Running
	return i.node.ScriptSuspended() && (run == nil || run.Aborted() == nil)
}

// HoldsWrites reports whether writes wait for the disk, a replica or a handover.
func (i Inspector) HoldsWrites() bool {
	return i.node.store.Status.AwaitsDisk || i.node.store.Status.WritesPaused
}

// WhyNoWrites returns why a primary now refuses or postpones every write to its slots, or "". The
// text continues a sentence that begins with the node's name.
func (i Inspector) WhyNoWrites() string {
	switch n, status := i.node, &i.node.store.Status; {
	case n.pause.mode != notPaused:
		return "is under CLIENT PAUSE"
	case status.Stopping:
		return "shuts down"
	case status.Loading:
		return "loads its data"
	case status.Recovering, status.LeaseLost:
		return "has no lease"
	case !n.serving:
		return "finds the cluster down"
	case status.LogFailed:
		return "cannot write its data log"
	case status.BelowMinInSync:
		return "has too few replicas in sync"
	case status.AwaitsDisk:
		return "waits for its disk"
	case status.WritesPaused:
		return "waits for a replica"
	}
	return ""
}

// HoldsMessages reports whether any published message waits for a commit.
func (i Inspector) HoldsMessages() bool { return i.node.publisher.Holds() }

// ServesMisses reports whether a replica would tell a READONLY client that a key of a slot is
// missing.
func (i Inspector) ServesMisses(slot slots.Slot) bool {
	return i.node.store.Reads.Serves(slot) && i.node.store.Reads.TrustsMisses()
}

// AwaitsProposal reports whether replication or a migration does nothing until it learns the
// outcome of a proposal.
func (i Inspector) AwaitsProposal() bool {
	return i.node.store.AwaitsProposal() || i.node.reshard.AwaitsProposal()
}

// RepliesWait reports whether any reply is parked.
func (i Inspector) RepliesWait() bool { return len(i.node.out.Waiting()) > 0 }

// Fenced reports whether the node refuses keys because another cluster has a member at its address.
func (i Inspector) Fenced() bool { return i.node.cluster.Conflict() != nil }

// LogBuffers returns about how many bytes the data log holds in memory.
func (i Inspector) LogBuffers() int64 {
	log := i.node.store.Log()
	return int64(log.Kept() + log.Spare())
}

// InputWaits reports whether much of a client's input waits because of backpressure, so that a
// driver should stop reading from it. CLIENT PAUSE does not count, because the program that would
// end it may be the one that is sending.
func (i Inspector) InputWaits(id ClientID) bool {
	c := i.node.clients.Get(id)
	return c != nil && c.InputWaits() && i.node.pause.mode == notPaused
}

// Stops reports whether a shutdown waits. It ends in a Stop effect, unless the last save fails.
func (i Inspector) Stops() bool { return i.node.saves.Stops() }

// OutOfTime reports whether commands wait because a step has used up Options.StepBudget.
func (i Inspector) OutOfTime() bool { return i.node.budget.IsSpent() }

// ResetWait returns how long a driver should delay the ClientDrained event for a ReplyAndDrain effect of the
// last step. It is 0 unless the client may have given up in a long stall. If the reply resets the connection
// meanwhile, the driver reports ClientClosed instead, and the rest of the client's pipeline does not run.
func (i Inspector) ResetWait(id ClientID) time.Duration {
	if c := i.node.clients.Get(id); c != nil {
		return c.ResetWait()
	}
	return 0
}
