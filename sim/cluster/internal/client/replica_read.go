package client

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
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// replicaRound is the side task for workload.InputReadReplicas. Its write is an ordinary operation,
// and each of its reads is a side task of its own, so that they run in parallel:
//
//	SET, WAIT or WAITAOF or PING ──reply──► a round trip, unless WAIT ──► GET at each replica
type replicaRound struct {
	facts.ReplicaRound
	client int
	// flushes replaces the reads by FLUSHALL.
	flushes bool
	conn    *connection
	write   *Operation
}

// replicaRead is a GET at one replica, after READONLY.
type replicaRead struct {
	facts.ReplicaRead
	round *replicaRound
}

const maxWait = 2000 // milliseconds, less than ReplyTimeout

func parseReplicaRound(args []string) (sideTask, error) {
	form := ""
	if len(args) > 2 {
		form = strings.Join(args[2:min(4, len(args))], " ")
	}
	switch {
	case len(args) == 2:
		return &replicaRound{ReplicaRound: facts.ReplicaRound{Key: args[1]}}, nil
	case form == "FLUSHALL":
		return &replicaRound{ReplicaRound: facts.ReplicaRound{Key: args[1]}, flushes: true}, nil
	case form == "SET":
		return &replicaRound{ReplicaRound: facts.ReplicaRound{Key: args[1], Wait: []string{"PING"}}}, nil
	case form == "SET WAIT" && len(args) == 6, form == "SET WAITAOF" && len(args) == 7:
		_, err := parseCount(args[len(args)-1], maxWait)
		return &replicaRound{ReplicaRound: facts.ReplicaRound{Key: args[1], Wait: args[3:]}}, err
	}
	return nil, fmt.Errorf("%s takes a key, optionally followed by FLUSHALL, SET, or SET and a WAIT or WAITAOF command",
		workload.InputReadReplicas)
}

func (r *replicaRound) routingKey() string { return r.Key }

func (r *replicaRound) next(c *client, t *task) {
	r.client = c.number
	switch {
	case r.conn != nil: // the round trip has passed
	case r.Wait != nil:
		r.sendWrite(c, t)
		return
	default:
		r.addReplicas(c.env.Facts, c.group.nodeServingAt(c.target(t)))
	}
	r.sendReads(c, t)
}

func (r *replicaRound) sendWrite(c *client, t *task) {
	r.conn = c.exclusiveConnection(c.target(t))
	r.conn.inUse = true
	r.addReplicas(c.env.Facts, c.group.nodeServingAt(r.conn.address))
	r.Value = r.conn.name + "." + strconv.FormatUint(r.conn.sent, 10)
	r.write = c.startOn(r.conn, []string{"SET", r.Key, r.Value})
	r.Write = func() *facts.Operation { return new(r.write.facts(0, nil)) }
	c.env.Facts.RoundBegan.Emit(&r.ReplicaRound)
	r.conn.write(c, c.encode(r.Wait...), t)
}

// addReplicas adds the replicas of the key's shard, according to a node that may be nil.
func (r *replicaRound) addReplicas(run *facts.Run, source *facts.Node) {
	if source == nil {
		return
	}
	shard, _ := source.State().ShardOf(source.ID())
	if r.Wait == nil {
		shard, _ = source.State().Owner(slots.Of([]byte(r.Key)))
	}
	r.InSync = nil
	for _, id := range shard.Members {
		at := slices.Index(run.IDs, id)
		if at < 0 || id == shard.Primary || run.Nodes[at] == nil {
			continue
		}
		if !slices.Contains(r.Replicas, run.Nodes[at]) {
			r.Replicas = append(r.Replicas, run.Nodes[at])
		}
		if slices.Contains(shard.InSync, id) {
			r.InSync = append(r.InSync, run.Nodes[at])
		}
	}
}

func (r *replicaRound) answered(c *client, t *task, reply *resp.Value) {
	r.conn.inUse = false
	if r.write.Outcome != Answered || len(r.write.Attempts) > 1 || r.write.Reply.Kind == linearizability.Error ||
		reply.Kind == resp.KindError {
		c.endSideTask(t, nil) // the command did not follow the write
		return
	}
	// An unchecked run does not observe which boot has executed a command.
	r.Primary = cmp.Or(r.conn.log.By, c.group.nodeServingAt(r.conn.address))
	if r.Primary != nil && r.Primary.Replication() != nil {
		r.Epoch = r.Primary.Replication().Epoch()
	}
	r.addReplicas(c.env.Facts, r.Primary)
	switch r.Wait[0] {
	case "WAIT":
		r.Counted = int(reply.Int)
		r.sendReads(c, t)
		return
	case "WAITAOF":
		if len(reply.Array) != 2 {
			c.cannotUse(r.conn.address, reply, r.Wait...)
			return
		}
	}
	c.retries = append(c.retries, retry{at: c.host.Now() + c.group.replicaLag(), task: t})
}

