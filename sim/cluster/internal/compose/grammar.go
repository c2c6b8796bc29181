package compose

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/store/command"
)

// fillers has the groups of the command table that work on one type of key, each with the commands
// that give the others something to work on, in an order that suits an empty key.
var fillers = map[string][]string{
	"string": {"set", "append"}, "bitmap": {"setbit"}, "hyperloglog": {"pfadd"}, "list": {"rpush"}, "set": {"sadd"},
	"hash": {"hset", "hset", "hincrby", "hpexpire"}, "sorted-set": {"zadd"}, "geo": {"geoadd"},
	"stream": {"xadd", "xadd", "xgroup|create", "xreadgroup"},
}

// generic is the group of the commands that work on any type.
const generic = "generic"

// drawable reports whether operations may have a command: it works on keys, and on nothing else.
func drawable(spec *command.Spec) bool {
	_, typed := fillers[groupOf(spec)]
	forClients := !spec.Internal && !spec.Flags.Has(command.Admin) && spec.Name != "migrate"
	hasKeys := spec.Keys.Step > 0 || spec.FindKeys != nil
	return (typed || groupOf(spec) == generic) && forClients && hasKeys
}

func groupOf(spec *command.Spec) string {
	if spec.Name == "memory|usage" {
		return generic
	}
	return spec.Group
}

// specs has all commands and subcommands by name.
var specs = func() map[string]*command.Spec {
	all := map[string]*command.Spec{}
	for _, spec := range command.Specs() {
		all[spec.Name] = spec
		for _, subcommand := range spec.Subcommands {
			all[subcommand.Name] = subcommand
		}
	}
	return all
}()

// groups has the drawable commands of each group. A command is repeated according to its number of
// options, and if it has a source and a destination, which may be missing or the same.
var groups = func() map[string][]*command.Spec {
	all := map[string][]*command.Spec{}
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		if spec := specs[name]; drawable(spec) {
			weight := 1 + len(tokensOf(spec.Arguments))/2
			if spec.Flags.Has(command.Write) && spec.Keys.Last > spec.Keys.First {
				weight += 4
			}
			all[groupOf(spec)] = append(all[groupOf(spec)], slices.Repeat([]*command.Spec{spec}, weight)...)
		}
	}
	return all
}()

// usualElements has integers too, because they have encodings of their own.
var usualElements = []string{"e1", "1", "e0", "e2", "e3", "2"}

// A Grammar draws the operations of one run.
type Grammar struct {
	// Standalone allows databases other than 0.
	Standalone bool
	// Largest limits a large value, in bytes. 0 means no further limit.
	Largest int

	source *random.Stream
	// types are the groups that the run uses. They are few, so that their keys fill up.
	types []string
	// oneScore gives all members the same score, which ranges by member need.
	oneScore bool
	// fractions allows scores that are not integers. The model judges no sorted set that has one.
	fractions bool
	// bulk is the number of elements that a command adds when it adds many. padding ends the names
	// of those elements, so that even a few span several nodes of a tree.
	bulk    int
	padding string
	// exactIDs makes XADD give the whole ID, so that later commands can name the entry. added has
	// the latest of those IDs, and additions counts them.
	exactIDs  bool
	added     [4]string
	additions int
	// elements are the usual fields and members. With few, a command finds what the last one left.
	elements []string
	// One in so many operations has an ending, and one in so many is watched.
	endings, watches int
	// One in so many commands of a nested operation has a preparation.
	preparations int
	// longest is the most commands of an operation. A command costs far less than an operation.
	longest int
	// favoured has the few commands that Narrow has chosen for each group.
	favoured map[string][]*command.Spec
	// wide is set by Widen.
	wide bool
}

// New returns the grammar of a run.
func New(source *random.Stream) *Grammar {
	// The groups with the most commands and options are drawn most often.
	favored := []string{"stream", "stream", "sorted-set", "sorted-set", "hash", "hash", "list", "set", "geo", "string"}
	all := append(slices.Sorted(maps.Keys(fillers)), favored...)
	g := &Grammar{source: source, oneScore: source.IntN(3) == 0}
	g.fractions = g.oneIn(4)
	g.exactIDs = !g.oneIn(4)
	g.bulk = choose(source, 12, 12, 24)
	g.padding = strings.Repeat("-", choose(source, 0, 0, 20, 60))
	g.preparations = choose(source, 5, 20)
	g.elements = usualElements[:choose(source, 2, 6)]
	g.endings = choose(source, 3, 10, 100)
	g.watches = choose(source, 3, 10)
	g.longest = choose(source, 8, 16, 24)
	for range 1 + source.IntN(2) {
		g.types = append(g.types, choose(source, all...))
	}
	return g
}

