package survey

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// MarkerPrefix begins the key that marks an unfinished restore. Package backup writes it.
const MarkerPrefix = "embernode-restore:unfinished:"

// LockedSlotsField is the field of INFO that a node has while its shard has locked slots.
const LockedSlotsField = "cluster_locked_slots"

// MarkerIn returns the name of the marker in the lowest slot of a set.
func MarkerIn(set slots.Set) string {
	first, _ := set.Next(0)
	return remote.KeyIn(MarkerPrefix, first)
}

// ParseMarker returns the parts of a marker's value. ranges is empty for a whole restore.
func ParseMarker(value string) (taken, ranges string) {
	_, rest, _ := strings.Cut(value, " ")
	taken, ranges, _ = strings.Cut(rest, " ")
	return taken, ranges
}

// readMarker returns the marker in the lowest slot of the node that has answered, or "". It asks
// only a node that serves, because another would keep the command waiting.
func (a *Answer) readMarker(client *respclient.Client) string {
	nodes, _ := ParseNodes(a) // the survey reports the error
	at := slices.IndexFunc(nodes, func(n *Node) bool { return n.ID == a.Field("run_id") })
	serves := a.Field("ember_ready") == "1" && a.Field("cluster_state") == "ok"
	if at < 0 || nodes[at].Slots.Empty() || !serves {
		return ""
	}
	if a.Field(LockedSlotsField) != "" {
		_, _ = client.Call("ASKING") // if it fails, so does the command
	}
	reply, err := client.Call("GET", MarkerIn(nodes[at].Slots))
	if err != nil {
		return "" // the user may lack the permission
	}
	return string(reply.Str)
}
