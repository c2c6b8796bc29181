package servertest

import (
	"errors"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// ClusterClient sends commands to a cluster, and follows MOVED and ASK. It returns its errors, so
// it also works outside the test's goroutine, but only one goroutine may use it at a time.
type ClusterClient struct {
	seed  string
	nodes map[string]*respclient.Client
}

// NewClusterClient returns a client that sends each command to the node at seed first. Its
// connections are closed when the test ends.
func NewClusterClient(t *testing.T, seed string) *ClusterClient {
	c := &ClusterClient{seed: seed, nodes: map[string]*respclient.Client{}}
	t.Cleanup(func() {
		for _, node := range c.nodes {
			node.Close()
		}
	})
	return c
}

// Call sends a command, and returns its reply as FormatReply does. An error reply is an error.
func (c *ClusterClient) Call(args ...string) (string, error) {
	// While a slot changes its owner, two nodes can redirect to each other for a moment.
	const eagerRedirects, maxRedirects, pause = 3, 500, 10 * time.Millisecond
	address, asking := c.seed, false
	for redirects := 0; ; redirects++ {
		reply, err := c.callAt(address, asking, args)
		line, _ := errors.AsType[respclient.ErrorReply](err)
		to, redirected := redirect.Parse([]byte(line))
		if !redirected || redirects == maxRedirects {
			return FormatReply(reply), err
		}
		if redirects >= eagerRedirects {
			<-time.After(pause)
		}
		address = net.JoinHostPort(to.Endpoint, strconv.Itoa(int(to.Port)))
		asking = to.Kind == redirect.KindAsk
	}
}

func (c *ClusterClient) callAt(address string, asking bool, args []string) (resp.Value, error) {
	if c.nodes[address] == nil {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return resp.Value{}, err
		}
		c.nodes[address] = &respclient.Client{Conn: conn, Timeout: time.Minute}
	}
	if asking {
		if _, err := c.nodes[address].Call("ASKING"); err != nil {
			return resp.Value{}, err
		}
	}
	return c.nodes[address].Call(args...)
}
