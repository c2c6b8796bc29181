package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// largeValues have the commands that give key a a value of several pages.
var largeValues = map[string][]string{
	"string": {"SET", "a", strings.Repeat("x", 200_000)},
	"list":   slices.Concat([]string{"RPUSH", "a"}, manyElements(20_000)),
	"hash":   slices.Concat([]string{"HSET", "a"}, manyElements(20_000)),
}

func manyElements(count int) (elements []string) {
	for i := range count {
		elements = append(elements, fmt.Sprint("element", i))
	}
	return elements
}

// migrationKinds begin to move key a from node 0 to node 2, without delivering its parts.
var migrationKinds = map[string]func(g *testGroup){
	"atomic": func(g *testGroup) {
		g.nodes[0].open(1)
		g.nodes[0].send(1, request(strings.Fields(migrateA+nodeName(2))...))
	},
	"key by key": func(g *testGroup) {
		g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
		g.nodes[0].open(1)
		g.nodes[0].send(1, request("MIGRATE", "127.0.0.1", "7003", "a", "0", "60000"))
	},
}

// newGroupWithLargeKey returns five nodes, of which node 0 has all slots and the large key a.
func newGroupWithLargeKey(t *testing.T, fsync, kind string) (g *testGroup, digest uint64) {
	g = newUnreplicatedGroupOf(t, 5, func() Options { return dataOptions(fsync) })
	g.nodes[0].send(0, request(largeValues[kind]...))
	g.settle()
	g.nodes[0].take(0)
	g.must(0, "EXPIRE a 1000", ":1\r\n")
	return g, g.digestOfA(0)
}

func (g *testGroup) digestOfA(node int) uint64 { return g.nodes[node].node.space.DigestSlot(slotOfA) }

// cutOffTargetMidKey runs until node 2 has logged a part of key a, and then cuts it off.
func (g *testGroup) cutOffTargetMidKey() {
	g.t.Helper()
	space := g.nodes[2].node.space
	g.heard = func(_, to int, _ []byte) { g.mute[2] = g.mute[2] || to == 2 && space.Bytes() > 10_000 }
	g.stepUntil("the target has a part", func() bool { return g.mute[2] })
	g.heard = nil
}

func (g *testGroup) awaitArrivalOfA() {
	g.t.Helper()
	g.waitFor("the source has let go", func() bool { return g.nodes[0].node.space.Count(slotOfA) == 0 })
}

func (g *testGroup) expectNothingStaged(nodes ...int) {
	g.t.Helper()
	for _, node := range nodes {
		if names := g.nodes[node].node.space.StagedNames(); names != nil {
			g.t.Errorf("node %d has the staged values %q", node, names)
		}
	}
}

func TestMigratedKeyIsWholeOrMissingWhereverTheLogEnds(t *testing.T) {
	for how, begin := range migrationKinds {
		for kind := range largeValues {
			t.Run(how+"/"+kind, func(t *testing.T) {
				g, whole := newGroupWithLargeKey(t, settings.FsyncAlways, kind)
				begin(g)
				g.awaitArrivalOfA()
				space := keyspace.New(1)
				replay := datalog.NewReplay(space)
				for i, record := range g.nodes[2].data {
					if err := replay.Read(uint64(i+1), []byte(record)); err != nil {
						t.Fatal(err)
					}
					if digest := space.DigestSlot(slotOfA); digest != 0 && digest != whole {
						t.Fatalf("a log that ends at record %d has a part of the key", i+1)
					}
				}
				if space.DigestSlot(slotOfA) != whole {
					t.Error("the whole log lacks the key")
				}
			})
		}
	}
}

func TestLargeKeyArrivesWholeWhateverItsTargetDoesMeanwhile(t *testing.T) {
	for name, disturb := range map[string]func(g *testGroup){
		"restart": func(g *testGroup) { g.kill(2) },
		"rewrite": func(g *testGroup) { g.do(2, "BGREWRITEAOF") },
		"flush":   func(g *testGroup) { g.nodes[2].node.Apply(&keyspace.Mutation{Kind: keyspace.FlushAll}) },
	} {
		for how, begin := range migrationKinds {
			t.Run(name+"/"+how, func(t *testing.T) {
				g, whole := newGroupWithLargeKey(t, settings.FsyncAlways, "list")
				g.must(3, "CLUSTER REPLICATE "+nodeName(2), replyOK)
				g.pass(3)
				begin(g)
				g.cutOffTargetMidKey()
				disturb(g)
				g.unmute(2)
				g.awaitArrivalOfA()
				g.pass(3)
				g.kill(2)
				g.pass(5)
				if g.digestOfA(2) != whole || g.digestOfA(3) != whole {
					t.Errorf("the target has the whole key: %t, and its replica: %t", g.digestOfA(2) == whole, g.digestOfA(3) == whole)
				}
				g.expectNothingStaged(2, 3)
			})
		}
	}
}
