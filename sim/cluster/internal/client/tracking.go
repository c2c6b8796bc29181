package client

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// tracking is the side task for workload.InputCache.
type tracking struct {
	facts.Cache
	client int
	left   int // commands still to send
	conn   *connection
	// asked is the unanswered command.
	asked facts.CacheEvent
}

const (
	maxCacheReads = 10_000
	// meanCacheUse is the mean time between two commands of a caching client.
	meanCacheUse = 100 * time.Millisecond
)

func parseTracking(args []string) (sideTask, error) {
	x := &tracking{}
	if len(args) > 2 {
		x.Keys = args[2:]
		x.NoLoop = args[2] == workload.NoLoop
		if x.NoLoop {
			x.Keys = args[3:]
		}
	}
	if len(x.Keys) == 0 {
		return nil, fmt.Errorf("%s takes a number of commands and some keys", workload.InputCache)
	}
	var err error
	x.left, err = parseCount(args[1], maxCacheReads)
	for i, key := range x.Keys {
		if slots.Of([]byte(key)) != slots.Of([]byte(x.Keys[0])) || slices.Contains(x.Keys[:i], key) {
			err = fmt.Errorf("cached keys must be distinct and in one slot, not %q", x.Keys)
		}
	}
	return x, err
}

func (x *tracking) routingKey() string { return x.Keys[0] }

// next turns tracking on. Later calls continue with sendNext.
func (x *tracking) next(c *client, t *task) {
	if x.conn != nil {
		// the connection may have closed between commands
		if slices.Contains(c.connections, x.conn) {
			x.sendNext(c, t)
		} else {
			c.endSideTask(t, nil)
		}
		return
	}
	x.client = c.number
	x.conn = c.openFor(x, c.target(t))
	x.Log = x.conn.log
	x.Log.Snapshotting = true
	t.target = transport.Address{}
	args := []string{"CLIENT", "TRACKING", "ON"}
	if x.NoLoop {
		args = append(args, workload.NoLoop)
	}
	x.send(c, t, facts.CacheEvent{}, args...)
}

// send sends one command of the side task.
func (x *tracking) send(c *client, t *task, event facts.CacheEvent, args ...string) {
	event.Ordinal = x.conn.sent + 1
	x.asked = event
	x.conn.write(c, c.encode(args...), t)
}

// sendNext reads some keys or sends PING, sometimes with a write pipelined before or after it.
func (x *tracking) sendNext(c *client, t *task) {
	draw := c.random.At(c.env.Now())
	// before its first read, the client may be at the wrong node
	changes := len(x.Events) > 1 && x.left > 1
	if changes && draw.Chance(random.Million/10) {
		x.change(c, draw)
	}
	key := x.Keys[draw.IntN(len(x.Keys))]
	switch draw.IntN(6) {
	case 0, 1:
		x.send(c, t, facts.CacheEvent{}, "PING")
	case 2:
		x.send(c, t, facts.CacheEvent{Read: x.Keys}, append([]string{"MGET"}, x.Keys...)...)
	default:
		x.send(c, t, facts.CacheEvent{Read: []string{key}}, "GET", key)
	}
	if changes && draw.Chance(random.Million/10) {
		x.change(c, draw)
	}
}

// change writes one of the keys.
func (x *tracking) change(c *client, draw *random.Stream) {
	key, value := x.Keys[draw.IntN(len(x.Keys))], fmt.Sprintf("%s.%d,", x.conn.name, x.conn.sent)
	c.startOn(x.conn, workload.Choose(draw, [][]string{{"SET", key, value}, {"SET", key, value}, {"APPEND", key, value}, {"DEL", key}}))
}

func (x *tracking) answered(c *client, t *task, reply *resp.Value) {
	// the first read went to the wrong node
	if len(x.Events) == 1 && c.followMoved(x.Log.To, t, reply) {
		c.closeConnection(x.conn)
		x.conn = nil
		x.Events = nil
		x.next(c, t)
		return
	}
	if err := errorOf(reply); err != nil {
		if !isRefusal(reply.Str) {
			c.cannotUse(x.Log.To, reply, "CLIENT", "TRACKING")
		}
		c.endSideTask(t, x.conn)
		return
	}
	x.Events = append(x.Events, x.asked)
	x.left--
	if x.left <= 0 {
		c.endSideTask(t, x.conn)
		return
	}
	c.retries = append(c.retries, retry{at: c.host.Now() + c.random.At(c.env.Now()).Exponential(meanCacheUse), task: t})
}

func (x *tracking) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (x *tracking) pushed(c *client, push *resp.Value) {
	if len(push.Array) != 2 || string(push.Array[0].Str) != "invalidate" {
		c.cannotUse(x.Log.To, push, "CLIENT", "TRACKING")
		return
	}
	event := facts.CacheEvent{}
	if push.Array[1].Kind != resp.KindNull {
		event.Invalidated = make([]string, 0, len(push.Array[1].Array))
		for i := range push.Array[1].Array {
			event.Invalidated = append(event.Invalidated, string(push.Array[1].Array[i].Str))
		}
	}
	x.Events = append(x.Events, event)
}

func (x *tracking) describe() string {
	reads, told := 0, 0
	for _, event := range x.Events {
		if event.Ordinal > 0 {
			reads++
		} else {
			told++
		}
	}
	return fmt.Sprintf("%s caches %s: %d commands, %d invalidations",
		clientName(x.client), strings.Join(x.Keys, " "), reads, told)
}
