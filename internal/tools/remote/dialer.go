package remote

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/connect"
)

// Dialer holds the flags of a tool that connects to a running cluster.
type Dialer struct {
	connect.Flags `embed:""`
	// Timeout, if not 0, replaces the limits on connecting and on each command.
	Timeout time.Duration `kong:"-"`
}

const (
	dialTimeout = 5 * time.Second
	// CallTimeout is long because a configuration change waits for raft.
	CallTimeout = 20 * time.Second
	// PollInterval is the pause before a tool that waits asks again.
	PollInterval = 100 * time.Millisecond
)

// CompleteFlags adds what the URL and the environment say.
func (d *Dialer) CompleteFlags() error {
	database, err := d.ApplyURL()
	if database != 0 {
		return fmt.Errorf("the URL names database %d, but this command works on all databases", database)
	}
	d.UsePasswordIn("REDISCLI_AUTH")
	if d.Password != nil && *d.Password == "" { // as in --pass "$UNSET"
		d.Password = nil
	}
	return err
}

// Connect connects to a node and authenticates. An error names the node.
func (d *Dialer) Connect(address string) (*respclient.Client, error) {
	connection, err := d.Dial(address, cmp.Or(d.Timeout, dialTimeout))
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", address, WithoutAddress(err))
	}
	client := &respclient.Client{Conn: connection, Timeout: cmp.Or(d.Timeout, CallTimeout)}
	if err := d.Login(client, connect.NodePassword()); err != nil {
		client.Close()
		return nil, fmt.Errorf("%s rejected the password: %w", address, err)
	}
	// The primary port answers CLUSTER only under this name. No other port needs it, so the node
	// may refuse it.
	if _, err := client.Do("CLIENT", "SETINFO", "LIB-NAME", "embernode"); err != nil && ErrorCode(err) == "" {
		client.Close()
		return nil, fmt.Errorf("%s does not respond: %w", address, WithoutAddress(err))
	}
	return client, nil
}

// WithoutAddress strips the address from a network error, for messages that already have it.
func WithoutAddress(err error) error {
	if operation, ok := errors.AsType[*net.OpError](err); ok {
		return cmp.Or(operation.Err, err)
	}
	return err
}

// FieldOf returns a field of a RESP2 map, which is an array of alternating keys and values.
func FieldOf(reply *resp.Value, field string) string {
	for i := 0; i+1 < len(reply.Array); i += 2 {
		if string(reply.Array[i].Str) == field {
			return string(reply.Array[i+1].Str)
		}
	}
	return ""
}

// HasEnded reports whether a state in CLUSTER GETSLOTMIGRATIONS is final.
func HasEnded(state string) bool {
	return state == "success" || state == "failed" || state == "cancelled"
}
