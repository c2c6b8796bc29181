package rediscli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

func TestPlanSpreadsEachShardOverHosts(t *testing.T) {
	for _, c := range []struct {
		hosts     string
		primaries int
	}{{"aabbcc", 3}, {"abcabc", 3}, {"aaabbbccc", 3}, {"aabb", 2}, {"abcdefg", 3}, {"a", 1}} {
		var nodes []*managedNode
		for i, host := range strings.Split(c.hosts, "") {
			nodes = append(nodes, &managedNode{Node: &respclient.Node{ID: fmt.Sprint(i)}, address: fmt.Sprint(host, ":", i)})
		}
		hostsOf, assigned := map[string]string{}, 0
		for _, n := range planCluster(nodes, c.primaries) {
			shard := n.Primary
			if n.isPrimary() {
				shard = n.ID
			}
			if strings.Contains(hostsOf[shard], n.host()) {
				t.Errorf("%s: a shard has two nodes on %s", c.hosts, n.host())
			}
			hostsOf[shard] += n.host()
			assigned += n.Slots.Len()
		}
		if len(hostsOf) != c.primaries || assigned != slots.Count {
			t.Errorf("%s: %d slots in the shards %v", c.hosts, assigned, hostsOf)
		}
	}
}
