package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// tracking is a client's cache and the connection by which it is kept true.
type tracking struct {
	client int
	keys   []string
	noLoop bool
	left   int // commands to come
	conn   *connection
	log    *connectionLog
	// asked is the command that is not answered yet, events what the client has seen, in the order in which it came.
	asked  cacheEvent
	events []cacheEvent
}

// cacheEvent is something that a caching client sees: an answer, or an invalidation.
type cacheEvent struct {
	// ordinal is that of the command which is answered, 0 if it is an invalidation. Read are the keys that it has read.
	ordinal uint64
	read    []string
	// told are the keys that are said to have changed, nil if all are.
	told []string
}

const (
	maxCacheReads = 10_000
	// meanCacheUse is the mean time between two commands of a client that caches.
	meanCacheUse = 100 * time.Millisecond
)

func parseTracking(args []string) (errand, error) {
	x := &tracking{}
	if len(args) > 2 {
		x.keys = args[2:]
		if x.noLoop = args[2] == workload.NoLoop; x.noLoop {
			x.keys = args[3:]
		}
	}
	if len(x.keys) == 0 {
		return nil, fmt.Errorf("%s takes a number of commands and some keys", workload.InputCache)
	}
	var err error
	x.left, err = parseCount(args[1], maxCacheReads)
	for i, key := range x.keys {
		if slots.Of([]byte(key)) != slots.Of([]byte(x.keys[0])) || slices.Contains(x.keys[:i], key) {
			err = fmt.Errorf("the keys that a client caches are different ones in one slot, not %q", x.keys)
		}
	}
	return x, err
}

func (x *tracking) near() string { return x.keys[0] }

// next begins the errand; what comes later is sent by goOn.
func (x *tracking) next(c *client, t *task) {
	if x.conn != nil {
		if slices.Contains(c.connections, x.conn) { // it may have ended while the client did something else
			x.goOn(c, t)
		} else {
			c.endErrand(t, nil)
		}
		return
	}
	x.client, x.conn = c.number, c.openFor(x, c.target(t))
	x.log = x.conn.log
	x.log.noting = true
	t.target = transport.Address{}
	args := []string{"CLIENT", "TRACKING", "ON"}
	if x.noLoop {
		args = append(args, workload.NoLoop)
	}
	x.send(c, t, cacheEvent{}, args...)
}

// send sends a command of the errand.
func (x *tracking) send(c *client, t *task, event cacheEvent, args ...string) {
	event.ordinal = x.conn.sent + 1
	x.asked = event
	x.conn.write(c, c.encode(args...), t)
}

// goOn reads some of the keys, or sees whether there is anything new. Changes of its own may come ahead of that, or right behind.
func (x *tracking) goOn(c *client, t *task) {
	draw := c.random.At(c.cluster.World.Now())
	changes := len(x.events) > 1 && x.left > 1 // before it has read anything, it may have come to the wrong node
	if changes && draw.Chance(random.Million/10) {
		x.change(c, draw)
	}
	key := x.keys[draw.IntN(len(x.keys))]
	switch draw.IntN(6) {
	case 0, 1:
		x.send(c, t, cacheEvent{}, "PING")
	case 2:
		x.send(c, t, cacheEvent{read: x.keys}, append([]string{"MGET"}, x.keys...)...)
	default:
		x.send(c, t, cacheEvent{read: []string{key}}, "GET", key)
	}
	if changes && draw.Chance(random.Million/10) {
		x.change(c, draw)
	}
}

// change changes one of the keys.
func (x *tracking) change(c *client, draw *random.Stream) {
	key, value := x.keys[draw.IntN(len(x.keys))], fmt.Sprintf("%s.%d,", x.conn.name, x.conn.sent)
	c.operate(x.conn, workload.Choose(draw, [][]string{{"SET", key, value}, {"SET", key, value}, {"APPEND", key, value}, {"DEL", key}}))
}

func (x *tracking) answered(c *client, t *task, reply *resp.Value) {
	if len(x.events) == 1 && c.elsewhere(x.log.to, t, reply) { // the first read was sent to somebody else's node
		c.leave(x.conn)
		x.conn, x.events = nil, nil
		x.next(c, t)
		return
	}
	if err := errorOf(reply); err != nil {
		if !isRefusal(reply.Str) {
			c.cluster.World.Fail(sim.Violation, "tracking", fmt.Sprintf("%v answers %v to a client that caches %q", x.log.to, err, x.keys))
		}
		c.endErrand(t, x.conn)
		return
	}
	x.events = append(x.events, x.asked)
	if x.left--; x.left <= 0 {
		c.endErrand(t, x.conn)
		return
	}
	c.retries = append(c.retries, retry{at: c.host.Now() + c.random.At(c.cluster.World.Now()).Exponential(meanCacheUse), task: t})
}

func (x *tracking) lost(c *client, t *task) { c.endErrand(t, nil) }

func (x *tracking) pushed(c *client, push *resp.Value) {
	if len(push.Array) != 2 || string(push.Array[0].Str) != "invalidate" {
		c.cluster.World.Fail(sim.Violation, "tracking", fmt.Sprintf("%v tells a client that caches keys %v", x.log.to, push))
		return
	}
	event := cacheEvent{}
	if push.Array[1].Kind != resp.KindNull {
		event.told = make([]string, 0, len(push.Array[1].Array))
		for i := range push.Array[1].Array {
			event.told = append(event.told, string(push.Array[1].Array[i].Str))
		}
	}
	x.events = append(x.events, event)
}

func (x *tracking) describe() string {
	reads, told := 0, 0
	for _, event := range x.events {
		if event.ordinal > 0 {
			reads++
		} else {
			told++
		}
	}
	return fmt.Sprintf("%s caches %s: %d commands, %d invalidations", clientName(x.client), strings.Join(x.keys, " "), reads, told)
}
