package command

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// allSpecs returns all commands and subcommands.
func allSpecs() []*Spec {
	var all []*Spec
	for _, spec := range Specs() {
		all = append(append(all, spec), spec.Subcommands...)
	}
	return all
}

func TestSpecsAreComplete(t *testing.T) {
	if !slices.IsSortedFunc(Specs(), compareNames) {
		t.Error("the commands are not sorted by name")
	}
	for _, spec := range allSpecs() {
		switch {
		case spec.Name != strings.ToLower(spec.Name):
			t.Errorf("%s: the name is not in lower case", spec.Name)
		case spec.Run == nil && (len(spec.Subcommands) == 0 || spec.Arity != -2):
			t.Errorf("%s: has no Run and does not require a subcommand", spec.Name)
		case spec.Arity == 0 || spec.Group == "" || spec.Since == "" || spec.Complexity == "":
			t.Errorf("%s: lacks one of Arity, Group, Since and Complexity", spec.Name)
		case !strings.HasSuffix(spec.Summary, "."):
			t.Errorf("%s: the summary %q is not a sentence", spec.Name, spec.Summary)
		case spec.Flags.Has(Write) && spec.Flags.Has(ReadOnly):
			t.Errorf("%s: is both ReadOnly and Write", spec.Name)
		case (spec.Keys.Step == 0) != (spec.Keys == KeySpec{}):
			t.Errorf("%s: incomplete key specification", spec.Name)
		}
		for _, subcommand := range spec.Subcommands {
			if !strings.HasPrefix(subcommand.Name, spec.Name+"|") || byFullName([]byte(subcommand.Name)) != subcommand {
				t.Errorf("%s is not a subcommand of %s", subcommand.Name, spec.Name)
			}
		}
	}
}

// A command's KeyParts are adjacent, and together cover the same keys as Keys.
func TestKeyPartsMakeUpTheKeys(t *testing.T) {
	for _, spec := range allSpecs() {
		for _, argument := range spec.Arguments {
			if argument.KeySpec > 0 && argument.KeySpec >= len(spec.KeyParts) {
				t.Errorf("%s: the argument %s belongs to no part", spec.Name, argument.Name)
			}
		}
		if spec.Keys.Counted || len(spec.KeyParts) > 1 && (spec.KeyParts[1].Keyword != "" || spec.KeyParts[1].Unknown) {
			continue // see TestKeysAreCounted and TestKeysThatOptionsName
		}
		next := spec.Keys.First
		for _, part := range spec.KeyParts {
			if part.First != next || part.Step != 1 || part.Flags == "" {
				t.Errorf("%s: %+v does not begin at %d", spec.Name, part, next)
			}
			next = part.Last + 1
		}
		if len(spec.KeyParts) > 0 && next != spec.Keys.Last+1 {
			t.Errorf("%s: the parts end before %d, the keys at %d", spec.Name, next, spec.Keys.Last)
		}
	}
}

// If the arity fits, the keys are present: their positions follow from the number of arguments.
func TestKeysFollowFromTheArity(t *testing.T) {
	for _, spec := range allSpecs() {
		for count := 1; count < 12; count++ {
			args := make([][]byte, count)
			keys, ok := spec.KeyPositions(args)
			if !spec.ArityFits(count) || spec.Keys.Counted || spec.FindKeys != nil {
				continue
			}
			if !ok || (keys.Count > 0) != (spec.Keys.Step > 0) && !spec.Keys.Optional {
				t.Errorf("%s with %d arguments: %+v, %t", spec.Name, count, keys, ok)
			}
			if keys.Count == 0 {
				continue
			}
			last := keys.First + (keys.Count-1)*keys.Step
			complete := spec.Keys.Last > 0 || last+keys.Step > count+spec.Keys.Last
			if keys.First < 1 || last >= count || !complete {
				t.Errorf("%s with %d arguments: keys from %d to %d", spec.Name, count, keys.First, last)
			}
		}
	}
	if _, ok := Lookup([]byte("get")).KeyPositions([][]byte{[]byte("get")}); ok {
		t.Error("found a key in GET without arguments")
	}
}

