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

type listening struct {
	client  int
	seconds int
	command string
	channel string
	conn    *connection
	log     *connectionLog
	// began and ended are the ordinals of SUBSCRIBE and UNSUBSCRIBE, 0 if they were not answered.
	began, ended uint64
	heard        []string
	// turnedAway says that the node has ended the subscription, since the slot of the channel has gone.
	turnedAway bool
}

const maxListening = 600

func parseListening(args []string) (errand, error) {
	if len(args) != 4 || args[2] != "SUBSCRIBE" && args[2] != "SSUBSCRIBE" {
		return nil, fmt.Errorf("%s takes a number of seconds, SUBSCRIBE or SSUBSCRIBE, and a channel", workload.InputListen)
	}
	seconds, err := parseCount(args[1], maxListening)
	return &listening{seconds: seconds, command: args[2], channel: args[3]}, err
}

func (l *listening) near() string {
	if l.command == "SSUBSCRIBE" {
		return l.channel
	}
	return ""
}

func (l *listening) next(c *client, t *task) {
	if l.conn == nil {
		l.client, l.conn = c.number, c.openFor(l, c.target(t))
		l.log = l.conn.log
		l.conn.write(c, c.encode(l.command, l.channel), t)
		return
	}
	if !slices.Contains(c.connections, l.conn) { // it has ended meanwhile
		c.endErrand(t, nil)
		return
	}
	l.conn.write(c, c.encode(strings.Replace(l.command, "SUB", "UNSUB", 1), l.channel), t)
}

func (l *listening) answered(c *client, t *task, reply *resp.Value) {
	switch {
	case l.began == 0 && c.elsewhere(l.log.to, t, reply):
		c.leave(l.conn)
		l.conn = nil
		l.next(c, t)
	case reply.Kind == resp.KindError:
		if !isRefusal(reply.Str) {
			c.cluster.World.Fail(sim.Violation, "messages", fmt.Sprintf("%v answers %v to %s", l.log.to, errorOf(reply), l.command))
		}
		c.endErrand(t, l.conn)
	case l.began == 0:
		l.began = l.conn.sent
		c.retries = append(c.retries, retry{at: c.host.Now() + time.Duration(l.seconds)*time.Second, task: t})
	default:
		l.ended = l.conn.sent
		c.endErrand(t, l.conn)
	}
}

func (l *listening) lost(c *client, t *task) { c.endErrand(t, nil) }

func (l *listening) pushed(c *client, push *resp.Value) {
	want := "message"
	if l.command == "SSUBSCRIBE" {
		want = "smessage"
	}
	if l.command == "SSUBSCRIBE" && len(push.Array) == 3 && string(push.Array[0].Str) == "sunsubscribe" && c.cluster.reconfigures() {
		l.turnedAway = true
		return
	}
	if len(push.Array) != 3 || string(push.Array[0].Str) != want || string(push.Array[1].Str) != l.channel {
		c.cluster.World.Fail(sim.Violation, "messages", fmt.Sprintf("%v tells a client that listens to %q %v", l.log.to, l.channel, push))
		return
	}
	l.heard = append(l.heard, string(push.Array[2].Str))
}

func (l *listening) describe() string {
	return fmt.Sprintf("%s listens to %s for %d s: %d messages", clientName(l.client), l.channel, l.seconds, len(l.heard))
}
