package survey

import (
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/respclient"
)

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