// Some commands take the number or position of their keys as an argument. An invalid one yields no
// keys, and the command rejects it.
func TestKeysAreCounted(t *testing.T) {
	for line, want := range map[string][]int{
		"SINTERCARD 2 a b LIMIT 1": {2, 3}, "SINTERCARD 1 a": {2}, "LMPOP 2 a b LEFT": {2, 3}, "ZUNIONSTORE d 2 a b WEIGHTS 1 2": {1, 3, 4},
		"SINTERCARD 0 a": nil, "SINTERCARD 2 a": nil, "SINTERCARD x a": nil, "SINTERCARD -1 a": nil, "ZUNIONSTORE d 9223372036854775807 a": nil,
		"XREAD COUNT 1 BLOCK 0 STREAMS a b 0 0": {6, 7}, "XREADGROUP GROUP streams c NOACK STREAMS a >": {6}, "XREAD STREAMS a b 0": nil,
		"XREAD COUNT 1 STREAMS": nil, "XREAD WHATEVER STREAMS a 0": nil,
	} {
		var args [][]byte
		for _, word := range strings.Fields(line) {
			args = append(args, []byte(word))
		}
		keys, ok := Resolve(args).KeyPositions(args)
		var got []int
		for i := range keys.Count {
			got = append(got, keys.At(i))
		}
		if !ok || !slices.Equal(got, want) {
			t.Errorf("%s: keys at %v, %t, want %v", line, got, ok, want)
		}
	}
	if _, ok := Lookup([]byte("sintercard")).KeyPositions([][]byte{[]byte("sintercard")}); ok {
		t.Error("found keys in SINTERCARD without numkeys")
	}
}

func TestLookupIgnoresCase(t *testing.T) {
	for _, name := range []string{"get", "GET", "gEt"} {
		if spec := Lookup([]byte(name)); spec == nil || spec.Name != "get" {
			t.Errorf("Lookup(%s) = %v", name, spec)
		}
	}
	// Unicode folds the Kelvin sign to k, but command names are bytes.
	for _, name := range []string{"", "ge", "gets", "get ", "g\x00t", "as\u212Aing", strings.Repeat("g", 1000), "cluster|info"} {
		if spec := Lookup([]byte(name)); spec != nil {
			t.Errorf("Lookup(%q) = %s", name, spec.Name)
		}
	}
	args := [][]byte{[]byte("Cluster"), []byte("KeySlot")}
	if spec := Resolve(args); spec == nil || spec.Name != "cluster|keyslot" {
		t.Errorf("Resolve(%q) = %v", args, spec)
	}
}

// Reads and overwrites on the hot path allocate nothing beyond the stored value.
func TestHotCommandsAllocateNothing(t *testing.T) {
	n := newTestNode()
	n.run("SET key " + strings.Repeat("v", 64))
	n.run("SET number 12345")
	n.run("SET ending v EX 1000")
	for _, line := range []string{
		"GET key", "get number", "GET missing", "MGET {a}1 {a}2", "STRLEN number", "EXISTS key", "TYPE key", "TTL ending", "PTTL key",
		"SET key " + strings.Repeat("w", 64), "SET number 54321", "SET key " + strings.Repeat("w", 64) + " PX 100000 GET",
		"INCR number", "DECRBY number 7", "MSET key 11111 key 22222",
		"EXPIRE ending 1000 GT", "PERSIST key", "PING", "CLUSTER KEYSLOT key",
		"SETNX key v", "GETSET key " + strings.Repeat("w", 64), "GETEX ending EX 1000", "GETRANGE key 1 5", "SETRANGE key 5 xyz",
		"SETBIT key 77 1", "SETBIT key 77 0", "GETBIT key 77", "BITCOUNT key 3 200 BIT", "BITPOS key 1 3", "TOUCH key",
		"EXPIRETIME ending", "OBJECT ENCODING key", "TIME", "UNLINK missing",
	} {
		var args [][]byte
		for _, word := range strings.Fields(line) {
			args = append(args, []byte(word))
		}
		run := func() {
			n.log = n.log[:0]
			n.do(args...)
		}
		run()
		if allocations := testing.AllocsPerRun(50, run); allocations != 0 {
			t.Errorf("%s: %v allocations", line, allocations)
		}
	}
}

// Creating small collections produces no garbage.
func TestSmallCollectionsProduceNoGarbage(t *testing.T) {
	n := newTestNode()
	n.run("SET {k}other v") // so that the slot keeps its table
	deletion := [][]byte{[]byte("DEL"), []byte("k")}
	for _, name := range []string{"HSET", "SADD", "ZADD", "RPUSH"} {
		args := [][]byte{[]byte(name), []byte("k")}
		for word := range strings.FieldsSeq("1.5 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h") {
			args = append(args, []byte(word))
		}
		if allocations := testing.AllocsPerRun(50, func() {
			n.log = n.log[:0]
			n.do(args...)
			n.do(deletion...)
		}); allocations != 0 {
			t.Errorf("%s: %v allocations", name, allocations)
		}
	}
}

