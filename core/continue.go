package core

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/slotload"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/replies"
)

// continued is a long-running command. It runs one piece at the end of each step while other
// clients are served. Its own client is held.
type continued struct {
	client *clients.Client
	reply  *replies.Reply
	next   command.Continuation
	// execution is the command's slow log entry, with its duration so far.
	execution command.Execution
	// metered is set if the command counts for the load of slot.
	metered bool
	slot    slots.Slot
}

// Continue implements command.Server.
func (n commandHost) Continue(next command.Continuation) {
	n.Node.continued = append(n.continued, continued{client: n.clients.Current, reply: n.clients.AnswerLater(), next: next})
	n.clients.Current.Held |= clients.HeldByCommand
}

// continueCommands runs one piece of the oldest long-running command. A suspended script, which is
// always the newest, goes first, and continues even if its client has disconnected.
func (n *Node) continueCommands() {
	at, script := 0, n.scripts.Suspended()
	if script {
		at = len(n.continued) - 1
	}
	if len(n.continued) == 0 || (script && n.scripts.NextDeadline() > n.at.Now) {
		return
	}
	if !script && !n.store.Commits.Readable() {
		n.refuseContinued()
		return
	}
	var parts [][]byte
	if !n.continued[at].client.Closed || script {
		var done bool
		parts, done = n.runPiece(at)
		if !done {
			return
		}
	}
	ended := n.continued[at]
	n.stopwatch.EndPieces(&ended.execution)
	n.continued = slices.Delete(n.continued, at, at+1)
	if !ended.client.Closed {
		ended.client.Held &^= clients.HeldByCommand
		ended.client.Out.AnswerInParts(ended.reply, n.store.Commits.Newest(), parts)
	}
	if script {
		n.endScript()
	}
	if !ended.client.Closed || script {
		n.clients.ReleaseReplies()
	}
}

// runPiece runs the next piece of a long-running command, and accounts for its time.
func (n *Node) runPiece(at int) (parts [][]byte, done bool) {
	before := n.continued[at].execution.Duration
	parts, done = n.stopwatch.TimePiece(n.continued[at].next, &n.continued[at].execution)
	if running := &n.continued[at]; running.metered {
		load := slotload.Load{Time: running.execution.Duration - before}
		for _, part := range parts {
			load.Out += int64(len(part))
		}
		n.load.Add(running.slot, load)
	}
	return parts, done
}

// refuseContinued ends the long-running commands on a node whose data may no longer be shown.
func (n *Node) refuseContinued() {
	for _, ended := range n.continued {
		ended.client.Held &^= clients.HeldByCommand
		ended.reply.Answer(command.OutcomeReply(primaryDownError(n.settings.ServeStaleData)), 0)
	}
	n.continued = nil
	n.clients.ReleaseReplies()
}
