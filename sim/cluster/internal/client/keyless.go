package client

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// keylessRead is the side task for workload.InputKeyless.
type keylessRead struct {
	facts.KeylessRead
	client int
	key    string
	conn   *connection
	// watching is set while the WATCH before an EXEC is unanswered.
	watching bool
}

// maxWatchTime limits the time between WATCH and EXEC. It is enough for a failover.
const maxWatchTime = 4 * time.Second

func parseKeylessRead(args []string) (sideTask, error) {
	if len(args) < 3 ||
		!slices.ContainsFunc(workload.KeylessReads, func(read []string) bool { return slices.Equal(read, args[2:]) }) {
		return nil, fmt.Errorf("%s takes a key and one of %q", workload.InputKeyless, workload.KeylessReads)
	}
	return &keylessRead{key: args[1], KeylessRead: facts.KeylessRead{Args: args[2:]}}, nil
}

func (k *keylessRead) routingKey() string { return k.key }

func (k *keylessRead) next(c *client, t *task) {
	k.client = c.number
	switch {
	case k.Args[0] != "EXEC":
		k.conn = c.connectionTo(c.target(t))
		if k.Args[0] == "FUNCTION" {
			c.reviseLibrary(k.conn.address)
		}
	case k.conn == nil:
		k.conn = c.exclusiveConnection(c.target(t))
		k.watching = true
		k.conn.inUse = true
		k.conn.write(c, c.encode("WATCH", k.key), t)
		return
	case k.conn.dropped:
		c.endSideTask(t, nil)
		return
	default:
		k.conn.write(c, c.encode("MULTI"), nil)
	}
	k.conn.write(c, c.encode(k.Args...), t)
	k.Sent = k.conn.last()
}

func (k *keylessRead) answered(c *client, t *task, reply *resp.Value) {
	failed := reply.Kind == resp.KindError
	if k.watching && !failed {
		k.watching = false
		c.retries = append(c.retries, retry{at: c.host.Now() + c.random.At(c.env.Now()).Duration(0, maxWatchTime), task: t})
		return
	}
	if failed && !isRefusal(reply.Str) && !strings.HasPrefix(string(reply.Str), "EXECABORT ") {
		c.cannotUse(k.conn.address, reply, k.Args...)
	}
	// An EXEC that replies nil claims nothing.
	if !failed && (k.Args[0] != "EXEC" || reply.Kind != resp.KindNull) {
		c.env.Facts.KeylessAnswered.Emit(&k.KeylessRead)
	}
	if k.Args[0] == "EXEC" {
		c.endSideTask(t, k.conn) // closing it ends the watch, whatever happened
	} else {
		c.endSideTask(t, nil)
	}
}

func (k *keylessRead) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (k *keylessRead) describe() string {
	return fmt.Sprintf("%s sends %s to the node that serves %s", clientName(k.client), strings.Join(k.Args, " "), k.key)
}
