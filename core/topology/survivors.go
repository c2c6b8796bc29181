package topology

import "slices"

// PromoteSurvivors returns the configuration in which each shard that has lost its primary has one
// of the survivors as its primary instead, an in-sync one if possible. A survivor is given with its
// latest boot. It is meant for a configuration from NextGeneration.
//
// The epoch belongs to that past boot, so the node starts as a restarted primary: it compares logs
// with the members that are alive, and the longest wins. A primary that was wrongly thought lost
// therefore loses nothing if it is running.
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
		if at < 0 || among(shard.Primary) >= 0 {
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
