package clientio

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/testcert"
)

func check[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// tlsConfigs returns matching configurations of a server and a client.
func tlsConfigs(version uint16) (server, client *tls.Config) {
	c := check(testcert.New(testcert.Template("server"), nil))
	return &tls.Config{Certificates: []tls.Certificate{c.TLS}}, &tls.Config{RootCAs: c.Pool(), ServerName: "127.0.0.1", MaxVersion: version}
}

// tcpPair returns the two ends of a connection.
func tcpPair(t *testing.T) (server, client *net.TCPConn) {
	listener := check(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	client = check(net.Dial("tcp", listener.Addr().String())).(*net.TCPConn)
	server = check(listener.Accept()).(*net.TCPConn)
	_ = client.SetDeadline(time.Now().Add(time.Minute))
	t.Cleanup(func() { client.Close(); server.Close() })
	return server, client
}

// heldConn keeps what is written until the next read, or until the test takes it.
type heldConn struct {
	net.Conn
	held []byte
	// passes makes it hold nothing.
	passes bool
	// tail is the end of what was read.
	tail []byte
}

func (c *heldConn) Write(p []byte) (int, error) {
	if c.passes {
		return c.Conn.Write(p)
	}
	c.held = append(c.held, p...)
	return len(p), nil
}

func (c *heldConn) take() (held []byte) {
	held, c.held = c.held, nil
	return held
}

func (c *heldConn) Read(p []byte) (int, error) {
	if len(c.held) > 0 {
		if _, err := c.Conn.Write(c.take()); err != nil {
			return 0, err
		}
	}
	n, err := c.Conn.Read(p)
	c.tail = append(c.tail[max(len(c.tail)-64, 0):], p[:n]...)
	return n, err
}

// tlsClient is a client of a driver.
type tlsClient struct {
	*tls.Conn
	id     core.ClientID
	socket *heldConn
	keyLog strings.Builder
	// input is what the driver has read from it, and ended is set once it has reported the end.
	input []byte
	ended bool
}

// connectTLS opens a client. With TLS 1.3, it sends early together with the end of its handshake.
func (h *driverHarness) connectTLS(version uint16, early string) *tlsClient {
	accepted, dialed := tcpPair(h.t)
	serverConfig, clientConfig := tlsConfigs(version)
	c := &tlsClient{socket: &heldConn{Conn: dialed}}
	clientConfig.KeyLogWriter = &c.keyLog
	c.Conn = tls.Client(c.socket, clientConfig)
	go func() {
		connection := check(NewHandshaker(time.Hour).Handshake(context.Background(), accepted, serverConfig))
		h.Adopt(check(SocketOf(connection)), h.origin)
		connection.Close() // has no effect
	}()
	check(io.WriteString(c, early))
	check(dialed.Write(c.socket.take()))
	h.waitUntil(func(r *Events) bool {
		if len(r.Opened) > 0 {
			c.id = r.Opened[0].Client
			c.record(r)
		}
		return len(r.Opened) > 0
	})
	return c
}

func (c *tlsClient) record(r *Events) {
	for _, in := range r.Batch.Inputs {
		c.input = append(c.input, in.Bytes...)
	}
	c.ended = c.ended || slices.Contains(r.Ended, c.id)
}

// sendInPieces sends bytes, and lets the driver read each piece before the next.
func (h *driverHarness) sendInPieces(c *tlsClient, records []byte, size int) {
	for piece := range slices.Chunk(records, size) {
		check(c.socket.Conn.Write(piece))
		c.record(h.Wait(h.options.Clock() + 10*time.Millisecond))
	}
}

func (h *driverHarness) expectInput(c *tlsClient, want string) {
	h.t.Helper()
	for len(c.input) < len(want) && !c.ended {
		c.record(h.Wait(core.Never))
	}
	if string(c.input) != want {
		h.t.Fatalf("the input has %d bytes and begins with %.20q, want %d and %.20q", len(c.input), c.input, len(want), want)
	}
	c.input = nil
}

// readAll runs the driver until the client has read to the end.
func (h *driverHarness) readAll(c *tlsClient) (output []byte, err error) {
	var done atomic.Bool
	go func() {
		output, err = io.ReadAll(c)
		done.Store(true)
		h.Wake()
	}()
	h.waitUntil(func(*Events) bool { return done.Load() })
	return output, err
}

func forEachTLSVersion(t *testing.T, test func(h *driverHarness, version uint16)) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			t.Run(tls.VersionName(version), func(t *testing.T) { test(newDriverHarness(t, loop), version) })
		}
	})
}

