package planner

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// steadyPair is a shard of two nodes, and a clock that counts delays.
type steadyPair struct {
	*planModel
	records Steadiness
	now     time.Duration
}

var first, second = topology.NodeID{1}, topology.NodeID{2}

func newSteadyPair(t *testing.T) *steadyPair {
	nodes := []topology.Node{{Host: "10.0.0.1"}, {Host: "10.0.0.2"}}
	p := &steadyPair{planModel: newPlanModel(t, topology.Policy{Shards: 1, Members: 2}, nodes)}
	p.settle()
	p.wait(first)
	return p
}

func (p *steadyPair) settle() {
	p.converge(true)
	p.records = p.records.Updated(p.now, 1, p.state, func(id topology.NodeID) topology.Health { return p.conditions[id].Health })
}

// wait returns after how many delays a node may take part in a handover.
func (p *steadyPair) wait(id topology.NodeID) (delays int) {
	for ; !p.records.HasWaited(p.now, 1, id); p.now++ {
		delays++
	}
	return delays
}

func TestWaitDoublesWithFailuresButNotWithHandovers(t *testing.T) {
	p := newSteadyPair(t)
	var failing, steady []int
	for range 4 {
		p.conditions[first] = Condition{Health: topology.Failed}
		p.settle()
		clear(p.conditions)
		p.settle()
		began := p.now
		steady = append(steady, p.wait(second))
		p.wait(first)
		failing = append(failing, int(p.now-began))
		p.records.OnChosen(p.now, 1, first)
		shard, _ := p.state.ShardOf(first)
		p.apply(topology.Promote{Shard: shard.ID, Epoch: shard.Epoch, Node: first, Boot: 1})
		p.settle() // it fails again at once
	}
	if !slices.Equal(failing, []int{1, 2, 4, 8}) || !slices.Equal(steady, []int{1, 1, 1, 1}) {
		t.Errorf("the failing node has waited for %v delays, and the other for %v", failing, steady)
	}
}

func TestWaitDoublesWithRefusals(t *testing.T) {
	p := newSteadyPair(t)
	var waits []int
	for range 4 {
		p.records.OnChosen(p.now, 1, second)
		waits = append(waits, p.wait(second))
	}
	if !slices.Equal(waits, []int{1, 2, 4, 8}) {
		t.Errorf("the node has waited for %v delays", waits)
	}
}
