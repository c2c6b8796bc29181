package servertest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

// Client is a raw RESP connection that sends exactly the bytes that a test gives it.
type Client struct {
	T      *testing.T
	Conn   halfCloser
	Buffer []byte
	parser resp.ValueParser
}

// halfCloser is a connection whose write side can be closed separately.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

// Dial connects over TCP. The connection is closed when the test ends.
func Dial(t *testing.T, address string) *Client {
	t.Helper()
	return DialNetwork(t, "tcp", address)
}

// DialNetwork is Dial for any stream network.
func DialNetwork(t *testing.T, network, address string) *Client {
	t.Helper()
	socket, err := net.Dial(network, address)
	if err != nil {
		t.Fatal(err)
	}
	c := &Client{T: t, Conn: socket.(halfCloser)}
	t.Cleanup(c.Close)
	return c
}

// Close closes the connection.
func (c *Client) Close() { c.Conn.Close() }

// Send writes raw bytes.
func (c *Client) Send(text string) {
	c.T.Helper()
	if _, err := io.WriteString(c.Conn, text); err != nil {
		c.T.Fatal(err)
	}
}

// Command writes a command.
func (c *Client) Command(args ...string) {
	c.T.Helper()
	c.Send(Encode(args...))
}

// Encode returns a command in RESP.
func Encode(args ...string) string {
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	return string(resp.AppendCommand(nil, words...))
}

// Reply reads a reply. It returns io.EOF if the server has closed the connection.
func (c *Client) Reply() (resp.Value, error) {
	for {
		value, n, err := c.parser.Next(c.Buffer)
		if err != nil {
			c.T.Fatalf("invalid reply %q: %v", c.Buffer, err)
		}
		if n > 0 {
			c.Buffer = c.Buffer[n:]
			return value, nil
		}
		c.Buffer = slices.Grow(c.Buffer, 4<<10)
		n, err = c.Conn.Read(c.Buffer[len(c.Buffer):cap(c.Buffer)])
		c.Buffer = c.Buffer[:len(c.Buffer)+n]
		if err != nil {
			return resp.Value{}, err
		}
	}
}

// Text reads a reply and formats it with FormatReply.
func (c *Client) Text() string {
	c.T.Helper()
	value, err := c.Reply()
	if err != nil {
		c.T.Fatalf("reading a reply: %v", err)
	}
	return FormatReply(value)
}

// FormatReply returns a reply as text, with the elements of an array separated by spaces.
func FormatReply(value resp.Value) string {
	switch value.Kind {
	case resp.KindInteger:
		return fmt.Sprint(value.Int)
	case resp.KindNull:
		return "(nil)"
	}
	if value.Array == nil {
		return string(value.Str)
	}
	parts := make([]string, len(value.Array))
	for i, element := range value.Array {
		parts[i] = FormatReply(element)
	}
	return strings.Join(parts, " ")
}

// Call sends a command and returns its reply as text.
func (c *Client) Call(args ...string) string {
	c.T.Helper()
	c.Command(args...)
	return c.Text()
}

// Expect sends a command and compares its reply.
func (c *Client) Expect(want string, args ...string) {
	c.T.Helper()
	if got := c.Call(args...); got != want {
		c.T.Errorf("%s: got %q, want %q", strings.Join(args, " "), got, want)
	}
}

// ExpectEOF reads until the server closes the connection.
func (c *Client) ExpectEOF() {
	c.T.Helper()
	for {
		if _, err := c.Reply(); err != nil {
			if !errors.Is(err, io.EOF) {
				c.T.Errorf("the connection ended with %v, want an orderly close", err)
			}
			return
		}
	}
}

// InfoField returns a field of INFO.
func (c *Client) InfoField(section, name string) string {
	c.T.Helper()
	for line := range strings.SplitSeq(c.Call("INFO", section), "\r\n") {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			return value
		}
	}
	c.T.Fatalf("INFO %s has no %s", section, name)
	return ""
}
