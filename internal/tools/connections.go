package tools

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// connections keeps one connection to each node of a cluster. It is not safe for concurrent use.
type connections struct {
	remote  *remote
	clients map[string]*respclient.Client // by address
	// known lists the addresses of the nodes, starting with the one to ask next for the slot map.
	known []string
}

func newConnections(r *remote) *connections {
	return &connections{remote: r, clients: map[string]*respclient.Client{}, known: []string{r.address()}}
}

func (c *connections) close() {
	for _, client := range c.clients {
		client.Close()
	}
}

// call sends a command to a node. An error names the node, and wraps an ErrorReply unless the
// connection failed.
func (c *connections) call(address string, args ...string) (reply resp.Value, err error) {
	err = c.use(address, func(client *respclient.Client) error {
		reply, err = client.Call(args...)
		return err
	})
	return reply, err
}

// use is call for any exchange with a node.
func (c *connections) use(address string, exchange func(*respclient.Client) error) error {
	client := c.clients[address]
	if client == nil {
		var err error
		if client, err = c.remote.dial(address); err != nil {
			return err
		}
		c.clients[address] = client
	}
	err := exchange(client)
	if _, answered := errors.AsType[respclient.ErrorReply](err); err != nil && !answered {
		client.Close()
		delete(c.clients, address)
		return fmt.Errorf("%s does not respond: %w", address, withoutAddress(err))
	} else if err != nil {
		return fmt.Errorf("%s replied: %w", address, err)
	}
	return nil
}

// pipeline sends commands at once, and returns their replies or the first error.
func (c *connections) pipeline(address string, commands ...[]string) (replies []resp.Value, err error) {
	var encoded []byte
	for _, args := range commands {
		encoded = resp.AppendCommand(encoded, args...)
	}
	err = c.use(address, func(client *respclient.Client) (firstError error) {
		if err := client.Send(encoded); err != nil {
			return err
		}
		for range commands {
			reply, err := client.Receive()
			if err != nil && errorCode(err) == "" {
				return err
			}
			replies = append(replies, reply)
			firstError = cmp.Or(firstError, err)
		}
		return firstError
	})
	return replies, err
}

// members asks a node for all members of its cluster.
func (c *connections) members(asked string) ([]*member, error) {
	reply, err := c.call(asked, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	return parseAllMembers(string(reply.Str), asked)
}

// primaries asks a node for the primaries. The nodes take turns, because any of them may be down
// or have an outdated configuration.
func (c *connections) primaries() ([]*member, error) {
	asked := c.known[0]
	c.known = append(c.known[1:], asked)
	nodes, err := c.members(asked)
	for _, m := range nodes {
		if !m.failed && !slices.Contains(c.known, m.address) {
			c.known = append(c.known, m.address)
		}
	}
	return slices.DeleteFunc(nodes, func(m *member) bool { return m.replica }), err
}

// errorCode returns the first word of the error reply that err wraps, or "" if there is none.
func errorCode(err error) string {
	reply, _ := errors.AsType[respclient.ErrorReply](err)
	code, _, _ := strings.Cut(string(reply), " ")
	return code
}

// isOutage reports whether an error of a node can end by itself, as after a restart, a failover or
// a migration.
func isOutage(err error) bool {
	return slices.Contains([]string{"", "LOADING", "CLUSTERDOWN", "TRYAGAIN", "MOVED", "ASK", "READONLY", "NOREPLICAS", "BUSY"}, errorCode(err))
}
