package realnodetest

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// garbage returns random bytes.
func garbage(source *random.Stream, size int) []byte {
	bytes := make([]byte, size)
	source.Fill(bytes)
	return bytes
}

func TestHostileClients(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		for text, want := range map[string]string{
			"*1\r\nPING\r\n":                 "ERR Protocol error: expected '$', got 'P'",
			"*99999999999\r\n":               "ERR Protocol error: invalid multibulk length",
			"*1\r\n$-5\r\n":                  "ERR Protocol error: invalid bulk length",
			"*1\r\n$99999999999\r\n":         "ERR Protocol error: invalid bulk length",
			strings.Repeat("x", 1<<20):       "ERR Protocol error: too big inline request",
			"set \"unbalanced\r\n":           "ERR Protocol error: unbalanced quotes in request",
			"*" + strings.Repeat("1", 1<<17): "ERR Protocol error: too big mbulk count string",
		} {
			c := servertest.Dial(t, p.Address())
			// The node may close the connection during the write, but must still send the error.
			_, _ = io.WriteString(c.Conn, text)
			if got := c.Text(); got != want {
				t.Errorf("%.20q got %q, want %q", text, got, want)
			}
			c.ExpectEOF()
		}
		source := random.New(1)
		for range 200 {
			socket, err := net.Dial("tcp", p.Address())
			if err != nil {
				t.Fatal(err)
			}
			// the node may close the connection
			_, _ = socket.Write(garbage(source, source.IntN(1000)))
			socket.Close()
		}
		servertest.Dial(t, p.Address()).Expect("PONG", "PING")
	})
}

// The bus drops garbage, truncated messages and messages from unknown nodes.
func TestHostilePeers(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		bus := fmt.Sprintf("127.0.0.1:%d", p.BusPort)
		datagrams, err := net.Dial("udp", bus)
		if err != nil {
			t.Fatal(err)
		}
		defer datagrams.Close()
		source := random.New(2)
		outsider := wire.Envelope{Kind: wire.KindGossip, Sender: wire.NodeID{1}, Boot: 1, Payload: []byte("hello")}
		for range 200 {
			for _, message := range [][]byte{nil, garbage(source, source.IntN(1400)), outsider.Append(nil), outsider.Append(nil)[:20]} {
				_, _ = datagrams.Write(message)
			}
			stream, err := net.Dial("tcp", bus)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = stream.Write(garbage(source, source.IntN(5000)))
			stream.Close()
		}
		stream, err := net.Dial("tcp", bus)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()
		_, _ = stream.Write(outsider.Append(nil))
		if n, err := stream.Read(make([]byte, 1)); err == nil {
			t.Errorf("an unknown node got a reply of %d bytes", n)
		}
		c := servertest.Dial(t, p.Address())
		servertest.Await(t, "the dropped messages are counted", func() bool { return !strings.Contains(c.Call("INFO", "stats"), "cluster_bus_dropped:0\r") })
		c.Expect("OK", "SET", "key", "value")
	})
}

// Half-sent commands do not block other clients, and run once they are complete.
func TestHalfSentCommands(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		p := nodetest.StartWithAllSlots(t, "--loop", loop)
		const clients = 300
		var all []*servertest.Client
		command := servertest.Encode("SET", "key", strings.Repeat("v", 100))
		for i := range clients {
			c := servertest.Dial(t, p.Address())
			c.Send(command[:1+i%(len(command)-1)])
			all = append(all, c)
		}
		busy := servertest.Dial(t, p.Address())
		for range 100 {
			busy.Expect("PONG", "PING")
		}
		for i, c := range all {
			c.Send(command[1+i%(len(command)-1):])
		}
		for _, c := range all {
			if got := c.Text(); got != "OK" {
				t.Fatalf("a completed command got %q", got)
			}
		}
	})
}

// A node closes only the client that exceeds client-query-buffer-limit.
func TestQueryBufferLimit(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		p := nodetest.StartWithAllSlots(t, "--loop", loop, "--client-query-buffer-limit", "1mb")
		greedy, other := servertest.Dial(t, p.Address()), servertest.Dial(t, p.Address())
		other.Expect("OK", "SET", "key", strings.Repeat("v", 1<<20-100))
		// the node closes the connection
		_, _ = greedy.Conn.Write([]byte("*2\r\n$4\r\nECHO\r\n$8000000\r\n" + strings.Repeat("x", 4<<20)))
		servertest.Await(t, "the client is closed", func() bool {
			return strings.Contains(other.Call("INFO", "stats"), "client_query_buffer_limit_disconnections:1\r")
		})
		if got := len(other.Call("GET", "key")); got != 1<<20-100 {
			t.Errorf("the value has %d bytes", got)
		}
	})
}
