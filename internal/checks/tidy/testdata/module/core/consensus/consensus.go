// Package consensus is the one that may import raft.
package consensus

import (
	"go.etcd.io/raft/v3"

	"example.com/fixture/core/random"
)

// Leader is none.
const Leader = raft.None + random.Million