func TestRaceTLSRecordsInPieces(t *testing.T) {
	forEachTLSVersion(t, func(h *driverHarness, version uint16) {
		c := h.connectTLS(version, "with the handshake")
		h.expectInput(c, "with the handshake")
		for piece, repeats := range map[int]int{1: 3, 7: 20, maxRecord - 1: 20_000, int(UsualRead): 40_000} {
			text := strings.Repeat("0123456789", repeats)
			check(io.WriteString(c, text))
			h.sendInPieces(c, c.socket.take(), piece)
			h.expectInput(c, text)
		}
	})
}

// A client that sends close_notify and then reads slowly gets all its output, and close_notify.
func TestTLSHalfClose(t *testing.T) {
	forEachTLSVersion(t, func(h *driverHarness, version uint16) {
		c := h.connectTLS(version, "")
		check(io.WriteString(c, "input"))
		if err := c.CloseWrite(); err != nil {
			h.t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(time.Minute)) // CloseWrite has set one that has passed
		h.sendInPieces(c, c.socket.take(), 1)
		h.expectInput(c, "input")
		for !c.ended {
			c.record(h.Wait(core.Never))
		}
		large := bytes.Repeat([]byte("0123456789abcdef"), 1<<19)
		h.sendBorrowed(c.id, []byte("one,"), large, []byte("two,"))
		h.Send(c.id, large, true)
		h.sendBorrowed(c.id, []byte("three"))
		if queued := h.Queued(c.id); queued < len(large) || queued != h.TotalQueued() {
			h.t.Errorf("%d bytes are queued, and %d in all", queued, h.TotalQueued())
		}
		h.Finish(c.id)
		h.Flush()
		got, err := h.readAll(c)
		if want := slices.Concat([]byte("one,"), large, []byte("two,"), large, []byte("three")); err != nil || !bytes.Equal(got, want) {
			h.t.Errorf("%d of %d bytes arrive: %v", len(got), len(want), err)
		}
		const alertHeader = "\x15\x03\x03\x00" // TLS 1.3 hides the type of a record
		if version == tls.VersionTLS12 && !bytes.Contains(c.socket.tail, []byte(alertHeader)) {
			h.t.Error("the output does not end with close_notify")
		}
	})
}

// deadlineCounter counts the write deadlines that a socket gets.
type deadlineCounter struct {
	streamSocket
	count int
}

func (c *deadlineCounter) SetWriteDeadline(time.Time) error {
	c.count++
	return nil
}

// The net driver starts many writers for a TLS client. They must not renew lastReplyTimeout.
func TestTLSLastReplyHasOneDeadline(t *testing.T) {
	h := newDriverHarness(t, "net")
	c := h.connectTLS(tls.VersionTLS13, "")
	connection := h.Driver.(*netDriver).connections[c.id]
	deadlines := &deadlineCounter{streamSocket: connection.socket}
	connection.socket = deadlines
	const size = 8 << 20
	h.Send(c.id, make([]byte, size), true)
	h.Finish(c.id)
	h.Flush()
	if got, err := h.readAll(c); len(got) != size || err != nil || deadlines.count != 1 {
		t.Errorf("%d bytes arrive under %d deadlines: %v", len(got), deadlines.count, err)
	}
}

func TestTLSInvalidRecordEndsTheInput(t *testing.T) {
	forEachTLSVersion(t, func(h *driverHarness, version uint16) {
		c := h.connectTLS(version, "")
		check(io.WriteString(c, "valid"))
		check(io.WriteString(c, "altered"))
		c.socket.held[len(c.socket.held)-1] ^= 1
		check(io.WriteString(c, "later"))
		check(c.socket.Conn.Write(c.socket.take()))
		for !c.ended {
			c.record(h.Wait(core.Never))
		}
		h.expectInput(c, "valid")
		h.Send(c.id, []byte("reply"), false)
		h.Finish(c.id)
		h.Flush()
		if got, err := h.readAll(c); len(got) > 0 || err == nil || !strings.Contains(err.Error(), "bad record MAC") {
			h.t.Errorf("the client reads %q, %v", got, err)
		}
	})
}

// sealer makes a client's records of TLS 1.3, because crypto/tls never starts a key update.
type sealer struct {
	secret   []byte
	sequence byte
}

// expand is HKDF-Expand-Label of RFC 8446.
func (s *sealer) expand(label string, length byte) []byte {
	info := string([]byte{0, length, byte(len("tls13 " + label))}) + "tls13 " + label + "\x00"
	return check(hkdf.Expand(sha256.New, s.secret, info, int(length)))
}

