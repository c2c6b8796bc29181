package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// Behind a pipeline that the node has stopped reading, the end of a client's input stays in the
// client's kernel. So until the node replies, a client that has given up looks like one that waits.
func TestLongPipelinesInAStall(t *testing.T) {
	t.Parallel()
	// The pipelines together fit into the queue for the disk, so that only the first stall pauses
	// them.
	const length, queueLimit = 100, 6 << 20
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		t.Parallel()
		a, disks, tlsPorts := servertest.NewAuthority(t), []*servertest.FaultyDisk{}, map[*Server]int{}
		nodes := startOpenedWithPrimaryPorts(t, func(args ...string) *Server {
			port := servertest.FreePorts(t, 1)[0]
			args = append(args, "--bind", "127.0.0.1", "--dir", t.TempDir(), "--loop", loop, "--cluster-node-timeout", "600000")
			args = append(args, "--appendfsync", "everysec") // so that a write is answered although syncs stall
			c := parse(t, append(args, a.Flags(port)...)...)
			s := newServer(c, Options{Log: slog.New(slog.DiscardHandler), Host: Host{QueueLimit: queueLimit}})
			disk := servertest.OpenFaultyDisk(t, c.Dir)
			if err := s.openOn(disk); err != nil {
				t.Fatal(err)
			}
			options := s.driverOptions()
			options.MinResetWait = 2 * time.Second // a reset passes several goroutines, which may be slow to run
			s.loop.clients.Configure(options)
			disks, tlsPorts[s] = append(disks, disk), port
			return s
		})
		ways := map[string]func() *servertest.Client{
			"plain": nodes[0].admin, "TLS": func() *servertest.Client { return a.Dial(tlsPorts[nodes[0].Server], true) },
			"TLS primary port": func() *servertest.Client { return a.Dial(nodes[0].tlsPort, true) },
			"relayed":          nodes[1].dial,
		}
		observer := nodes[0].admin()
		awaitBlocked := func(count int) {
			want := fmt.Sprint(count)
			servertest.Await(t, "the writes wait", func() bool { return observer.InfoField("clients", "blocked_clients") == want })
		}
		var sending sync.WaitGroup
		t.Cleanup(sending.Wait)
		// The rest of a pipeline follows once its beginning waits. The kernel would otherwise
		// enlarge the receive buffer until all of it fits.
		const beginning = 5
		sendRest := make(chan struct{})
		sendPipeline := func(c *servertest.Client, key string) *servertest.Client {
			request := servertest.Encode("SET", key, strings.Repeat("x", 10_000))
			c.Send(strings.Repeat(request, beginning))
			sending.Go(func() {
				select {
				case <-sendRest:
				case <-t.Context().Done():
				}
				_, _ = io.WriteString(c.Conn, strings.Repeat(request, length-beginning))
				_ = c.Conn.CloseWrite() // an error shows in the replies
			})
			return c
		}

		for _, disk := range disks {
			disk.Syncs.Lock()
		}
		endStall := sync.OnceFunc(func() {
			for _, disk := range disks {
				disk.Syncs.Unlock()
			}
		})
		defer endStall()
		observer.Expect("OK", "SET", "filler", strings.Repeat("x", queueLimit))
		impatient, patient := map[string]*servertest.Client{}, map[string]*servertest.Client{}
		for way, dial := range ways {
			impatient[way], patient[way] = sendPipeline(dial(), way), sendPipeline(dial(), "patient")
		}
		awaitBlocked(2 * len(ways))
		close(sendRest)
		servertest.Await(t, "the node has stopped reading", func() bool {
			primary, paused := nodes[0].loop, make(chan int)
			primary.mail.post(func() { paused <- len(primary.paused) })
			return <-paused == 2*len(ways)
		})
		time.Sleep(100 * time.Millisecond) //nolint:forbidigo // the node measures the stall on its real clock
		newer := nodes[0].admin()
		for way, c := range impatient {
			if encrypted, ok := c.Conn.(*tls.Conn); ok {
				encrypted.NetConn().Close() // there may be no room for the alert
			}
			c.Close()
			newer.Command("SET", way, "newer")
		}
		awaitBlocked(2*len(ways) + 1)
		endStall()

		for way, c := range patient {
			for range length {
				if reply, err := c.Reply(); err != nil || servertest.FormatReply(reply) != "OK" {
					t.Fatalf("%s: a client that has only closed its sending side got %q, %v", way, servertest.FormatReply(reply), err)
				}
			}
			if reply := newer.Text(); reply != "OK" {
				t.Fatal(reply)
			}
		}
		servertest.Await(t, "the pipelines are over", func() bool { return observer.InfoField("clients", "connected_clients") == "2" })
		for way := range ways {
			if observer.Call("GET", way) != "newer" {
				t.Errorf("%s: an abandoned write has overwritten a newer one", way)
			}
		}
	})
}
