package core

import (
	"github.com/ember-cluster/ember/core/internal/batch"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/step/marks"
)

// This file executes the clients' input, a window of parsed commands at a time (package batch).

// receive executes a client's input as far as it goes and keeps the rest.
func (n *Node) receive(c *clients.Client, input []byte) {
	if c.Input >= 0 {
		n.finishInputs() // finish its earlier input in this batch first
		if c.Closed {
			return
		}
	}
	if n.batch.Add(c, input) {
		n.parse(c.Input)
	}
}

// executeNext executes a client's next buffered command, unless the client is held, and keeps the rest.
func (n *Node) executeNext(c *clients.Client) {
	if !n.batch.Add(c, nil) {
		return
	}
	r := &n.batch.Inputs[c.Input]
	n.authenticated(c)
	taken, _ := n.batch.ParseNext(c.Input) // a protocol error is in the window too
	n.executeWindow()
	r.Stopped = r.Stopped || taken // so that End keeps the rest for a new parse
	n.batch.End()
}

// parse adds a client's commands to the window, and executes the window whenever it or the
// keyspace's prefetch window is full.
func (n *Node) parse(index int) {
	c := n.batch.Inputs[index].Client
	known, most := n.authenticated(c), batch.WindowSize
	if n.options.Points.Take(marks.ShortWindow) {
		most = 3
	}
	for !n.batch.Inputs[index].Stopped {
		var err error
		if !n.batch.ParseAlike(index, most) {
			var taken bool
			taken, err = n.batch.ParseNext(index)
			if !taken {
				return
			}
		}
		// Before AUTH each command runs at once, because it may raise the parser's limits.
		full := len(n.batch.Window) == batch.WindowSize || n.space.WindowFull()
		if full {
			n.options.Marks.Hit(marks.WindowFull)
		}
		if full || !known || len(n.batch.Window) >= most {
			n.executeWindow()
			known = n.authenticated(c)
		}
		if err != nil {
			return
		}
	}
}

// authenticated reports whether a client has authenticated, and sets its parser's limits to match.
func (n *Node) authenticated(c *clients.Client) bool {
	known := c.Session.Admitted(n.access.users)
	c.Parser.SetAuthenticated(known)
	return known
}

// finishInputs executes the parsed commands and buffers the rest of each input.
func (n *Node) finishInputs() {
	n.executeWindow()
	n.batch.End()
}

// executeWindow executes the parsed commands in order, skipping those of held clients.
func (n *Node) executeWindow() {
	n.stopwatch.EndGroup() // start timing here
	n.budget.BeginCommands(n.stopwatch.Last())
	n.space.Prefetch()
	for i := 0; i < len(n.batch.Window); i++ {
		p := &n.batch.Window[i]
		r := &n.batch.Inputs[p.Input]
		if n.space.Standalone() {
			n.batch.FollowDatabases(i)
		}
		// Another client's command may have closed or held this client.
		r.Stopped = r.Stopped || r.Client.Waits() || r.Client.Closed
		if r.Stopped || (n.mayPostpone(r.Client) && n.postpone(r.Client, p)) {
			r.Stopped = true
			continue
		}
		if p.AllowsFastPath() && n.allowsFastPath(r.Client) {
			if executed := n.executeFast(r, i); executed > 0 {
				i += executed - 1
				continue
			}
		}
		n.execute(r.Client, p)
		r.Executed = p.End
		r.Stopped = r.Client.Waits() || r.Client.Closed
		if n.budget.IsExceeded(n.stopwatch.Last()) {
			n.endTurn(r)
		}
	}
	n.stopwatch.EndGroup()
	if len(n.batch.Window) > 0 && (n.budget.IsExceeded(n.stopwatch.Last()) || n.options.Points.Take(marks.ShortWindow)) {
		n.yieldInputs()
	}
	n.batch.EndWindow()
}

// endTurn ends the commands of a step whose time was used up by a command from the given input.
func (n *Node) endTurn(r *batch.Input) {
	took, isSlow := n.budget.Overrun(n.stopwatch.Last())
	if isSlow && r.Client.Held == 0 && !r.Client.Closed {
		r.Stopped = true
		n.clients.Rest(r.Client, took)
	}
	n.yieldInputs()
}

// yieldInputs leaves the commands that the batch has not executed to later steps, because this one
// has used up its time.
func (n *Node) yieldInputs() {
	n.budget.Spend()
	for i := range n.batch.Inputs {
		r := &n.batch.Inputs[i]
		if !r.Stopped && !r.Client.Closed && r.Executed < len(r.Buf) {
			r.Stopped = true
			n.clients.Yield(r.Client)
		}
	}
}
