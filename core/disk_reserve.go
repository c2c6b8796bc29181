package core

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/command"
)

// This file says which writes a node accepts when its disk has only the reserve left; see
// core/internal/shard/reserve.go.

// errDiskReserve begins like Redis's error for a full disk.
var errDiskReserve = command.LogFailed("No space left on device, except the reserve for deleting keys (aof-disk-reserve)")

// deletions are the commands that can only remove data, so that the keys bound what they log.
var deletions = []string{
	"del", "unlink", "getdel", "flushall", "flushdb", "cluster|flushslot", "migrate",
	"hdel", "hgetdel", "srem", "spop", "xdel", "xtrim",
	"lpop", "rpop", "lmpop", "blpop", "brpop", "blmpop", "lrem", "ltrim",
	"zrem", "zremrangebylex", "zremrangebyrank", "zremrangebyscore", "zpopmin", "zpopmax", "zmpop", "bzpopmin", "bzpopmax", "bzmpop",
}

// onlyDeletes reports whether all that a command or transaction writes is deletions.
func onlyDeletes(c *clients.Client, spec *command.Spec) bool {
	if spec != execSpec {
		return slices.Contains(deletions, spec.Name)
	}
	return !slices.ContainsFunc(c.Queue, func(q clients.Queued) bool {
		return c.MayWrite(q.Spec) && !slices.Contains(deletions, q.Spec.Name)
	})
}

// DiskReserveReached reports whether the node's disk is so full that it accepts only deletions.
func (n *Node) DiskReserveReached() bool { return n.store.Status.ReserveReached }
