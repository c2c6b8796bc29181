package compose

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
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
	if r.context.Session.Protocol != 2 || reply.Kind == linearizability.Error || !isModelled(args) {
		return nil
	}
	var history []linearizability.Operation
	add := func(args []string, reply linearizability.Reply) {
		at := time.Duration(2 * len(history))
		history = append(history, linearizability.Operation{
			ID: uint64(len(history)), Args: args, Call: at, Return: at + 1, Outcome: linearizability.OK, Reply: reply,
		})
	}
	keys := keysOf(args)
	for _, key := range keys {
		held := before[place{o.Database, key}.name()].Live(r.context.Wall)
		if held == nil {
			continue
		}
		expectsStrings := args[0] == "MGET" || args[0] == "OBJECT"
		if !held.Representable() || (expectsStrings && held.Type() != 0) {
			return nil
		}
		end := time.Duration(0)
		if held.ExpireAt != 0 {
			end = time.Duration(held.ExpireAt-r.context.Wall)*time.Millisecond + modelNow
		}
		text := held.Text(r.context.Wall - modelNow.Milliseconds())
		add(linearizability.Revert(key, text, end), linearizability.Reply{Kind: linearizability.Status, Text: "OK"})
	}
	add(args, reply)
	for _, key := range keys {
		read := []string{"GET", key}
		if reader := readers[r.server.data[place{o.Database, key}.name()].Type()]; reader != nil {
			read = slices.Insert(slices.Clone(reader), 1, key)
		}
		contents := r.run(read...)
		add(read, contents)
		if read[0] == "HGETALL" && len(contents.Items) > 0 {
			ttls := []string{"HPTTL", key, "FIELDS", strconv.Itoa(len(contents.Items) / 2)}
			for pair := range slices.Chunk(contents.Items, 2) {
				ttls = append(ttls, pair[0].Text)
			}
			add(ttls, r.run(ttls...))
		}
		add([]string{"PTTL", key}, r.run("PTTL", key))
	}
	r.Modelled++
	report := linearizability.Check(history, linearizability.Options{
		ServerClock: func(uint64) (linearizability.Interval, bool) {
			return linearizability.Interval{Low: modelNow, High: modelNow}, true
		},
	})
	if report.Verdict != linearizability.Legal {
		return fmt.Errorf("the model of commands disagrees with the product's code:\n%s", linearizability.List(history))
	}
	return nil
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
