package tools

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// keyWriter creates keys in a cluster with pipelined RESTORE commands. It follows redirects and
// waits out failovers. It never replaces a key that it has not created.
type keyWriter struct {
	nodes     *connections
	primaries []*member
	timeout   time.Duration
	// batch has the keys that are not sent yet, all of one database. size is their size in bytes.
	batch    []*keyCommand
	size     int
	database int
}

// keyCommand is an encoded command on one key.
type keyCommand struct {
	key     string
	encoded []byte
	// asked is the node that an ASK has named for the key, or "".
	asked string
	// sent is set if the node may have executed the command although it did not reply.
	sent bool
	// err is the outcome of the last attempt.
	err error
}

const (
	// A batch ends after batchKeys commands or batchBytes bytes. The replies to it must fit into
	// the socket's buffers, because they are read only after it is sent.
	batchKeys  = 500
	batchBytes = 1 << 20
	// maxPayload is the size above which a value is written in parts, so that it neither stalls the
	// node nor exceeds proto-max-bulk-len.
	maxPayload = 512 << 10
)

// newKeyWriter returns a writer with its own connections to the nodes that others knows.
func newKeyWriter(others *connections, timeout time.Duration) *keyWriter {
	w := &keyWriter{nodes: newConnections(others.remote), timeout: timeout}
	w.nodes.known = slices.Clone(others.known)
	return w
}

// write creates a key, at the latest with the next flush.
func (w *keyWriter) write(e *rdb.Entry) error {
	if e.Database != w.database || e.Size > maxPayload || w.full() {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if w.database = e.Database; e.Size > maxPayload {
		return w.writeLarge(e)
	}
	payload, err := e.Payload()
	w.add(restoreCommand(e.Key, e.ExpireAt, payload))
	return err
}

func restoreCommand(key []byte, expireAt int64, payload []byte) *keyCommand {
	return &keyCommand{
		key:     string(key),
		encoded: resp.AppendCommand(nil, []byte("RESTORE"), key, strconv.AppendInt(nil, expireAt, 10), payload, []byte("ABSTTL")),
	}
}

func (w *keyWriter) add(c *keyCommand) { w.batch, w.size = append(w.batch, c), w.size+len(c.encoded) }

func (w *keyWriter) full() bool { return len(w.batch) >= batchKeys || w.size >= batchBytes }

func (w *keyWriter) takeBatch() (batch []*keyCommand) {
	batch, w.batch, w.size = w.batch, nil, 0
	return batch
}

func (w *keyWriter) flush() error { return w.deliver(w.takeBatch()) }

// deliver repeats RESTORE commands until each has created its key.
func (w *keyWriter) deliver(left []*keyCommand) error {
	for progress := time.Now(); len(left) > 0; {
		if w.primaries == nil {
			w.primaries, _ = w.nodes.primaries() // without a slot map, send tries any node
		}
		byNode := map[string][]*keyCommand{}
		for _, c := range left {
			address := w.nodeFor(c)
			byNode[address] = append(byNode[address], c)
		}
		for address, commands := range byNode {
			w.send(address, commands)
		}
		before := len(left)
		left = slices.DeleteFunc(left, func(c *keyCommand) bool { return c.err == nil || c.sent && errorCode(c.err) == "BUSYKEY" })
		if len(left) < before {
			progress = time.Now()
		}
		if err := w.prepareRetry(left, progress); err != nil {
			return err
		}
	}
	return nil
}

// prepareRetry returns the error of a command that cannot succeed, or waits before the next
// attempt.
func (w *keyWriter) prepareRetry(failed []*keyCommand, progress time.Time) error {
	wait := false
	for _, c := range failed {
		switch code := errorCode(c.err); {
		case code == "BUSYKEY":
			return fmt.Errorf("another client has created key %.60q, which is left as it is", c.key)
		case !isOutage(c.err) || time.Since(progress) > w.timeout:
			return fmt.Errorf("key %.60q: %w", c.key, c.err)
		case code == "ASK" && c.asked == "":
			c.asked = askedNode(c.err, w.nodeFor(c))
		default:
			c.asked, wait = "", true
		}
	}
	if wait {
		w.primaries = nil
		<-time.After(pollInterval)
	}
	return nil
}

// askedNode returns the address in an ASK from a node.
func askedNode(err error, from string) string {
	reply, _ := errors.AsType[respclient.ErrorReply](err)
	to, _ := redirect.Parse([]byte(reply))
	host, _, _ := net.SplitHostPort(from)
	return net.JoinHostPort(cmp.Or(to.Endpoint, host), strconv.Itoa(int(to.Port)))
}

func (w *keyWriter) nodeFor(c *keyCommand) string {
	if c.asked != "" {
		return c.asked
	}
	slot := slots.Of([]byte(c.key))
	for _, m := range w.primaries {
		if m.slots.Contains(slot) {
			return m.address
		}
	}
	return w.nodes.known[0]
}

// send sends commands to a node and sets the outcome of each.
func (w *keyWriter) send(address string, commands []*keyCommand) {
	answered, written := 0, false
	err := w.nodes.use(address, func(client *respclient.Client) error {
		if _, err := client.Call("SELECT", strconv.Itoa(w.database)); err != nil {
			return err
		}
		var pipeline []byte
		for _, c := range commands {
			if c.asked != "" {
				pipeline = resp.AppendCommand(pipeline, "ASKING")
			}
			pipeline = append(pipeline, c.encoded...)
		}
		written = true
		err := client.Send(pipeline)
		for ; err == nil && answered < len(commands); answered++ {
			c := commands[answered]
			if c.asked != "" {
				_, _ = client.Receive() // if ASKING fails, so does the command
			}
			if _, c.err = client.Receive(); c.err != nil && errorCode(c.err) == "" {
				return c.err
			} else if c.err != nil {
				c.err = fmt.Errorf("%s replied: %w", address, c.err)
			}
		}
		return err
	})
	for _, c := range commands[answered:] {
		c.err, c.sent = err, c.sent || written
	}
}

// emptyString is the payload of an empty string.
var emptyString = rdb.AppendFooter([]byte{0, 0})

// writeLarge creates a key in parts. It first claims the name with a RESTORE, which fails if the
// key exists. The parts cannot be repeated singly, so it starts over after an outage.
func (w *keyWriter) writeLarge(e *rdb.Entry) error {
	claim := restoreCommand(e.Key, 0, emptyString)
	for firstFailure := (time.Time{}); ; claim.sent = true {
		if err := w.deliver([]*keyCommand{claim}); err != nil {
			return err
		}
		address := w.nodeFor(claim)
		var failed *keyCommand
		sendBatch := func() error {
			batch := w.takeBatch()
			w.send(address, batch)
			if at := slices.IndexFunc(batch, func(c *keyCommand) bool { return c.err != nil }); at >= 0 {
				failed = batch[at]
				return failed.err
			}
			return nil
		}
		add := func(args [][]byte) error {
			if w.full() {
				if err := sendBatch(); err != nil {
					return err
				}
			}
			w.add(&keyCommand{key: claim.key, asked: claim.asked, encoded: resp.AppendCommand(nil, args...)})
			return nil
		}
		err := cmp.Or(add([][]byte{[]byte("DEL"), e.Key}), e.Commands(add))
		if err == nil {
			err = sendBatch()
		}
		if failed == nil {
			return err
		}
		firstFailure, claim.asked = cmp.Or(firstFailure, time.Now()), ""
		if err := w.prepareRetry([]*keyCommand{failed}, firstFailure); err != nil {
			return err
		}
	}
}
