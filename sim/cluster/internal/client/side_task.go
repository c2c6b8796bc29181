package client

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// A sideTask is a client action other than an operation on data. It is not part of the
// linearizability history: its own check runs at the end.
type sideTask interface {
	// routingKey returns the key that selects the node, or "" for any node.
	routingKey() string
	// next sends the task's next command, or repeats the last one.
	next(c *client, t *task)
	// answered handles the reply to that command.
	answered(c *client, t *task, reply *resp.Value)
	// lost is called if the reply will never arrive.
	lost(c *client, t *task)
	// describe returns a line for the timeline.
	describe() string
}

// A listener is a side task that receives push messages.
type listener interface {
	pushed(c *client, push *resp.Value)
}

// sideTaskParsers maps the first word of an input to the parser for that side task.
var sideTaskParsers = map[string]func(words []string) (sideTask, error){
	"CLIENT":             parseSingleCommand,
	"CLUSTER":            parseSingleCommand,
	"CONFIG":             parseSingleCommand,
	"PUBLISH":            parseSingleCommand,
	"SPUBLISH":           parseSingleCommand,
	workload.InputCache:  parseTracking,
	workload.InputListen: parseSubscription,
	workload.InputPurge:  parsePurge,
	workload.InputFlush:  parseFlush,

	workload.InputObserve:   parseObserver,
	workload.InputAwait:     parseKeyWaiter,
	workload.InputAnnounce:  parseAnnouncement,
	workload.InputKeyless:   parseKeylessRead,
	workload.InputDatabases: parseDatabaseTask,
	compose.Kill:            parseKill,
	compose.Inspection:      parseInspection,
	inputGrant:              parseGrant,
	inputSnapshot:           parseSnapshot,
}

// set here to avoid an initialization cycle
func init() {
	sideTaskParsers[workload.InputQuit] = parseQuit
	sideTaskParsers[workload.InputReadReplicas] = parseReplicaRound
}

// parseSideTask parses an input. It returns nil if the input is not a side task.
func parseSideTask(args []string) (sideTask, error) {
	parse := sideTaskParsers[args[0]]
	if parse == nil {
		return nil, nil
	}
	return parse(args)
}

// newSideTask wraps a side task in a task.
func (c *client) newSideTask(e sideTask) *task {
	t := &task{side: e}
	if key := e.routingKey(); key != "" {
		t.slot = slots.Of([]byte(key))
		t.keyed = true
	}
	return t
}

// inBackground reports whether a task is exempt from the client's depth limit.
func (t *task) inBackground() bool {
	switch side := t.side.(type) {
	case listener, *keyWaiter, *replicaRound, *slotSnapshot:
		return true
	case *keylessRead:
		return side.Args[0] == "EXEC"
	}
	return t.blocking || t.watchesFirst()
}

// endSideTask ends a side task and closes its exclusive connection, if it has one.
func (c *client) endSideTask(t *task, conn *connection) {
	if conn != nil {
		c.closeConnection(conn)
	}
	if t.inBackground() {
		c.background--
	} else {
		c.inFlight--
	}
}

// followMoved reports whether the reply is a MOVED, and if so points the task at the new node.
func (c *client) followMoved(from transport.Address, t *task, reply *resp.Value) bool {
	if reply.Kind != resp.KindError || t.redirects == maxRedirects {
		return false
	}
	to, redirected := redirect.Parse(reply.Str)
	address, known := endpointOf(to, from)
	if !redirected || !known || to.Kind != redirect.KindMoved {
		return false
	}
	t.redirects++
	t.target = address
	c.cache.set(slots.Slot(to.Slot), address)
	return true
}

// closeConnection closes a side task's exclusive connection.
func (c *client) closeConnection(conn *connection) {
	conn.Close()
	c.drop(conn)
}

// parseCount parses a number from 1 to most.
func parseCount(word string, most int) (int, error) {
	count, err := strconv.Atoi(word)
	if err != nil || count < 1 || count > most {
		return 0, fmt.Errorf("%q is not a number from 1 to %d", word, most)
	}
	return count, nil
}

// errorOf returns the reply as an error, or nil if it is not one.
func errorOf(reply *resp.Value) error {
	if reply.Kind != resp.KindError {
		return nil
	}
	return errors.New(string(reply.Str))
}

// flushForms has the command for each option of workload.InputFlush.
var flushForms = map[string][]string{
	"": {"FLUSHALL"}, "MULTI": {"FLUSHALL"}, "ASYNC": {"FLUSHALL", "ASYNC"},
	"SCRIPT": {"EVAL", idleScript + " return redis.pcall('flushall')", "0"},
}

func parseFlush(args []string) (sideTask, error) {
	form := strings.Join(args[min(2, len(args)):], " ")
	if len(args) < 2 || flushForms[form] == nil {
		return nil, fmt.Errorf("%s takes a key, optionally followed by MULTI, ASYNC or SCRIPT", workload.InputFlush)
	}
	return &singleCommand{SingleCommand: facts.SingleCommand{Args: flushForms[form]}, key: args[1], queued: form == "MULTI"}, nil
}
