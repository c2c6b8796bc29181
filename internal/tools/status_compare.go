package tools

import (
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/respclient"
)

// In standalone mode any member may become the primary, so a client notices if they have different
// users or service settings.

// readService returns a node's users and the settings that describe the service. It omits what the
// node refuses to show.
func readService(client *respclient.Client) map[string]string {
	service := map[string]string{}
	parameters, _ := client.Call("CONFIG", "GET", "*")
	for i := 0; i+1 < len(parameters.Array); i += 2 {
		name := string(parameters.Array[i].Str)
		// The users show which passwords really apply.
		if d, _ := settings.Lookup(name); d.Shared && d.Name == name && !settings.IsSecret(name) {
			service[name] = string(parameters.Array[i+1].Str)
		}
	}
	users, _ := client.Call("ACL", "LIST")
	for _, user := range users.Array {
		service["users or passwords"] += string(user.Str) + "\n"
	}
	return service
}

// compareMembers reports the replicas that differ from their primary. It shows no values, because
// some have hashes of passwords.
func (f *findings) compareMembers(shard []*surveyedNode) {
	primary := shard[0]
	for _, n := range shard[1:] {
		var different []string
		for _, name := range slices.Sorted(maps.Keys(primary.service)) {
			if value, shown := n.service[name]; shown && value != primary.service[name] {
				different = append(different, name)
			}
		}
		if len(different) > 0 {
			f.add(atRisk, n, "%s differs from the primary in %s, so a failover would change that for clients.",
				n, strings.Join(different, ", "))
		}
	}
}
