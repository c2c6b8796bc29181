package relay

import (
	"bytes"
	"cmp"
	"io"
	"net"
	"net/netip"
	"sync"

	"github.com/ember-cluster/ember/core/wire"
)

// channel is one client's part of a link. A pump uses it on the client's node, and it carries a
// guest on the primary. The link's mutex guards its fields.
type channel struct {
	link *Link
	id   uint64
	// guest is nil on the client's node.
	guest *guest
	// ready is closed when the peer has sent accept or begin, and gone when either side has closed
	// the channel.
	ready, gone chan struct{}
	// changed is signalled when any of the following fields has.
	changed sync.Cond

	// input holds the data that has not been read.
	input bytes.Buffer
	// session holds the pieces of the session that have arrived.
	session []byte
	// credit is how many more bytes may be sent, and owed how many were read since the last grant.
	credit, owed int
	// These flags say which frames have arrived. closed is also set if this side has closed the
	// channel, or the link has failed.
	isReady, moved, ended, closed bool
}

// maxIdleBuffer is the largest buffer that a channel keeps once its messages are small again.
const maxIdleBuffer = 4 << 10

// handle handles one frame, and reports whether it is valid.
func (c *channel) handle(kind frameKind, payload []byte) bool {
	defer c.onChanged()
	inbound := c.link.inbound()
	switch {
	case kind == frameData && c.isReady && !c.ended && c.input.Len()+c.owed+len(payload) <= channelWindow:
		c.input.Write(payload)
	case kind == frameCredit:
		return addCredit(&c.credit, payload, channelWindow)
	case kind == frameSession && (inbound && !c.isReady || c.moved && !c.ended):
		c.extendSession(payload)
	case (kind == frameAccept && !inbound || kind == frameBegin && inbound) && !c.isReady:
		c.isReady = true
		close(c.ready)
	case kind == frameMoved && !inbound:
		c.moved = true
	case kind == frameEnd:
		c.ended = true
	case kind == frameClose:
		c.forget()
	default:
		return false
	}
	return true
}

// onChanged wakes the goroutines that wait for the channel, or advances its guest.
func (c *channel) onChanged() {
	c.changed.Broadcast()
	if c.guest != nil {
		c.guest.advance()
	}
}

// sessionAllowance is by how much a session may exceed the query buffer limit. It is for the
// client's scripts, and for the input that was in socket buffers.
const sessionAllowance = 16 << 20

// extendSession adds a piece to the session. If that becomes too large, it closes only this client,
// because the peer may just have a higher limit.
func (c *channel) extendSession(piece []byte) {
	l := c.link
	if int64(len(c.session)+len(piece)-sessionAllowance) <= l.relay.current().limits.QueryBuffer {
		c.session = append(c.session, piece...)
		return
	}
	l.relay.host.Log.Warn("closing a client of the primary port: its session exceeds client-query-buffer-limit", "peer", l.remote.String())
	c.session = nil
	c.close()
}

// close tells the peer to forget the channel, and forgets it.
func (c *channel) close() {
	if !c.closed {
		c.link.send(frameClose, c.id, nil)
		c.forget()
	}
}

// forget removes the channel from its link. What has arrived can still be read.
func (c *channel) forget() {
	c.closed = true
	delete(c.link.channels, c.id)
	close(c.gone)
	c.onChanged()
}

// Read implements io.Reader.
func (c *channel) Read(p []byte) (int, error) {
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	for c.input.Len() == 0 {
		switch {
		case c.moved, c.ended:
			return 0, io.EOF
		case c.closed:
			return 0, net.ErrClosed
		}
		c.changed.Wait()
	}
	return copy(p, c.consume(len(p))), nil
}

// consume takes up to most bytes of input, which are valid until more arrive, and grants the credit
// for them.
func (c *channel) consume(most int) []byte {
	input := c.input.Next(most)
	if c.input.Len() == 0 && 0 < len(input) && len(input) < maxIdleBuffer/2 && c.input.Cap() > maxIdleBuffer {
		c.input = bytes.Buffer{}
	}
	if c.owed += len(input); c.owed >= channelWindow/4 && !c.closed {
		c.link.grant(c.id, &c.owed)
	}
	return input
}

// Write implements io.Writer.
func (c *channel) Write(p []byte) (int, error) {
	if err := c.write(frameData, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// write sends data or a session, and waits for credit as necessary.
func (c *channel) write(kind frameKind, p []byte) error {
	l := c.link
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for len(p) > 0 {
		switch {
		case c.closed:
			return net.ErrClosed
		case kind == frameData && c.credit == 0:
			c.changed.Wait()
		case l.credit <= 0:
			l.credited.Wait()
		default:
			p = p[c.put(kind, p):]
			l.wakeWriter()
		}
	}
	return nil
}

// put queues as much of p as the credit allows, and returns that amount. A session needs no credit
// of the channel, because its receiver must hold all of it anyway.
func (c *channel) put(kind frameKind, p []byte) (sent int) {
	l := c.link
	if kind == frameData {
		p = p[:min(len(p), c.credit)]
	}
	for sent < len(p) && l.credit > 0 {
		n := min(len(p)-sent, maxPayload)
		l.queue(kind, c.id, p[sent:sent+n])
		l.credit -= headerSize + n
		sent += n
	}
	if kind == frameData {
		c.credit -= sent
	}
	return sent
}

// CloseWrite makes the peer's Read return io.EOF.
func (c *channel) CloseWrite() error {
	c.link.signal(frameEnd, c.id)
	return nil
}

// Close implements io.Closer.
func (c *channel) Close() error {
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	c.close()
	return nil
}

// returned reports whether Read has ended because the primary has returned the client.
func (c *channel) returned() bool {
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	return c.moved
}

// readSession returns that client's session, including all input up to CloseWrite.
func (c *channel) readSession() ([]byte, error) {
	c.link.mutex.Lock()
	defer c.link.mutex.Unlock()
	for !c.ended {
		if c.closed {
			return nil, net.ErrClosed
		}
		c.changed.Wait()
	}
	return c.session, nil
}

// request is the payload of an open frame.
type request struct {
	// cluster keeps a client from another cluster's primary that has taken over an address.
	cluster wire.ClusterID
	// remote and local are the two ends of the client's connection.
	remote, local netip.AddrPort
	tls           bool
	// certified is clientio.Origin.Certified. It is left out if it is empty.
	certified string
}

func (r *request) encode() []byte {
	dst := append([]byte(nil), r.cluster[:]...)
	dst = wire.AppendPrefixed(dst, r.remote.AppendTo(nil))
	dst = wire.AppendPrefixed(dst, r.local.AppendTo(nil))
	dst = wire.AppendBool(dst, r.tls)
	if r.certified != "" {
		dst = wire.AppendPrefixed(dst, []byte(r.certified))
	}
	return dst
}

func decodeRequest(payload []byte) (r request, err error) {
	reader := wire.NewReader(payload)
	r.cluster = reader.ClusterID()
	var remoteErr, localErr error
	r.remote, remoteErr = netip.ParseAddrPort(string(reader.Prefixed(len(payload))))
	r.local, localErr = netip.ParseAddrPort(string(reader.Prefixed(len(payload))))
	r.tls = reader.Bool()
	if reader.Len() > 0 {
		r.certified = string(reader.Prefixed(len(payload)))
	}
	return r, cmp.Or(reader.Finish(), remoteErr, localErr)
}
