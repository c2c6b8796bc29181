package compose

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
)

// An Execution is what a node did with an operation.
type Execution struct {
	// Before and After have the keys of Operation.Names.
	Before, After model.Contents
	// Wall is the node's time, in Unix milliseconds.
	Wall int64
	// Protocol is the connection's version of RESP.
	Protocol int
	Results  []Result
}

// A Reference runs an operation's commands one by one on a fresh keyspace, with no log, replica,
// script, transaction or fault. It has the product's code for the commands, so it finds the bugs of
// everything around them. Its expired keys and fields are not those of the node, so it also finds a
// command that sees one. The model (model.go) and the laws (laws.go) find other bugs in a command.
type Reference struct {
	// Judged counts the commands that the reference has judged, and Modelled those of them that the
	// model has too.
	Judged, Modelled int

	server  server
	context command.Context
}

// server is as much of a node as commands on keys use.
type server struct {
	command.Server
	space  *keyspace.Space
	source *random.Stream
	reply  resp.Writer
	// data is the keyspace in the model's form.
	data model.Contents
}

func (s *server) Random() *random.Stream { return s.source }
func (s *server) ReplaysAOF() bool       { return false }
func (s *server) MustHideExpired() bool  { return false }
func (s *server) HideExpired(int64)      {}
func (s *server) HasRoom(int) bool       { return true }
func (s *server) BeforeFlush() error     { return nil }
func (s *server) BeforeUndeclaredRead()  {}

// Block times out at once.
func (s *server) Block(command.Wait) { s.reply.NullArray() }

func (s *server) Apply(mutation *keyspace.Mutation) {
	mutation.Standalone = s.space.Standalone()
	if err := s.data.Replay(model.Named(mutation).Append(nil)); err != nil {
		panic("compose: " + err.Error())
	}
	s.space.ApplyBorrowed(mutation)
}

// NewReference returns a reference with a number of databases, which is 0 in cluster mode.
func NewReference(databases int) *Reference {
	r := &Reference{server: server{space: keyspace.New(1), source: random.New(1)}}
	if databases > 0 {
		r.server.space.SetStandalone()
	}
	r.server.space.SetScale(smallScale)
	defaults := settings.Default()
	r.context = command.Context{
		Reply: &r.server.reply, Space: r.server.space, Databases: databases, Server: &r.server, Settings: &defaults,
		Session: &session.Session{}, Sessions: &session.Registry{}, Users: command.NewUsers(""),
	}
	r.context.Session.LogOut(r.context.Users)
	return r
}

// Judge returns an error if a reply or an effect of an execution is wrong.
func (r *Reference) Judge(o *Operation, e *Execution) error {
	if err := checkWhole(o, e.Results); err != nil {
		return err
	}
	r.load(o, e)
	for i, args := range o.Commands {
		if e.Results[i].Refused {
			continue
		}
		before := r.live()
		if isUndefined(o, args, before) {
			return nil
		}
		if err := r.compare(o, args, e.Results[i].Reply); err != nil {
			return err
		}
		r.Judged++
		if err := r.checkLaws(o, args, before, e.Results[i].Reply); err != nil {
			return err
		}
		if err := r.askModel(o, args, before, e.Results[i].Reply); err != nil {
			return err
		}
	}
	for _, name := range o.Names() {
		// A node may hide what has expired instead of deleting it.
		got, want := e.After[name].Live(e.Wall), r.server.data[name].Live(e.Wall)
		if got.Digest() != want.Digest() && !sameHyperLogLog(got, want) {
			return fmt.Errorf("it left key %q as %v, but a single instance leaves %v", name, got, want)
		}
	}
	return nil
}

// checkWhole returns an error if the node has refused a command after a write, which it cannot take
// back. It may still refuse a key that a script has neither declared nor used.
func checkWhole(o *Operation, results []Result) error {
	var write, used []string
	isNew := func(key string) bool { return o.Script == Undeclared && !slices.Contains(used, key) }
	for i, args := range o.Commands {
		switch result := &results[i]; {
		case !result.failed():
			used = append(used, keysOf(args)...)
			if specOf(args).Flags.Has(command.Write) {
				write = args
			}
		case result.Refused && write != nil && !slices.ContainsFunc(keysOf(args), isNew):
			return fmt.Errorf("it took effect only in part: %.60q got %v after %.60q", args, result.Reply, write)
		}
	}
	return nil
}

