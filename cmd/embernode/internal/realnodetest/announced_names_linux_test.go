package realnodetest

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// The name that the nodes announce leads to the address that all have after the restart.
func TestAnnouncedNamesAreFollowed(t *testing.T) {
	t.Parallel()
	volumes := newVolumes(t, 3)
	var nodes []*nodetest.Process
	for i, v := range volumes {
		writeNodesFile(t, volumes, i, "0-9999", "10000-11999", "12000-16383")
		file := strings.ReplaceAll(string(readFile(t, v.dir+"/nodes.conf")), "127.0.0.1", "127.0.0.2")
		writeFile(t, v.dir+"/nodes.conf", []byte(file))
		nodes = append(nodes, v.start(t, "--bind", "127.0.0.2", "--cluster-announce-ip", "localhost"))
	}
	for _, p := range nodes {
		p.AwaitLog("msg=serving")
	}
	stopAll(t, nodes)
	for _, v := range volumes {
		v.start(t, "--cluster-announce-ip", "localhost")
	}
	c := servertest.Dial(t, volumes[0].address())
	servertest.Await(t, "the cluster serves", func() bool { return c.Call("SET", "k", "v") == "OK" })
}
