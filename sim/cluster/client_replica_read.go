package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// replicaRound is the side task for workload.InputReadReplicas. Its write is an ordinary operation,
// and each of its reads is a side task of its own, so that they run in parallel:
//
//	SET, WAIT or WAITAOF or PING ──reply──► a round trip, unless WAIT ──► GET at each replica
type replicaRound struct {
	client int
	key    string
	// wait follows the write on its connection. It is nil if there is no write.
	wait []string
	// flushes replaces the reads by FLUSHALL.
	flushes bool
	conn    *connection
	// write is the SET, and primary the node that acknowledged it, in epoch.
	write   *Operation
	primary *driver
	epoch   uint64
	// replicas are the primary's replicas from the write to the reply to wait, and inSync those
	// that were in sync at the end.
	replicas, inSync []*driver
	// counted is the number of replicas in the reply to WAIT.
	counted int
	// unsynced says how a reply to WAITAOF contradicted the disks.
	unsynced error
	reads    []*replicaRead
}

// replicaRead is a GET at one replica, after READONLY.
type replicaRead struct {
	round *replicaRound
	// to is the boot that ran when the client sent the command.
	to        *driver
	log       *connectionLog
	call, end time.Duration // end is 0 unless the node replied with a value or nil
	reply     linearizability.Reply
	// replicaIn is the epoch in which the node was a replica when the client sent the command, or
	// 0.
	replicaIn uint64
	// uncommitted is set if the primary had not committed the value when the reply arrived.
	uncommitted bool
	// sameEpoch is set if the round's primary and the replica were both in the epoch of the write
	// by then. A replica ignores the messages of any other epoch.
	sameEpoch bool
}

const maxWait = 2000 // milliseconds, less than replyTimeout

func parseReplicaRound(args []string) (sideTask, error) {
	form := ""
	if len(args) > 2 {
		form = strings.Join(args[2:min(4, len(args))], " ")
	}
	switch {
	case len(args) == 2:
		return &replicaRound{key: args[1]}, nil
	case form == "FLUSHALL":
		return &replicaRound{key: args[1], flushes: true}, nil
	case form == "SET":
		return &replicaRound{key: args[1], wait: []string{"PING"}}, nil
	case form == "SET WAIT" && len(args) == 6, form == "SET WAITAOF" && len(args) == 7:
		_, err := parseCount(args[len(args)-1], maxWait)
		return &replicaRound{key: args[1], wait: args[3:]}, err
	}
	return nil, fmt.Errorf("%s takes a key, optionally followed by FLUSHALL, SET, or SET and a WAIT or WAITAOF command", workload.InputReadReplicas)
}

func (r *replicaRound) routingKey() string { return r.key }

func (r *replicaRound) next(c *client, t *task) {
	r.client = c.number
	switch {
	case r.conn != nil: // the round trip has passed
	case r.wait != nil:
		r.sendWrite(c, t)
		return
	default:
		r.addReplicas(c.cluster, c.cluster.driverAt(c.target(t)))
	}
	r.sendReads(c, t)
}

func (r *replicaRound) sendWrite(c *client, t *task) {
	r.conn = c.exclusiveConnection(c.target(t))
	r.conn.inUse = true
	r.addReplicas(c.cluster, c.cluster.driverAt(r.conn.address))
	value := r.conn.name + "." + strconv.FormatUint(r.conn.sent, 10)
	r.write = c.startOn(r.conn, []string{"SET", r.key, value})
	c.cluster.replicaReads.addWrite(value, r.write)
	r.conn.write(c, c.encode(r.wait...), t)
}

// addReplicas adds the replicas of the key's shard, according to a node that may be nil.
func (r *replicaRound) addReplicas(c *Cluster, source *driver) {
	if source == nil {
		return
	}
	shard, _ := source.node.State().ShardOf(source.node.ID())
	if r.wait == nil {
		shard, _ = source.node.State().Owner(slots.Of([]byte(r.key)))
	}
	r.inSync = nil
	for _, id := range shard.Members {
		at := slices.Index(c.ids, id)
		if at < 0 || id == shard.Primary || c.nodes[at] == nil || c.nodes[at].node == nil {
			continue
		}
		if !slices.Contains(r.replicas, c.nodes[at]) {
			r.replicas = append(r.replicas, c.nodes[at])
		}
		if slices.Contains(shard.InSync, id) {
			r.inSync = append(r.inSync, c.nodes[at])
		}
	}
}

