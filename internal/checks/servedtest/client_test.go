package servedtest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/linearizability/redis"
)

// A client keeps a connection to each node, and remembers where each key was served.
type client struct {
	addresses   []string
	connections map[string]*respclient.Client
	owners      map[string]string
	turn        int
}

func newClient(addresses []string) *client {
	return &client{addresses: addresses, connections: map[string]*respclient.Client{}, owners: map[string]string{}}
}

// errRefused means that a command has had no effect.
var errRefused = errors.New("refused")

// do sends a command whose second word is its key. It follows redirects, and tries other nodes for
// as long as the command has certainly had no effect.
func (c *client) do(command ...string) (reply redis.Reply, err error) {
	key := command[1]
	for range len(c.addresses) + 1 {
		address := c.owners[key]
		if address == "" {
			c.turn++
			address = c.addresses[c.turn%len(c.addresses)]
		}
		delete(c.owners, key)
		if reply, err = c.sendTo(address, command...); err == nil {
			c.owners[key] = address
		}
		if !errors.Is(err, errRefused) {
			break
		}
		if _, redirect, moved := strings.Cut(err.Error(), "MOVED "); moved {
			c.owners[key] = strings.Fields(redirect)[1]
		}
	}
	return reply, err
}

func (c *client) sendTo(address string, command ...string) (redis.Reply, error) {
	if old := c.connections[address]; old != nil && isClosed(old.Conn) {
		old.Close()
		delete(c.connections, address)
	}
	if c.connections[address] == nil {
		conn, err := net.DialTimeout("tcp", address, 200*time.Millisecond)
		if err != nil {
			return redis.Reply{}, fmt.Errorf("%w: %w", errRefused, err)
		}
		c.connections[address] = &respclient.Client{Conn: conn, Timeout: 2 * time.Second}
	}
	value, err := c.connections[address].Call(command...)
	// An unknown outcome closes the connection, so an error reply means no effect.
	if _, replied := errors.AsType[respclient.ErrorReply](err); replied {
		return redis.Reply{}, fmt.Errorf("%w: %w", errRefused, err)
	}
	if err != nil {
		c.connections[address].Close()
		delete(c.connections, address)
	}
	return convert(&value), err
}

// isClosed reports whether the server has closed an idle connection. A command on it would have an
// unknown outcome, and each of those makes the history harder to check.
func isClosed(conn net.Conn) bool {
	conn.SetReadDeadline(time.Now().Add(time.Nanosecond))
	defer conn.SetReadDeadline(time.Time{})
	_, err := conn.Read(make([]byte, 1))
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

func convert(value *resp.Value) redis.Reply {
	switch value.Kind {
	case resp.KindNull:
		return redis.Reply{Kind: redis.Nil}
	case resp.KindSimple:
		return redis.Reply{Kind: redis.Status, Text: string(value.Str)}
	case resp.KindInteger:
		return redis.Reply{Kind: redis.Integer, Int: value.Int}
	}
	return redis.Reply{Kind: redis.Bulk, Text: string(value.Str)}
}
