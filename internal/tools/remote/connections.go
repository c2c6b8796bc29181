package remote

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// Connections keeps one connection to each node of a cluster. It is not safe for concurrent use.
type Connections struct {
	Dialer  *Dialer
	clients map[string]*respclient.Client // by address
	// Known lists the addresses of the nodes, starting with the one to ask next for the slot map.
	Known []string
}

// NewConnections connects to nothing yet: a node is dialed for its first command.
func NewConnections(r *Dialer) *Connections {
	return &Connections{Dialer: r, clients: map[string]*respclient.Client{}, Known: []string{r.Address()}}
}

// Close closes all connections.
func (c *Connections) Close() {
	for _, client := range c.clients {
		client.Close()
	}
}

// Connection returns the open connection to a node, or nil.
func (c *Connections) Connection(address string) *respclient.Client { return c.clients[address] }

// Call sends a command to a node. An error names the node, and wraps an ErrorReply unless the
// connection failed.
func (c *Connections) Call(address string, args ...string) (reply resp.Value, err error) {
	err = c.Use(address, func(client *respclient.Client) error {
		reply, err = client.Call(args...)
		return err
	})
	return reply, err
}

// Use is Call for any exchange with a node.
func (c *Connections) Use(address string, exchange func(*respclient.Client) error) error {
	client := c.clients[address]
	if client == nil {
		var err error
		if client, err = c.Dialer.Connect(address); err != nil {
			return err
		}
		c.clients[address] = client
	}
	err := exchange(client)
	if _, answered := errors.AsType[respclient.ErrorReply](err); err != nil && !answered {
		client.Close()
		delete(c.clients, address)
		return fmt.Errorf("%s does not respond: %w", address, WithoutAddress(err))
	} else if err != nil {
		return fmt.Errorf("%s replied: %w", address, err)
	}
	return nil
}

// Pipeline sends commands at once, and returns their replies or the first error.
func (c *Connections) Pipeline(address string, commands ...[]string) (replies []resp.Value, err error) {
	var encoded []byte
	for _, args := range commands {
		encoded = resp.AppendCommand(encoded, args...)
	}
	err = c.Use(address, func(client *respclient.Client) (firstError error) {
		if err := client.Send(encoded); err != nil {
			return err
		}
		for range commands {
			reply, err := client.Receive()
			if err != nil && ErrorCode(err) == "" {
				return err
			}
			replies = append(replies, reply)
			firstError = cmp.Or(firstError, err)
		}
		return firstError
	})
	return replies, err
}

// Members asks a node for all members of its cluster.
func (c *Connections) Members(asked string) ([]*Member, error) {
	reply, err := c.Call(asked, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	return ParseMembers(string(reply.Str), asked)
}

// Primaries asks a node for the primaries. The nodes take turns, because any of them may be down
// or have an outdated configuration.
func (c *Connections) Primaries() ([]*Member, error) {
	asked := c.Known[0]
	c.Known = append(c.Known[1:], asked)
	nodes, err := c.Members(asked)
	for _, m := range nodes {
		if !m.Failed && !slices.Contains(c.Known, m.Address) {
			c.Known = append(c.Known, m.Address)
		}
	}
	return slices.DeleteFunc(nodes, func(m *Member) bool { return m.Replica }), err
}

// ErrorCode returns the first word of the error reply that err wraps, or "" if there is none.
func ErrorCode(err error) string {
	reply, _ := errors.AsType[respclient.ErrorReply](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return code
}

// IsOutage reports whether an error of a node can end by itself, as after a restart, a failover or
// a migration.
func IsOutage(err error) bool {
	passing := []string{"", "LOADING", "CLUSTERDOWN", "TRYAGAIN", "MOVED", "ASK", "READONLY", "NOREPLICAS", "BUSY"}
	return slices.Contains(passing, ErrorCode(err))
}
