package server

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Some clients write a whole pipeline before they read, so the node must accept all of it.
func TestWholePipelineBeforeFirstRead(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		const commands = 1_000_000
		s, address := serveInProcess(t, nil, "--loop", loop)
		other := servertest.Dial(t, address)
		other.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		value := strings.Repeat("v", 40)
		other.Expect("OK", "SET", "key", value)
		c := servertest.Dial(t, address)
		if err := c.Conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		thousand := strings.Repeat(servertest.Encode("GET", "key"), 1000)
		for range commands / 1000 {
			if _, err := io.WriteString(c.Conn, thousand); err != nil {
				t.Fatalf("the node does not accept the pipeline: %v", err)
			}
		}
		other.Expect("PONG", "PING") // other clients are still served
		// The last write returns while the kernel still holds megabytes of the requests.
		servertest.Await(t, "half of the replies are queued", func() bool { return totalQueued(s) >= commands*len(value)/2 })
		reply := fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
		reader, buffer := bufio.NewReader(c.Conn), make([]byte, len(reply))
		for i := range commands {
			if _, err := io.ReadFull(reader, buffer); err != nil || string(buffer) != reply {
				t.Fatalf("reply %d is %q, %v", i, buffer, err)
			}
		}
		servertest.Await(t, "nothing is left", func() bool { return totalQueued(s) == 0 })
	})
}

// totalQueued returns the bytes queued for all clients.
func totalQueued(s *Server) int {
	answer := make(chan int)
	s.loop.mail.post(func() { answer <- s.loop.clients.TotalQueued() })
	return <-answer
}

// A slow reader that requests large replies makes the node buffer only one burst.
func TestSlowReaderIsThrottled(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, address := serveInProcess(t, nil, "--loop", loop)
		c := servertest.Dial(t, address)
		c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		value := strings.Repeat("v", 1<<20)
		c.Expect("OK", "SET", "key", value)
		replies := longtest.Pick(30, 100)
		c.Send(strings.Repeat(servertest.Encode("GET", "key"), replies))
		for i := range replies {
			if queued := totalQueued(s); queued > 8<<20 {
				t.Fatalf("%d bytes are buffered", queued)
			}
			if i < 3 {
				time.Sleep(100 * time.Millisecond) //nolint:forbidigo // longer than minStuckTimeout
			}
			if got := c.Text(); got != value {
				t.Fatalf("reply %d has %d bytes", i, len(got))
			}
		}
	})
}

// maxmemory-clients limits the memory of all clients together.
func TestTheLargestClientsAreClosedFirst(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, address := serveInProcess(t, nil, "--loop", loop)
		other := servertest.Dial(t, address)
		other.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		other.Expect("OK", "SET", "key", strings.Repeat("v", 12<<20))
		other.Expect("OK", "CONFIG", "SET", "maxmemory-clients", "4mb")
		small, large := servertest.Dial(t, address), servertest.Dial(t, address)
		small.Send(servertest.Encode("SET", "k", strings.Repeat("v", 2<<20))[:1<<20])
		large.Send(servertest.Encode("GET", "key"))
		servertest.Await(t, "one is closed", func() bool {
			other.Expect("PONG", "PING")
			return connected(s) == 2
		})
		if read, err := io.Copy(io.Discard, large.Conn); read > 20<<20 {
			t.Errorf("%d bytes were sent (%v)", read, err)
		}
		small.Send(servertest.Encode("SET", "k", strings.Repeat("v", 2<<20))[1<<20:])
		if got := small.Text(); got != "OK" {
			t.Errorf("the smaller client got %q", got)
		}
	})
}
