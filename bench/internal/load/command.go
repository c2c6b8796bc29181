package load

import (
	"bytes"

	"github.com/ember-cluster/ember/core/resp"
)

// RandomNumber stands for twelve digits in the arguments of a Command, as it does for
// redis-benchmark.
const RandomNumber = "__rand_int__"

// Command is an encoded command with placeholders, which all receive the same random number.
type Command struct {
	encoded []byte
	offsets []int
}

// NewCommand encodes a command whose arguments may contain the placeholder RandomNumber.
func NewCommand(arguments ...string) Command {
	var raw [][]byte
	for _, argument := range arguments {
		raw = append(raw, []byte(argument))
	}
	c := Command{encoded: resp.AppendCommand(nil, raw...)}
	for from := 0; ; {
		i := bytes.Index(c.encoded[from:], []byte(RandomNumber))
		if i < 0 {
			return c
		}
		c.offsets = append(c.offsets, from+i)
		from += i + len(RandomNumber)
	}
}

// appendTo appends the command with its placeholders set to number.
func (c Command) appendTo(buffer []byte, number uint64) []byte {
	var digits [len(RandomNumber)]byte
	for i := len(digits) - 1; i >= 0; i-- {
		digits[i] = byte('0' + number%10)
		number /= 10
	}
	start := len(buffer)
	buffer = append(buffer, c.encoded...)
	for _, place := range c.offsets {
		copy(buffer[start+place:], digits[:])
	}
	return buffer
}
