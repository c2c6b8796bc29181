package server

import (
	"context"
	"fmt"
	"net"
	"strconv"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// client is a connection for setting up a server. Package load generates the measured load.
type client struct{ respclient.Client }

// dial connects to the server's port without TLS, and authenticates.
func (s *Server) dial(ctx context.Context) (*client, error) {
	var dialer net.Dialer
	connection, err := dialer.DialContext(ctx, "tcp", address(s.Port))
	if err != nil {
		return nil, err
	}
	c := &client{respclient.Client{Conn: connection}}
	if s.Password == "" {
		return c, nil
	}
	if _, err := c.call("AUTH", s.Password); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// call sends one command and returns its reply as text, also if that is an integer.
func (c *client) call(arguments ...string) (string, error) {
	reply, err := c.Call(arguments...)
	if err != nil {
		return "", fmt.Errorf("%s: %w", arguments[0], err)
	}
	if reply.Kind == resp.KindInteger {
		return strconv.FormatInt(reply.Int, 10), nil
	}
	return string(reply.Str), nil
}