// isUndefined reports whether Redis leaves a command's result open, and so all that follows it: a
// range by member among different scores, a sort of a set by weights that are all missing, or the
// bytes of a HyperLogLog whose cardinality the node may not have cached.
func isUndefined(o *Operation, args []string, data model.Contents) bool {
	counts := slices.ContainsFunc(o.Commands, func(other []string) bool { return other[0] == "PFCOUNT" })
	if group := specOf(args).Group; counts && (group == "string" || group == "bitmap") {
		return true
	}
	return slices.ContainsFunc(keysOf(args), func(key string) bool {
		held := data[place{o.Database, key}.name()]
		return (isByLex(args) && held.ScoresDiffer()) || (slices.Contains(args, "BY") && held.Type() == keyspace.PlainSet)
	})
}

func isByLex(args []string) bool {
	return strings.Contains(args[0], "LEX") || slices.Contains(args, "BYLEX")
}

// sameHyperLogLog reports whether two values differ only in a HyperLogLog's cached cardinality.
// PFCOUNT does not store that while a write may never commit.
func sameHyperLogLog(a, b *model.Value) bool {
	const cacheFrom, cacheTo = 8, 16
	if a == nil || b == nil || a.ExpireAt != b.ExpireAt {
		return false
	}
	one, other := a.Text(0), b.Text(0)
	if len(one) != len(other) || len(one) < cacheTo || !strings.HasPrefix(one, "HYLL") {
		return false
	}
	return one[:cacheFrom] == other[:cacheFrom] && one[cacheTo:] == other[cacheTo:]
}

// load gives the reference the keys, the time and the connection of an execution.
func (r *Reference) load(o *Operation, e *Execution) {
	r.server.data = model.Contents{}
	r.server.Apply(&keyspace.Mutation{Kind: keyspace.FlushAll})
	for _, p := range o.places() {
		r.store(p, e.Before[p.name()].Live(e.Wall))
	}
	protocol := e.Protocol
	if o.Script != NoScript {
		protocol = 2
	}
	if e.Wall%2 == 0 {
		r.addExpired(o, e.Wall)
	}
	r.context.Wall = e.Wall
	r.context.Session.Database = o.Database
	r.useProtocol(protocol)
}

func (r *Reference) useProtocol(protocol int) {
	r.context.Session.Protocol = protocol
	r.context.Reply.Protocol = protocol
}

// store creates a key that is absent.
func (r *Reference) store(p place, value *model.Value) {
	for _, mutation := range value.Mutations() {
		mutation.Key = []byte(p.key)
		mutation.Slot = r.server.space.KeySlot(p.database, mutation.Key)
		r.server.Apply(&mutation)
	}
}

// smallScale makes a command delete only four expired fields, and hide the others.
const smallScale = 35

// addExpired fills the absent keys, and the usual fields that a hash lacks, with values that have
// expired at a wall time. A node has those only for moments, and they must make no difference.
func (r *Reference) addExpired(o *Operation, wall int64) {
	r.context.Wall = wall - 10
	for _, p := range o.places() {
		r.context.Session.Database = p.database
		switch held := r.server.data[p.name()]; {
		case held == nil && (p.database == 0 || r.server.space.Standalone()):
			r.run("SET", p.key, "7", "PX", "1")
		case held.Type() == keyspace.Hash:
			// The fields that expire first are deleted first.
			r.addFields(p.key, "1", strings.Fields("x0 x1 x2 x3 x4 x5 x6 x7"))
			present := texts(r.run("HKEYS", p.key))
			isPresent := func(field string) bool { return slices.Contains(present, field) }
			r.addFields(p.key, "2", slices.DeleteFunc(slices.Clone(usualElements), isPresent))
		}
	}
}

func (r *Reference) addFields(key, ttl string, fields []string) {
	args := []string{"HSETEX", key, "PX", ttl, "FIELDS", strconv.Itoa(len(fields))}
	for _, field := range fields {
		args = append(args, field, "7")
	}
	if len(fields) > 0 {
		r.run(args...)
	}
}

