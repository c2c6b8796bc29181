package server

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// TestAPipelineIsWrittenWholeBeforeAnythingIsRead is how some clients send theirs: they cannot read before the node has taken all.
func TestAPipelineIsWrittenWholeBeforeAnythingIsRead(t *testing.T) {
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
				t.Fatalf("the node does not take the pipeline: %v", err)
			}
		}
		other.Expect("PONG", "PING") // the others are served meanwhile
		if queued := unreadOf(s); queued < commands*len(value)/2 {
			t.Errorf("%d bytes wait to be read", queued)
		}
		reply := fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
		reader, buffer := bufio.NewReader(c.Conn), make([]byte, len(reply))
		for i := range commands {
			if _, err := io.ReadFull(reader, buffer); err != nil || string(buffer) != reply {
				t.Fatalf("reply %d is %q, %v", i, buffer, err)
			}
		}
		servertest.Await(t, "nothing is left", func() bool { return unreadOf(s) == 0 })
	})
}

// unreadOf returns how much waits to be read by all clients.
func unreadOf(s *Server) int {
	answer := make(chan int)
	s.loop.mail.post(func() { answer <- s.loop.clients.TotalQueued() })
	return <-answer
}

// TestAReaderIsNotAheadOfWhatItReads has a client ask for a lot in few words, and read slowly: the node makes no more than a burst ahead.
func TestAReaderIsNotAheadOfWhatItReads(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, address := serveInProcess(t, nil, "--loop", loop)
		c := servertest.Dial(t, address)
		c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		value := strings.Repeat("v", 1<<20)
		c.Expect("OK", "SET", "key", value)
		c.Send(strings.Repeat(servertest.Encode("GET", "key"), 100))
		for i := range 100 {
			if queued := unreadOf(s); queued > 8<<20 {
				t.Fatalf("%d bytes are made ahead", queued)
			}
			if i < 3 {
				time.Sleep(100 * time.Millisecond) //nolint:forbidigo // longer than a client that is stuck is waited for
			}
			if got := c.Text(); got != value {
				t.Fatalf("reply %d has %d bytes", i, len(got))
			}
		}
	})
}

// TestTheLargestClientsAreClosedFirst bounds what is kept for all clients together.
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
