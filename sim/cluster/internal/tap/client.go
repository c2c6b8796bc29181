package tap

import "github.com/ember-cluster/ember/core/resp"

// Connection decodes both directions of a client's connection.
type Connection struct {
	requests      resp.Parser
	replies       resp.ValueParser
	input, output []byte
	reply         resp.Value
}

// Requests calls do with each command that the next bytes from the client complete. The arguments
// are borrowed for the call.
func (c *Connection) Requests(data []byte, do func(args [][]byte)) {
	c.input = consume(c.input, data, func(rest []byte) int {
		args, size, err := c.requests.Next(rest)
		if err != nil {
			return len(rest) // the node closes the connection
		}
		if len(args) > 0 && size > 0 {
			do(args)
		}
		return size
	})
}

// Replies calls do with each reply that the next bytes from the node complete, and skips push
// messages. The reply is borrowed for the call.
func (c *Connection) Replies(data []byte, do func(*resp.Value)) {
	c.output = consume(c.output, data, func(rest []byte) (size int) {
		var err error
		c.reply, size, err = c.replies.Next(rest)
		if err != nil {
			return len(rest) // the client reports it
		}
		if size > 0 && c.reply.Kind != resp.KindPush {
			do(&c.reply)
		}
		return size
	})
}