// live returns a copy of the keys, without what has expired.
func (r *Reference) live() model.Contents {
	live := model.Contents{}
	//unordered: the result is a map
	for name, held := range r.server.data {
		live[name] = held.Live(r.context.Wall)
	}
	return live
}

// held returns the value of a key, without what has expired.
func (r *Reference) held(p place) *model.Value { return r.server.data[p.name()].Live(r.context.Wall) }

// run executes a command.
func (r *Reference) run(args ...string) linearizability.Reply {
	c := &r.context
	c.Args = bytesOf(args)
	c.Spec = specOf(args)
	c.Slot = c.Space.KeySlot(c.Session.Database, []byte(keysOf(args)[0]))
	c.InTransaction = c.Spec.Flags.Has(command.Blocking) // so that it does not block
	c.Reply.Buf = c.Reply.Buf[:0]
	c.Spec.Run(c)
	var parser resp.ValueParser
	reply, size, err := parser.Next(c.Reply.Buf)
	if err != nil || size != len(c.Reply.Buf) {
		panic(fmt.Sprintf("compose: %q replies %q", args, c.Reply.Buf))
	}
	return respconn.Model(&reply)
}

var (
	// samples are the commands that reply with any part of a collection.
	samples = []string{"srandmember", "hrandfield", "zrandmember", "sscan", "hscan", "zscan"}
	// arbitrary are those whose reply depends on how a node stores a key. Only its type is judged.
	arbitrary = []string{"memory|usage", "object|encoding", "object|refcount"}
)

// compare executes a command, and returns an error unless its reply is as good as the node's.
func (r *Reference) compare(o *Operation, args []string, got linearizability.Reply) error {
	spec := specOf(args)
	if spec.Name == "spop" && (got.Kind == linearizability.Bulk || len(got.Items) > 0) {
		return r.pop(args, got)
	}
	combined := r.combined(args)
	want := r.run(args...)
	if o.Script != NoScript {
		want = roundLargest(want)
	}
	same := got.Equal(want)
	switch {
	case spec.Name == "object|freq" || spec.Name == "object|idletime":
		// The eviction policy decides which of them fails.
		same = true
	case got.Kind != want.Kind || got.Kind == linearizability.Error:
	case spec.Name == "dump" && got.Kind == linearizability.Bulk:
		return r.checkDump(args[1], got.Text)
	case slices.Contains(samples, spec.Name):
		same = len(got.Items) == len(want.Items) && r.hasSample(args, got)
	case combined != nil && same:
		if stored := texts(r.run("ZRANGE", args[1], "0", "-1", "WITHSCORES")); !slices.Equal(stored, combined) {
			return fmt.Errorf("%.60q stored %.60q, but the result is %.60q", args, stored, combined)
		}
	case slices.Contains(arbitrary, spec.Name):
		same = true
	case slices.Contains(spec.Tips, "nondeterministic_output_order"):
		same = slices.Equal(sorted(args, got), sorted(args, want))
	}
	if !same {
		return fmt.Errorf("%.60q got %.300s, but a single instance replies %.300s", args, got, want)
	}
	return nil
}

// pop removes the members that a node has chosen for SPOP. They must exist, and be as many as the
// command has asked for, or all.
func (r *Reference) pop(args []string, got linearizability.Reply) error {
	members, asked := []string{got.Text}, "1"
	if len(args) > 2 {
		members = sorted(args, got)[1:]
		asked = args[2]
	}
	removed := r.run(append([]string{"SREM", args[1]}, members...)...).Int
	count, _ := strconv.Atoi(asked)
	left := int(r.run("SCARD", args[1]).Int)
	if int(removed) != len(members) || len(members) != min(count, len(members)+left) {
		return fmt.Errorf("%.60q got %.300s, of which the set had %d, besides %d other members",
			args, got, removed, left)
	}
	return nil
}

// sorted returns the items of a reply in order. The values of HGETALL stay with their fields.
func sorted(args []string, reply linearizability.Reply) []string {
	items := []string{reply.Text}
	for i, item := range reply.Items {
		if args[0] == "HGETALL" && i%2 == 1 {
			items[len(items)-1] += "=" + item.Text
		} else {
			items = append(items, item.Text)
		}
	}
	slices.Sort(items)
	return items
}
