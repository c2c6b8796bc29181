package client

import "github.com/ember-cluster/ember/core/resp"

// sendHalf sends part of a command to a random node, in pieces of random size.
func (c *client) sendHalf(size int) {
	draw := c.random.At(c.env.Now())
	conn := c.reserveConnection(c.env.Addresses[draw.IntN(len(c.env.Addresses))])
	conn.expect(c, nil) // the reply's timeout closes the connection
	rest := resp.AppendCommand(nil, []byte("SET"), []byte("half"), make([]byte, size+1))[:size]
	for len(rest) > 0 {
		piece := min(1+draw.IntN(size), len(rest))
		conn.Send(rest[:piece])
		rest = rest[piece:]
	}
}
