package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// singleCommand is a side task of one command that names no key. It is pipelined with other
// commands on the shared connection:
//
//	1.5s input client-1 CLIENT PAUSE 300 WRITE
//	1.5s input client-1 CLUSTER BUMPEPOCH
//	1.5s input client-1 PUBLISH news 1.7,
//	1.5s input client-1 CONFIG SET appendfsync always
type singleCommand struct {
	client  int
	args    []string
	key     string        // selects the node; empty for any node
	end     time.Duration // time of the reply, or 0
	log     *connectionLog
	ordinal uint64
	reply   string
	// mayMiss has the indexes of the nodes that need not receive a published message.
	mayMiss []int
	// forwardedAt is a time by which the node has sent the message to its peers, or 0.
	forwardedAt time.Duration
}

const maxClientPause = 2 * time.Second // shorter than replyTimeout

func parseSingleCommand(args []string) (sideTask, error) {
	form := strings.Join(args[:min(2, len(args))], " ")
	switch {
	case form == "CLIENT PAUSE" && len(args) == 4 && (args[3] == "WRITE" || args[3] == "ALL"):
		if span, err := strconv.Atoi(args[2]); err != nil || span < 1 || time.Duration(span)*time.Millisecond > maxClientPause {
			return nil, fmt.Errorf("CLIENT PAUSE takes 1 to %d ms", maxClientPause/time.Millisecond)
		}
	case form == "CLIENT UNBLOCK":
		return parseUnblock(args)
	case form == "CLIENT UNPAUSE" && len(args) == 2, form == "CLUSTER BUMPEPOCH" && len(args) == 2:
	case form == "CONFIG SET" && len(args) == 4 && slices.Contains(workload.DataSettings[args[2]], args[3]):
	case (args[0] == "PUBLISH" || args[0] == "SPUBLISH") && len(args) == 3:
	default:
		return nil, fmt.Errorf("unsupported client input %q", args)
	}
	return &singleCommand{args: args}, nil
}

func (a *singleCommand) routingKey() string {
	if a.args[0] == "SPUBLISH" {
		return a.args[1]
	}
	return a.key
}

func (a *singleCommand) next(c *client, t *task) {
	if a.args[0] == "CLIENT" && !t.target.IsValid() && c.paused.IsValid() && c.random.At(c.cluster.World.Now()).Chance(random.Million*3/4) {
		t.target = c.paused
	}
	conn := c.connectionTo(c.target(t))
	t.target = conn.address
	if a.args[0] == "CLIENT" {
		c.paused = conn.address
	}
	if a.log == nil {
		a.client = c.number
	}
	conn.write(c, c.encode(a.args...), t)
	a.log, a.ordinal = conn.log, conn.sent
	if a.args[0] == "PUBLISH" {
		a.log.publish(a)
	}
}

// publish records that a command on the connection publishes a message.
func (l *connectionLog) publish(a *singleCommand) {
	if l.messages == nil {
		l.messages = map[uint64]*singleCommand{}
	}
	l.messages[a.ordinal] = a
}

func (a *singleCommand) answered(c *client, t *task, reply *resp.Value) {
	if c.followMoved(a.log.to, t, reply) {
		a.next(c, t)
		return
	}
	a.end, a.reply = c.cluster.World.Now(), c.cluster.history.replies.model(reply).String()
	if err := errorOf(reply); err != nil && !a.mayFail(err.Error()) {
		c.cluster.World.Fail(sim.Violation, "reply", fmt.Sprintf("%v replied %v to %q", a.log.to, err, a.args))
	}
	c.endSideTask(t, nil)
}

// mayFail reports whether the command may return this error. Any configuration change may fail, and
// a replica refuses FLUSHALL.
func (a *singleCommand) mayFail(text string) bool {
	return a.args[0] == "CLUSTER" || isRefusal([]byte(text)) || a.args[0] == "FLUSHALL" && strings.HasPrefix(text, "READONLY ")
}

func (a *singleCommand) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (a *singleCommand) describe() string {
	if a.end == 0 {
		return fmt.Sprintf("%s %s → no reply", clientName(a.client), strings.Join(a.args, " "))
	}
	return fmt.Sprintf("%s %s → %s, at %v", clientName(a.client), strings.Join(a.args, " "), a.reply, a.end)
}

// executed returns when a node executed the command, by the history's clock.
func (a *singleCommand) executed() (time.Duration, bool) {
	if a.log == nil || uint64(len(a.log.commands)) < a.ordinal {
		return 0, false
	}
	at := a.log.commands[a.ordinal-1].executed
	return at, at > 0
}

// singleCommands returns the side tasks of that type.
func (h *History) singleCommands() []*singleCommand {
	var all []*singleCommand
	for _, e := range h.sideTasks {
		if a, ok := e.sideTask.(*singleCommand); ok {
			all = append(all, a)
		}
	}
	return all
}
