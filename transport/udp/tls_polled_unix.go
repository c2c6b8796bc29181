//go:build unix

package udp

import (
	"crypto/tls"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
)

// polledTLSSocket is an encrypted socket that Options.Poller reads. crypto/tls works in memory, so
// that the poller's thread decrypts, and the sender's usually encrypts and writes.
type polledTLSSocket struct {
	*polledSocket
	conn *tls.Conn
	wire *wire

	// decrypting guards the wire's input and plain, because the poller may make a late call.
	decrypting sync.Mutex
	plain      []byte

	// unsent holds the records that tryWrite could not send, for the first unsentSize bytes that it
	// was given. The stream passes those bytes to Write next.
	unsent     []byte
	unsentSize int
}

// maxEncrypted limits the bytes that are encrypted for one write.
const maxEncrypted = 128 << 10

// newPolledTLSSocket takes over a connection after its handshake. The caller closes the connection.
func (b *Bus) newPolledTLSSocket(from *tlsSocket) (socket, error) {
	polled, err := b.detach(from.tcp)
	if err != nil {
		return nil, err
	}
	from.wire.inMemory = true
	return &polledTLSSocket{polledSocket: polled, conn: from.Conn, wire: from.wire}, nil
}

func (s *polledTLSSocket) encrypts() {}

func (s *polledTLSSocket) receive(deliver func([]byte)) error {
	onInput := func(records []byte) {
		if err := s.decrypt(records, deliver); err != nil {
			s.mutex.Lock()
			defer s.mutex.Unlock()
			s.end(err)
		}
	}
	onInput(nil) // the handshake may have read more records
	err := s.polledSocket.receive(onInput)
	if !errors.Is(err, io.EOF) {
		return err
	}
	// crypto/tls knows whether the connection has ended within a record.
	s.wire.ended.Store(true)
	return s.decrypt(nil, deliver)
}

// decrypt delivers the content of all records that input completes. It returns the error that ends
// the connection, if any.
func (s *polledTLSSocket) decrypt(input []byte, deliver func([]byte)) (err error) {
	s.decrypting.Lock()
	defer s.decrypting.Unlock()
	s.wire.in = input
	plain := slices.Grow(s.plain[:0], len(input))
	for err == nil {
		plain = slices.Grow(plain, 1)
		var n int
		n, err = s.conn.Read(plain[len(plain):cap(plain)])
		plain = plain[:len(plain)+n]
	}
	s.wire.in, s.plain = nil, plain
	if len(plain) > 0 {
		deliver(plain)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) { // the wire has no more input
		return nil
	}
	return err
}

// encrypt returns the records for the first n bytes of data. They are valid until its next call.
func (s *polledTLSSocket) encrypt(data []byte) (records []byte, n int, err error) {
	n, err = s.conn.Write(data[:min(len(data), maxEncrypted)])
	return s.wire.takeOutput(), n, err
}

func (s *polledTLSSocket) tryWrite(data []byte) (written int) {
	for written < len(data) {
		records, n, err := s.encrypt(data[written:])
		if err != nil {
			break
		}
		if sent := s.polledSocket.tryWrite(records); sent < len(records) {
			s.unsent, s.unsentSize = records[sent:], n
			break
		}
		written += n
	}
	return written
}

func (s *polledTLSSocket) Write(data []byte) (written int, err error) {
	for written < len(data) {
		records, n := s.unsent, s.unsentSize
		s.unsent, s.unsentSize = nil, 0
		if n == 0 {
			records, n, err = s.encrypt(data[written:])
		}
		if err == nil {
			_, err = s.polledSocket.Write(records)
		}
		if err != nil {
			return written, err
		}
		written += n
	}
	return written, nil
}

// CloseWrite sends close_notify, as tlsSocket does.
func (s *polledTLSSocket) CloseWrite() error {
	if err := s.conn.CloseWrite(); err != nil {
		return err
	}
	_, err := s.polledSocket.Write(s.wire.takeOutput())
	return err
}
