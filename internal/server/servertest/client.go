package servertest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
)

// Client is a raw RESP connection that sends exactly the bytes that a test gives it.
type Client struct {
	T       *testing.T
	Conn    halfCloser
	replies respclient.Client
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
	return newClient(t, socket.(halfCloser))
}

func newClient(t *testing.T, conn halfCloser) *Client {
	c := &Client{T: t, Conn: conn, replies: respclient.Client{Conn: conn}}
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
func Encode(args ...string) string { return string(respclient.AppendCommand(nil, args...)) }

// Reply reads a reply. It returns io.EOF if the server has closed the connection.
func (c *Client) Reply() (resp.Value, error) {
	value, err := c.replies.Next()
	if _, invalid := errors.AsType[*resp.ReplyError](err); invalid {
		c.T.Fatalf("invalid reply: %v", err)
	}
	return value, err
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
