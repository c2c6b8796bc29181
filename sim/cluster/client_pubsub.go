package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// subscription is the side task for workload.InputListen.
type subscription struct {
	client  int
	seconds int
	command string
	channel string
	conn    *connection
	log     *connectionLog
	// began and ended are the ordinals of SUBSCRIBE and UNSUBSCRIBE, or 0 until they are answered.
	began, ended uint64
	received     []string
	// slotMoved is set if the node ended the subscription because the channel's slot migrated.
	slotMoved bool
}

const maxListening = 600

func parseSubscription(args []string) (sideTask, error) {
	if len(args) != 4 || args[2] != "SUBSCRIBE" && args[2] != "SSUBSCRIBE" {
		return nil, fmt.Errorf("%s takes a number of seconds, SUBSCRIBE or SSUBSCRIBE, and a channel", workload.InputListen)
	}
	seconds, err := parseCount(args[1], maxListening)
	return &subscription{seconds: seconds, command: args[2], channel: args[3]}, err
}

func (l *subscription) routingKey() string {
	if l.command == "SSUBSCRIBE" {
		return l.channel
	}
	return ""
}

func (l *subscription) next(c *client, t *task) {
	if l.conn == nil {
		l.client, l.conn = c.number, c.openFor(l, c.target(t))
		l.log = l.conn.log
		l.conn.write(c, c.encode(l.command, l.channel), t)
		return
	}
	if !slices.Contains(c.connections, l.conn) { // the connection has closed
		c.endSideTask(t, nil)
		return
	}
	l.conn.write(c, c.encode(strings.Replace(l.command, "SUB", "UNSUB", 1), l.channel), t)
}

func (l *subscription) answered(c *client, t *task, reply *resp.Value) {
	switch {
	case l.began == 0 && c.followMoved(l.log.to, t, reply):
		c.closeConnection(l.conn)
		l.conn = nil
		l.next(c, t)
	case reply.Kind == resp.KindError:
		if !isRefusal(reply.Str) {
			c.cluster.World.Fail(sim.Violation, "messages", fmt.Sprintf("%v replied %v to %s", l.log.to, errorOf(reply), l.command))
		}
		c.endSideTask(t, l.conn)
	case l.began == 0:
		l.began = l.conn.sent
		c.retries = append(c.retries, retry{at: c.host.Now() + time.Duration(l.seconds)*time.Second, task: t})
	default:
		l.ended = l.conn.sent
		c.endSideTask(t, l.conn)
	}
}

func (l *subscription) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (l *subscription) pushed(c *client, push *resp.Value) {
	want := "message"
	if l.command == "SSUBSCRIBE" {
		want = "smessage"
	}
	if l.command == "SSUBSCRIBE" && len(push.Array) == 3 && string(push.Array[0].Str) == "sunsubscribe" && c.cluster.reconfigures() {
		l.slotMoved = true
		return
	}
	if len(push.Array) != 3 || string(push.Array[0].Str) != want || string(push.Array[1].Str) != l.channel {
		c.cluster.World.Fail(sim.Violation, "messages", fmt.Sprintf("%v sent a subscriber of %q the unexpected push %v", l.log.to, l.channel, push))
		return
	}
	l.received = append(l.received, string(push.Array[2].Str))
}

func (l *subscription) describe() string {
	return fmt.Sprintf("%s subscribes to %s for %d s: %d messages", clientName(l.client), l.channel, l.seconds, len(l.received))
}
