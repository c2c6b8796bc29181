package client

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// maxHalfCommand limits the size of a half command, in bytes.
const maxHalfCommand = 1 << 20

// ValidateInput returns an error if a client's input is malformed. It accepts any plain
// operation.
func ValidateInput(args []string) error {
	switch args[0] {
	case workload.InputHalfCommand:
		return validateHalfCommand(args[1:])
	case workload.InputScan:
		return validateScan(args[1:])
	case aim.After:
		input, err := aim.Unwrap(args)
		if err != nil {
			return err
		}
		return ValidateInput(input)
	case compose.Input:
		_, err := compose.Parse(args)
		return err
	}
	if args[0] == workload.InputSized {
		return validateSized(args[1:])
	}
	_, err := parseSideTask(args)
	return err
}

func validateHalfCommand(args []string) error {
	if len(args) != 1 {
		return errors.New("half-command takes a number of bytes")
	}
	if size, err := strconv.Atoi(args[0]); err != nil || size < 1 || size > maxHalfCommand {
		return fmt.Errorf("half-command takes from 1 to %d bytes", maxHalfCommand)
	}
	return nil
}

// sendHalf sends part of a command to a random node, in pieces of random size.
func (c *client) sendHalf(size int) {
	draw := c.random.At(c.env.Now())
	conn := c.exclusiveConnection(c.env.Addresses[draw.IntN(len(c.env.Addresses))])
	conn.inUse = true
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