func TestAppendHasALimit(t *testing.T) {
	n := newTestNode()
	n.context.MaxStringLength = 10
	tooLong := "-" + string(errStringTooLong) + "\r\n"
	n.expect(t, "APPEND k 12345678901", tooLong)
	n.expect(t, "EXISTS k", ":0\r\n")
	n.expect(t, "APPEND k 1234567890", ":10\r\n")
	n.expect(t, "APPEND k 1", tooLong)
	n.expect(t, "GET k", "$10\r\n1234567890\r\n")
	n.context.MaxStringLength = 0 // Redis's default
	n.expect(t, "APPEND k 1", ":11\r\n")
}

// The same expiry is neither later nor sooner.
func TestEqualExpiries(t *testing.T) {
	n := newTestNode()
	n.expect(t, "SET k v PX 1000", replyOK)
	n.expect(t, "PEXPIRE k 1000 GT", ":0\r\n")
	n.expect(t, "PEXPIRE k 1000 LT", ":0\r\n")
	n.expect(t, "PEXPIRE k 1001 GT", ":1\r\n")
	n.expect(t, "PEXPIRE k 1000 LT", ":1\r\n")
}

// A write to an expired key first deletes and counts it, whether or not it needs the old value.
func TestWritesDeleteExpiredKeys(t *testing.T) {
	for _, words := range []string{"SET k w", "SET k w PX 100", "SET k w NX", "SETEX k 1 w", "APPEND k w", "MSET k w", "GETSET k w", "BITOP NOT k {k}2"} {
		n := newTestNode()
		n.expect(t, "SET {k}2 v", replyOK)
		n.expect(t, "SET k v PX 1", replyOK)
		n.context.Wall += 2
		logged := len(n.log)
		n.run(words)
		e, _, err := keyspace.DecodeMutation(n.log[logged:])
		if err != nil || e.Kind != keyspace.Delete || n.context.Counts.Expired != 1 {
			t.Errorf("%s: the first effect is %v, %v; %d expired", words, e.Kind, err, n.context.Counts.Expired)
		}
		n.check(t)
	}
}

