package backup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// keyWriter creates keys in a cluster with pipelined RESTORE commands. It follows redirects and
// waits out failovers. Unless it is told to, it never replaces a key that it has not created.
type keyWriter struct {
	nodes     *remote.Connections
	primaries []*remote.Member
	timeout   time.Duration
	// batch has the keys that are not sent yet, all of one database. size is their size in bytes.
	batch    []*keyCommand
	size     int
	database int
	// sharesCluster is set if other clients may have keys. The writer then passes over a key that
	// exists instead of failing, or replaces it if replaces is set.
	sharesCluster, replaces bool
	// passesLocks makes it send ASKING before each command, which admits that to a locked slot.
	passesLocks bool
	kept        keptKeys
}

// keptKeys are the keys that exist, and whose unexpired entries were therefore passed over.
type keptKeys struct {
	count int
	// some are the first few.
	some []string
}

func (k *keptKeys) add(key string) { k.merge(keptKeys{1, []string{key}}) }

func (k *keptKeys) merge(other keptKeys) {
	const named = 10
	k.count += other.count
	k.some = append(k.some, other.some[:min(len(other.some), named-len(k.some))]...)
}

func (k *keptKeys) String() string {
	text := strings.Trim(fmt.Sprintf("%.60q", k.some), "[]")
	if more := k.count - len(k.some); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// keyCommand is an encoded command on one key.
type keyCommand struct {
	key     string
	encoded []byte
	// asked is the node that an ASK has named for the key, or "".
	asked string
	// sent is set if the node may have executed the command although it did not reply.
	sent bool
	// expired is set for a RESTORE whose expiry time has passed.
	expired bool
	// err is the outcome of the last attempt, and result its reply if that is an integer.
	err    error
	result int64
}

// newKeyCommand returns a command whose first argument is its key.
func newKeyCommand(args ...string) *keyCommand {
	return &keyCommand{key: args[1], encoded: resp.AppendCommand(nil, args...)}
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
func newKeyWriter(others *remote.Connections, timeout time.Duration) *keyWriter {
	w := &keyWriter{nodes: remote.NewConnections(others.Dialer), timeout: timeout}
	w.nodes.Known = slices.Clone(others.Known)
	return w
}

// write creates a key, at the latest with the next flush.
func (w *keyWriter) write(e *rdb.Entry) error {
	if w.replaces && hasExpired(e) {
		return nil // it would delete the key that exists
	}
	if e.Database != w.database || e.Size > maxPayload || w.full() {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if w.database = e.Database; e.Size > maxPayload {
		return w.writeLarge(e)
	}
	payload, err := e.Payload()
	c := restoreCommand(e.Key, e.ExpireAt, payload, w.replaces)
	c.expired = hasExpired(e)
	w.add(c)
	return err
}

func hasExpired(e *rdb.Entry) bool { return e.ExpireAt != 0 && e.ExpireAt <= time.Now().UnixMilli() }

func restoreCommand(key []byte, expireAt int64, payload []byte, replace bool) *keyCommand {
	args := [][]byte{[]byte("RESTORE"), key, strconv.AppendInt(nil, expireAt, 10), payload, []byte("ABSTTL")}
	if replace {
		args = append(args, []byte("REPLACE"))
	}
	return &keyCommand{key: string(key), encoded: resp.AppendCommand(nil, args...)}
}

func (w *keyWriter) add(c *keyCommand) { w.batch, w.size = append(w.batch, c), w.size+len(c.encoded) }

func (w *keyWriter) full() bool { return len(w.batch) >= batchKeys || w.size >= batchBytes }

func (w *keyWriter) takeBatch() (batch []*keyCommand) {
	batch, w.batch, w.size = w.batch, nil, 0
	return batch
}

func (w *keyWriter) flush() error { return w.deliver(w.takeBatch()) }

// deliver repeats commands until each has succeeded.
func (w *keyWriter) deliver(left []*keyCommand) error {
	for progress := time.Now(); len(left) > 0; {
		if w.primaries == nil {
			w.primaries, _ = w.nodes.Primaries() // without a slot map, send tries any node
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
		left = slices.DeleteFunc(left, w.finish)
		if len(left) < before {
			progress = time.Now()
		}
		if err := w.prepareRetry(left, progress); err != nil {
			return err
		}
	}
	return nil
}

// finish reports whether a command needs no further attempt, and counts a key that is kept.
func (w *keyWriter) finish(c *keyCommand) bool {
	if remote.ErrorCode(c.err) != "BUSYKEY" {
		return c.err == nil
	}
	if w.sharesCluster && !c.sent && !c.expired {
		w.kept.add(c.key)
	}
	return c.sent || w.sharesCluster
}

// prepareRetry returns the error of a command that cannot succeed, or waits before the next
// attempt.
func (w *keyWriter) prepareRetry(failed []*keyCommand, progress time.Time) error {
	wait := false
	for _, c := range failed {
		switch code := remote.ErrorCode(c.err); {
		case code == "BUSYKEY":
			return fmt.Errorf("another client has created key %.60q, which is left as it is", c.key)
		case !remote.IsOutage(c.err) || time.Since(progress) > w.timeout:
			return fmt.Errorf("key %.60q: %w", c.key, c.err)
		case code == "ASK" && c.asked == "":
			c.asked = askedNode(c.err, w.nodeFor(c))
		default:
			c.asked, wait = "", true
		}
	}
	if wait {
		w.primaries = nil
		<-time.After(remote.PollInterval)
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
		if m.Slots.Contains(slot) {
			return m.Address
		}
	}
	return w.nodes.Known[0]
}

func (w *keyWriter) asks(c *keyCommand) bool { return c.asked != "" || w.passesLocks }

// send sends commands to a node and sets the outcome of each.
func (w *keyWriter) send(address string, commands []*keyCommand) {
	answered, written := 0, false
	err := w.nodes.Use(address, func(client *respclient.Client) error {
		if _, err := client.Call("SELECT", strconv.Itoa(w.database)); err != nil {
			return err
		}
		var pipeline []byte
		for _, c := range commands {
			if w.asks(c) {
				pipeline = resp.AppendCommand(pipeline, "ASKING")
			}
			pipeline = append(pipeline, c.encoded...)
		}
		written = true
		err := client.Send(pipeline)
		for ; err == nil && answered < len(commands); answered++ {
			c := commands[answered]
			if w.asks(c) {
				_, _ = client.Receive() // if ASKING fails, so does the command
			}
			reply, err := client.Receive()
			if c.result, c.err = reply.Int, err; c.err != nil && remote.ErrorCode(c.err) == "" {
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
//
// With sharesCluster it builds the value under another name and then renames it, because a client
// could see an unfinished value, and a later run would keep it.
func (w *keyWriter) writeLarge(e *rdb.Entry) error {
	built := *e
	if w.sharesCluster {
		built.Key = []byte(remote.KeyIn(valuePrefix, slots.Of(e.Key)))
	}
	claim := restoreCommand(built.Key, 0, emptyString, false)
	claim.sent = w.sharesCluster // an earlier run may have left the key
	for firstFailure := (time.Time{}); ; claim.sent = true {
		if err := w.deliver([]*keyCommand{claim}); err != nil {
			return err
		}
		failed, err := w.sendParts(claim, &built)
		if failed == nil && err == nil && w.sharesCluster {
			failed = w.rename(claim, e)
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

// sendParts replaces a claimed key with an entry's value. It returns the command that has failed,
// or else the error of reading the value.
func (w *keyWriter) sendParts(claim *keyCommand, e *rdb.Entry) (failed *keyCommand, err error) {
	address := w.nodeFor(claim)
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
	err = cmp.Or(add([][]byte{[]byte("DEL"), e.Key}), e.Commands(add))
	if err == nil {
		err = sendBatch()
	}
	return failed, err
}

// rename gives a claimed key the entry's name, or deletes it if a key of that name is kept. It
// returns the command that has failed, or nil.
func (w *keyWriter) rename(claim *keyCommand, e *rdb.Entry) (failed *keyCommand) {
	verb := "RENAMENX"
	if w.replaces {
		verb = "RENAME"
	}
	rename, remove := newKeyCommand(verb, claim.key, string(e.Key)), newKeyCommand("DEL", claim.key)
	rename.asked, remove.asked = claim.asked, claim.asked
	w.send(w.nodeFor(claim), []*keyCommand{rename, remove})
	switch {
	// Else it has expired.
	case rename.err != nil && !strings.HasSuffix(rename.err.Error(), "no such key"):
		return rename
	case remove.err != nil:
		return remove
	case rename.err == nil && !w.replaces && rename.result == 0 && !hasExpired(e):
		w.kept.add(string(e.Key))
	}
	return nil
}

// valuePrefix begins the key in which a restore with --slots builds a value.
const valuePrefix = "embernode-restore:value:"
