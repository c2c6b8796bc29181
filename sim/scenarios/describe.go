package scenarios

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/sim/cluster"
)

// describe summarizes the configuration of a run.
func describe(config *cluster.Config) []string {
	depth := 0
	for _, client := range config.Clients {
		depth = max(depth, client.Depth)
	}
	clients := fmt.Sprint(len(config.Clients), " clients")
	if len(config.Clients) == 1 {
		clients = "1 client"
	}
	if depth > 1 {
		clients += fmt.Sprintf(" with up to %d operations in flight", depth)
	}
	return []string{describeNodes(config), fmt.Sprintf("%s, for %v", clients, config.Chaos)}
}

// describeNodes says how the nodes are arranged at the start, and how they keep their data.
func describeNodes(config *cluster.Config) string {
	var primaries, replicas, spares int
	for _, node := range config.Nodes {
		switch {
		case node.Follows > 0:
			replicas++
		case node.Share > 0:
			primaries++
		default:
			spares++
		}
	}
	var parts []string
	for _, part := range []struct {
		count     int
		one, many string
	}{{primaries, "primary", "primaries"}, {replicas, "replica", "replicas"}, {spares, "node without slots", "nodes without slots"}} {
		if part.count == 1 {
			parts = append(parts, "1 "+part.one)
		} else if part.count > 1 {
			parts = append(parts, fmt.Sprint(part.count, " ", part.many))
		}
	}
	persistence := "appendfsync " + config.AppendFsync
	if cmp.Or(config.AppendFsync, cluster.FsyncOff) == cluster.FsyncOff {
		persistence = "appendonly no"
	}
	if config.SavePoint > 0 {
		persistence += ", with dumps"
	}
	if config.Databases > 0 {
		persistence += "; standalone mode"
	}
	return strings.Join(parts, ", ") + "; " + persistence
}
