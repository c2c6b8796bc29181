package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// The laws in this file hold for all commands, so they also judge those that the model lacks.

var (
	// timesKeys are the commands that may change a key's TTL, besides those with a destination.
	timesKeys = strings.Fields(`SET SETEX PSETEX GETSET GETEX MSET MSETEX INCREX EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST
		RENAME RENAMENX COPY MOVE RESTORE`)
	// timesFields are those that may change the TTL of a hash field.
	timesFields = strings.Fields(`HSET HMSET HSETEX HGETEX HEXPIRE HPEXPIRE HEXPIREAT HPEXPIREAT HPERSIST
		RENAME RENAMENX COPY MOVE RESTORE`)
)

// checkLaws judges the effect of a command that the reference has just executed on before.
func (r *Reference) checkLaws(o *Operation, args []string, before model.Contents, reply linearizability.Reply) error {
	stored := destinationOf(args)
	for _, p := range o.places() {
		was, is := before[p.name()], r.held(p)
		var broken string
		switch isDestination := p == (place{o.Database, stored}); {
		case isDestination && reply.Kind == linearizability.Integer && (is == nil) != (reply.Int == 0):
			broken = "a destination exists if the result is not empty"
		case isDestination && reply.Kind == linearizability.Integer && is.Expiries() != nil:
			broken = "a destination loses its TTL"
		case was.Digest() == is.Digest() || sameHyperLogLog(was, is):
		case reply.Kind == linearizability.Error && args[0] != "XREADGROUP": // it adds a consumer
			broken = "a command that fails has no effect"
		case isDestination:
		case onlyReads(specOf(args)) || stored != "" || !slices.Contains(args, p.key):
			broken = "a command changes only the keys that it writes"
		case !slices.Contains(timesKeys, args[0]) && is != nil && is.ExpireAt != expireAt(was):
			broken = "a command keeps the TTL of a key"
		case !slices.Contains(timesFields, args[0]) && !is.KeepsFieldExpiries(was):
			broken = "a command keeps the TTL of a field"
		}
		if broken != "" {
			return fmt.Errorf("%.60q changed key %q from %v to %v, but %s", args, p.name(), was, is, broken)
		}
	}
	return r.checkTransfer(o, args, before, reply)
}

func expireAt(v *model.Value) int64 {
	if v == nil {
		return 0
	}
	return v.ExpireAt
}

// destinationOf returns the key that a command replaces by its result, or "".
func destinationOf(args []string) string {
	keys := keysOf(args)
	switch {
	case strings.HasSuffix(args[0], "STORE") && args[0] != "RESTORE", args[0] == "BITOP":
		return keys[0]
	case slices.Contains(args, "STORE"), slices.Contains(args, "STOREDIST"):
		return keys[len(keys)-1]
	}
	return ""
}

// checkTransfer checks that MOVE and COPY give their destination the whole value, and that they
// overwrite a key only on request.
func (r *Reference) checkTransfer(o *Operation, args []string, before model.Contents, reply linearizability.Reply) error {
	if (args[0] != "MOVE" && args[0] != "COPY") || reply.Kind != linearizability.Integer {
		return nil
	}
	from, to := place{o.Database, args[1]}, place{o.Database, args[2]}
	if args[0] == "MOVE" {
		to = place{int(number(args[2])), args[1]}
	} else if at := slices.Index(args, "DB"); at >= 0 {
		to.database = int(number(args[at+1]))
	}
	source, target := before[from.name()], before[to.name()]
	transfers := source != nil && (target == nil || slices.Contains(args, "REPLACE"))
	if transfers {
		target = source
	}
	if transfers && args[0] == "MOVE" {
		source = nil
	}
	if (reply.Int == 1) != transfers || r.held(from).Digest() != source.Digest() || r.held(to).Digest() != target.Digest() {
		return fmt.Errorf("%q got %v and left %v and %v, but must leave %v and %v",
			args, reply, r.held(from), r.held(to), source, target)
	}
	return nil
}

// combined returns what ZUNIONSTORE or one of its like must store: the reply of the command
// without STORE, which cannot confuse a source with the destination. It returns nil for any other
// command.
func (r *Reference) combined(args []string) []string {
	name, stores := strings.CutSuffix(args[0], "STORE")
	if !stores || !slices.Contains([]string{"ZUNION", "ZINTER", "ZDIFF"}, name) {
		return nil
	}
	return texts(r.run(slices.Concat([]string{name}, args[2:], []string{"WITHSCORES"})...))
}

// checkDump checks that a payload of DUMP restores the value that the key has.
func (r *Reference) checkDump(key, payload string) error {
	const scratch = "{}" + mark
	database := r.context.Session.Database
	reply := r.run("RESTORE", scratch, "0", payload)
	restored := r.server.data[place{database, scratch}.name()]
	r.run("DEL", scratch)
	held := r.held(place{database, key})
	held.ExpireAt = 0
	// A field that expires in this millisecond is not restored.
	if next := r.context.Wall + 1; restored.Live(next).Digest() != held.Live(next).Digest() && !sameHyperLogLog(restored, held) {
		return fmt.Errorf("the key has %v, but RESTORE of its DUMP replies %v and gives %v", held, reply, restored)
	}
	return nil
}

// hasSample reports whether a random sample or a page of a scan has only what the collection has.
func (r *Reference) hasSample(args []string, got linearizability.Reply) bool {
	key, sample := args[1], texts(got)
	if strings.HasSuffix(args[0], "SCAN") {
		sample = sample[1:]
	}
	whole := map[byte][]string{'S': {"SMEMBERS", key}, 'H': {"HGETALL", key}, 'Z': {"ZRANGE", key, "0", "-1", "WITHSCORES"}}
	all := texts(r.run(whole[args[0][0]]...))
	return !slices.ContainsFunc(sample, func(text string) bool { return !slices.Contains(all, text) })
}

// texts returns the strings of a reply, at any depth.
func texts(reply linearizability.Reply) []string {
	all := []string{}
	if reply.Kind == linearizability.Bulk {
		all = append(all, reply.Text)
	}
	for _, item := range reply.Items {
		all = append(all, texts(item)...)
	}
	return all
}
