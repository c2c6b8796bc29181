package respconn

import (
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/transport"
)

// Conn is a stream to a node's client port, and the replies that have arrived on it.
type Conn struct {
	Stream transport.StreamID
	bus    transport.Bus
	// unread is what Next has not consumed. It lies in buffer, or is borrowed from Receive.
	unread, buffer []byte
	parser         resp.ValueParser
}

// Open gives the connection a new stream.
func (c *Conn) Open(bus transport.Bus, to transport.Address) {
	c.bus = bus
	c.Stream = bus.OpenStream(to)
}

// Send sends encoded commands.
func (c *Conn) Send(encoded []byte) { c.bus.SendStream(c.Stream, encoded) }

// Close closes the stream.
func (c *Conn) Close() { c.bus.CloseStream(c.Stream) }

// Receive borrows the bytes that have arrived. The caller must then call Next until it returns
// false or nothing is unread, unless it calls Take or abandons the connection.
func (c *Conn) Receive(data []byte) {
	if len(c.unread) > 0 {
		c.buffer = append(c.buffer, data...)
		data = c.buffer
	}
	c.unread = data
}

// Next parses the next reply, and reports whether it is complete. The reply is valid until the next
// call of Next or Receive. It returns an error if the bytes are not RESP.
func (c *Conn) Next(reply *resp.Value) (complete bool, err error) {
	var size int
	*reply, size, err = c.parser.Next(c.unread)
	if err != nil || size == 0 {
		c.buffer = append(c.buffer[:0], c.unread...)
		c.unread = c.buffer
		return false, err
	}
	c.unread = c.unread[size:]
	return true, nil
}

// Unread returns the bytes that Next has not consumed.
func (c *Conn) Unread() []byte { return c.unread }

// Take consumes those bytes, and returns them.
func (c *Conn) Take() []byte {
	unread := c.unread
	c.unread = nil
	return unread
}
