package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// keylessRead is the side task for workload.InputKeyless.
type keylessRead struct {
	client int
	key    string
	args   []string
	conn   *connection
	// watching is set while the WATCH before an EXEC is unanswered.
	watching bool
	// sent describes the node when the client sent the command.
	sent deposedPrimary
	// stale is the time of a reply that a deposed primary sent, or 0.
	stale time.Duration
	// ordinal is the command's number on the connection.
	ordinal uint64
}

// maxWatchTime limits the time between WATCH and EXEC. It is enough for a failover.
const maxWatchTime = 4 * time.Second

func parseKeylessRead(args []string) (sideTask, error) {
	if len(args) < 3 || !slices.ContainsFunc(workload.KeylessReads, func(read []string) bool { return slices.Equal(read, args[2:]) }) {
		return nil, fmt.Errorf("%s takes a key and one of %q", workload.InputKeyless, workload.KeylessReads)
	}
	return &keylessRead{key: args[1], args: args[2:]}, nil
}

func (k *keylessRead) routingKey() string { return k.key }

func (k *keylessRead) next(c *client, t *task) {
	switch k.client = c.number; {
	case k.args[0] != "EXEC":
		k.conn = c.connectionTo(c.target(t))
		if k.args[0] == "FUNCTION" {
			c.reviseLibrary(k.conn.address)
		}
	case k.conn == nil:
		k.conn, k.watching = c.exclusiveConnection(c.target(t)), true
		k.conn.inUse = true
		k.conn.write(c, c.encode("WATCH", k.key), t)
		return
	case k.conn.dropped:
		c.endSideTask(t, nil)
		return
	default:
		k.conn.write(c, c.encode("MULTI"), nil)
	}
	k.sent = c.cluster.deposed(c.cluster.driverAt(k.conn.address))
	k.conn.write(c, c.encode(k.args...), t)
	k.ordinal = k.conn.sent
}

func (k *keylessRead) answered(c *client, t *task, reply *resp.Value) {
	failed := reply.Kind == resp.KindError
	if k.watching && !failed {
		k.watching = false
		c.retries = append(c.retries, retry{at: c.host.Now() + c.random.At(c.cluster.World.Now()).Duration(0, maxWatchTime), task: t})
		return
	}
	if failed && !isRefusal(reply.Str) && !strings.HasPrefix(string(reply.Str), "EXECABORT ") {
		c.cluster.World.Fail(sim.Violation, "reply", fmt.Sprintf("%v replied %v to %q", k.conn.address, errorOf(reply), k.args))
	}
	// An EXEC that replies nil claims nothing.
	if !failed && (k.args[0] != "EXEC" || reply.Kind != resp.KindNull) && k.sent.isStillPrimary(k.conn.log.by) {
		k.stale = c.cluster.World.Now()
	}
	if !failed && k.args[0] == "KEYS" {
		c.cluster.history.listed[k.conn.log.command(k.ordinal).executed] = strings.TrimSuffix(k.args[1], "*")
	}
	if k.args[0] == "EXEC" {
		c.endSideTask(t, k.conn) // closing it ends the watch, whatever happened
	} else {
		c.endSideTask(t, nil)
	}
}

func (k *keylessRead) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (k *keylessRead) describe() string {
	return fmt.Sprintf("%s sends %s to the node that serves %s", clientName(k.client), strings.Join(k.args, " "), k.key)
}
