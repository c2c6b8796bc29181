package sidetask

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
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// replicaRound is the side task for workload.InputReadReplicas. Its write is an ordinary operation,
// and each of its reads is a side task of its own, so that they run in parallel:
//
//	SET, WAIT or WAITAOF or PING ──reply──► a round trip, unless WAIT ──► GET at each replica
type replicaRound struct {
	facts.ReplicaRound
	client.Side
	// flushes replaces the reads by FLUSHALL.
	flushes bool
	write   *client.Operation
}

// replicaRead is a GET at one replica, after READONLY.
type replicaRead struct {
	facts.ReplicaRead
	client.Side
	round *replicaRound
	// failed is set if the reply is an error.
	failed bool
}

// longRead reads its key before and after some tens of slices, in which it must not change.
const longRead = `
local value = redis.call('get', KEYS[1])
for nth = 1, 40000 do end
if redis.call('get', KEYS[1]) ~= value then return redis.error_reply('ERR the key has changed') end
return value`

// longReads is the share of reads that run longRead, in parts per million.
const longReads = 300_000

const maxWait = 2000 // milliseconds, less than client.ReplyTimeout

func parseReplicaRound(args []string) (_ client.SideTask, err error) {
	r := &replicaRound{}
	switch form := strings.Join(args[min(2, len(args)):min(4, len(args))], " "); {
	case len(args) == 2:
	case form == "FLUSHALL":
		r.flushes = true
	case form == "SET":
		r.Wait = []string{"PING"}
	case form == "SET WAIT" && len(args) == 6, form == "SET WAITAOF" && len(args) == 7:
		r.Wait = args[3:]
		_, err = client.ParseCount(args[len(args)-1], maxWait)
	default:
		return nil, fmt.Errorf("%s takes a key, optionally followed by FLUSHALL, SET, or SET and a WAIT or WAITAOF command",
			workload.InputReadReplicas)
	}
	r.Key = args[1]
	r.Side = client.Side{Route: r.Key, Background: true}
	return r, err
}

func (r *replicaRound) Start() {
	address := r.Target()
	r.addReplicas(r.Env.Facts, nodeServingAt(r.Env, address))
	if r.Wait == nil {
		r.sendReads()
		return
	}
	r.Reserve(address)
	r.Value = r.Last().Log.Name + "." + strconv.FormatUint(r.Last().Ordinal, 10)
	r.write = r.Operate("SET", r.Key, r.Value)
	r.Write = func() *facts.Operation { return client.FactsOf(r.write) }
	r.Env.Facts.RoundBegan.Emit(&r.ReplicaRound)
	r.Ask(r.waited, r.Wait...)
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

func (r *replicaRound) waited(reply *resp.Value) {
	r.Release()
	wrote := r.write.Outcome == client.Answered && len(r.write.Attempts) == 1 && r.write.Reply.Kind != linearizability.Error
	if !wrote || reply.IsError() {
		r.Finish() // the command did not follow the write
		return
	}
	// An unchecked run does not observe which boot has executed a command.
	log := r.Last().Log
	r.Primary = cmp.Or(log.By, nodeServingAt(r.Env, log.To))
	if r.Primary != nil && r.Primary.Replication() != nil {
		r.Epoch = r.Primary.Replication().Epoch()
	}
	r.addReplicas(r.Env.Facts, r.Primary)
	switch {
	case r.Wait[0] == "WAIT":
		r.Counted = int(reply.Int)
		r.sendReads()
	case r.Wait[0] == "WAITAOF" && len(reply.Array) != 2:
		r.CannotUse(reply, r.Wait...)
	default:
		r.Sleep(replicaLag(r.Env.Facts), r.sendReads)
	}
}

// sendReads starts the reads and ends the round.
func (r *replicaRound) sendReads() {
	for _, replica := range r.Replicas {
		read := &replicaRead{ReplicaRead: facts.ReplicaRead{Round: &r.ReplicaRound, To: replica}, round: r}
		// The client does not wait for a replica that may never answer.
		read.Background = r.Env.Facts.PartlyHealed && !r.Env.Goals.Goal().Together[replica.Index]
		r.Reads = append(r.Reads, &read.ReplicaRead)
		r.Spawn(read)
	}
	r.Finish()
}

func (r *replicaRound) Record(h *facts.History) { h.Rounds = append(h.Rounds, &r.ReplicaRound) }

func (r *replicaRound) Describe() string {
	if r.write == nil {
		return fmt.Sprintf("reads %s at %d replicas", r.Key, len(r.Reads))
	}
	return fmt.Sprintf("sends %s after %s, and then reads at %d replicas",
		strings.Join(r.Wait, " "), strings.Join(r.write.Args, " "), len(r.Reads))
}

func (r *replicaRead) Start() {
	r.Call = r.Env.Now()
	args := []string{"GET", r.round.Key}
	source := r.Draw()
	if keys := source.IntN(8); keys < 2 { // a script, with or without a declared key
		args = []string{"EVAL_RO", "return redis.call('get', KEYS[1] or ARGV[1])", strconv.Itoa(keys), r.round.Key}
	}
	if source.Chance(longReads) {
		args = []string{"EVAL_RO", longRead, "1", r.round.Key}
	}
	r.Epoch = r.To.ReplicaEpoch()
	if r.round.flushes {
		args = []string{"EVAL", "return redis.call('flushall')", "0"}
	}
	r.UseReadOnly(r.Env.Addresses[r.To.Index])
	r.Log = r.Last().Log
	r.Ask(r.answered, args...)
}

func (r *replicaRead) answered(reply *resp.Value) {
	r.failed = reply.IsError()
	switch {
	case r.round.flushes:
		if !reply.IsError() {
			r.Env.Facts.ReplicaFlushed.Emit(&r.ReplicaRead)
		}
	case !reply.IsError():
		r.End = r.Env.Now()
		r.Reply = respconn.Model(reply)
		r.Env.Facts.ReplicaAnswered.Emit(&r.ReplicaRead)
	case !client.IsKilled(string(reply.Str)):
		r.ExpectRefusal(reply, "GET", r.round.Key)
	}
	r.Finish()
}

// Record records a FLUSHALL, which takes effect if the replica has just been promoted.
func (r *replicaRead) Record(h *facts.History) {
	if r.round.flushes && !r.failed {
		h.Flushes = append(h.Flushes, r.Call)
	}
}

func (r *replicaRead) Describe() string {
	switch {
	case r.round.flushes:
		return "sends FLUSHALL in a script to replica " + r.To.Name
	case r.End == 0:
		return fmt.Sprintf("GET %s at replica %s → no value", r.round.Key, r.To.Name)
	}
	return fmt.Sprintf("GET %s at replica %s → %v, at %v", r.round.Key, r.To.Name, r.Reply, r.End)
}

// replicaLag is how long after a commit a connected replica may show the old value. The primary may
// first wait for the acknowledgement of a later entry, which makes three trips. A trip can take
// twice the latency, because a stream joins segments. Jitter has no upper bound, so the allowance
// for it is one that chance exceeds less than once in a billion reads.
func replicaLag(run *facts.Run) time.Duration {
	return 8*run.Network.Latency + 40*run.Network.Jitter + time.Millisecond
}
