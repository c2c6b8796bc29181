package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// primaryPortNode is a node in standalone mode with a primary port.
type primaryPortNode struct {
	t                          *testing.T
	port, primaryPort, tlsPort int
	tlsSentinelPort            int
	*Server
	// stop shuts the node down as SIGTERM does, and waits for that.
	stop func()
}

func (n *primaryPortNode) admin() *servertest.Client {
	return servertest.Dial(n.t, fmt.Sprint("127.0.0.1:", n.port))
}

func (n *primaryPortNode) dial() *servertest.Client {
	return servertest.Dial(n.t, fmt.Sprint("127.0.0.1:", n.primaryPort))
}

// crash stops the node without a word to the others.
func (n *primaryPortNode) crash() {
	n.loop.mail.post(func() {
		_ = n.loop.bus.close()
		n.loop.stopping = true
	})
	n.stop()
}

// ask sends one command to the client port. It returns "" if the node closes the connection.
func (n *primaryPortNode) ask(args ...string) string {
	c := n.admin()
	defer c.Close()
	c.Command(args...)
	reply, _ := c.Reply()
	return servertest.FormatReply(reply)
}

// startWithPrimaryPorts starts three nodes, and waits until they are ready. The primary is first.
// The flags must name a certificate.
func startWithPrimaryPorts(t *testing.T, flags ...string) []*primaryPortNode {
	return startOpenedWithPrimaryPorts(t, func(args ...string) *Server { return openTestServer(t, nil, slices.Concat(flags, args)...) })
}

// startOpenedWithPrimaryPorts is startWithPrimaryPorts for servers that the test opens itself.
func startOpenedWithPrimaryPorts(t *testing.T, open func(args ...string) *Server) []*primaryPortNode {
	ports := servertest.FreePorts(t, 12)
	seeds := fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", ports[0], ports[1], ports[2])
	var nodes []*primaryPortNode
	for i := range 3 {
		n := &primaryPortNode{t: t, port: ports[i], primaryPort: ports[3+i], tlsPort: ports[6+i], tlsSentinelPort: ports[9+i]}
		s := open("--standalone", "--seed-peers", seeds,
			"--port", fmt.Sprint(n.port), "--primary-port", fmt.Sprint(n.primaryPort), "--tls-primary-port", fmt.Sprint(n.tlsPort),
			"--tls-sentinel-port", fmt.Sprint(n.tlsSentinelPort))
		n.Server = s
		ended := make(chan error)
		go func() { ended <- s.Run(context.Background()) }()
		n.stop = sync.OnceFunc(func() {
			s.loop.stop()
			if err := <-ended; err != nil {
				t.Errorf("the server ended with %v", err)
			}
		})
		nodes = append(nodes, n)
	}
	t.Cleanup(func() {
		var stopping sync.WaitGroup
		for _, n := range nodes {
			stopping.Go(n.stop)
		}
		stopping.Wait()
	})
	awaitPrimary(t, nodes, nil)
	// The replicas may be in sync while one node is still the only voter.
	for _, n := range nodes {
		servertest.Await(t, "every node is ready", func() bool { return strings.Contains(n.ask("INFO", "server"), "ember_ready:1") })
	}
	return nodes
}

// awaitPrimary waits until a node other than former is the primary of the two others, and moves it
// to the front.
func awaitPrimary(t *testing.T, nodes []*primaryPortNode, former *primaryPortNode) {
	servertest.Await(t, "a primary has two replicas in sync", func() bool {
		for i, n := range nodes {
			if n != former && strings.HasPrefix(n.ask("ROLE"), "master") &&
				strings.Count(n.ask("SENTINEL", "REPLICAS", "mymaster"), "master-link-status ok") == 2 {
				nodes[0], nodes[i] = nodes[i], nodes[0]
				return true
			}
		}
		return false
	})
}

func handOver(t *testing.T, nodes []*primaryPortNode) {
	old := nodes[0]
	servertest.Await(t, "the primary hands over", func() bool { return old.ask("SENTINEL", "FAILOVER", "mymaster") == "OK" })
	awaitPrimary(t, nodes, old)
}

// countUntil keeps pipelines of INCR going until done is closed, and checks that each runs once.
func countUntil(t *testing.T, c *servertest.Client, key string, done <-chan struct{}) {
	const pipeline = 20
	for count := 0; ; {
		select {
		case <-done:
			return
		default:
		}
		// Reading fails too.
		_, _ = io.WriteString(c.Conn, strings.Repeat(servertest.Encode("INCR", key), pipeline))
		for range pipeline {
			count++
			if reply, err := c.Reply(); err != nil || reply.Int != int64(count) {
				t.Errorf("INCR number %d of %s got %q, %v", count, key, servertest.FormatReply(reply), err)
				return
			}
		}
	}
}

