package sidetask

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// tracking is the side task for workload.InputCache.
type tracking struct {
	facts.Cache
	client.Side
	left int // commands still to send
	// asked is the unanswered command.
	asked facts.CacheEvent
}

const (
	maxCacheReads = 10_000
	// meanCacheUse is the mean time between two commands of a caching client.
	meanCacheUse = 100 * time.Millisecond
)

func parseTracking(args []string) (client.SideTask, error) {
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
	x.Side = client.Side{Route: x.Keys[0], Background: true}
	var err error
	x.left, err = client.ParseCount(args[1], maxCacheReads)
	for i, key := range x.Keys {
		if slots.Of([]byte(key)) != slots.Of([]byte(x.Keys[0])) || slices.Contains(x.Keys[:i], key) {
			err = fmt.Errorf("cached keys must be distinct and in one slot, not %q", x.Keys)
		}
	}
	return x, err
}

// Start turns tracking on.
func (x *tracking) Start() {
	x.Listen(x.Target(), x.pushed)
	x.Log = x.Last().Log
	x.Log.Snapshotting = true
	args := []string{"CLIENT", "TRACKING", "ON"}
	if x.NoLoop {
		args = append(args, workload.NoLoop)
	}
	x.send(facts.CacheEvent{}, args...)
}

// send sends one command of the side task.
func (x *tracking) send(event facts.CacheEvent, args ...string) {
	event.Ordinal = x.Last().Ordinal + 1
	x.asked = event
	x.Ask(x.answered, args...)
}

// sendNext reads some keys or sends PING, sometimes with a write pipelined before or after it.
func (x *tracking) sendNext() {
	draw := x.Draw()
	// before its first read, the client may be at the wrong node
	changes := len(x.Events) > 1 && x.left > 1
	if changes && draw.Chance(random.Million/10) {
		x.change(draw)
	}
	key := x.Keys[draw.IntN(len(x.Keys))]
	switch draw.IntN(6) {
	case 0, 1:
		x.send(facts.CacheEvent{}, "PING")
	case 2:
		x.send(facts.CacheEvent{Read: x.Keys}, append([]string{"MGET"}, x.Keys...)...)
	default:
		x.send(facts.CacheEvent{Read: []string{key}}, "GET", key)
	}
	if changes && draw.Chance(random.Million/10) {
		x.change(draw)
	}
}

// change writes one of the keys.
func (x *tracking) change(draw *random.Stream) {
	key, value := x.Keys[draw.IntN(len(x.Keys))], fmt.Sprintf("%s.%d,", x.Log.Name, x.Last().Ordinal)
	x.Operate(workload.Choose(draw, [][]string{{"SET", key, value}, {"SET", key, value}, {"APPEND", key, value}, {"DEL", key}})...)
}

func (x *tracking) answered(reply *resp.Value) {
	switch {
	case len(x.Events) == 1 && x.FollowMoved(reply): // the first read went to the wrong node
		x.Disconnect()
		x.Events = nil
		x.Start()
	case reply.IsError():
		x.ExpectRefusal(reply, "CLIENT", "TRACKING")
		x.Close()
	default:
		x.Events = append(x.Events, x.asked)
		x.left--
		if x.left > 0 {
			x.Hold(x.Draw().Exponential(meanCacheUse), x.sendNext)
		} else {
			x.Close()
		}
	}
}

func (x *tracking) pushed(push *resp.Value) {
	if len(push.Array) != 2 || string(push.Array[0].Str) != "invalidate" {
		x.CannotUse(push, "CLIENT", "TRACKING")
		return
	}
	event := facts.CacheEvent{}
	if push.Array[1].Kind != resp.KindNull {
		event.Invalidated = textsOf(&push.Array[1])
	}
	x.Events = append(x.Events, event)
}

func (x *tracking) Record(h *facts.History) { h.Caches = append(h.Caches, &x.Cache) }

func (x *tracking) Describe() string {
	reads, told := 0, 0
	for _, event := range x.Events {
		if event.Ordinal > 0 {
			reads++
		} else {
			told++
		}
	}
	return fmt.Sprintf("caches %s: %d commands, %d invalidations", strings.Join(x.Keys, " "), reads, told)
}
