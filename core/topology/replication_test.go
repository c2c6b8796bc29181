package topology

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// replicated returns a cluster in which b, in boot 3, is the primary of shard 1 and c is a replica
// that is not in sync.
func replicated(t testing.TB) *State {
	t.Helper()
	s, err := Build(testCluster,
		ShardSpec{ID: shardNamed("1"), Epoch: 4, Nodes: []Node{testNode("b")}, Slots: slotSet(t, "0-99")},
		ShardSpec{ID: shardNamed("2"), Epoch: 3, Nodes: []Node{testNode("c")}},
		ShardSpec{ID: shardNamed("3"), Epoch: 2, Nodes: []Node{testNode("d")}})
	if err != nil {
		t.Fatal(err)
	}
	return applyAll(t, s,
		AddMember{Shard: shardNamed("1"), Epoch: 4, Node: nodeNamed("c"), NodeEpoch: 3},
		AddMember{Shard: shardNamed("1"), Epoch: 4, Node: nodeNamed("d"), NodeEpoch: 2},
		Reconfigure{Shard: shardNamed("1"), Epoch: 4, Primary: nodeNamed("b"), Since: 3, InSync: inSyncSet("b3")})
}

// inSyncSet parses "b3 c1" as node b in boot 3 and node c in boot 1.
func inSyncSet(text string) (all []InSyncReplica) {
	for _, word := range strings.Fields(text) {
		all = append(all, InSyncReplica{Node: nodeNamed(word[:1]), Boot: uint64(word[1] - '0')})
	}
	return all
}

func applyAll(t testing.TB, s *State, commands ...Command) *State {
	t.Helper()
	for _, c := range commands {
		next, result := s.Apply(c)
		if result.Err != nil || !result.Changed {
			t.Fatalf("%v: changed %t, %v", c, result.Changed, result.Err)
		}
		if err := errors.Join(next.Check(), next.CheckSuccessor(s)); err != nil {
			t.Fatalf("%v: %v", c, err)
		}
		s = next
	}
	return s
}

