package sidetask

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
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
	client.Side
	queued bool // in a transaction that reads Route
	writes bool // pipelined after a write of Route
	reply  string
	// flushes is set for a form of FLUSHALL until it gets an error. sentAt is its last attempt.
	flushes bool
	sentAt  time.Duration
}

const maxClientPause = 2 * time.Second // shorter than client.ReplyTimeout

// memorySettings are those that a client may change at the node that serves busiestTag.
var memorySettings = []string{"maxmemory", "maxmemory-eviction-tenacity"}

const busiestTag = "{t0}"

func parseSingleCommand(args []string) (client.SideTask, error) {
	form, route := strings.Join(args[:min(2, len(args))], " "), ""
	switch {
	case form == "CLIENT PAUSE" && len(args) == 4 && (args[3] == "WRITE" || args[3] == "ALL"):
		span, err := strconv.Atoi(args[2])
		if err != nil || span < 1 || time.Duration(span)*time.Millisecond > maxClientPause {
			return nil, fmt.Errorf("CLIENT PAUSE takes 1 to %d ms", maxClientPause/time.Millisecond)
		}
	case form == "CLIENT UNPAUSE" && len(args) == 2, form == "CLUSTER BUMPEPOCH" && len(args) == 2:
	case form == "CONFIG SET" && len(args) == 4 && slices.Contains(workload.DataSettings[args[2]], args[3]):
	case form == "CONFIG SET" && len(args) == 4 && slices.Contains(memorySettings, args[2]):
		if number, err := strconv.Atoi(args[3]); err != nil || number < 0 {
			return nil, fmt.Errorf("%s takes a number", args[2])
		}
		route = busiestTag
	case (args[0] == "PUBLISH" || args[0] == "SPUBLISH") && len(args) == 3:
		if args[0] == "SPUBLISH" || strings.HasPrefix(args[1], "{") {
			route = args[1]
		}
	default:
		return nil, fmt.Errorf("unsupported client input %q", args)
	}
	return newSingleCommand(route, args...), nil
}

func newSingleCommand(route string, args ...string) *singleCommand {
	return &singleCommand{SingleCommand: facts.SingleCommand{Args: args}, Side: client.Side{Route: route}}
}

func parseAnnouncement(args []string) (client.SideTask, error) {
	if len(args) != 3 {
		return nil, fmt.Errorf("%s takes a channel and a message", workload.InputAnnounce)
	}
	publish := newSingleCommand(args[1], "PUBLISH", args[1], args[2])
	publish.writes = true
	return publish, nil
}

// flushForms has the command for each option of workload.InputFlush.
var flushForms = map[string][]string{
	"": {"FLUSHALL"}, "MULTI": {"FLUSHALL"}, "ASYNC": {"FLUSHALL", "ASYNC"},
	"SCRIPT": {"EVAL", client.IdleScript + " return redis.pcall('flushall')", "0"},
}

func parseFlush(args []string) (client.SideTask, error) {
	form := strings.Join(args[min(2, len(args)):], " ")
	if len(args) < 2 || flushForms[form] == nil {
		return nil, fmt.Errorf("%s takes a key, optionally followed by MULTI, ASYNC or SCRIPT", workload.InputFlush)
	}
	flush := newSingleCommand(args[1], flushForms[form]...)
	flush.queued = form == "MULTI"
	flush.flushes = true
	return flush, nil
}

func parseKill(args []string) (client.SideTask, error) {
	if len(args) != 3 || (args[2] != "SCRIPT" && args[2] != "FUNCTION") {
		return nil, fmt.Errorf("%s takes a key, and SCRIPT or FUNCTION", compose.Kill)
	}
	return newSingleCommand(args[1], args[2], "KILL"), nil
}

func (a *singleCommand) Start() {
	if a.Args[0] == "CLIENT" {
		a.UseShared(a.PauseTarget())
	} else {
		a.UseShared(a.Target())
	}
	if a.writes {
		a.Operate("SET", a.Route, a.Args[2])
	}
	last := a.Args
	if a.queued {
		a.Send("MULTI")
		a.Send("EXISTS", a.Route)
		a.Send(a.Args...)
		last = []string{"EXEC"}
	}
	a.Ask(a.answered, last...)
	a.Sent = a.Last()
	a.sentAt = a.Env.Now()
}

func (a *singleCommand) answered(reply *resp.Value) {
	if a.FollowMoved(reply) {
		a.Start()
		return
	}
	a.End = a.Env.Now()
	a.reply = respconn.Model(reply).String()
	a.flushes = a.flushes && !reply.IsError()
	if reply.IsError() && !a.mayFail(string(reply.Str)) {
		a.CannotUse(reply, a.Args...)
	}
	a.Finish()
}

// mayFail reports whether the command may return this error. A configuration change and a KILL may
// always fail, and a replica refuses FLUSHALL.
func (a *singleCommand) mayFail(text string) bool {
	refused := client.IsRefusal([]byte(text)) || (a.queued && strings.HasPrefix(text, "EXECABORT "))
	switch a.Args[0] {
	case "CLUSTER", "SCRIPT", "FUNCTION":
		return true
	case "FLUSHALL", "EVAL":
		return refused || client.IsKilled(text) || strings.HasPrefix(text, "READONLY ")
	}
	return refused
}

func (a *singleCommand) Record(h *facts.History) {
	h.Singles = append(h.Singles, &a.SingleCommand)
	if a.flushes {
		h.Flushes = append(h.Flushes, a.sentAt)
	}
}

func (a *singleCommand) Describe() string {
	if a.End == 0 {
		return strings.Join(a.Args, " ") + " → no reply"
	}
	return fmt.Sprintf("%s → %s, at %v", strings.Join(a.Args, " "), a.reply, a.End)
}

// inspection is the side task for compose.Inspection. Nothing judges what its reply says, but the
// node must send one well-formed reply, in whatever state it is.
type inspection struct {
	client.Side
	args []string
}

func parseInspection(args []string) (client.SideTask, error) {
	if !compose.IsInspection(args[1:]) {
		return nil, fmt.Errorf("%s takes a command that only describes a node", compose.Inspection)
	}
	return &inspection{args: args[1:]}, nil
}

func (i *inspection) Start() {
	i.UseReadOnly(i.AnyMember())
	i.Ask(i.Ignore, i.args...)
}

func (i *inspection) Describe() string { return "sends " + strings.Join(i.args, " ") + " to some node" }
