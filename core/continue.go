package core

import (
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replies"
)

// continued is a long-running command. It runs one piece at the end of each step while other
// clients are served. Its own client is held.
type continued struct {
	client *client
	reply  *replies.Reply
	next   command.Continuation
	// execution is the command's slow log entry, with its duration so far.
	execution command.Execution
}

// Continue implements command.Server.
func (n *Node) Continue(next command.Continuation) {
	n.continued = append(n.continued, continued{client: n.current, reply: n.answerLater(), next: next})
	n.current.held |= heldByCommand
}

// continueCommands runs one piece of the oldest long-running command. A suspended script, which is
// always the newest, goes first, and continues even if its client has disconnected.
func (n *Node) continueCommands() {
	at, script := 0, n.scripts.suspended()
	if script {
		at = len(n.continued) - 1
	}
	if len(n.continued) == 0 || script && n.scripts.running.next > n.at.Now {
		return
	}
	var parts [][]byte
	if !n.continued[at].client.closed || script {
		var done bool
		if parts, done = n.stopwatch.timePiece(&n.continued[at]); !done {
			return
		}
	}
	ended := n.continued[at]
	n.stopwatch.endPieces(&ended)
	n.continued = slices.Delete(n.continued, at, at+1)
	if !ended.client.closed {
		ended.client.held &^= heldByCommand
		ended.client.out.AnswerInParts(ended.reply, n.store.Log().Written(), parts)
	}
	if script {
		n.endScript()
	}
	if !ended.client.closed || script {
		n.releaseReplies()
	}
}
