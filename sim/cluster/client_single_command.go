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

// aside is an errand of one command that is about no data. Others follow it on the same connection, also while its reply is to come:
//
//	1.5s input client-1 CLIENT PAUSE 300 WRITE
//	1.5s input client-1 CLUSTER BUMPEPOCH
//	1.5s input client-1 PUBLISH news 1.7,
//	1.5s input client-1 CONFIG SET appendfsync always
type aside struct {
	client  int
	args    []string
	key     string        // whose node it concerns; empty if any will do
	end     time.Duration // when it was answered, 0 if it never was
	log     *connectionLog
	ordinal uint64
	reply   string
	// deaf are the nodes, by index, to which the node that was told to publish need not send the message, or may lose it.
	deaf []int
}

const maxClientPause = 2 * time.Second // less than clients wait for a reply

func parseAside(args []string) (errand, error) {
	form := strings.Join(args[:min(2, len(args))], " ")
	switch {
	case form == "CLIENT PAUSE" && len(args) == 4 && (args[3] == "WRITE" || args[3] == "ALL"):
		if span, err := strconv.Atoi(args[2]); err != nil || span < 1 || time.Duration(span)*time.Millisecond > maxClientPause {
			return nil, fmt.Errorf("a client may pause others for 1 to %d ms", maxClientPause/time.Millisecond)
		}
	case form == "CLIENT UNBLOCK":
		return parseUnblocking(args)
	case form == "CLIENT UNPAUSE" && len(args) == 2, form == "CLUSTER BUMPEPOCH" && len(args) == 2:
	case form == "CONFIG SET" && len(args) == 4 && slices.Contains(workload.DataSettings[args[2]], args[3]):
	case (args[0] == "PUBLISH" || args[0] == "SPUBLISH") && len(args) == 3:
	default:
		return nil, fmt.Errorf("a client cannot be told %q", args)
	}
	return &aside{args: args}, nil
}

func (a *aside) near() string {
	if a.args[0] == "SPUBLISH" {
		return a.args[1]
	}
	return a.key
}

func (a *aside) next(c *client, t *task) {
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

// publish notes that a command of the connection publishes a message.
func (l *connectionLog) publish(a *aside) {
	if l.messages == nil {
		l.messages = map[uint64]*aside{}
	}
	l.messages[a.ordinal] = a
}

func (a *aside) answered(c *client, t *task, reply *resp.Value) {
	if c.elsewhere(a.log.to, t, reply) {
		a.next(c, t)
		return
	}
	a.end, a.reply = c.cluster.World.Now(), c.cluster.history.replies.model(reply).String()
	if err := errorOf(reply); err != nil && !a.mayFail(err.Error()) {
		c.cluster.World.Fail(sim.Violation, "reply", fmt.Sprintf("%v answers %v to %q", a.log.to, err, a.args))
	}
	c.endErrand(t, nil)
}

// mayFail reports whether an error is one that the command may give: a change of the configuration may not come about.
func (a *aside) mayFail(text string) bool {
	return a.args[0] == "CLUSTER" || isRefusal([]byte(text))
}

func (a *aside) lost(c *client, t *task) { c.endErrand(t, nil) }

func (a *aside) describe() string {
	if a.end == 0 {
		return fmt.Sprintf("%s %s → no answer", clientName(a.client), strings.Join(a.args, " "))
	}
	return fmt.Sprintf("%s %s → %s, at %v", clientName(a.client), strings.Join(a.args, " "), a.reply, a.end)
}

// executed returns when a node executed it, by the clock of the history.
func (a *aside) executed() (time.Duration, bool) {
	if a.log == nil || uint64(len(a.log.commands)) < a.ordinal {
		return 0, false
	}
	at := a.log.commands[a.ordinal-1].executed
	return at, at > 0
}

// asides returns the errands of one command.
func (h *History) asides() []*aside {
	var all []*aside
	for _, e := range h.errands {
		if a, ok := e.errand.(*aside); ok {
			all = append(all, a)
		}
	}
	return all
}