func TestRacePrimaryPort(t *testing.T) {
	t.Parallel()
	protections := map[string][]string{"epoll": {"--tls-cluster", "yes"}, "net": {"--cluster-secret", strings.Repeat("5e", 32)}}
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		a := servertest.NewAuthority(t)
		flags := append(a.Flags(0), "--loop", loop, "--enable-protected-configs", "local")
		flags = append(flags, "--min-in-sync", "1") // the last node serves alone
		nodes := startWithPrimaryPorts(t, append(flags, protections[loop]...)...)
		// The four ways to the primary: directly or through a replica, with or without TLS.
		dialAll := func() []*servertest.Client {
			return []*servertest.Client{nodes[0].dial(), a.Dial(nodes[0].tlsPort, true), nodes[1].dial(), a.Dial(nodes[2].tlsPort, true)}
		}

		t.Log("every way leads to the primary, which sees the real client")
		large := strings.Repeat("0123456789abcdef", 1<<17)
		for i, c := range dialAll() {
			c.Expect("OK", "SET", "large", large)
			c.Expect(large, "GET", "large")
			c.Expect("ERR This instance has cluster support disabled", "CLUSTER", "NODES")
			c.Expect("ERR unknown command 'SENTINEL': this is the primary port", "SENTINEL", "MASTERS")
			ends := fmt.Sprint("addr=", c.Conn.LocalAddr(), " laddr=", c.Conn.RemoteAddr())
			if list := nodes[0].ask("CLIENT", "LIST"); !strings.Contains(list, ends) {
				t.Errorf("CLIENT LIST lacks %s:\n%s", ends, list)
			}
			if got, local := c.Call("CONFIG", "SET", "dbfilename", fmt.Sprint("dump", i)), i < 2; (got == "OK") != local {
				t.Errorf("way %d: a command for local clients got %q", i, got)
			}
			c.Send(servertest.Encode("QUIT") + strings.Repeat(servertest.Encode("PING"), 10_000))
			if got := c.Text(); got != "OK" {
				t.Errorf("way %d: QUIT got %q", i, got)
			}
			c.ExpectEOF()
		}

		t.Log("a client that has closed its sending side gets the reply to its write")
		checkHalfClose(t, append(dialAll(), nodes[0].admin()))

		t.Log("the port opens again once the node reaches a primary")
		closed := make(chan struct{})
		nodes[2].loop.mail.post(func() {
			nodes[2].onPrimaryProbed(false)
			close(closed)
		})
		<-closed
		servertest.Await(t, "the node is ready", func() bool { return strings.Contains(nodes[2].ask("INFO", "server"), "ember_ready:1") })

		t.Log("a client that writes its whole pipeline before it reads survives a handover")
		checkUnreadPipelines(t, nodes, dialAll(), large)

		t.Log("connections continue through handovers")
		done := make(chan struct{})
		var counting sync.WaitGroup
		for i, c := range dialAll() {
			counting.Go(func() { countUntil(t, c, fmt.Sprint("counter", i), done) })
		}
		blocked, subscribers := dialAll(), dialAll()
		for i := range blocked {
			blocked[i].Expect("OK", "SELECT", "3")
			blocked[i].Command("BLPOP", fmt.Sprint("list", i), "0")
			subscribers[i].Expect("subscribe news 1", "SUBSCRIBE", "news")
		}
		handOver(t, nodes)
		handOver(t, nodes)
		close(done)
		counting.Wait()
		pusher := nodes[1].dial()
		pusher.Expect("OK", "SELECT", "3")
		for i := range blocked {
			pusher.Expect("1", "RPUSH", fmt.Sprint("list", i), "job")
			if got := blocked[i].Text(); got != fmt.Sprint("list", i, " job") {
				t.Errorf("way %d: BLPOP got %q", i, got)
			}
			subscribers[i].ExpectEOF()
		}

		t.Log("a primary that stops passes on the clients of other nodes, and answers its own before it closes them")
		done = make(chan struct{})
		relayed, own := nodes[1].dial(), nodes[0].dial()
		relayed.Expect("PONG", "PING")
		own.Expect("PONG", "PING")
		counting.Go(func() { countUntil(t, relayed, "relayed", done) })
		counting.Go(func() { nodes[0].stop(); close(done) })
		answered := countUntilClosed(own, "own")
		counting.Wait()
		relayed.Expect(fmt.Sprint(answered), "INCRBY", "own", "0")

		t.Log("so does a node that relays")
		if strings.HasPrefix(nodes[1].ask("ROLE"), "master") {
			nodes[1], nodes[2] = nodes[2], nodes[1]
		}
		own = nodes[1].dial()
		own.Expect("OK", "MSET", "last", "0", "watcher", "0") // the stop may precede any INCR
		// A client that watches a key is never between two requests.
		watcher := nodes[1].dial()
		watcher.Expect("OK", "WATCH", "any")
		var watched int64
		counting.Go(func() { watched = countUntilClosed(watcher, "watcher") })
		counting.Go(nodes[1].stop)
		answered = countUntilClosed(own, "last")
		if got := nodes[2].ask("GET", "last"); got != fmt.Sprint(answered) {
			t.Errorf("%d INCR were answered, and the value is %q", answered, got)
		}
		counting.Wait()
		if got := nodes[2].ask("GET", "watcher"); got != fmt.Sprint(watched) {
			t.Errorf("%d INCR were answered after WATCH, and the value is %q", watched, got)
		}
	})
}

