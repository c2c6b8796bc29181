package sidetask

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// observer is the side task for workload.InputObserve. It pipelines each of its two parts:
//
//	SELECT, CLIENT TRACKING, SUBSCRIBE, WATCH, EXISTS ──hold──► MULTI, EXEC, PING
type observer struct {
	facts.Observation
	client.Side
	hold time.Duration
	// tracking has the options of CLIENT TRACKING, and replica is set if it goes to a replica.
	tracking []string
	replica  bool
}

const maxObservation = 2 * time.Second // shorter than client.ReplyTimeout

// parseAimedKey parses the database, the key and the duration that follow an input's name.
func parseAimedKey(args []string) (database int, key string, span time.Duration, err error) {
	if len(args) >= 4 {
		database, err = strconv.Atoi(args[1])
		span, _ = time.ParseDuration(args[3])
	}
	if err != nil || database < 0 || span < time.Millisecond || span > maxObservation {
		return 0, "", 0, fmt.Errorf("%s takes a database, a key and a duration from 1ms to %v", args[0], maxObservation)
	}
	return database, args[2], span, nil
}

func parseObserver(args []string) (_ client.SideTask, err error) {
	o := &observer{}
	o.Database, o.Key, o.hold, err = parseAimedKey(args)
	if err != nil {
		return nil, err
	}
	o.Side = client.Side{Route: o.Key, Background: true, AnyRole: true}
	for _, option := range args[4:] {
		switch option {
		case "REPLICA":
			o.replica = true
		case "SUBSCRIBE":
			o.Subscribes = true
		case "BCAST":
			o.tracking = []string{option, "PREFIX", o.Key[:len(o.Key)/2], "NOLOOP"}
		case "OPTIN", "OPTOUT":
			o.tracking = []string{option}
		default:
			return nil, fmt.Errorf("%s has no option %q", args[0], option)
		}
	}
	return o, nil
}

func (o *observer) Start() {
	address := o.Target()
	var commands [][]string
	if replica, found := o.AnyReplica(); found && o.replica {
		address = replica
		commands = append(commands, []string{"READONLY"})
	}
	o.Listen(address, o.pushed)
	o.Log = o.Last().Log
	o.Log.Snapshotting = true
	o.Log.Database = o.Database
	if o.Database > 0 {
		commands = append(commands, []string{"SELECT", strconv.Itoa(o.Database)})
	}
	// Checks skip some replies after any CONFIG SET, so each boot should get only one.
	if n := nodeServingAt(o.Env, address); o.Subscribes && n != nil && !n.Settings.KeyspaceEvents.Enabled() {
		commands = append(commands, []string{"CONFIG", "SET", "notify-keyspace-events", "KEA"})
	}
	if o.Subscribes {
		commands = append(commands, []string{"SUBSCRIBE", fmt.Sprintf("__keyspace@%d__:%s", o.Database, o.Key)})
	}
	commands = append(commands, append([]string{"CLIENT", "TRACKING", "ON"}, o.tracking...), []string{"WATCH", o.Key})
	if slices.Contains(o.tracking, "OPTIN") {
		commands = append(commands, []string{"CLIENT", "CACHING", "YES"})
	}
	o.AskAll(append(commands, []string{"EXISTS", o.Key}), func(index int, reply *resp.Value) {
		if reply.IsError() {
			o.Close()
		} else if index == len(commands) {
			o.observe(reply.Int > 0)
		}
	})
}

// observe begins the observation, once the node has said whether the key exists.
func (o *observer) observe(exists bool) {
	o.Began = o.Last().Ordinal
	o.Existed = exists
	o.Invalidated = false
	o.Notified = false
	o.Hold(o.hold, o.conclude)
}

func (o *observer) conclude() {
	commands := [][]string{{"MULTI"}, {"EXEC"}, {"PING"}}
	o.AskAll(commands, func(index int, reply *resp.Value) {
		switch name := commands[index][0]; {
		case name == "EXEC":
			o.Ran = reply.Kind == resp.KindArray
		case reply.IsError():
			o.Close()
		case name == "PING":
			o.Ended = o.Last().Ordinal - 1
			o.Close()
		}
	})
}

func (o *observer) pushed(push *resp.Value) {
	names := func(key resp.Value) bool { return string(key.Str) == o.Key }
	switch {
	case len(push.Array) == 2 && string(push.Array[0].Str) == "invalidate":
		keys := &push.Array[1]
		o.Invalidated = o.Invalidated || keys.Kind == resp.KindNull || slices.ContainsFunc(keys.Array, names)
	case len(push.Array) == 3 && string(push.Array[0].Str) == "message" && o.Subscribes:
		o.Notified = true
	default:
		o.CannotUse(push, workload.InputObserve, o.Key)
	}
}

func (o *observer) Record(h *facts.History) { h.Observations = append(h.Observations, &o.Observation) }

func (o *observer) Describe() string {
	return fmt.Sprintf("observes %s in database %d for %v → EXEC ran: %t, invalidated: %t, notified: %t",
		o.Key, o.Database, o.hold, o.Ran, o.Invalidated, o.Notified)
}

// keyWaiter is the side task for workload.InputAwait. The client ignores the reply, because the
// check sees whether the node keeps it blocked.
type keyWaiter struct {
	client.Side
	database int
	args     []string
	timeout  time.Duration
}

func parseKeyWaiter(args []string) (_ client.SideTask, err error) {
	w := &keyWaiter{Side: client.Side{Background: true}}
	w.database, w.Route, w.timeout, err = parseAimedKey(args)
	if err != nil {
		return nil, err
	}
	milliseconds := strconv.FormatInt(w.timeout.Milliseconds(), 10)
	seconds := fmt.Sprintf("%d.%03d", w.timeout/time.Second, w.timeout.Milliseconds()%1000)
	switch name := strings.Join(args[4:], " "); name {
	case "BLMOVE":
		w.args = []string{name, w.Route, w.Route, "LEFT", "LEFT", seconds}
	case "BZPOPMIN":
		w.args = []string{name, w.Route, seconds}
	case "XREAD":
		w.args = []string{name, "BLOCK", milliseconds, "STREAMS", w.Route, "0-0"}
	case "XREADGROUP":
		w.args = []string{name, "GROUP", "g", "c0", "BLOCK", milliseconds, "STREAMS", w.Route, ">"}
	default:
		return nil, fmt.Errorf("%s ends with BLMOVE, BZPOPMIN, XREAD or XREADGROUP", args[0])
	}
	return w, nil
}

func (w *keyWaiter) Start() {
	w.Reserve(w.Target())
	w.AskIn(w.database, w.timeout, w.answered, w.args)
}

func (w *keyWaiter) answered(*resp.Value) {
	w.Release()
	w.Finish()
}

func (w *keyWaiter) Describe() string {
	return fmt.Sprintf("sends %s in database %d", strings.Join(w.args, " "), w.database)
}
