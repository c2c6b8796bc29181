package surveytest

import (
	"errors"
	"strings"

	"github.com/ember-cluster/ember/internal/tools/survey"
)

// Cluster holds the answers of the nodes a:1 and b:1, the primaries, and c:1, a's replica.
type Cluster map[string]*survey.Answer

// Nodes is the reply of each node to CLUSTER NODES.
const Nodes = `aa a:1@2 master - 0 0 1 connected 0-99
bb b:1@2 master - 0 0 2 connected 100-16383
cc c:1@2 slave aa 0 0 1 connected
`

// New returns a healthy cluster.
func New() Cluster {
	c := Cluster{}
	for _, host := range []string{"a", "b", "c"} {
		c[host+":1"] = &survey.Answer{Address: host + ":1", Nodes: Nodes, Zones: map[string]string{"aa": "east", "cc": "west"}}
		c.Set(host, "run_id:"+host+host, "tcp_port:1", "ember_ready:1", "cluster_state:ok", "cluster_known_nodes:3", "cluster_voters:3",
			"cluster_voter:1", "cluster_config_version:5", "used_memory:2048", "db0:keys=7,expires=0")
	}
	c.Set("a", "ember_in_sync_replicas:1", "master_repl_offset:50", "connected_slaves:1", "slave0:ip=c,port=1,state=online,offset=47,lag=0")
	return c
}

// Set overrides fields of a node's INFO.
func (c Cluster) Set(host string, fields ...string) {
	c[host+":1"].Info = strings.Join(fields, "\r\n") + "\r\n" + c[host+":1"].Info
}

// Fail stops nodes, and makes the others flag them.
func (c Cluster) Fail(hosts ...string) {
	for _, host := range hosts {
		delete(c, host+":1")
		for _, a := range c {
			a.Nodes = strings.Replace(a.Nodes, " "+host+":1@2 ", " "+host+":1@2 fail,", 1)
		}
	}
}

// Ask answers for survey.Take.
func (c Cluster) Ask(address string) *survey.Answer {
	if a := c[address]; a != nil {
		return a
	}
	return &survey.Answer{Address: address, Err: errors.New("connection refused")}
}