// SCAN deletes the expired keys that it finds, in any slot.
func TestScanDeletesExpiredKeys(t *testing.T) {
	n := newTestNode()
	for _, key := range []string{"a", "b", "c"} {
		n.expect(t, "SET "+key+" v PX 1", replyOK)
	}
	n.expect(t, "SET d v", replyOK)
	n.context.Wall += 2
	n.expect(t, "SCAN 0 MATCH [b-d]", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nd\r\n")
	n.expect(t, "DBSIZE", ":2\r\n") // a does not match, so SCAN did not check its expiry
	n.check(t)
}

func TestConnectionCommandsUpdateTheSession(t *testing.T) {
	n := newTestNode()
	for _, line := range []string{
		"ASKING", "READONLY", "CLIENT SETNAME me", "CLIENT SETINFO lib-name lib", "CLIENT SETINFO lib-ver 1",
	} {
		n.expect(t, line, replyOK)
	}
	n.run("HELLO 3")
	s := &n.session
	if !s.Asking || !s.ReadOnly || s.Name != "me" || s.LibraryName != "lib" || s.LibraryVersion != "1" || s.Protocol != 3 {
		t.Errorf("%+v", *s)
	}
	n.expect(t, "READWRITE", replyOK)
	if s.ReadOnly {
		t.Error("READWRITE left READONLY on")
	}
	n.run("READONLY")
	n.expect(t, "RESET", "+RESET\r\n")
	if s.Asking || s.ReadOnly || s.Name != "" || s.LibraryName != "lib" || s.LibraryVersion != "1" || s.Protocol != 2 {
		t.Errorf("after RESET %+v", *s)
	}
	n.expect(t, "QUIT", replyOK)
	if !s.CloseAfterReply {
		t.Error("QUIT does not close")
	}
}

func TestRoleOfAReplica(t *testing.T) {
	n := newTestNode()
	primary, _ := n.view.State.Node(n.view.Self)
	replica := primary
	replica.ID[0]++
	replica.ClientPort, replica.BusPort = 7001, 17001
	var set slots.Set
	set.Add(1)
	state, err := topology.Build(n.view.State.Cluster, topology.ShardSpec{
		ID: primary.Shard, Nodes: []topology.Node{primary, replica}, Slots: set,
	})
	if err != nil {
		t.Fatal(err)
	}
	n.view.State, n.view.Self = state, replica.ID
	if reply := n.run("HELLO"); !strings.Contains(reply, "replica") {
		t.Errorf("HELLO says %q", reply)
	}
	if reply := n.run("INFO replication"); !strings.Contains(reply, "role:slave") {
		t.Errorf("INFO says %q", reply)
	}
}

// A node can unassign its own slots and those of failed nodes, but no others.
func TestDeletingSlotsOfSeveralShards(t *testing.T) {
	n := newTestNode()
	mine, _ := n.view.State.Node(n.view.Self)
	other := mine
	other.ID[0]++
	other.ClientPort, other.BusPort = 7001, 17001
	var low, high slots.Set
	low.AddRange(slots.Range{First: 0, Last: 99})
	high.AddRange(slots.Range{First: 100, Last: 199})
	state, err := topology.Build(n.view.State.Cluster,
		topology.ShardSpec{ID: topology.ShardID{1}, Nodes: []topology.Node{mine}, Slots: low},
		topology.ShardSpec{ID: topology.ShardID{2}, Nodes: []topology.Node{other}, Slots: high})
	if err != nil {
		t.Fatal(err)
	}
	n.view.State = state
	n.expect(t, "CLUSTER DELSLOTS 150 99", replyOK)
	n.expect(t, "CLUSTER DELSLOTSRANGE 100 199", replyOK)
	if got := n.view.State.AssignedSlots(); got != 199 {
		t.Errorf("%d slots are assigned, want 199", got)
	}
	n.expect(t, "CLUSTER ADDSLOTS 150", "-ERR Slot 150 is already busy\r\n")
	n.view.Health = func(id topology.NodeID) topology.Health {
		if id == other.ID {
			return topology.Failed
		}
		return topology.Alive
	}
	n.expect(t, "CLUSTER DELSLOTS 150 98 100", replyOK)
	n.expect(t, "CLUSTER ADDSLOTS 98", replyOK)
	n.expect(t, "CLUSTER DELSLOTSRANGE 0 100", "-ERR Slot 99 is already unassigned\r\n")
	n.expect(t, "CLUSTER DELSLOTSRANGE 0 98", replyOK)
	if got := n.view.State.AssignedSlots(); got != 98 {
		t.Errorf("%d slots are assigned in the end, want 98", got)
	}
}

func TestRefusalOfUnfindableKeys(t *testing.T) {
	if err := Refusal([][]byte{[]byte("get"), []byte("k")}, Lookup([]byte("get"))); err != errSyntax {
		t.Errorf("%v", err)
	}
}

// FuzzCommands runs lines of NUL-separated arguments on one node, in the protocol that the first
// byte selects. Each command must write exactly one reply and leave the data consistent.
func FuzzCommands(f *testing.F) {
	seeds := []string{
		"SET k v EX 10 NX GET", "SET k v PXAT 1 KEEPTTL", "INCRBY k -9223372036854775808", "APPEND k v", "MSET {a}1 1 {a}2 2",
		"EXPIRE k 5 XX GT",
		"SCAN 0 MATCH [^a-c]* COUNT 1 TYPE string", "HELLO 3 AUTH default x SETNAME y", "CLIENT SETINFO lib-name x", "COMMAND DOCS set",
		"COMMAND INFO cluster|info get", "COMMAND GETKEYS MSET a 1 b", "COMMAND LIST FILTERBY PATTERN c*", "INFO all", "CONFIG GET *",
		"CLUSTER ADDSLOTSRANGE 1 5 7 9", "CLUSTER DELSLOTS 1 2", "CLUSTER GETKEYSINSLOT 1 2", "CLUSTER SHARDS", "CLUSTER HELP",
		"FLUSHALL ASYNC",
		"RESET", "QUIT", "SELECT 1", "nothing a b", "CLUSTER nothing", "GETDEL k", "MGET {a}1 {a}2", "DEL k k",
		"TTL k", "PERSIST k", "TYPE k",
		"SETNX k v", "SETEX k 10 v", "PSETEX k 1 v", "GETSET k v", "GETEX k PXAT 1", "MSETNX {a}1 1 {a}2 2", "INCRBYFLOAT k 0x1.8p-3",
		"INCRBYFLOAT k -1e4900", "GETRANGE k -3 -1", "SUBSTR k 0 1", "SETRANGE k 7 v", "LCS {a}1 {a}2 IDX MINMATCHLEN 1 WITHMATCHLEN",
		"SETBIT k 99 1", "GETBIT k 7", "BITCOUNT k 1 -2 BIT", "BITPOS k 0 3 9 BIT", "BITOP XOR {a}3 {a}1 {a}2", "BITOP NOT {a}3 {a}1",
		"BITFIELD k OVERFLOW SAT INCRBY i5 #3 9 OVERFLOW FAIL SET u63 7 -1 GET i64 #0", "BITFIELD_RO k GET u1 0", "UNLINK k", "TOUCH k",
		"EXPIREAT k 1 NX", "PEXPIREAT k 1700000000001 LT", "EXPIRETIME k", "PEXPIRETIME k", "RENAME {a}1 {a}2", "RENAMENX {a}2 {a}1",
		"COPY {a}1 {a}2 DB 0 REPLACE", "KEYS [a-z]*", "RANDOMKEY", "OBJECT ENCODING k", "OBJECT FREQ k", "MEMORY USAGE k SAMPLES 1",
		"MEMORY STATS", "MEMORY DOCTOR", "DUMP k", "RESTORE k 5 \x00\xc0\x01 REPLACE ABSTTL IDLETIME 1", "RESTORE-ASKING k 0 x FREQ 1",
		"MOVE k 1", "SWAPDB 0 1", "TIME", "LASTSAVE", "FLUSHDB SYNC", "WAIT 0 1", "FUNCTION LIST WITHCODE LIBRARYNAME x",
		"FUNCTION RESTORE x FLUSH", "FUNCTION STATS", "FUNCTION DUMP", "SCRIPT EXISTS a", "SCRIPT FLUSH ASYNC", "OBJECT HELP", "DUMP \x00",
	}
	separate := func(line string) []byte { return []byte(strings.ReplaceAll(line, " ", "\x00")) }
	for i, seed := range seeds {
		f.Add(append([]byte{byte(i)}, separate(seed)...))
	}
	f.Add(append([]byte{0}, separate(strings.Join(seeds, "\n"))...))
	node := newTestNode()
	node.context.MaxStringLength = 1 << 16 // SETBIT can make half a gigabyte out of a few bytes
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) == 0 {
			return
		}
		node.restart(2 + int(data[0]%2))
		for line := range bytes.SplitSeq(data[1:], []byte("\n")) {
			reply := node.do(bytes.Split(line, []byte{0})...)
			if _, n, err := resp.ReadValue(reply, resp.ReplyLimits{}); err != nil || n != len(reply) {
				t.Fatalf("%q got the reply %q: one reply of %d bytes, %v", line, reply, n, err)
			}
			node.context.Wall++
		}
		node.check(t)
	})
}

