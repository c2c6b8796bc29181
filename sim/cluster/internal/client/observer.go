package client

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// observer is the side task for workload.InputObserve. It pipelines each of its two parts:
//
//	SELECT, CLIENT TRACKING, SUBSCRIBE, WATCH, EXISTS ──hold──► MULTI, EXEC, PING
type observer struct {
	facts.Observation
	client int
	hold   time.Duration
	// tracking has the options of CLIENT TRACKING, and replica is set if it goes to a replica.
	tracking []string
	replica  bool
	conn     *connection
	// awaited has the names of the unanswered commands.
	awaited []string
}

const maxObservation = 2 * time.Second // shorter than ReplyTimeout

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

func parseObserver(args []string) (_ sideTask, err error) {
	o := &observer{}
	o.Database, o.Key, o.hold, err = parseAimedKey(args)
	if err != nil {
		return nil, err
	}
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

func (o *observer) routingKey() string { return o.Key }

func (o *observer) next(c *client, t *task) {
	switch {
	case o.conn == nil:
		o.begin(c, t)
	case o.conn.dropped:
		c.endSideTask(t, nil)
	default:
		o.send(c, t, []string{"MULTI"}, []string{"EXEC"}, []string{"PING"})
	}
}

func (o *observer) begin(c *client, t *task) {
	address := c.target(t)
	t.target = transport.Address{}
	var commands [][]string
	if replica, found := c.anyReplica(t.slot); found && o.replica {
		address = replica
		commands = append(commands, []string{"READONLY"})
	}
	o.client = c.number
	o.conn = c.openFor(o, address)
	o.Log = o.conn.log
	o.Log.Snapshotting = true
	o.Log.Database = o.Database
	if o.Database > 0 {
		commands = append(commands, []string{"SELECT", strconv.Itoa(o.Database)})
	}
	// Checks skip some replies after any CONFIG SET, so each boot should get only one.
	if n := c.group.nodeServingAt(address); o.Subscribes && n != nil && !n.Settings.KeyspaceEvents.Enabled() {
		commands = append(commands, []string{"CONFIG", "SET", "notify-keyspace-events", "KEA"})
	}
	if o.Subscribes {
		commands = append(commands, []string{"SUBSCRIBE", fmt.Sprintf("__keyspace@%d__:%s", o.Database, o.Key)})
	}
	commands = append(commands, append([]string{"CLIENT", "TRACKING", "ON"}, o.tracking...), []string{"WATCH", o.Key})
	if slices.Contains(o.tracking, "OPTIN") {
		commands = append(commands, []string{"CLIENT", "CACHING", "YES"})
	}
	o.send(c, t, append(commands, []string{"EXISTS", o.Key})...)
}

// send sends commands in one piece.
func (o *observer) send(c *client, t *task, commands ...[]string) {
	var p pipeline
	for _, args := range commands {
		p.add(args...)
		o.awaited = append(o.awaited, args[0])
		o.conn.expect(c, t)
	}
	o.conn.Send(p.encoded)
}

func (o *observer) answered(c *client, t *task, reply *resp.Value) {
	name, ordinal := o.awaited[0], o.conn.sent-uint64(len(o.awaited)-1)
	o.awaited = o.awaited[1:]
	switch {
	case reply.IsError() && name != "EXEC":
		c.closeConnection(o.conn) // that ends the task if it awaits another reply
		if len(o.awaited) == 0 {
			c.endSideTask(t, nil)
		}
	case name == "EXISTS":
		o.Began = ordinal
		o.Existed = reply.Int > 0
		o.Invalidated = false
		o.Notified = false
		c.retries = append(c.retries, retry{at: c.host.Now() + o.hold, task: t})
	case name == "EXEC":
		o.Ran = reply.Kind == resp.KindArray
	case name == "PING":
		o.Ended = ordinal - 1
		c.endSideTask(t, o.conn)
	}
}

func (o *observer) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (o *observer) pushed(c *client, push *resp.Value) {
	names := func(key resp.Value) bool { return string(key.Str) == o.Key }
	switch {
	case len(push.Array) == 2 && string(push.Array[0].Str) == "invalidate":
		keys := &push.Array[1]
		o.Invalidated = o.Invalidated || keys.Kind == resp.KindNull || slices.ContainsFunc(keys.Array, names)
	case len(push.Array) == 3 && string(push.Array[0].Str) == "message" && o.Subscribes:
		o.Notified = true
	default:
		c.cannotUse(o.Log.To, push, workload.InputObserve, o.Key)
	}
}

func (o *observer) describe() string {
	return fmt.Sprintf("%s observes %s in database %d for %v → EXEC ran: %t, invalidated: %t, notified: %t",
		clientName(o.client), o.Key, o.Database, o.hold, o.Ran, o.Invalidated, o.Notified)
}

// keyWaiter is the side task for workload.InputAwait. The client ignores the reply, because the
// check sees whether the node keeps it blocked.
type keyWaiter struct {
	client, database int
	key              string
	args             []string
	timeout          time.Duration
	conn             *connection
}

func parseKeyWaiter(args []string) (_ sideTask, err error) {
	w := &keyWaiter{}
	w.database, w.key, w.timeout, err = parseAimedKey(args)
	if err != nil {
		return nil, err
	}
	milliseconds := strconv.FormatInt(w.timeout.Milliseconds(), 10)
	seconds := fmt.Sprintf("%d.%03d", w.timeout/time.Second, w.timeout.Milliseconds()%1000)
	switch name := strings.Join(args[4:], " "); name {
	case "BLMOVE":
		w.args = []string{name, w.key, w.key, "LEFT", "LEFT", seconds}
	case "BZPOPMIN":
		w.args = []string{name, w.key, seconds}
	case "XREAD":
		w.args = []string{name, "BLOCK", milliseconds, "STREAMS", w.key, "0-0"}
	case "XREADGROUP":
		w.args = []string{name, "GROUP", "g", "c0", "BLOCK", milliseconds, "STREAMS", w.key, ">"}
	default:
		return nil, fmt.Errorf("%s ends with BLMOVE, BZPOPMIN, XREAD or XREADGROUP", args[0])
	}
	return w, nil
}

func (w *keyWaiter) routingKey() string { return w.key }

func (w *keyWaiter) next(c *client, t *task) {
	w.client = c.number
	w.conn = c.exclusiveConnection(c.target(t))
	w.conn.inUse = true
	t.timeout = w.timeout
	c.writeIn(w.database, w.conn, t, w.args)
}

func (w *keyWaiter) answered(c *client, t *task, _ *resp.Value) {
	w.conn.inUse = false
	c.endSideTask(t, nil)
}

func (w *keyWaiter) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (w *keyWaiter) describe() string {
	return fmt.Sprintf("%s sends %s in database %d", clientName(w.client), strings.Join(w.args, " "), w.database)
}