func (s *sealer) record(kind byte, content string) []byte {
	aead := check(cipher.NewGCM(check(aes.NewCipher(s.expand("key", 16)))))
	nonce := s.expand("iv", 12)
	nonce[11] ^= s.sequence
	s.sequence++
	header := []byte{23, 3, 3, 0, byte(len(content) + 1 + aead.Overhead())}
	return aead.Seal(slices.Clone(header), nonce, append([]byte(content), kind), header)
}

func (s *sealer) data(content string) []byte { return s.record(23, content) }

// keyUpdate returns a message in two records, which asks the server to update its key too.
func (s *sealer) keyUpdate() []byte {
	records := slices.Concat(s.record(22, "\x18\x00"), s.record(22, "\x00\x01\x01"))
	*s = sealer{secret: s.expand("traffic upd", sha256.Size)}
	return records
}

// The server's own key update must keep its place among the records, also if the socket is full.
func TestTLSKeyUpdate(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		h := newDriverHarness(t, loop)
		h.options.Throttle = 1 << 30
		h.Configure(h.options)
		c := h.connectTLS(tls.VersionTLS13, "")
		if c.ConnectionState().CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
			longtest.Skip(t, "this processor prefers another cipher to AES")
		}
		_, logged, _ := strings.Cut(c.keyLog.String(), "CLIENT_TRAFFIC_SECRET_0")
		s := &sealer{secret: check(hex.DecodeString(strings.Fields(logged)[1]))}
		var want []byte
		for _, reply := range [][]byte{[]byte("short"), make([]byte, 8<<20), []byte("last")} {
			h.sendInPieces(c, slices.Concat(s.data("before,"), s.keyUpdate(), s.data("after")), 10)
			h.expectInput(c, "before,after")
			h.sendBorrowed(c.id, reply)
			want = append(want, reply...)
		}
		h.Finish(c.id)
		h.Flush()
		if got, err := h.readAll(c); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d of %d bytes arrive: %v", len(got), len(want), err)
		}
	})
}

// A client that is returned in the middle of a record loses none of it.
func TestRaceTLSClientIsReturned(t *testing.T) {
	forEachTLSVersion(t, func(h *driverHarness, version uint16) {
		returned := make(chan net.Conn, 1)
		h.origin.Return = func(socket net.Conn, _ []byte) {
			returned <- socket
			h.Wake()
		}
		c := h.connectTLS(version, "")
		check(io.WriteString(c, "first"))
		check(io.WriteString(c, "second"))
		records := c.socket.take()
		h.sendInPieces(c, records[:len(records)-3], len(records))
		h.expectInput(c, "first")
		h.Recall(c.id)
		h.Flush()
		h.waitUntil(func(r *Events) bool { return len(r.Closed) > 0 })
		h.Send(c.id, []byte("from the driver,"), false)
		h.Return(c.id, []byte("session"))
		h.Flush()
		h.waitUntil(func(*Events) bool { return len(returned) > 0 })

		check(c.socket.Conn.Write(records[len(records)-3:]))
		connection := <-returned
		check(io.CopyN(connection, connection, int64(len("second"))))
		connection.Close()
		if got, err := io.ReadAll(c); string(got) != "from the driver,second" || err != nil {
			h.t.Errorf("the client reads %q, %v", got, err)
		}
	})
}

// A flood of handshakes leaves a processor to the loop, and silent clients hold none.
func TestRaceHandshakesLeaveAProcessor(t *testing.T) {
	limit := spareProcessors()
	handshaker := NewHandshaker(time.Hour)
	serverConfig, clientConfig := tlsConfigs(tls.VersionTLS13)
	var computing atomic.Int32
	serverConfig.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		defer computing.Add(-1)
		if n := int(computing.Add(1)); n > limit {
			t.Errorf("%d handshakes compute at once, want at most %d", n, limit)
		}
		<-time.After(2 * time.Millisecond)
		return nil, nil
	}
	ctx, cancel := context.WithCancel(t.Context())
	var servers, clients sync.WaitGroup
	for i := range 8 * limit {
		accepted, dialed := tcpPair(t)
		silent := i < 2*limit
		servers.Go(func() {
			if _, err := handshaker.Handshake(ctx, accepted, serverConfig); (err != nil) != silent {
				t.Errorf("handshake %d: %v", i, err)
			}
			accepted.Close()
		})
		if !silent {
			clients.Go(func() { _, _ = io.Copy(io.Discard, tls.Client(dialed, clientConfig)) }) // the server checks
		}
	}
	clients.Wait()
	cancel()
	servers.Wait()
}

