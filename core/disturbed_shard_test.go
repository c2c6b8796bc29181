package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Random write commands go to a replicated shard and to a single node, the reference. The shard
// suffers rewrites, full syncs, restarts, failovers and migrations meanwhile. Its replies, the keys
// of all its members and their replayed logs must equal the reference's. With maxmemory the shard
// may evict any key, so its members are only compared with each other.
func TestDisturbedShardEqualsAnUndisturbedNode(t *testing.T) {
	defer func(interval int) { checkInterval = interval }(checkInterval)
	checkInterval = 32 // the keys are many and large
	for seed := range longtest.Pick[uint64](3, 30) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			d := newDisturbedShard(t, seed)
			for i := range longtest.Pick(300, 1500) {
				d.disturb(i)
				d.sendCommand()
				if i%150 == 149 {
					d.compareKeys()
				}
			}
		})
	}
}

// disturbedShard is the state of one such run. The wall clock moves only between commands, and is
// the same on all nodes.
type disturbedShard struct {
	*testGroup
	commands   commandGrammar
	standalone bool
	// reference is nil if the shard evicts keys.
	reference *harness
	// lastClient is the connection of the last request. Each has its own, because the nodes close
	// connections in a failover.
	lastClient ClientID
}

func newDisturbedShard(t *testing.T, seed uint64) *disturbedShard {
	d := &disturbedShard{standalone: seed%2 == 1}
	d.commands = commandGrammar{Stream: random.New(seed), specs: grammarSpecs(command.Specs(), d.standalone)}
	scale, small := []marks.Scale{0, 35, 50, 65}[d.commands.IntN(4)], d.commands.IntN(2) == 0
	options := func() Options {
		o := dataOptions(settings.FsyncEverySecond)
		o.Scale, o.SmallCollections = scale, small
		o.Replication.Backlog, o.Replication.Frame = 1<<10, 1<<10
		o.Settings.MaxBulk = 1 << 20
		o.Settings.MinInSync = 1 // below a minimum, a write whose connection closes may have run
		if d.standalone {
			o.Databases = 16
		}
		return o
	}
	if d.standalone {
		d.testGroup, d.reference = newStandaloneShard(t, options), standaloneHarness(t, standaloneOptions())
	} else {
		d.testGroup, d.reference = newUnreplicatedGroupOf(t, 4, options), dataHarness(t, settings.FsyncEverySecond)
		d.must(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
		d.must(3, "CLUSTER REPLICATE "+nodeName(2), replyOK)
		d.pass(5)
	}
	d.reference.expect(0, "CONFIG SET proto-max-bulk-len 1mb", replyOK)
	if seed%5 == 2 {
		d.reference = nil
	}
	d.commands.wall = d.nodes[0].clock.Wall/1000*1000 + 1000
	return d
}

// newStandaloneShard returns a primary with two in-sync replicas, in standalone mode.
func newStandaloneShard(t *testing.T, optionsOfEach func() Options) *testGroup {
	spec := topology.ShardSpec{ID: topology.ShardID{1}, Epoch: 1, Slots: slots.All()}
	for i := range uint16(3) {
		node := topology.Node{ID: wire.NodeID{byte(i + 1)}, Host: "127.0.0.1", ClientPort: 7001 + i, BusPort: 17001 + i}
		spec.Nodes = append(spec.Nodes, node)
	}
	state, err := topology.Build(wire.ClusterID{9}, spec)
	if err != nil {
		t.Fatal(err)
	}
	everyone := func(topology.NodeID) topology.Fitness { return topology.Fit }
	state, _ = state.Apply(topology.SetVoters{Voters: topology.ChooseVoters(state, everyone)})
	state = state.WithDatabases(16).WithFormat(topology.NewestFormat())
	g := newEmptyGroup(t)
	g.prompt = true
	for i, node := range spec.Nodes {
		options := optionsOfEach()
		options.Random = random.New(uint64(groupSeed + i))
		options.Announce.ClientPort, options.Announce.BusPort = node.ClientPort, node.BusPort
		records := FoundingLog(node.ID, 0, state)
		h := bootHarness(t, options, Recovered{Position: uint64(len(records)), Records: records})
		h.step(&DataRecords{End: true})
		g.add(h, localBusOf(i))
		g.advance(2 * options.Consensus.HeartbeatInterval)
	}
	g.pass(10)
	g.awaitInSync(3)
	return g
}

// tick advances only the monotonic clocks.
func (d *disturbedShard) tick(by time.Duration) {
	for _, h := range d.nodes {
		h.clock.Now += by
		h.clock.Wall = d.commands.wall
	}
}

// runUntil runs the nodes until a condition holds, and no further.
func (d *disturbedShard) runUntil(what string, holds func() bool) {
	d.t.Helper()
	for round := 0; !holds(); round++ {
		if round > 5000 {
			d.t.Fatalf("never: %.200s", what)
		}
		if !d.round() {
			d.tick(time.Duration(1+round/20) * time.Millisecond)
		}
	}
}

// primary returns the primary of the keys' slot in the newest configuration.
func (d *disturbedShard) primary() int {
	newest := slices.MaxFunc(d.nodes, func(a, b *harness) int { return int(a.node.State().Version) - int(b.node.State().Version) })
	primary, _ := newest.node.State().PrimaryOf(slotOfA)
	return int(primary.ID[0]) - 1
}

func (d *disturbedShard) serves() bool {
	machine := d.nodes[d.primary()].node.Replication()
	return machine != nil && machine.Serves()
}

var endOfRequest = request("ECHO", "end of request")

// answered drains a node's output, and reports whether a client has all replies or is closed.
func answered(h *harness, client ClientID) bool {
	for len(h.drains) > 0 {
		drained := h.drains[0]
		h.drains = h.drains[1:]
		h.step(&ClientDrained{Client: drained})
	}
	return h.closed[client] || strings.HasSuffix(h.replies[client], "end of request\r\n")
}

// request sends input to a node on a new connection, and returns the replies.
func (d *disturbedShard) request(node int, input string) string {
	h := d.nodes[node]
	d.lastClient = d.lastClient%20 + 1
	client := d.lastClient
	if h.node.clients.Get(client) != nil {
		h.step(&ClientClosed{Client: client})
	}
	h.closed[client] = false
	h.take(client)
	h.open(client)
	h.send(client, input+endOfRequest)
	d.runUntil(input, func() bool { return answered(h, client) })
	return h.take(client)
}

// disturbanceInterval is the number of commands between two disturbances, which is short enough
// for most of them to overlap.
const disturbanceInterval = 25

// disturb runs before each command. It does not wait for the end of what it begins.
func (d *disturbedShard) disturb(command int) {
	draw := d.commands
	if draw.IntN(16) == 0 {
		d.commands.wall += 100
	}
	d.tick(draw.Duration(0, 1500*time.Microsecond))
	if command%disturbanceInterval != 0 {
		return
	}
	primary := d.primary()
	replica := slices.IndexFunc(d.nodes, func(h *harness) bool {
		return h != d.nodes[primary] && slices.Contains(d.ownShard(primary).Members, h.node.ID())
	})
	either := []int{primary, replica}[draw.IntN(2)]
	if len(d.mute) > 0 {
		d.reconnect(primary, replica)
		return
	}
	switch draw.IntN(6) {
	case 0:
		d.request(either, request("BGREWRITEAOF"))
	case 1:
		d.runUntil("the primary serves", d.serves)
		d.mute[replica] = true
		id := d.nodes[replica].node.ID()
		d.runUntil("the replica is out of sync", func() bool { return !slices.Contains(d.ownShard(primary).InSync, id) })
	case 2:
		d.reload(either)
		d.runUntil("the node is back", func() bool {
			d.restartIfAsked()
			return d.nodes[either].node.Replication() != nil && d.serves()
		})
	case 3:
		d.request(replica, request("CLUSTER", "FAILOVER"))
	default:
		d.migrateOrEvict(primary)
	}
}

// reload restarts a node with its data log.
func (d *disturbedShard) reload(node int) {
	old := d.nodes[node]
	d.restart(node).loadFrom(old.data, old.dataReleased)
	d.nodes[node].dataReleased = old.dataReleased
}

// restartIfAsked does what a driver does for Options.Restart. A replica asks for that if its primary
// restarts during a full sync, and the primary waits for it.
func (d *disturbedShard) restartIfAsked() {
	for node, h := range d.nodes {
		if h.restartAsked {
			h.step(&Shutdown{})
			d.reload(node)
		}
	}
}

// reconnect ends a replica's partition, and returns as soon as its full sync has begun.
func (d *disturbedShard) reconnect(primary, replica int) {
	d.unmute(replica)
	d.runUntil("the replica catches up", func() bool {
		own := d.ownShard(primary)
		return d.nodes[replica].node.Replication().Incomplete() || len(own.InSync) == len(own.Members)
	})
}

func (d *disturbedShard) migrateOrEvict(primary int) {
	draw := d.commands
	if d.reference == nil {
		policy := draw.oneOf("allkeys-lru", "volatile-ttl", "allkeys-random")
		limit := fmt.Sprint(d.nodes[primary].node.space.Memory().Total() * draw.Between(8, 11) / 10)
		d.request(primary, request("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", limit))
	}
	for target := range d.nodes {
		if target != primary && d.isPrimary(target) && !d.standalone {
			d.request(primary, request("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "15495", "15495", "NODE", nodeName(target)))
			return
		}
	}
}

// drawInput returns a command or a transaction. A blocking command is always in one, so that it
// does not block.
func (d *disturbedShard) drawInput() string {
	words, blocks := d.commands.draw()
	input := request(words...)
	if blocks || d.commands.IntN(10) == 0 {
		second, _ := d.commands.draw()
		input = request("MULTI") + input + request(second...) + request("EXEC")
	}
	if d.standalone {
		input = request("SELECT", d.commands.oneOf("0", "0", "0", "1", "2")) + input
	}
	return input
}

// mustRetry reports whether a request was not executed.
func mustRetry(reply string) bool {
	refusals := []string{"-MOVED", "-CLUSTERDOWN", "-LOADING", "-READONLY", "-TRYAGAIN", "-MASTERDOWN"}
	return reply == "" || slices.ContainsFunc(refusals, func(code string) bool { return strings.Contains(reply, code) })
}

// sendCommand sends a random input to the shard and to the reference, and compares the replies.
func (d *disturbedShard) sendCommand() {
	input := d.drawInput()
	got := d.request(d.primary(), input)
	for try := 0; mustRetry(got); try++ {
		if try > 400 {
			d.t.Fatalf("%.300q is still answered with %q", input, got)
		}
		d.tick(20 * time.Millisecond)
		d.settle()
		got = d.request(d.primary(), input)
	}
	h := d.reference
	if h == nil {
		return
	}
	h.clock.Wall = d.commands.wall
	h.send(0, input+endOfRequest)
	for try := 0; !answered(h, 0); try++ {
		if try > 10_000 {
			d.t.Fatalf("the reference does not answer %.300q", input)
		}
		h.persistData() // writes wait for a sync that is overdue
		h.clock.Now += time.Millisecond
		h.step(&DeadlineReached{})
	}
	// Equal replies may list their elements in another order.
	sorted := func(reply string) []string { return slices.Sorted(strings.Lines(reply)) }
	if want := h.take(0); !slices.Equal(sorted(got), sorted(want)) {
		d.t.Fatalf("%.300q:\ngot  %.300q\nwant %.300q", input, got, want)
	}
}

// digests describes the keys that the commands have written.
func digests(space *keyspace.Space) (lines []string) {
	occupied := space.Occupied()
	for slot, ok := occupied.Next(0); ok; slot, ok = occupied.Next(slot + 1) {
		if space.Standalone() || slot == slotOfA {
			lines = append(lines, fmt.Sprintf("db %d: %d keys, %x", space.Database(slot), space.Count(slot), space.DigestSlot(slot)))
		}
	}
	slices.Sort(lines)
	return lines
}

// replayed returns the keys that a restart would load.
func (d *disturbedShard) replayed(h *harness) *keyspace.Space {
	space, last := keyspace.New(1), uint64(len(h.data))
	replay := datalog.NewReplay(space)
	for position := max(h.dataReleased, 1); position <= last; position++ {
		if err := replay.Read(position, []byte(h.data[position-1])); err != nil {
			d.t.Fatal(err)
		}
	}
	if _, err := replay.End(last); err != nil {
		d.t.Fatal(err)
	}
	return space
}

// compareKeys lets all disturbances end and all due keys expire, and then compares every copy.
func (d *disturbedShard) compareKeys() {
	for node := range d.nodes {
		d.unmute(node)
	}
	d.runUntil("the shard is quiet", func() bool {
		own, n := d.ownShard(d.primary()), d.nodes[d.primary()].node
		return len(own.InSync) == len(own.Members) && d.serves() && !n.migration.Busy() && !n.space.MayHaveExpired(d.commands.wall)
	})
	for range 8 { // until the replicas have applied everything
		d.tick(100 * time.Millisecond)
		d.settle()
	}
	want := digests(d.nodes[d.primary()].node.space)
	if h := d.reference; h != nil {
		h.clock.Wall = d.commands.wall
		for h.node.space.MayHaveExpired(h.clock.Wall) {
			h.clock.Now += time.Second
			h.step(&DeadlineReached{})
		}
		want = digests(h.node.space)
	}
	for i, h := range d.nodes {
		if !slices.Contains(d.ownShard(d.primary()).Members, h.node.ID()) {
			continue
		}
		if live, logged := digests(h.node.space), digests(d.replayed(h)); !slices.Equal(live, want) || !slices.Equal(logged, want) {
			d.t.Fatalf("node %d has %q and its log %q, want %q", i, live, logged, want)
		}
	}
}

// commandGrammar draws write commands from the syntax that COMMAND DOCS shows, so it covers a new
// command or option without any change. All keys are in the slot of "a", and few enough to collide.
type commandGrammar struct {
	*random.Stream
	// wall is the time around which expiry times and stream IDs are drawn.
	wall  int64
	specs []*command.Spec

	// spec is the command being drawn, and count the value of its last argument such as numkeys.
	spec  *command.Spec
	count int
}

// keyTypes are the names of the keys, each of which usually holds the type that it is named after.
var keyTypes = []string{"string", "hash", "list", "set", "sorted-set", "stream", "hyperloglog"}

// grammarSpecs returns the commands to draw. Those of streams and hashes occur twice, because they
// have the most state.
func grammarSpecs(all []*command.Spec, standalone bool) (specs []*command.Spec) {
	for _, s := range all {
		specs = append(specs, grammarSpecs(s.Subcommands, standalone)...)
		if !inGrammar(s, standalone) {
			continue
		}
		specs = append(specs, s)
		if s.Group == "stream" || s.Group == "hash" {
			specs = append(specs, s)
		}
	}
	return specs
}

func inGrammar(s *command.Spec, standalone bool) bool {
	switch s.Name {
	case "pfcount", "hgetall", "hlen": // these reads may write a cache or delete expired fields
		return true
	case "migrate", "restore", "restore-asking": // their arguments cannot be drawn
		return false
	case "spop", "zremrangebylex": // two nodes may rightly differ
		return false
	case "swapdb", "move", "flushall", "flushdb":
		return standalone
	}
	return s.Flags.Has(command.Write) && !s.Flags.Has(command.Admin) && s.Group != "scripting" && s.Group != "cluster"
}

// growingScripts make collections large enough to change their encoding and to be copied in parts.
// ARGV[1] is a size, and ARGV[2] selects one of the two keys of a type.
var growingScripts = []string{
	"for i = 1, ARGV[1] do redis.pcall('hset', '{a}hash'..ARGV[2], 'e'..i, i) end",
	"for i = 1, ARGV[1] do redis.pcall('hpexpire', '{a}hash'..ARGV[2], ARGV[1]*5 + i%7*100, 'fields', 1, 'e'..i) end",
	"for i = 1, ARGV[1] do redis.pcall('rpush', '{a}list'..ARGV[2], 'e'..i%20) end",
	"for i = 1, ARGV[1] do redis.pcall('sadd', '{a}set'..ARGV[2], ARGV[2] == '0' and i or 'e'..i) end",
	"for i = 1, ARGV[1] do redis.pcall('zadd', '{a}sorted-set'..ARGV[2], i%50*ARGV[2], 'e'..i) end",
	"for i = 1, ARGV[1] do redis.pcall('pfadd', '{a}hyperloglog'..ARGV[2], ARGV[1]..i) end",
	`local key = '{a}stream'..ARGV[2]
	redis.pcall('xgroup', 'create', key, 'g', 0, 'mkstream')
	for i = 1, ARGV[1] do
		if type(redis.pcall('xadd', key, '1-*', 'f', i)) == 'table' then redis.pcall('xadd', key, '*', 'f', i) end
	end
	redis.pcall('xreadgroup', 'group', 'g', 'c', 'count', math.floor(ARGV[1]/2), 'streams', key, '>')`,
	`local name = '{a}'..({'hash', 'list', 'set', 'sorted-set', 'stream', 'string'})[ARGV[1]%6 + 1]
	local payload = redis.call('dump', name..ARGV[2])
	if payload then redis.call('restore', name..(1 - ARGV[2]), 0, payload, 'replace') end`,
}

// draw returns a command, and whether it may block.
func (g *commandGrammar) draw() (words []string, blocks bool) {
	if g.IntN(25) == 0 {
		return []string{"EVAL", g.oneOf(growingScripts...), "1", "{a}", fmt.Sprint(1 + g.IntN(400)), fmt.Sprint(g.IntN(2))}, false
	}
	for {
		g.spec, g.count = g.specs[g.IntN(len(g.specs))], 0
		if strings.HasPrefix(g.spec.Name, "flush") && g.IntN(15) > 0 {
			continue
		}
		words = g.appendArguments(strings.Split(g.spec.Name, "|"), g.spec.Arguments)
		if !slices.Contains(words, "BYLEX") { // its result is unspecified if the scores differ
			return words, g.spec.Flags.Has(command.Blocking)
		}
	}
}

func (g *commandGrammar) appendArguments(words []string, arguments []command.Argument) []string {
	for i := range arguments {
		a := &arguments[i]
		if a.Optional && g.IntN(10) < 7 {
			continue
		}
		for n := range g.repetitions(a) {
			if a.Token != "" && (n == 0 || a.MultipleToken) {
				words = append(words, a.Token)
			}
			switch a.Type {
			case command.TokenArgument:
			case command.OneOf:
				chosen := a.Arguments[g.IntN(len(a.Arguments))]
				chosen.Optional = false
				words = g.appendArguments(words, []command.Argument{chosen})
			case command.Block:
				words = g.appendArguments(words, a.Arguments)
			default:
				words = append(words, g.value(a))
			}
		}
	}
	return words
}

func (g *commandGrammar) repetitions(a *command.Argument) int {
	switch {
	case !a.Multiple, g.spec.Name == "xreadgroup": // its keys and IDs must be equally many
		return 1
	case g.count > 0:
		return g.count
	}
	return 1 + g.IntN(3)
}

var extremeNumbers = []string{
	"0", "-1", "9223372036854775807", "-9223372036854775808", "4294967296", "2147483648", "281474976710655", "281474976710656",
	"9223372036854", "inf", "1e308",
}

// value draws one argument.
func (g *commandGrammar) value(a *command.Argument) string {
	switch a.Name {
	case "numkeys", "numfields", "numids":
		g.count = 1 + g.IntN(4)
		return fmt.Sprint(g.count)
	case "timeout":
		return "1"
	}
	switch {
	case a.Type == command.KeyArgument:
		return g.key()
	case a.Type == command.PatternArgument:
		return g.oneOf("#", "{a}string*", "{a}hash*->e1")
	case a.Type == command.StringArgument:
		return g.stringValue(a.Name)
	case g.IntN(40) == 0:
		return g.oneOf(extremeNumbers...)
	}
	return g.numberValue(a)
}

func (g *commandGrammar) numberValue(a *command.Argument) string {
	switch {
	case a.Type == command.TimeArgument && strings.Contains(a.Name, "milli"):
		return fmt.Sprint(g.wall + g.Between(-200, 2800))
	case a.Type == command.TimeArgument:
		return fmt.Sprint(g.wall/1000 + g.Between(-1, 4))
	case a.Type == command.DoubleArgument:
		return fmt.Sprint(float64(g.Between(-20, 80)) / 2)
	case a.Name == "milliseconds", a.Name == "ms":
		return fmt.Sprint(g.IntN(3000))
	case strings.Contains(a.Name, "db"), g.spec.Name == "swapdb":
		return fmt.Sprint(g.IntN(3))
	}
	return fmt.Sprint([]int64{g.Between(0, 3), g.Between(-3, 4), g.Between(-20, 280)}[g.IntN(3)])
}

func (g *commandGrammar) stringValue(name string) string {
	switch name {
	case "group":
		return g.oneOf("g", "g", "h")
	case "consumer", "pid", "iid":
		return g.oneOf("c", "d", "e")
	case "min-idle-time":
		return g.oneOf("0", "0", "100")
	case "encoding":
		return g.oneOf("u8", "i5", "i64", "u63")
	case "min", "max":
		return g.oneOf("-", "+", "[e1", "(e3", "1", "5", "-inf", "(20")
	case "threshold":
		return g.oneOf(g.streamID(), fmt.Sprint(g.IntN(300)))
	}
	switch {
	case g.spec.Name == "xreadgroup" && name == "id":
		return g.oneOf(">", ">", ">", "0")
	case g.spec.Group == "stream" && (strings.Contains(name, "id") || name == "start"):
		return g.streamID()
	}
	return g.element()
}

// key usually draws a key of the type that the command needs.
func (g *commandGrammar) key() string {
	name := g.spec.Group
	switch name {
	case "bitmap":
		name = "string"
	case "geo":
		name = "sorted-set"
	}
	if !slices.Contains(keyTypes, name) || g.IntN(25) == 0 {
		name = g.oneOf(keyTypes...)
	}
	return fmt.Sprint("{a}", name, g.IntN(2))
}

func (g *commandGrammar) element() string {
	switch percent := g.IntN(100); {
	case percent < 40:
		return fmt.Sprint("e", g.IntN(12))
	case percent < 60:
		return fmt.Sprint("e", g.IntN(400))
	case percent < 80:
		return fmt.Sprint(g.Between(-5, 24))
	case percent < 83:
		return g.oneOf("", "007", "-0", "9223372036854775807", "-9223372036854775808", "1.5", "\x00\xff")
	case percent < 97: // around the sizes at which encodings change
		return strings.Repeat(g.oneOf("a", "b", "c"), 1<<g.IntN(10)+g.IntN(3))
	}
	return strings.Repeat(fmt.Sprint(g.IntN(1000)), 1<<g.IntN(13))
}

func (g *commandGrammar) streamID() string {
	switch n := g.IntN(20); {
	case n < 14:
		return fmt.Sprintf("%d-%d", g.wall-100*g.Between(0, 2), g.IntN(6))
	case n < 18:
		return fmt.Sprintf("1-%d", g.IntN(300))
	}
	return g.oneOf("0", "0-1", "$", "18446744073709551615-18446744073709551615")
}

func (g *commandGrammar) oneOf(words ...string) string { return words[g.IntN(len(words))] }
