package respclient

import (
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
)

// Client is a client that gives a node what an administrator would. Its calls wait for the reply.
type Client struct {
	// Conn leads to the node.
	Conn   net.Conn
	parser resp.ValueParser
	// Prefix stands before the name of each command, so that it is that command also where it was renamed.
	Prefix   string
	received []byte
	// Timeout is how long a command may take, 0 for ever.
	Timeout time.Duration
}

// ErrorReply is an error that the node has answered with.
type ErrorReply string

// Error implements error.
func (e ErrorReply) Error() string { return string(e) }

// Close closes the connection.
func (o *Client) Close() { o.Conn.Close() }

// Do has a command executed and returns the text of its reply. An error reply is an error.
func (o *Client) Do(args ...string) (string, error) {
	reply, err := o.Call(args...)
	return string(reply.Str), err
}

// Call has a command executed and returns its reply. An error reply is an error.
func (o *Client) Call(args ...string) (resp.Value, error) {
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	words[0] = append([]byte(o.Prefix), words[0]...)
	if o.Timeout > 0 {
		if err := o.Conn.SetDeadline(time.Now().Add(o.Timeout)); err != nil {
			return resp.Value{}, err
		}
	}
	if _, err := o.Conn.Write(resp.AppendCommand(nil, words...)); err != nil {
		return resp.Value{}, err
	}
	for {
		reply, n, err := o.parser.Next(o.received)
		if err != nil {
			return resp.Value{}, err
		}
		if n > 0 {
			o.received = o.received[n:]
			if reply.IsError() {
				return resp.Value{}, ErrorReply(reply.Str)
			}
			return reply, nil
		}
		buffer := make([]byte, 4096)
		n, err = o.Conn.Read(buffer)
		if err != nil {
			return resp.Value{}, err
		}
		o.received = append(o.received, buffer[:n]...)
	}
}

// ClusterInfo returns a field of CLUSTER INFO.
func (o *Client) ClusterInfo(field string) (string, error) {
	info, err := o.Do("CLUSTER", "INFO")
	if err != nil {
		return "", err
	}
	if value := InfoField(info, field); value != "" {
		return value, nil
	}
	return "", fmt.Errorf("CLUSTER INFO has no %s", field)
}

// InfoField returns a field of what INFO or CLUSTER INFO says, and nothing if it has none.
func InfoField(info, field string) string {
	for line := range strings.SplitSeq(info, "\r\n") {
		if name, value, _ := strings.Cut(line, ":"); name == field {
			return value
		}
	}
	return ""
}
