package topology

import "slices"

// PromoteSurvivors returns the configuration in which each shard that has lost its primary has one
// of the survivors as its primary instead, an in-sync one if possible. A survivor is given with its
// latest boot. It is meant for a configuration from NextGeneration.
//
// The epoch belongs to that past boot, so the node starts as a restarted primary: it compares logs
// with the members that are alive, and the longest wins. A primary that was wrongly thought lost
// therefore loses nothing if it is running.
//
// A surviving primary's in-sync set keeps only survivors. The primary would otherwise wait for the
// lost replicas for ever if its own log may be short, as after a power failure.
func (s *State) PromoteSurvivors(survivors []InSyncReplica) *State {
	next := s
	for i := range s.shards {
		shard := &s.shards[i]
		among := func(ids ...NodeID) int {
			return slices.IndexFunc(survivors, func(r InSyncReplica) bool { return slices.Contains(ids, r.Node) })
		}
		at := among(shard.InSync...)
		if at < 0 {
			at = among(shard.Members...)
		}
		if at < 0 {
			continue
		}
		if among(shard.Primary) >= 0 {
			next = next.keepInSync(i, func(id NodeID) bool { return among(id) >= 0 })
			continue
		}
		node, _ := s.Node(survivors[at].Node)
		promoted := InSyncReplica{Node: node.ID, Boot: max(node.Boot, survivors[at].Boot)}
		var result Result
		next, result = next.Apply(Reconfigure{
			Shard: shard.ID, Epoch: shard.Epoch, Revision: shard.Revision, Primary: node.ID, InSync: []InSyncReplica{promoted}, Unclean: true,
		})
		if result.Err != nil {
			panic("topology: a member cannot become its shard's primary: " + result.Err.Error())
		}
	}
	return next
}

// keepInSync returns the configuration in which the in-sync set of the shard at an index has only
// the members that keep accepts. Their boots stay, because they tell whether a log is intact.
func (s *State) keepInSync(index int, keep func(NodeID) bool) *State {
	shard := s.shards[index]
	var inSync []NodeID
	var starts []uint64
	for _, id := range shard.InSync {
		if listed, _ := shard.InSyncReplica(id); keep(id) {
			inSync = append(inSync, id)
			starts = append(starts, listed.Boot)
		}
	}
	if len(inSync) == len(shard.InSync) {
		return s
	}
	next := s.copy()
	next.Version++
	next.shards = slices.Clone(s.shards)
	shard.InSync = inSync
	shard.Starts = starts
	shard.Revision++
	next.shards[index] = shard
	next.index()
	return next
}