func (r *replicaRound) answered(c *client, t *task, reply *resp.Value) {
	r.conn.inUse = false
	if r.write.Outcome != Answered || len(r.write.Attempts) > 1 || r.write.Reply.Kind == linearizability.Error || reply.Kind == resp.KindError {
		c.endSideTask(t, nil) // the command did not follow the write
		return
	}
	// An unchecked run does not observe which boot has executed a command.
	if r.primary = cmp.Or(r.conn.log.by, c.cluster.driverAt(r.conn.address)); r.primary != nil && r.primary.node != nil {
		if repl := r.primary.node.Replication(); repl != nil {
			r.epoch = repl.Epoch()
		}
		r.addReplicas(c.cluster, r.primary)
	}
	switch r.wait[0] {
	case "WAIT":
		r.counted = int(reply.Int)
		r.sendReads(c, t)
		return
	case "WAITAOF":
		r.unsynced = c.cluster.checkWaitAOF(r, reply)
	}
	c.retries = append(c.retries, retry{at: c.host.Now() + c.cluster.replicaLag(), task: t})
}

// sendReads starts the reads and ends the round.
func (r *replicaRound) sendReads(c *client, t *task) {
	for _, replica := range r.replicas {
		read := &replicaRead{round: r, to: replica}
		r.reads = append(r.reads, read)
		c.inFlight++
		reading := &task{side: read}
		c.cluster.history.start(reading, c.cluster.World.Now())
		c.send(reading)
	}
	c.endSideTask(t, nil)
}

func (r *replicaRound) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (r *replicaRound) describe() string {
	if r.write == nil {
		return fmt.Sprintf("%s reads %s at %d replicas", clientName(r.client), r.key, len(r.reads))
	}
	return fmt.Sprintf("%s sends %s after %s, and then reads at %d replicas", clientName(r.client), strings.Join(r.wait, " "), strings.Join(r.write.Args, " "), len(r.reads))
}

func (r *replicaRead) routingKey() string { return "" }

func (r *replicaRead) next(c *client, t *task) {
	r.call = c.cluster.World.Now()
	args := []string{"GET", r.round.key}
	source := c.random.At(r.call)
	if keys := source.IntN(8); keys < 2 { // a script, with or without a declared key
		args = []string{"EVAL_RO", "return redis.call('get', KEYS[1] or ARGV[1])", strconv.Itoa(keys), r.round.key}
	}
	if source.Chance(longReplicaReads) {
		args = []string{"EVAL_RO", longRead, "1", r.round.key}
	}
	if r.replicaIn = r.to.replicaEpoch(); r.round.flushes {
		args = []string{"EVAL", "return redis.call('flushall')", "0"}
	}
	conn := c.readOnlyConnection(c.cluster.addresses[r.to.index])
	r.log = conn.log
	conn.write(c, c.encode(args...), t)
}

// readOnlyConnection returns the connection to a node on which the client has sent READONLY.
func (c *client) readOnlyConnection(address transport.Address) *connection {
	for _, conn := range c.connections {
		if conn.address == address && conn.readOnly {
			return conn
		}
	}
	conn := c.open(address)
	conn.exclusive, conn.inUse, conn.readOnly = true, true, true
	conn.write(c, c.encode("READONLY"), nil)
	return conn
}

func (r *replicaRead) answered(c *client, t *task, reply *resp.Value) {
	defer c.endSideTask(t, nil)
	if r.round.flushes {
		if reply.Kind != resp.KindError && r.log.by == r.to && r.replicaIn > 0 && r.replicaIn == r.to.replicaEpoch() {
			c.cluster.World.Fail(sim.Violation, "replica read", fmt.Sprintf("the replica %s replied %v to FLUSHALL in a script", r.to.host.Name(), reply))
		}
		return
	}
	if reply.Kind == resp.KindError {
		if !isRefusal(reply.Str) {
			c.cluster.World.Fail(sim.Violation, "replica read", fmt.Sprintf("%s replied %v to a read after READONLY", r.to.host.Name(), errorOf(reply)))
		}
		return
	}
	r.end, r.reply = c.cluster.World.Now(), c.cluster.history.replies.model(reply)
	c.cluster.recordReplicaRead(r)
}

func (r *replicaRead) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (r *replicaRead) describe() string {
	if r.round.flushes {
		return fmt.Sprintf("%s sends FLUSHALL in a script to replica %s", clientName(r.round.client), r.to.host.Name())
	}
	text := fmt.Sprintf("%s GET %s at replica %s → ", clientName(r.round.client), r.round.key, r.to.host.Name())
	if r.end == 0 {
		return text + "no value"
	}
	return fmt.Sprintf("%s%v, at %v", text, r.reply, r.end)
}

// replicaEpoch returns the epoch of the node's shard if the node is a replica, and otherwise 0.
func (d *driver) replicaEpoch() uint64 {
	if own, _ := d.node.State().ShardOf(d.node.ID()); own.Primary != d.node.ID() {
		return own.Epoch
	}
	return 0
}

// driverAt returns the running node with a client port, or nil.
func (c *Cluster) driverAt(address transport.Address) *driver {
	if at := slices.Index(c.addresses, address); at >= 0 && c.nodes[at] != nil && c.nodes[at].node != nil && c.hosts[at].Up() {
		return c.nodes[at]
	}
	return nil
}
