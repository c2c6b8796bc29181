package propose

import (
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/store/command"
)

// This file holds a client whose reply depends on another node or server.

// PromiseAnswer holds the current client until the returned function is called with its reply.
func (p *Proposer) PromiseAnswer() (answer func(reply []byte)) {
	c, reply := p.clients.Current, p.clients.AnswerLater()
	c.RepliesOwed++
	return func(bytes []byte) {
		c.RepliesOwed--
		c.ReleaseIfDone()
		reply.Answer(bytes, p.store.Commits.Newest())
	}
}

// PromiseReply holds the current client until the returned function is called with the outcome.
func (p *Proposer) PromiseReply() membership.Outcome { return p.PromiseReplyAs(command.OutcomeReply) }

// PromiseReplyAs is PromiseReply with a custom reply format.
func (p *Proposer) PromiseReplyAs(form func(error) []byte) membership.Outcome {
	c, reply := p.clients.Current, p.clients.AnswerLater()
	c.RepliesOwed++
	return func(_ uint64, err error) {
		c.RepliesOwed--
		c.ReleaseIfDone()
		answer := func() {
			p.cluster.RepliesReady()
			reply.Answer(form(err), 0)
		}
		if err != nil {
			answer()
			return
		}
		p.cluster.AfterPropagation(answer)
	}
}
