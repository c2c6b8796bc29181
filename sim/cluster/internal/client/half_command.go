package client

import "github.com/ember-cluster/ember/core/resp"

// sendHalf sends part of a command to a random node, in pieces of random size.
func (c *client) sendHalf(size int) {
	draw := c.random.At(c.env.Now())
	conn := c.reserveConnection(c.env.Addresses[draw.IntN(len(c.env.Addresses))])
	conn.expect(c, nil) // the reply's timeout closes the connection
	rest := c.halfOf(size)
	for len(rest) > 0 {
		piece := min(1+draw.IntN(size), len(rest))
		conn.Send(rest[:piece])
		rest = rest[piece:]
	}
}

// halfOf returns the first size bytes of a SET whose value is size+1 zero bytes. They are valid
// until the next call.
func (c *client) halfOf(size int) []byte {
	const around = 64 // more than the command's framing
	if len(c.zeros) <= size {
		c.zeros = make([]byte, 2*size)
		c.half = make([]byte, 0, 2*size+around)
	}
	c.half = resp.AppendCommand(c.half[:0], []byte("SET"), []byte("half"), c.zeros[:size+1])
	return c.half[:size]
}
