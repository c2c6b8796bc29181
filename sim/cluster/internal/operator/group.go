package operator

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
	"github.com/ember-cluster/ember/sim/view"
)

// Directories is what an operator can do to a node's directory; see node.Group. Each method reports
// whether it has had an effect.
type Directories interface {
	BackUp(index int, plain, anyNode bool) bool
	Restore(index int, down time.Duration) bool
	Recover(index int, voters bool) bool
}

// Group is the operators of a run.
type Group struct {
	env         *env.Env
	aims        *aim.List
	directories Directories
	// retryPause is the time between two attempts at a command.
	retryPause time.Duration
	// names has the names of the operators' hosts, and operators nil for one that has not started.
	names     []string
	operators []*operator
	// commands are the attempts of all operators, in order.
	commands []sentCommand
	// directoryChanges are the inputs that have copied, restored or recovered a directory.
	directoryChanges []sentCommand
}

// Name returns the name of an operator's host. The first has the number 1.
func Name(number int) string { return "operator-" + strconv.Itoa(number) }

// NewGroup adds the hosts of a number of operators to the world.
func NewGroup(e *env.Env, aims *aim.List, directories Directories, count int, retryPause time.Duration) *Group {
	g := &Group{env: e, aims: aims, directories: directories, retryPause: retryPause, operators: make([]*operator, count)}
	for i := range count {
		boot := func(h *sim.Host) sim.Process {
			g.operators[i] = &operator{group: g, env: e, host: h, bus: h.Listen(1), deadline: sim.Never}
			return g.operators[i]
		}
		g.names = append(g.names, Name(i+1))
		e.World.AddHost(g.names[i], report.Program(boot), sim.HostOptions{Address: layout.OperatorAddress(i + 1)})
	}
	return g
}

// Idle reports whether all operators have started, and have nothing left to do.
func (g *Group) Idle() bool {
	return !slices.ContainsFunc(g.operators, func(o *operator) bool { return o == nil || !o.idle() })
}

// Unfinished returns a sentence for each operator that still has work.
func (g *Group) Unfinished() (all []string) {
	for _, o := range g.operators {
		if o != nil && !o.idle() {
			all = append(all, fmt.Sprintf("%s has %d unfinished commands, starting with %q", o.host.Name(), len(o.queue), o.queue[0].args))
		}
	}
	return all
}

// Shutdowns returns the times at which operators have sent SHUTDOWN.
func (g *Group) Shutdowns() (times []time.Duration) {
	for _, sent := range g.commands {
		if strings.EqualFold(sent.args[0], "SHUTDOWN") {
			times = append(times, sent.at)
		}
	}
	return times
}

// Notes returns the operators' part of a story.
func (g *Group) Notes() (notes []view.Step) {
	for _, sent := range slices.Concat(g.commands, g.directoryChanges) {
		text := fmt.Sprintf("%s to %s: %s → %s", sent.from, sent.to, strings.Join(sent.args, " "), sent.reply)
		notes = append(notes, view.Step{Time: sent.at, From: sent.from, To: sent.to, Text: text})
	}
	return notes
}

// DeletedSlot returns the slot of the DELSLOTS that the operator at an address is sending, if it is.
func (g *Group) DeletedSlot(from netip.Addr) (slots.Slot, bool) {
	o := g.operators[from.As4()[3]-1]
	if o.idle() {
		return 0, false
	}
	return o.queue[0].deletedSlot()
}

// AwaitsShutdown reports whether an operator has sent SHUTDOWN to a node after a time, and has got
// no reply.
func (g *Group) AwaitsShutdown(index int, since time.Duration) bool {
	for _, sent := range slices.Backward(g.commands) {
		if sent.at <= since {
			break
		}
		if sent.args[0] == "SHUTDOWN" && sent.to == g.env.Hosts[index].Name() && sent.reply == noReply {
			return true
		}
	}
	return false
}
