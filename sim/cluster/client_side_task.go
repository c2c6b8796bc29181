package cluster

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// An errand is what a client does beside operations on data. It is not among the operations whose history is judged: what must come of it
// is checked by rules of its own, at the end of the run.
type errand interface {
	// near returns the key whose node it concerns, or nothing if any will do.
	near() string
	// next sends the next command of the errand, or the last one again.
	next(c *client, t *task)
	// answered handles the reply to it, lost that none will come.
	answered(c *client, t *task, reply *resp.Value)
	lost(c *client, t *task)
	// describe tells of it in one line.
	describe() string
}

// A listener is an errand whose connection is told what it did not just ask for.
type listener interface {
	pushed(c *client, push *resp.Value)
}

// errands are how inputs begin that are errands, with what reads their other words.
var errands = map[string]func(words []string) (errand, error){
	"CLIENT":             parseAside,
	"CLUSTER":            parseAside,
	"CONFIG":             parseAside,
	"PUBLISH":            parseAside,
	"SPUBLISH":           parseAside,
	workload.InputCache:  parseTracking,
	workload.InputListen: parseListening,
	workload.InputPurge:  parsePurge,
	workload.InputFlush:  parseFlushing,
}

func init() { errands[workload.InputQuit] = parseQuitting } // which reads other inputs

// parseErrand returns the errand that an input is, nil if it is none.
func parseErrand(args []string) (errand, error) {
	parse := errands[args[0]]
	if parse == nil {
		return nil, nil
	}
	return parse(args)
}

// newErrand returns the task of an errand.
func (c *client) newErrand(e errand) *task {
	t := &task{errand: e}
	if key := e.near(); key != "" {
		t.slot, t.keyed = slots.Of([]byte(key)), true
	}
	return t
}

// aside reports whether a task goes on beside others, however many of them a client has under way at once.
func (t *task) aside() bool {
	_, listens := t.errand.(listener)
	return listens || t.waits
}

// endErrand ends one, and gives up the connection that it has had to itself, if any.
func (c *client) endErrand(t *task, conn *connection) {
	if conn != nil {
		c.leave(conn)
	}
	if t.aside() {
		c.beside--
	} else {
		c.underWay--
	}
}

// elsewhere reports whether a node sends an errand on to another one, to which the task goes next.
func (c *client) elsewhere(from transport.Address, t *task, reply *resp.Value) bool {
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

// leave gives up a connection that an errand has had to itself.
func (c *client) leave(conn *connection) {
	c.bus.CloseStream(conn.stream)
	c.drop(conn)
}

// parseCount reads a number from 1 to most.
func parseCount(word string, most int) (int, error) {
	count, err := strconv.Atoi(word)
	if err != nil || count < 1 || count > most {
		return 0, fmt.Errorf("%q is no number from 1 to %d", word, most)
	}
	return count, nil
}

// errorOf returns the error that a reply is, nil if it is none.
func errorOf(reply *resp.Value) error {
	if reply.Kind != resp.KindError {
		return nil
	}
	return errors.New(string(reply.Str))
}

func parseFlushing(args []string) (errand, error) {
	if len(args) != 2 {
		return nil, fmt.Errorf("%s takes a key", workload.InputFlush)
	}
	return &aside{args: []string{"FLUSHALL"}, key: args[1]}, nil
}
