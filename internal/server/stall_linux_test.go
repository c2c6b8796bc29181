package server

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// A reset usually drops no input. In a stall it does, even if the client waits only for the commit of
// earlier replies. Only epoll can see the reset of a client whose input is paused.
func TestResetInAStallDropsThePipeline(t *testing.T) {
	t.Parallel()
	writer, observer, disk := startFaultyNode(t, "epoll")
	writer.Expect("2000001", "SETRANGE", "large", "2000000", "x")
	awaitWriter := func(field string) {
		servertest.Await(t, "the writer has "+field, func() bool { return strings.Contains(observer.Call("CLIENT", "LIST"), field) })
	}
	func() {
		disk.Syncs.Lock()
		defer disk.Syncs.Unlock()
		writer.Send("SET key first\r\nGET large\r\n")
		awaitWriter(" cmd=get ")
		// The node stops reading after 32 KiB.
		const framing = len("*3\r\n$3\r\nSET\r\n$9\r\nabandoned\r\n$32730\r\n\r\n")
		writer.Command("SET", "abandoned", strings.Repeat("x", 32<<10-framing))
		awaitWriter(" qbuf=32768 ")
		time.Sleep(200 * time.Millisecond) //nolint:forbidigo // the stall must be a long one
		if err := errors.Join(writer.Conn.(*net.TCPConn).SetLinger(0), writer.Conn.Close()); err != nil {
			t.Fatal(err)
		}
		observer.Expect("PONG", "PING")
	}()
	servertest.Await(t, "the writer is closed", func() bool { return observer.InfoField("clients", "connected_clients") == "1" })
	observer.Expect("0", "EXISTS", "abandoned")
}
