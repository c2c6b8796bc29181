package server

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/config"
)

// The configuration has the IP address of each member, which is useless once all have moved. The
// seedResolver therefore also tries the host names that missing members announce. For a member that
// has not started since it was Redis, it tries the addresses in nodes.conf.

// membersAtOnce is how many members are looked up at a time, in addition to the voters.
const membersAtOnce = 8

// missingMembers returns where the members that the node cannot reach may be. The loop calls it.
func (r *seedResolver) missingMembers() (places []config.SeedPeer) {
	node := r.server.loop.node
	state := loggedState(node) // the node may need the newest names to elect a leader
	if state.AssignedSlots() == 0 {
		return nil // the node would meet these addresses, and so could undo CLUSTER FORGET
	}
	nodes, others := state.Nodes(), 0
	first := r.nextMember
	for i := range nodes {
		at := (first + i) % len(nodes)
		member := &nodes[at]
		isMissing := member.ID != node.ID() && (!node.BootRegistered() || node.Health(member.ID) != topology.Alive)
		switch {
		case !isMissing:
		case slices.Contains(state.Voters(), member.ID):
			places = append(places, r.placesOf(member)...)
		case others < membersAtOnce:
			places = append(places, r.placesOf(member)...)
			others++
			r.nextMember = at + 1
		}
	}
	return places
}

// loggedState returns the configuration as it will be if the node's whole raft log is committed. A
// restarted voter applies its last entries only when it has a leader, even if it had applied them
// before.
func loggedState(node *core.Node) *topology.State {
	state := node.State()
	for entry := range node.Consensus().Unapplied() {
		if change, err := topology.DecodeCommand(entry); err == nil {
			state, _ = state.Apply(change) // a refused change leaves the state as it is
		}
	}
	return state
}

func (r *seedResolver) placesOf(member *topology.Node) (places []config.SeedPeer) {
	hosts, port := []string{member.Clients.Name, member.Hostname}, member.BusPort
	if layout := r.server.takeOver.Layout; layout != nil && member.Host == topology.UnknownHost {
		hosts, port = layout.Peers[member.ID].Hosts, layout.Peers[member.ID].BusPort
	}
	for _, host := range hosts {
		if place := (config.SeedPeer{Host: host, BusPort: port}); host != "" && port != 0 && !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places
}

// lookUpMembers resolves the places in parallel, because the name of a stopped member may take long
// to fail. That failure is usual, so it is not logged.
func (r *seedResolver) lookUpMembers(ctx context.Context, places []config.SeedPeer) []netip.AddrPort {
	if len(places) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	found := make([][]netip.AddrPort, len(places))
	var lookups sync.WaitGroup
	for i, place := range places {
		lookups.Go(func() { found[i], _ = r.resolve(ctx, place.Host, place.BusPort) })
	}
	lookups.Wait()
	all := slices.DeleteFunc(slices.Concat(found...), r.isSelf)
	slices.SortFunc(all, netip.AddrPort.Compare)
	return slices.Compact(all)
}