// restart empties the node and starts a new connection. It reuses the Space, which is slow to
// create.
func (n *testNode) restart(protocol int) {
	n.context.Space.Apply(keyspace.Mutation{Kind: keyspace.FlushAll})
	n.log = n.log[:0]
	n.context.Wall = startWall
	n.view.State = n.initial
	n.connect(protocol)
}

// Keys that options name are found in any position and order, along with the first key.
func TestKeysThatOptionsName(t *testing.T) {
	for command, expected := range map[string]string{
		"georadius k 1 2 3 m": "k", "georadius k 1 2 3 m store a": "k a", "georadius k 1 2 3 m asc STOREDIST a": "k a",
		"georadius k 1 2 3 m store a count 1 storedist b": "k a b", "georadius k 1 2 3 m storedist b store a": "k a b",
		"georadius k 1 2 3 m store": "k", "georadius k 1 2 3 m store a store b": "k b", "georadiusbymember k store 3 m store a": "k a",
		"sort k": "k", "sort k store a": "k a", "sort k by store get store limit store store store a": "k a", "sort k store": "k",
		"sort k store a desc store b": "k b",
	} {
		args := bytes.Fields([]byte(command))
		spec := Lookup(args[0])
		keys, ok := spec.KeyPositions(args)
		var found []string
		for i := range keys.Count {
			found = append(found, string(args[keys.At(i)]))
		}
		if got := strings.Join(found, " "); !ok || got != expected {
			t.Errorf("%s: the keys are %s, want %s", command, got, expected)
		}
	}
}

// An event without a class is never published.
func TestEachWriteHasAnEvent(t *testing.T) {
	// These call SetEvent for each change, or publish nothing.
	others := strings.Fields(`blmove blmpop brpoplpush bzmpop delex delifeq flushall flushdb function|delete function|flush
		function|load function|restore getdel getex hgetex hsetex lmove lmpop migrate move pfdebug rename renamenx
		rpoplpush smove swapdb unlink xack xackdel xautoclaim xcfgset xclaim xdelex xidmprecord xnack xreadgroup zmpop`)
	for _, spec := range allSpecs() {
		_, hasClass := traitsOfEvents[spec.Event]
		if spec.Flags.Has(Write) && !hasClass && !slices.Contains(others, spec.Name) {
			t.Errorf("%s: add the event %q to eventNames, or set Spec.Event to one that is there", spec.Name, spec.Event)
		}
	}
}
