package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/internal/tools/survey"
)

// In standalone mode any member may become the primary, so a client notices if they have different
// users or service settings.

// compareMembers reports the replicas that differ from their primary. It shows no values, because
// some have hashes of passwords.
func (f *findings) compareMembers(shard []*survey.Node) {
	primary := shard[0]
	for _, n := range shard[1:] {
		var different []string
		for _, name := range slices.Sorted(maps.Keys(primary.Service)) {
			if value, shown := n.Service[name]; shown && value != primary.Service[name] {
				different = append(different, name)
			}
		}
		if len(different) > 0 {
			f.add(atRisk, n, "%s differs from the primary in %s, so a failover would change that for clients.",
				n, strings.Join(different, ", "))
		}
	}
}
