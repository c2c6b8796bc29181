package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// The linearizability checker has a model of many commands, which shares no code with the product.

// readers has the command that reads the whole of a collection, without its key.
var readers = map[keyspace.Type][]string{
	keyspace.Hash: {"HGETALL"}, keyspace.PlainSet: {"SMEMBERS"}, keyspace.List: {"LRANGE", "0", "-1"},
	keyspace.SortedSet: {"ZRANGE", "0", "-1"}, keyspace.Stream: {"XRANGE", "-", "+"},
}

// askModel lets the model judge a command that the reference has just executed, if it can: the
// reply, and what reads of the keys return afterwards.
func (r *Reference) askModel(o *Operation, args []string, before model.Contents, reply linearizability.Reply) error {
	if reply.Kind == linearizability.Error || (r.context.Session.Protocol == 3 && nestsInRESP3(args)) {
		return nil
	}
	simpler := respell(args, reply, r.context.Wall)
	if slices.ContainsFunc(simpler, func(e exchange) bool { return !isModelled(e.args) }) {
		return nil
	}
	var history []linearizability.Operation
	add := func(args []string, reply linearizability.Reply) {
		at := time.Duration(2 * len(history))
		history = append(history, linearizability.Operation{
			ID: uint64(len(history)), Args: args, Call: at, Return: at + 1, Outcome: linearizability.OK, Reply: reply,
		})
	}
	keys := slices.Compact(slices.Sorted(slices.Values(keysOf(args))))
	for _, key := range keys {
		held := before[place{o.Database, key}.name()].Live(r.context.Wall)
		if r.expiresNow(held) || r.expiresNow(r.held(place{o.Database, key})) {
			return nil
		}
		if held == nil {
			continue
		}
		expectsStrings := args[0] == "MGET" || args[0] == "OBJECT"
		if !held.Representable() || held.Len() > maxModelled || (expectsStrings && held.Type() != 0) {
			return nil
		}
		if slices.Contains(args, "IDMP") && held.HasDeliveryBy(r.context.Wall-shortestIdempotence) {
			return nil
		}
		end := time.Duration(0)
		if held.ExpireAt != 0 {
			end = time.Duration(held.ExpireAt-r.context.Wall)*time.Millisecond + modelNow
		}
		text := held.Text(r.context.Wall - modelNow.Milliseconds())
		add(linearizability.Revert(key, text, end), linearizability.Reply{Kind: linearizability.Status, Text: "OK"})
	}
	for _, e := range simpler {
		add(e.args, *cmp.Or(e.reply, &reply))
		if e.reply == nil {
			history[len(history)-1].Outcome = linearizability.Applied
		}
	}
	if onlyReads(specOf(args)) { // checkLaws has found no change
		keys = nil
	}
	for _, key := range keys {
		read := []string{"GET", key}
		if reader := readers[r.held(place{o.Database, key}).Type()]; reader != nil {
			read = slices.Insert(slices.Clone(reader), 1, key)
		}
		contents := r.run(read...)
		add(read, contents)
		if read[0] == "ZRANGE" && len(contents.Items) > 0 {
			scores := append([]string{"ZMSCORE", key}, texts(contents)...)
			add(scores, r.run(scores...))
		}
		if read[0] == "HGETALL" && len(contents.Items) > 0 {
			ttls := []string{"HPTTL", key, "FIELDS", strconv.Itoa(len(contents.Items) / 2)}
			for pair := range slices.Chunk(contents.Items, 2) {
				ttls = append(ttls, pair[0].Text)
			}
			add(ttls, r.run(ttls...))
		}
		add([]string{"PTTL", key}, r.run("PTTL", key))
		if read[0] == "XRANGE" {
			r.probeGroups(place{o.Database, key}, add)
		}
	}
	r.Modelled++
	report := linearizability.Check(history, linearizability.Options{
		ServerClock: func(uint64) (linearizability.Interval, bool) {
			return linearizability.Interval{Low: modelNow, High: modelNow}, true
		},
	})
	if report.Verdict != linearizability.Legal {
		return fmt.Errorf("the model of commands disagrees with the product's code on %.60q:\n%s", args, linearizability.List(history))
	}
	return nil
}

// nestsInRESP3 reports whether a reply has pairs in RESP3 where the model expects a flat array.
func nestsInRESP3(args []string) bool {
	popsSeveral := strings.HasPrefix(args[0], "ZPOP") && len(args) > 2
	return popsSeveral || slices.Contains(args, "WITHSCORES")
}

// shortestIdempotence is the time, in milliseconds, after which XCFGSET can let an idempotent ID
// expire. The stream keeps the ID as a pending entry, which never expires in the model.
const shortestIdempotence = 1000

// maxModelled limits the elements of a collection that the model gets, because it decodes all of
// them for each command.
const maxModelled = 80

// probeGroups adds the commands that show the pending entries and the position of a stream's
// consumer groups. Only a read shows the position, so it restores the stream afterwards.
func (r *Reference) probeGroups(p place, add func([]string, linearizability.Reply)) {
	held, changed := r.held(p), false
	for _, group := range consumerGroups {
		pending := []string{"XPENDING", p.key, group, "-", "+", "1000"}
		reply := r.run(pending...)
		add(pending, reply)
		if reply.Kind != linearizability.Error {
			read := []string{"XREADGROUP", "GROUP", group, "c0", "COUNT", "1", "STREAMS", p.key, ">"}
			add(read, r.run(read...))
			changed = true
		}
	}
	if changed {
		r.run("DEL", p.key)
		r.store(p, held)
	}
}

// expiresNow reports whether several fields of a hash expire within the model's rounding of time.
// The model would try every subset of them.
func (r *Reference) expiresNow(v *model.Value) bool {
	const rounding, most = 3, 2
	later := func(e model.Expiry) bool { return e.At > r.context.Wall+rounding }
	return len(slices.DeleteFunc(v.Expiries(), later)) > most
}

// modelNow is the time of the command on the model's clock. A deadline of 0 would mean none.
const modelNow = time.Hour

// isModelled reports whether the model has a command with these arguments. Its XREADGROUP expects
// each stream once.
func isModelled(args []string) bool {
	if args[0] == "XREADGROUP" && len(keysOf(args)) > 1 {
		return false
	}
	return (&linearizability.Operation{Args: args}).Keys() != nil
}
