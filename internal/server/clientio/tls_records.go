package clientio

import (
	"bytes"
	"crypto/tls"
	"net"
	"os"
	"slices"
)

// tlsRecords decrypts and encrypts for one client of a driver, in memory and on the loop.
//
// It decrypts all input at once, so that only an incomplete record stays in crypto/tls, and the
// socket alone shows whether a client has input. It encrypts output only when the socket can take
// it. So the output queue holds plaintext, and shares large values as it does without TLS.
type tlsRecords struct {
	conn *tls.Conn
	// wire.out holds the records that the socket has not accepted yet.
	wire *tlsWire
	// borrowsScratch is set while wire.out is in the driver's scratch buffer.
	borrowsScratch bool
	// notified is set once close_notify has been added to the output.
	notified bool
}

const (
	// maxRecord is the most plaintext in one record. Decrypted input can exceed its ciphertext by
	// that much, because an earlier read may have ended within a record.
	maxRecord = 16 << 10
	// maxEncrypted limits the output that is encrypted for one write.
	maxEncrypted = 128 << 10
)

// enterLoop makes crypto/tls use memory instead of the socket.
func (t *tlsRecords) enterLoop() { t.wire.inLoop = true }

// leaveLoop returns the connection for goroutines to use on the given socket.
func (t *tlsRecords) leaveLoop(socket net.Conn) *TLSConn {
	*t.wire = tlsWire{Conn: socket}
	return &TLSConn{Conn: t.conn, wire: t.wire, socket: socket}
}

// decrypt appends to plain the content of all records that input completes. ended is set after
// close_notify or an invalid record. That, or a key update, can also add to the output.
func (t *tlsRecords) decrypt(plain, input []byte) (_ []byte, ended bool) {
	t.wire.in = input
	for {
		plain = slices.Grow(plain, 1)
		n, err := t.conn.Read(plain[len(plain):cap(plain)])
		plain = plain[:len(plain)+n]
		if err != nil {
			t.wire.in = nil
			return plain, err != os.ErrDeadlineExceeded //nolint:errorlint // tlsWire's error comes back unwrapped
		}
	}
}

// advance records that the socket has accepted n bytes of the records.
func (t *tlsRecords) advance(n int) {
	rest := t.wire.out[n:]
	switch {
	case len(rest) == 0:
		rest = nil
	case t.borrowsScratch:
		rest = bytes.Clone(rest)
	}
	t.wire.out, t.borrowsScratch = rest, false
}

// discard drops the unwritten records.
func (t *tlsRecords) discard() { t.advance(len(t.wire.out)) }

// lastWords returns the records of a reply and of close_notify, for a client that is refused.
func (t *tlsRecords) lastWords(reply []byte) []byte {
	t.enterLoop()
	_, _ = t.conn.Write(reply) // the client is closed anyway
	_ = t.conn.CloseWrite()
	return t.wire.out
}

// nextRecords returns the bytes to write next to a TLS client that has output: the rest of the last
// write, or else new records in scratch. The caller must then call advance or drop. It reports
// false if the connection has failed.
func (c *clientState) nextRecords(scratch *[]byte) (records []byte, ok bool) {
	t := c.tls
	if len(t.wire.out) > 0 {
		return t.wire.out, true
	}
	t.wire.out, t.borrowsScratch = (*scratch)[:0], true
	for room := maxEncrypted; room > 0; {
		piece := c.first()
		if len(piece) == 0 {
			break
		}
		n, err := t.conn.Write(piece[:min(len(piece), room)])
		if err != nil {
			return nil, false
		}
		c.advance(n)
		room -= n
	}
	*scratch = t.wire.out
	return t.wire.out, true
}

// hasRecords reports whether a TLS client has records that wait for its socket.
func (c *clientState) hasRecords() bool { return len(c.tls.wire.out) > 0 }

// addCloseNotify ends the output of a TLS client that is about to be closed, and reports whether
// there is now something to write. Without close_notify, OpenSSL reports the close as an error.
func (c *clientState) addCloseNotify() bool {
	if c.tls == nil || c.tls.notified || c.broken || c.session != nil {
		return false
	}
	c.tls.notified = true
	return c.tls.conn.CloseWrite() == nil
}
