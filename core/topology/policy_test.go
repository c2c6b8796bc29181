package topology

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// placedState returns a cluster with a node for each word "zone/host". The last has all slots.
func placedState(t *testing.T, places string) *State {
	t.Helper()
	var specs []ShardSpec
	for i, place := range strings.Fields(places) {
		zone, host, _ := strings.Cut(place, "/")
		specs = append(specs, ShardSpec{ID: ShardID{byte(i + 1)}, Epoch: uint64(i + 1), Nodes: []Node{{
			ID: NodeID{byte(i + 1)}, Zone: zone, Host: "10.0.0." + host, ClientPort: uint16(7000 + i), BusPort: uint16(17000 + i),
		}}})
	}
	specs[len(specs)-1].Slots = slots.All()
	s, err := Build(testCluster, specs...)
	if err != nil {
		t.Fatal(err)
	}
	return s.WithFormat(Format3)
}

func TestVotersAreSpread(t *testing.T) {
	exclude := func(number byte) Command { return SetExcluded{Node: NodeID{number}, Excluded: true} }
	for _, c := range []struct {
		name, places string
		changes      []Command
		want         string
	}{
		{"over hosts", "/1 /1 /1 /2 /2 /2 /3 /3 /3", nil, "[1 2 4 5 7]"},
		{"over the hosts of a zone", "a/1 a/1 a/2 b/3 b/3 b/4 c/5", nil, "[1 3 4 6 7]"},
		{"three if five cannot be", "a/1 a/2 a/3 b/4 c/5", nil, "[1 4 5]"},
		{"unless the operator asks for five", "a/1 a/2 a/3 b/4 c/5", []Command{SetSetting{votersSetting, "5"}}, "[1 2 3 4 5]"},
		{"no more than there are nodes for", "/1 /2 /3 /4", []Command{SetSetting{votersSetting, "7"}}, "[1 2 3]"},
		{"of two the primary", "/1 /2", []Command{SetVoters{Voters: []NodeID{{1}}}}, "[2]"},
		{"without excluded nodes", "/1 /2 /3 /4 /5", []Command{exclude(1), exclude(3)}, "[2 4 5]"},
		{"unless all are excluded", "/1 /2", []Command{exclude(1), exclude(2)}, "[2]"},
	} {
		s, _ := placedState(t, c.places).Apply(Batch{Commands: c.changes})
		var got []byte
		for _, id := range ChooseVoters(s, func(NodeID) Fitness { return Fit }) {
			got = append(got, id[0])
		}
		if fmt.Sprintf("%d", got) != c.want {
			t.Errorf("%s: %v, want %s", c.name, got, c.want)
		}
	}
}

func TestGuardedBatchIsAtomic(t *testing.T) {
	s := placedState(t, "/1 /2")
	set, refused := SetSetting{shardsSetting, "2"}, Forget{Node: NodeID{9}}
	if next, result := s.Apply(s.Guard(set, refused)); next != s || result.Err == nil {
		t.Errorf("a batch with a refused command: %+v", result)
	}
	next, result := s.Apply(s.Guard(set))
	if !result.Changed || next.Policy().Shards != 2 {
		t.Errorf("at its version: %+v", result)
	}
	late, err := DecodeCommand(AppendCommand(nil, s.Guard(SetSetting{shardsSetting, "3"})))
	if err != nil {
		t.Fatal(err)
	}
	if after, result := next.Apply(late); after != next || result.Err == nil {
		t.Errorf("at a later version: %+v", result)
	}
}

// The excluded nodes survive both kinds of update, and a forgotten node leaves the list.
func TestExcludedNodesAreDistributed(t *testing.T) {
	s := placedState(t, "/1 /2 /3")
	for _, change := range []Command{SetExcluded{NodeID{2}, true}, SetExcluded{NodeID{1}, true}, Forget{Node: NodeID{1}}, SetExcluded{NodeID{2}, false}} {
		decoded, err := DecodeCommand(AppendCommand(nil, change))
		if err != nil {
			t.Fatal(err)
		}
		next, _ := s.Apply(decoded)
		for _, update := range [][]byte{next.appendDelta(nil, s), next.Append([]byte{updateFull})} {
			if got, err := ReadUpdate(s, update); err != nil || slices.Equal(got.excluded, s.excluded) || !slices.Equal(got.excluded, next.excluded) {
				t.Fatalf("%v: %v, %v", change, got, err)
			}
		}
		s = next
	}
}

func TestSuccessorAmongNodesWithOneHostname(t *testing.T) {
	s := &State{}
	for i, host := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.1", "10.0.0.3", "10.0.0.4"} {
		s.nodes = append(s.nodes, Node{ID: NodeID{byte(i)}, Hostname: "shared", Host: host, ClientPort: 6379})
	}
	health := func(id NodeID) Health {
		if id[0] < 2 {
			return Failed
		}
		return Alive
	}
	if successor, ok := s.Successor(NodeID{0}, health); !ok || successor != (NodeID{2}) {
		t.Errorf("the node at the same address is not the successor: %v, %t", successor, ok)
	}
	if successor, ok := s.Successor(NodeID{1}, health); ok {
		t.Errorf("%v is the successor of a node at another address", successor)
	}
}

func TestFewerVotersDropTheDoubtfulOnes(t *testing.T) {
	five := SetVoters{Voters: []NodeID{{1}, {2}, {3}, {4}, {5}}}
	s, result := placedState(t, "/1 /2 /3 /4 /5").Apply(Batch{Commands: []Command{five, SetSetting{votersSetting, "3"}}})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	fitness := map[NodeID]Fitness{{1}: Doubtful, {2}: Doubtful, {3}: Fit, {4}: Fit, {5}: Fit}
	if got := ChooseVoters(s, func(id NodeID) Fitness { return fitness[id] }); !slices.Equal(got, five.Voters[2:]) {
		t.Errorf("the voters are %v", got)
	}
}

func TestUnfitNodesDoNotCountTowardTheVoters(t *testing.T) {
	five := SetVoters{Voters: []NodeID{{1}, {2}, {3}, {4}, {5}}}
	s, result := placedState(t, "/1 /2 /3 /4 /5").Apply(five)
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	fitness := map[NodeID]Fitness{{1}: Unfit, {2}: Unfit, {3}: Fit, {4}: Fit, {5}: Fit}
	if got := ChooseVoters(s, func(id NodeID) Fitness { return fitness[id] }); !slices.Equal(got, five.Voters[2:]) {
		t.Errorf("the voters are %v", got)
	}
}