// Narrow makes most operations use a few commands, which then follow each other on one key, and
// often find it in a rare state.
func (g *Grammar) Narrow() {
	g.favoured = map[string][]*command.Spec{}
	for _, group := range slices.Sorted(maps.Keys(fillers)) {
		for _, from := range []string{group, group, group, group, generic} {
			g.favoured[group] = append(g.favoured[group], choose(g.source, groups[from]...))
		}
	}
	g.preparations = choose(g.source, 2, 4)
	if g.padding == "" && g.oneIn(3) {
		g.bulk = largestBulk
	}
}

// Widen makes operations use the commands of all types, and favours those with several keys and
// long values. Most operations are then a single command, which a node routes and admits by itself.
func (g *Grammar) Widen() {
	g.wide = true
	g.types = slices.Sorted(maps.Keys(fillers))
	g.padding = strings.Repeat("-", 60)
	g.preparations = 2
	g.longest = 1
}

// takesSeveralKeys reports whether a command may name more than one key.
func takesSeveralKeys(spec *command.Spec) bool {
	return spec.FindKeys != nil || spec.Keys.Last != spec.Keys.First
}

// largestBulk makes a range of one or two elements a small part of its collection, which a node
// removes in another way.
const largestBulk = 170

// A Moment is what the arguments of an operation depend on.
type Moment struct {
	// At is the virtual time at which a client gets the operation.
	At time.Duration
	// Tag is the hash tag of its keys, with the braces. Some watching transactions use OtherTag.
	Tag, OtherTag string
	// Value returns a value that is unique in the run and ends with a comma.
	Value func() string
}

// Draw returns an operation as an input. Another client should send rival, if there is one, a few
// milliseconds later: it changes the watched key, or kills the script. target is a key that the
// operation may change.
func (g *Grammar) Draw(m Moment) (input, rival []string, target Target) {
	o := g.operation(m, g.oneIn(8))
	target = g.target(o)
	if o.Slow && !o.Replica && g.oneIn(4) {
		return o.words(), o.kill(), target
	}
	if o.Replica || !g.oneIn(g.watches) {
		return o.words(), nil, target
	}
	if g.oneIn(4) {
		m.Tag = m.OtherTag
	}
	watcher := g.operation(m, false)
	watcher.Multi = true
	watcher.Database = target.Database
	watcher.Watch = target.Key
	watcher.Hold = g.source.Duration(0, choose(g.source, 40*time.Millisecond, 40*time.Millisecond, time.Second)).Round(time.Millisecond)
	if g.oneIn(3) { // the key may then expire while it is watched
		return o.words(), watcher.words(), target
	}
	return watcher.words(), o.words(), target
}

// A Target is a key in a database.
type Target struct {
	Database int
	Key      string
	// Telling is set if the operation may write, and has so few commands that one change of the key
	// will hardly be followed by another, which would hide that an observer has missed it.
	Telling bool
	// Expires is set if the operation may give the key or its fields a short TTL.
	Expires bool
}

// target draws one of the keys that an operation may change. It prefers those of the last command,
// which no later command changes in another way.
func (g *Grammar) target(o *Operation) Target {
	last := Operation{Database: o.Database, Commands: o.Commands[len(o.Commands)-1:]}
	p := choose(g.source, choose(g.source, o, &last, &last).places()...)
	if !g.Standalone {
		p.database = 0
	}
	expires := func(args []string) bool { return (args[0] == "PEXPIRE" || args[0] == "HSETEX") && args[1] == p.key }
	return Target{p.database, p.key, !o.ReadOnly() && len(o.Commands) <= 3, slices.ContainsFunc(o.Commands, expires)}
}

// maxSize is the number of bytes on the wire after which an operation gets no further command, so
// that it usually fits into the smallest query buffer.
const maxSize = 1200