// Which node may change the in-sync set, and with what result.
func TestReconfigure(t *testing.T) {
	s := replicated(t) // epoch 5, revision 1
	both := applyAll(t, s, Reconfigure{Shard: shardNamed("1"), Epoch: 5, Revision: 1, Primary: nodeNamed("b"), Since: 3, InSync: inSyncSet("b3 c1")})
	const none = Reason(255)
	for _, c := range []struct {
		name                   string
		on                     *State
		epoch, revision, since uint64
		primary, inSync        string
		unclean                bool
		want                   Reason
		epochAfter             uint64
	}{
		{"the primary takes a member in", s, 5, 1, 3, "b", "b3 d1", false, none, 5},
		{"the primary leaves a member out", both, 5, 2, 3, "b", "b3", false, none, 5},
		{"the same again kills what was proposed before", both, 5, 2, 3, "b", "b3 c1", false, none, 5},
		{"a replica takes over", both, 5, 2, 1, "c", "b3 c1", false, none, 6},
		{"a replica takes over and leaves the primary out", both, 5, 2, 1, "c", "c1", false, none, 6},
		{"a replica that has lost nothing in a later start", both, 5, 2, 1, "c", "b3 c2", false, none, 6},
		{"a replica that has lost something since", both, 5, 2, 2, "c", "b3 c2", false, NotInSync, 0},
		{"a primary that has lost something yields", both, 5, 2, 4, "b", "b4 c1", false, NotInSync, 0},
		{"a primary that has lost nothing goes on under a new epoch", both, 5, 2, 3, "b", "b4 c1", false, none, 6},
		{"the only copy goes on with what is left", s, 5, 1, 4, "b", "b4", false, none, 6},
		{"a replica that is not in sync", s, 5, 1, 1, "c", "b3 c1", false, NotInSync, 0},
		{"a replica that is not in sync, by force", s, 5, 1, 1, "c", "c1", true, none, 6},
		{"force makes no other copy", both, 5, 2, 1, "d", "c1 d1", true, NotInSync, 0},
		{"who takes over takes nobody in", both, 5, 2, 1, "c", "c1 d1", false, NotInSync, 0},
		{"a primary without a copy", both, 5, 2, 3, "b", "c1", false, NotInSync, 0},
		{"an old epoch", both, 4, 2, 3, "b", "b3", false, StaleEpoch, 0},
		{"an old revision", both, 5, 1, 3, "b", "b3", false, StaleRevision, 0},
		{"an old start", both, 5, 2, 3, "b", "b3 d0", false, StaleBoot, 0},
		{"a node of another shard", both, 5, 2, 3, "b", "b3 e1", false, NotMember, 0},
		{"unsorted copies", both, 5, 2, 3, "b", "c1 b3", false, NotInSync, 0},
	} {
		command := Reconfigure{Shard: shardNamed("1"), Epoch: c.epoch, Revision: c.revision, Primary: nodeNamed(c.primary), Since: c.since, InSync: inSyncSet(c.inSync), Unclean: c.unclean}
		next, result := c.on.Apply(command)
		var refusal *Refusal
		if errors.As(result.Err, &refusal) != (c.want != none) || refusal != nil && refusal.Reason != c.want {
			t.Errorf("%s: %v", c.name, result.Err)
			continue
		}
		if shard, _ := next.Shard(shardNamed("1")); c.want == none && (shard.Epoch != c.epochAfter || shard.Revision != c.revision+1 || shard.Primary != nodeNamed(c.primary)) {
			t.Errorf("%s: %v", c.name, next)
		}
		if err := errors.Join(next.Check(), next.CheckSuccessor(c.on)); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// A member that leaves is removed from the in-sync set, which fences commands proposed for the old
// set. Commands without a revision are refused.
func TestOtherCommandsKeepRevisions(t *testing.T) {
	s := replicated(t)
	s = applyAll(t, s, Reconfigure{Shard: shardNamed("1"), Epoch: 5, Revision: 1, Primary: nodeNamed("b"), Since: 3, InSync: inSyncSet("b3 c1")})
	for _, c := range []Command{
		Promote{Shard: shardNamed("1"), Epoch: 5, Node: nodeNamed("c"), Boot: 1},
		AddInSync{Shard: shardNamed("1"), Epoch: 5, Node: nodeNamed("d"), Boot: 1},
		RemoveInSync{Shard: shardNamed("1"), Epoch: 5, Node: nodeNamed("c")},
	} {
		var refusal *Refusal
		if _, result := s.Apply(c); !errors.As(result.Err, &refusal) || refusal.Reason != StaleRevision {
			t.Errorf("%v: %v", c, result.Err)
		}
	}
	s = applyAll(t, s, Detach{Node: nodeNamed("c"), Epoch: 5, NewShard: shardNamed("9")})
	if shard, _ := s.Shard(shardNamed("1")); shard.Revision != 3 || !slices.Equal(shard.Starts, []uint64{3}) {
		t.Errorf("%v", s)
	}
}

// Under any sequence of commands, every version survives a round trip in full and as a delta, and
// the primary is always in sync.
func TestRevisionsRoundTrip(t *testing.T) {
	longtest.FixRapidCases(t)
	epochs := 0
	rapid.Check(t, func(t *rapid.T) {
		s := replicated(&testing.T{}).WithFormat(rapid.SampledFrom([]Format{Format2, NewestFormat()}).Draw(t, "format"))
		archive := NewArchive(8)
		for range rapid.IntRange(1, 12).Draw(t, "commands") {
			archive.Add(s)
			before, _ := s.Shard(shardNamed("1"))
			c := drawReconfigure(t, s)
			if encoded, err := DecodeCommand(AppendCommand(nil, c)); err != nil || !reflect.DeepEqual(encoded, c) {
				t.Fatalf("%v is read as %v, %v", c, encoded, err)
			}
			next, result := s.Apply(c)
			if err := errors.Join(next.Check(), next.CheckSuccessor(s)); err != nil {
				t.Fatalf("%v: %v", c, err)
			}
			if r, ok := c.(Reconfigure); ok && result.Err == nil && next.Epoch() > s.Epoch() {
				epochs++
				if own, ok := before.InSyncReplica(r.Primary); !r.Unclean && (!ok || own.Boot < r.Since && len(before.InSync) > 1) {
					t.Fatalf("%v on\n%v", c, s)
				}
			}
			if decoded, err := Decode(next.Append(nil)); err != nil || decoded.String() != next.String() {
				t.Fatalf("%v, %v", decoded, err)
			}
			if updated, err := ReadUpdate(s, next.appendDelta(nil, s)); err != nil || updated.String() != next.String() {
				t.Fatalf("%v, %v", updated, err)
			}
			s = next
		}
	})
	if epochs == 0 {
		t.Error("no promotion was accepted")
	}
}

func drawReconfigure(t *rapid.T, s *State) Command {
	shard, _ := s.Shard(shardNamed("1"))
	node := rapid.SampledFrom(shard.Members).Draw(t, "node")
	switch rapid.IntRange(0, 7).Draw(t, "kind") {
	case 0:
		record, _ := s.Node(node)
		return SetBoot{Node: node, Epoch: shard.Epoch, Boot: record.Boot + 1}
	case 1:
		return Detach{Node: node, Epoch: shard.Epoch, NewShard: ShardID(node)}
	case 2:
		return BumpEpoch{Shard: shard.ID, Epoch: shard.Epoch}
	case 3:
		other := rapid.SampledFrom(s.Shards()).Draw(t, "other")
		return AddMember{Shard: shard.ID, Epoch: shard.Epoch, Node: other.Primary, NodeEpoch: other.Epoch}
	}
	c := Reconfigure{Shard: shard.ID, Epoch: shard.Epoch, Revision: shard.Revision, Primary: node, Unclean: rapid.IntRange(0, 9).Draw(t, "unclean") == 0}
	c.Unsynced = c.Unclean && rapid.Bool().Draw(t, "unsynced")
	c.Since = rapid.Uint64Range(1, 4).Draw(t, "since")
	for _, id := range shard.Members {
		record, _ := s.Node(id)
		if known, ok := shard.InSyncReplica(id); ok && rapid.IntRange(0, 3).Draw(t, "as known") > 0 {
			c.InSync = append(c.InSync, known)
		} else if rapid.Bool().Draw(t, "in sync") {
			c.InSync = append(c.InSync, InSyncReplica{Node: id, Boot: record.Boot})
		}
	}
	return c
}

// A configuration without revisions is encoded as it was before they existed, and one with
// revisions stays readable.
func TestStoredConfigurationsStayReadable(t *testing.T) {
	for name, s := range map[string]*State{"plain.hex": testState(t), "replicated.hex": replicated(t)} {
		text, err := os.ReadFile("testdata/stored/" + name)
		if err != nil {
			t.Fatal(err)
		}
		stored, err := hex.DecodeString(strings.Join(strings.Fields(string(text)), ""))
		if err != nil {
			t.Fatal(err)
		}
		if decoded, err := Decode(stored); err != nil || decoded.String() != s.String() || !bytes.Equal(s.Append(nil), stored) {
			t.Errorf("%s: %v, %v", name, decoded, err)
		}
	}
}

// A member discards its data when it leaves, so a proposal from before that must not add it.
func TestReturningMemberFencesProposals(t *testing.T) {
	s := replicated(t)
	s = applyAll(t, s, RaiseFormat{To: Format3, Version: s.Version}, Detach{Node: nodeNamed("c"), Epoch: 5, NewShard: shardNamed("9")})
	away, _ := s.ShardOf(nodeNamed("c"))
	s = applyAll(t, s, AddMember{Shard: shardNamed("1"), Epoch: 5, Node: nodeNamed("c"), NodeEpoch: away.Epoch})
	expectRefusal(t, s, Reconfigure{Shard: shardNamed("1"), Epoch: 5, Revision: 1, Primary: nodeNamed("b"), Since: 3, InSync: inSyncSet("b3 c1")}, StaleRevision)
}