// In a burst, the first handshakes end before the last ones begin, and no client's time runs out
// while it waits for its turn.
func TestHandshakesOfABurstTakeTurns(t *testing.T) {
	const clients, timeout = 60, time.Second
	handshaker := NewHandshaker(timeout)
	handshaker.computing = make(chan struct{}, 1)
	serverConfig, clientConfig := tlsConfigs(tls.VersionTLS13)
	var begun, ended atomic.Int32
	serverConfig.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		if open := begun.Add(1) - ended.Load(); open == clients {
			t.Errorf("all %d handshakes have begun, and none has ended", open)
		}
		return nil, nil
	}
	hello := &tlsWire{inLoop: true}
	_ = tls.Client(hello, clientConfig).Handshake() // it gets no answer

	handshaker.computing <- struct{}{}
	var servers sync.WaitGroup
	for range clients {
		accepted, dialed := tcpPair(t)
		// What follows the hello ends the handshake without a wait for the client.
		check(dialed.Write(slices.Concat(hello.out, []byte("no record"))))
		servers.Go(func() {
			_, _ = handshaker.Handshake(t.Context(), accepted, serverConfig)
			ended.Add(1)
			accepted.Close()
		})
	}
	<-time.After(timeout * 5 / 4)
	<-handshaker.computing
	servers.Wait()
	if n := begun.Load(); n != clients {
		t.Errorf("%d of %d hellos were answered", n, clients)
	}
}

// queueLength counts the handshakes that have their turn or wait for it.
func queueLength(q *handshakeQueue) int {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if !q.taken {
		return 0
	}
	return 1 + q.waiting.Len()
}

func TestOldestHandshakeGoesFirstUnlessTheOldestHasLeft(t *testing.T) {
	for leaving, want := range map[int][]int{2: {1, 3, 4}, 1: {4, 3, 2}} {
		var q handshakeQueue
		var clients []net.Conn
		turns, left := make(chan int), make(chan struct{})
		for i := range 5 {
			accepted, dialed := tcpPair(t)
			clients = append(clients, dialed)
			go func() {
				if q.awaitTurn(accepted) != nil {
					close(left)
					return
				}
				turns <- i
			}()
			for queueLength(&q) <= i {
				runtime.Gosched()
			}
		}
		<-turns // client 0 has had no need to wait
		clients[leaving].Close()
		<-left
		var got []int
		for range want {
			q.passTurn()
			got = append(got, <-turns)
		}
		if !slices.Equal(got, want) {
			t.Errorf("after client %d has left, the turns are %v, want %v", leaving, got, want)
		}
	}
}

// While the only processor is taken, clients that leave are dropped. That includes client 0, which has its turn already.
func TestRaceQueuedHandshakesOfClientsThatLeaveCostNothing(t *testing.T) {
	leaving, served := []int{0, 1, 3}, []int{2, 4}
	handshaker := NewHandshaker(time.Hour)
	handshaker.computing = make(chan struct{}, 1)
	serverConfig, clientConfig := tlsConfigs(tls.VersionTLS13)
	var answered []string
	serverConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		answered = append(answered, hello.Conn.RemoteAddr().String())
		return nil, errors.New("the test needs no more")
	}
	hello := &tlsWire{inLoop: true}
	_ = tls.Client(hello, clientConfig).Handshake() // it gets no answer

	handshaker.computing <- struct{}{}
	var clients []net.Conn
	ended := make(chan error)
	for i := range 5 {
		accepted, dialed := tcpPair(t)
		check(dialed.Write(hello.out))
		clients = append(clients, dialed)
		go func() {
			_, err := handshaker.Handshake(t.Context(), accepted, serverConfig)
			accepted.Close()
			ended <- err
		}()
		for queueLength(&handshaker.queue) <= i {
			runtime.Gosched()
		}
	}
	want := []string{clients[served[0]].LocalAddr().String(), clients[served[1]].LocalAddr().String()}
	for _, i := range leaving {
		clients[i].Close()
	}
	for range 2 {
		if err := <-ended; !errors.Is(err, io.EOF) {
			t.Errorf("a client that has left: %v", err)
		}
	}
	<-handshaker.computing
	for range 3 {
		<-ended
	}
	// A handshake gives up its processor while it reads, so the next one may overtake it.
	slices.Sort(answered)
	slices.Sort(want)
	if !slices.Equal(answered, want) {
		t.Errorf("the hellos of %v were answered, want %v", answered, want)
	}
}

func TestStalledHandshakeTimesOut(t *testing.T) {
	serverConfig, _ := tlsConfigs(tls.VersionTLS13)
	for _, sent := range []string{"", "\x16\x03\x01"} {
		accepted, dialed := tcpPair(t)
		check(io.WriteString(dialed, sent))
		_, err := NewHandshaker(10*time.Millisecond).Handshake(t.Context(), accepted, serverConfig)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after %q: %v", sent, err)
		}
		accepted.Close()
	}
}