func TestRacePrimaryPortThroughCrashes(t *testing.T) {
	t.Parallel()
	a := servertest.NewAuthority(t)
	nodes := startWithPrimaryPorts(t, append(a.Flags(0), "--tls-cluster", "yes")...)

	t.Log("a crash closes the connections, and a new one waits for the successor")
	writer, idle := nodes[1].dial(), nodes[2].dial()
	writer.Expect("1", "INCR", "n")
	idle.Expect("PONG", "PING")
	var crashing sync.WaitGroup
	crashing.Go(nodes[0].crash)
	answered := max(countUntilClosed(writer, "n"), 1)
	idle.ExpectEOF()
	crashing.Wait()
	if got := nodes[1].dial().Call("INCRBY", "n", "0"); got != fmt.Sprint(answered) && got != fmt.Sprint(answered+1) {
		t.Errorf("%d INCR were answered, and the value is %q", answered, got)
	}

	t.Log("without a majority the node looks down")
	if strings.HasPrefix(nodes[2].ask("ROLE"), "master") {
		nodes[1], nodes[2] = nodes[2], nodes[1]
	}
	nodes[1].crash()
	last := nodes[2].admin()
	last.Expect("OK", "CONFIG", "SET", "cluster-node-timeout", "1000", "shutdown-timeout", "0")
	// On a slow machine the port is closed already.
	if waiter, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", nodes[2].primaryPort)); err == nil {
		defer waiter.Close()
		_, _ = io.WriteString(waiter, servertest.Encode("SET", "n", "0"))
		if reply, _ := io.ReadAll(waiter); len(reply) > 0 {
			t.Errorf("a client that has waited got %q", reply)
		}
	}
	for _, port := range []int{nodes[2].primaryPort, nodes[2].tlsPort} {
		servertest.Await(t, "the port refuses connections", func() bool {
			c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
			if err == nil {
				c.Close()
			}
			return errors.Is(err, syscall.ECONNREFUSED)
		})
	}
}

func TestRaceTLSSentinelPort(t *testing.T) {
	t.Parallel()
	a := servertest.NewAuthority(t)
	nodes := startWithPrimaryPorts(t, a.Flags(0)...)
	if !a.Refused(nodes[1].tlsSentinelPort) {
		t.Error("a client without a certificate is accepted")
	}
	c := a.Dial(nodes[1].tlsSentinelPort, true)
	c.Expect("sentinel mymaster", "ROLE")
	c.Expect("ERR unknown command 'GET': this is the Sentinel port", "GET", "a")
	c.Expect(fmt.Sprint("127.0.0.1 ", nodes[0].port), "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
	servertest.Await(t, "the other Sentinels are listed with their TLS ports", func() bool {
		return strings.Contains(c.Call("SENTINEL", "SENTINELS", "mymaster"), fmt.Sprint("port ", nodes[2].tlsSentinelPort))
	})
	c.Expect("subscribe +switch-master 1", "SUBSCRIBE", "+switch-master")
	old := nodes[0].port
	handOver(t, nodes)
	if got, want := c.Text(), fmt.Sprintf("message +switch-master mymaster 127.0.0.1 %d 127.0.0.1 %d", old, nodes[0].port); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// countUntilClosed sends INCR until the connection is closed, and returns the last reply.
func countUntilClosed(c *servertest.Client, key string) (last int64) {
	for {
		_, _ = io.WriteString(c.Conn, servertest.Encode("INCR", key)) // reading fails too
		reply, err := c.Reply()
		if err != nil {
			return last
		}
		last = reply.Int
	}
}

// The check comes before any port is opened.
func TestRacePrimaryPortNeedsAuthenticatedBus(t *testing.T) {
	secret := []string{"--cluster-secret", strings.Repeat("5e", 32)}
	for _, test := range []struct {
		flags []string
		want  bool
	}{
		{nil, false}, {secret, true}, {append(secret, "--cluster-secret-mode", "prefer"), false},
		{[]string{"--tls-replication", "yes"}, true}, {[]string{"--tls-cluster", "yes", "--tls-cluster-mode", "accept"}, false},
	} {
		c := parse(t, append([]string{"--standalone", "--primary-port", "7001", "--dir", t.TempDir()}, test.flags...)...)
		s := newServer(c, Options{Log: slog.New(slog.DiscardHandler)})
		if got := busAuthenticated(c.Bind, &s.settings); got != test.want {
			t.Errorf("%v: the bus is authenticated: %v", test.flags, got)
		}
		if !test.want {
			if err := s.open(); !errors.Is(err, errOpenBus) {
				t.Errorf("%v: the node starts with %v", test.flags, err)
			}
		}
	}
}
