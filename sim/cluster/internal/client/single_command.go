package client

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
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
	facts.SingleCommand
	client int
	key    string // selects the node; empty for any node
	queued bool   // in a transaction that reads the key
	writes bool   // pipelined after a write of the key
	reply  string
}

const maxClientPause = 2 * time.Second // shorter than ReplyTimeout

// memorySettings are those that a client may change at the node that serves busiestTag.
var memorySettings = []string{"maxmemory", "maxmemory-eviction-tenacity"}

const busiestTag = "{t0}"

func parseSingleCommand(args []string) (sideTask, error) {
	form := strings.Join(args[:min(2, len(args))], " ")
	switch {
	case form == "CLIENT PAUSE" && len(args) == 4 && (args[3] == "WRITE" || args[3] == "ALL"):
		span, err := strconv.Atoi(args[2])
		if err != nil || span < 1 || time.Duration(span)*time.Millisecond > maxClientPause {
			return nil, fmt.Errorf("CLIENT PAUSE takes 1 to %d ms", maxClientPause/time.Millisecond)
		}
	case form == "CLIENT UNBLOCK":
		return parseUnblock(args)
	case form == "CLIENT UNPAUSE" && len(args) == 2, form == "CLUSTER BUMPEPOCH" && len(args) == 2:
	case form == "CONFIG SET" && len(args) == 4 && slices.Contains(workload.DataSettings[args[2]], args[3]):
	case form == "CONFIG SET" && len(args) == 4 && slices.Contains(memorySettings, args[2]):
		if number, err := strconv.Atoi(args[3]); err != nil || number < 0 {
			return nil, fmt.Errorf("%s takes a number", args[2])
		}
		return &singleCommand{SingleCommand: facts.SingleCommand{Args: args}, key: busiestTag}, nil
	case (args[0] == "PUBLISH" || args[0] == "SPUBLISH") && len(args) == 3:
	default:
		return nil, fmt.Errorf("unsupported client input %q", args)
	}
	return &singleCommand{SingleCommand: facts.SingleCommand{Args: args}}, nil
}

func parseAnnouncement(args []string) (sideTask, error) {
	if len(args) != 3 {
		return nil, fmt.Errorf("%s takes a channel and a message", workload.InputAnnounce)
	}
	publish := facts.SingleCommand{Args: []string{"PUBLISH", args[1], args[2]}}
	return &singleCommand{SingleCommand: publish, key: args[1], writes: true}, nil
}

func (a *singleCommand) routingKey() string {
	if a.Args[0] == "SPUBLISH" || (a.Args[0] == "PUBLISH" && strings.HasPrefix(a.Args[1], "{")) {
		return a.Args[1]
	}
	return a.key
}

func (a *singleCommand) next(c *client, t *task) {
	if a.Args[0] == "CLIENT" && !t.target.IsValid() && c.paused.IsValid() &&
		c.random.At(c.env.Now()).Chance(random.Million*3/4) {
		t.target = c.paused
	}
	conn := c.connectionTo(c.target(t))
	t.target = conn.address
	if a.Args[0] == "CLIENT" {
		c.paused = conn.address
	}
	if a.Log == nil {
		a.client = c.number
	}
	if a.writes {
		c.startOn(conn, []string{"SET", a.key, a.Args[2]})
	}
	last := a.Args
	if a.queued {
		for _, args := range [][]string{{"MULTI"}, {"EXISTS", a.key}, a.Args} {
			conn.write(c, c.encode(args...), nil)
		}
		last = []string{"EXEC"}
	}
	conn.write(c, c.encode(last...), t)
	a.Log = conn.log
	a.Ordinal = conn.sent
}

func (a *singleCommand) answered(c *client, t *task, reply *resp.Value) {
	if c.followMoved(a.Log.To, t, reply) {
		a.next(c, t)
		return
	}
	a.End = c.env.Now()
	a.reply = c.history.replies.Model(reply).String()
	if err := errorOf(reply); err != nil && !a.mayFail(err.Error()) {
		c.cannotUse(a.Log.To, reply, a.Args...)
	}
	c.endSideTask(t, nil)
}

// mayFail reports whether the command may return this error. A configuration change and a KILL may
// always fail, and a replica refuses FLUSHALL.
func (a *singleCommand) mayFail(text string) bool {
	refused := isRefusal([]byte(text)) || (a.queued && strings.HasPrefix(text, "EXECABORT "))
	switch a.Args[0] {
	case "CLUSTER", "SCRIPT", "FUNCTION":
		return true
	case "FLUSHALL", "EVAL":
		return refused || isKilled(text) || strings.HasPrefix(text, "READONLY ")
	}
	return refused
}

func (a *singleCommand) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (a *singleCommand) describe() string {
	if a.End == 0 {
		return fmt.Sprintf("%s %s → no reply", clientName(a.client), strings.Join(a.Args, " "))
	}
	return fmt.Sprintf("%s %s → %s, at %v", clientName(a.client), strings.Join(a.Args, " "), a.reply, a.End)
}