// sendReads starts the reads and ends the round.
func (r *replicaRound) sendReads(c *client, t *task) {
	for _, replica := range r.Replicas {
		read := &replicaRead{ReplicaRead: facts.ReplicaRead{Round: &r.ReplicaRound, To: replica}, round: r}
		r.Reads = append(r.Reads, &read.ReplicaRead)
		c.inFlight++
		reading := &task{side: read}
		c.history.start(reading, c.env.Now())
		c.send(reading)
	}
	c.endSideTask(t, nil)
}

func (r *replicaRound) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (r *replicaRound) describe() string {
	if r.write == nil {
		return fmt.Sprintf("%s reads %s at %d replicas", clientName(r.client), r.Key, len(r.Reads))
	}
	return fmt.Sprintf("%s sends %s after %s, and then reads at %d replicas",
		clientName(r.client), strings.Join(r.Wait, " "), strings.Join(r.write.Args, " "), len(r.Reads))
}

func (r *replicaRead) routingKey() string { return "" }

func (r *replicaRead) next(c *client, t *task) {
	r.Call = c.env.Now()
	args := []string{"GET", r.round.Key}
	source := c.random.At(r.Call)
	if keys := source.IntN(8); keys < 2 { // a script, with or without a declared key
		args = []string{"EVAL_RO", "return redis.call('get', KEYS[1] or ARGV[1])", strconv.Itoa(keys), r.round.Key}
	}
	if source.Chance(longReplicaReads) {
		args = []string{"EVAL_RO", longRead, "1", r.round.Key}
	}
	r.Epoch = r.To.ReplicaEpoch()
	if r.round.flushes {
		args = []string{"EVAL", "return redis.call('flushall')", "0"}
	}
	conn := c.readOnlyConnection(c.env.Addresses[r.To.Index])
	r.Log = conn.log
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
	conn.exclusive = true
	conn.inUse = true
	conn.readOnly = true
	conn.write(c, c.encode("READONLY"), nil)
	return conn
}

func (r *replicaRead) answered(c *client, t *task, reply *resp.Value) {
	defer c.endSideTask(t, nil)
	if r.round.flushes {
		if reply.Kind != resp.KindError {
			c.env.Facts.ReplicaFlushed.Emit(&r.ReplicaRead)
		}
		return
	}
	if reply.Kind == resp.KindError {
		if !isRefusal(reply.Str) && !isKilled(string(reply.Str)) {
			c.cannotUse(r.To.Name, reply, "GET", r.round.Key)
		}
		return
	}
	r.End = c.env.Now()
	r.Reply = c.history.replies.Model(reply)
	c.env.Facts.ReplicaAnswered.Emit(&r.ReplicaRead)
}

func (r *replicaRead) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (r *replicaRead) describe() string {
	if r.round.flushes {
		return fmt.Sprintf("%s sends FLUSHALL in a script to replica %s", clientName(r.round.client), r.To.Name)
	}
	text := fmt.Sprintf("%s GET %s at replica %s → ", clientName(r.round.client), r.round.Key, r.To.Name)
	if r.End == 0 {
		return text + "no value"
	}
	return fmt.Sprintf("%s%v, at %v", text, r.Reply, r.End)
}

// replicaLag is how long after a commit a connected replica may show the old value. The primary may
// first wait for the acknowledgement of a later entry, which makes three trips. A trip can take
// twice the latency, because a stream joins segments. Jitter has no upper bound, so the allowance
// for it is one that chance exceeds less than once in a billion reads.
func (g *Group) replicaLag() time.Duration {
	return 8*g.env.Facts.Network.Latency + 40*g.env.Facts.Network.Jitter + time.Millisecond
}

// nodeServingAt returns the running node with a client port, or nil.
func (g *Group) nodeServingAt(address transport.Address) *facts.Node {
	if at := slices.Index(g.env.Addresses, address); at >= 0 && g.env.Facts.Nodes[at].IsUp() {
		return g.env.Facts.Nodes[at]
	}
	return nil
}
