package client

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// subscription is the side task for workload.InputListen.
type subscription struct {
	facts.Subscription
	client  int
	seconds int
	command string
	conn    *connection
}

const maxListening = 600

// messageKinds has the kind of push that follows each command.
var messageKinds = map[string]string{"SUBSCRIBE": "message", "PSUBSCRIBE": "pmessage", "SSUBSCRIBE": "smessage"}

func parseSubscription(args []string) (sideTask, error) {
	if len(args) != 4 || messageKinds[args[2]] == "" {
		return nil, fmt.Errorf("%s takes a number of seconds, SUBSCRIBE, PSUBSCRIBE or SSUBSCRIBE, and a channel",
			workload.InputListen)
	}
	seconds, err := parseCount(args[1], maxListening)
	return &subscription{seconds: seconds, command: args[2], Subscription: facts.Subscription{Channel: args[3]}}, err
}

func (l *subscription) routingKey() string {
	if l.command == "SSUBSCRIBE" {
		return l.Channel
	}
	return ""
}

// name returns the channel, or a pattern that matches no other channel of a run.
func (l *subscription) name() string {
	if l.command == "PSUBSCRIBE" {
		return l.Channel + "*"
	}
	return l.Channel
}

func (l *subscription) next(c *client, t *task) {
	if l.conn == nil {
		l.client = c.number
		l.conn = c.openFor(l, c.target(t))
		l.Log = l.conn.log
		l.conn.write(c, c.encode(l.command, l.name()), t)
		return
	}
	if !slices.Contains(c.connections, l.conn) { // the connection has closed
		c.endSideTask(t, nil)
		return
	}
	l.conn.write(c, c.encode(strings.Replace(l.command, "SUB", "UNSUB", 1), l.name()), t)
}

func (l *subscription) answered(c *client, t *task, reply *resp.Value) {
	switch {
	case l.Began == 0 && c.followMoved(l.Log.To, t, reply):
		c.closeConnection(l.conn)
		l.conn = nil
		l.next(c, t)
	case reply.Kind == resp.KindError:
		if !isRefusal(reply.Str) {
			c.cannotUse(l.Log.To, reply, l.command, l.Channel)
		}
		l.Redirected = l.Began > 0 && bytes.HasPrefix(reply.Str, []byte("MOVED "))
		c.endSideTask(t, l.conn)
	case l.Began == 0:
		l.Began = l.conn.sent
		c.retries = append(c.retries, retry{at: c.host.Now() + time.Duration(l.seconds)*time.Second, task: t})
	default:
		l.Ended = l.conn.sent
		c.endSideTask(t, l.conn)
	}
}

func (l *subscription) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (l *subscription) pushed(c *client, push *resp.Value) {
	if l.command == "SSUBSCRIBE" && len(push.Array) == 3 && string(push.Array[0].Str) == "sunsubscribe" &&
		c.env.Facts.Reconfigures {
		l.SlotMoved = true
		return
	}
	last := len(push.Array) - 1
	if last < 2 || string(push.Array[0].Str) != messageKinds[l.command] || string(push.Array[last-1].Str) != l.Channel {
		c.cannotUse(l.Log.To, push, l.command, l.Channel)
		return
	}
	l.Received = append(l.Received, string(push.Array[last].Str))
}

func (l *subscription) describe() string {
	return fmt.Sprintf("%s subscribes to %s for %d s: %d messages",
		clientName(l.client), l.Channel, l.seconds, len(l.Received))
}