// operation draws commands and their nesting.
func (g *Grammar) operation(m Moment, atReplica bool) *Operation {
	o, source := &Operation{Replica: atReplica}, g.source
	group, count := choose(source, g.types...), choose(source, 1, 1, 2, 3, 4, g.longest)
	for len(o.Commands) < count && o.size() < maxSize {
		if g.oneIn(4) {
			group = choose(source, g.types...)
		}
		spec := g.spec(group, o.Replica)
		args := g.call(group, m).command(spec)
		if count > 1 && !o.Replica && !isFiller(spec) && g.oneIn(g.preparations) {
			o.Commands = append(o.Commands, g.prepare(choose(source, keysOf(args)...), group, m)...)
			if group == "stream" { // it can now name the new entries
				args = g.call(group, m, keysOf(args)...).command(spec)
			}
		}
		o.Commands = append(o.Commands, args)
	}
	if !o.Replica && g.oneIn(g.endings) {
		o.Commands = slices.Insert(o.Commands, source.IntN(len(o.Commands)+1), g.ending(choose(source, o.Keys()...)))
	}
	if g.Standalone && g.oneIn(2) {
		o.Database = choose(source, databases...)
	}
	if o.firstValue() != nil && (g.wide || g.oneIn(5)) {
		o.Large = g.size()
	}
	if o.needsNesting() || g.oneIn(4) {
		nesting := source.IntN(5)
		o.Multi = nesting < 3
		if nesting >= 2 {
			o.Script = choose(source, scripts...)
		}
		if o.Script == Removed && !g.oneIn(4) { // each removal makes several calls fail
			o.Script = Eval
		}
		o.Slow = len(o.Commands) <= 5 && g.oneIn(3)
	}
	return o
}

// size draws the size of a large value, just beyond one at which a node changes how it stores it.
func (g *Grammar) size() int {
	if g.Largest == 0 && g.oneIn(100) {
		return 64<<10 + 1
	}
	return choose(g.source, 65, 65, 257, 2<<10+1)
}

// spec draws a command for the keys of a group.
func (g *Grammar) spec(group string, reads bool) *command.Spec {
	for {
		spec := choose(g.source, groups[group]...)
		switch kind := g.source.IntN(10); {
		case kind < 3:
			spec = specs[choose(g.source, fillers[group]...)]
		case g.favoured != nil && !g.oneIn(5):
			spec = choose(g.source, g.favoured[group]...)
		case kind < 5:
			spec = choose(g.source, groups[generic]...)
		}
		if g.wide && !isFiller(spec) && !takesSeveralKeys(spec) && g.oneIn(2) {
			continue
		}
		if !reads || onlyReads(spec) {
			return spec
		}
	}
}

func isFiller(spec *command.Spec) bool { return slices.Contains(fillers[spec.Group], spec.Name) }

// call begins a command for a group. If there are keys, it names only those.
func (g *Grammar) call(group string, m Moment, keys ...string) *call {
	return &call{Grammar: g, Moment: m, group: group, keys: keys, repeats: choose(g.source, 1, 1, 2, 2, 3)}
}

// command draws the arguments of a command. It chooses the options first, because a value may
// depend on a later option, as the bounds of ZRANGE do.
func (c *call) command(spec *command.Spec) []string {
	c.spec = spec
	if isFiller(spec) && spec.FindKeys == nil {
		c.repeats = c.fillerLength()
	}
	c.words = strings.Split(strings.ToUpper(spec.Name), "|")
	for i := range spec.Arguments {
		c.expand(&spec.Arguments[i])
	}
	for _, b := range c.blanks {
		c.words[b.at] = c.value(b.argument)
	}
	// A polygon has no centre, although the grammar requires one.
	if polygon := slices.Index(c.words, "BYPOLYGON"); polygon >= 0 {
		centre := slices.IndexFunc(c.words, func(word string) bool { return strings.HasPrefix(word, "FROM") })
		return slices.Delete(c.words, centre, polygon)
	}
	return c.words
}

// fillerLength draws the number of elements that a filler adds.
func (c *call) fillerLength() int {
	adds := c.spec.Name == fillers[c.spec.Group][0] && c.spec.Group != "stream"
	switch {
	case c.plain && adds && c.oneIn(30): // enough to change the encoding under any thresholds
		return 30 + c.source.IntN(120)
	case c.plain:
		return c.repeats
	case c.bare && adds && !c.oneIn(3):
		return c.bulk
	case c.oneIn(5):
		return 12
	}
	return c.repeats
}

// call is a command that is being drawn.
type call struct {
	*Grammar
	Moment
	spec  *command.Spec
	group string
	keys  []string
	// bare leaves out the options, which could keep a filler from having an effect.
	bare bool
	// plain is set for a command of Plain.
	plain bool
	// repeats is the length of all its lists, because they must agree with each other and with
	// arguments such as numkeys.
	repeats int
	words   []string
	blanks  []blank
}

// blank is a word that has no value yet.
type blank struct {
	at       int
	argument *command.Argument
}

// expand adds the words of an argument.
func (c *call) expand(a *command.Argument) {
	if a.Optional && !c.takes(a) {
		return
	}
	if a.Token == "BYPOLYGON" {
		c.repeats = 3
	}
	count := 1
	if a.Multiple {
		count = c.repeats
	}
	for i := range count {
		if a.Token != "" && (i == 0 || a.MultipleToken) {
			c.words = append(c.words, a.Token)
		}
		switch a.Type {
		case command.TokenArgument:
		case command.OneOf:
			c.expand(c.alternative(a))
		case command.Block:
			for i := range a.Arguments {
				c.expand(&a.Arguments[i])
			}
		default:
			c.blanks = append(c.blanks, blank{len(c.words), a})
			c.words = append(c.words, "")
		}
	}
}

// alternative chooses among the arguments of a OneOf. After a node has assigned a stream ID, the
// lower IDs that clients give would fail, so only the runs without exact IDs let it.
func (c *call) alternative(a *command.Argument) *command.Argument {
	for {
		chosen := &a.Arguments[c.source.IntN(len(a.Arguments))]
		spoilsIDs := chosen.Token == "*" && (c.exactIDs || c.plain)
		skipsEntries := chosen.Token == "$" && c.bare
		if !spoilsIDs && !skipsEntries {
			return chosen
		}
	}
}

// takes decides on an optional argument. Some that exclude each other are drawn together, because
// the grammar does not say so, and the command must then fail without an effect.
func (c *call) takes(a *command.Argument) bool {
	if c.bare {
		return a.Multiple || a.Token == "MKSTREAM"
	}
	if a.Multiple || a.Token == "MKSTREAM" || a.Token == "ALPHA" {
		return !c.oneIn(4)
	}
	if a.Token == "LIMIT" && c.spec.Group == "stream" && !slices.Contains(c.words, "~") { // a syntax error
		return !c.plain && c.oneIn(20)
	}
	if a.Type == command.OneOf { // each of its alternatives would be rare
		return c.oneIn(2)
	}
	return c.oneIn(3)
}

func (g *Grammar) oneIn(n int) bool { return g.source.IntN(n) == 0 }

func choose[T any](source *random.Stream, from ...T) T { return from[source.IntN(len(from))] }

// Inspection begins an input that sends a command about the server to any node:
//
//	1.5s input client-1 inspect CLUSTER SHARDS
const Inspection = "inspect"

// inspections are the commands that describe a node and change nothing that clients rely on.
var inspections = strings.Fields(`
	acl|cat acl|dryrun acl|genpass acl|getuser acl|list acl|log acl|users acl|whoami
	client|getname client|getredir client|id client|info client|list client|trackinginfo
	cluster|countkeysinslot cluster|getslotmigrations cluster|info cluster|keyslot cluster|links cluster|myid
	cluster|myshardid cluster|shards cluster|slot-stats clusterscan commandlog|get commandlog|len config|get function|stats
	info lastsave latency|doctor latency|histogram latency|history latency|latest memory|doctor memory|stats
	pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub role script|exists
	sentinel|ckquorum sentinel|master sentinel|masters sentinel|myid sentinel|replicas sentinel|sentinels
	slowlog|get slowlog|len time`)

// DrawInspection returns an input that begins with Inspection.
func (g *Grammar) DrawInspection(m Moment) []string {
	return append([]string{Inspection}, g.call(g.types[0], m).command(specs[choose(g.source, inspections...)])...)
}

// IsInspection reports whether an input that begins with Inspection may have a command.
func IsInspection(args []string) bool {
	spec := specOf(args)
	return spec != nil && slices.Contains(inspections, spec.Name)
}
