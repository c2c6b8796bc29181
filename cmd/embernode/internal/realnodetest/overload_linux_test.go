package realnodetest

import (
	"cmp"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

var release = flag.String("release", "", "an earlier embernode, with which TestAClientHarmsOnlyItself compares the waits")

// overload is what one client does to a shard: it sends a pipeline, or opens many connections.
type overload struct {
	name string
	// The pipeline has that many commands, each followed by INCR done.
	command string
	count   int
	// isSlow is set if a command takes so long that another client can see each of them end.
	isSlow bool
	// flooded lists the ports to which the client connects.
	flooded []portKind
}

var overloads = []overload{
	// The padding makes the node stop reading.
	{
		name: "slow commands", count: 12, isSlow: true,
		command: "DEBUG SLEEP 0.04\r\n" + servertest.Encode("EXISTS", strings.Repeat("k", 10_000)),
	},
	{name: "a command that outlasts the lease", command: "DEBUG SLEEP 1.1\r\n", count: 1},
	{name: "a huge pipeline", count: 100_000},
	{name: "unread replies", command: "GET large\r\n", count: 40},
	{name: "a flood of the client port", flooded: []portKind{clientPort}},
	{name: "a flood of the primary port", flooded: []portKind{primaryPort}},
	{name: "a flood of the cluster port", flooded: []portKind{clusterPort}},
	{name: "a flood of the HTTP port", flooded: []portKind{httpPort}},
	{name: "a flood of all ports", flooded: []portKind{primaryPort, clientPort, clusterPort, httpPort}},
}

// ending is what the client does once the node's system has all that it has sent.
type ending string

const (
	stays      ending = "stays"
	halfCloses ending = "half-closes"
	closes     ending = "closes"
	resets     ending = "resets"
)

// Whatever one client sends, and however it ends, the others wait for at most one of its commands at a
// time, no failover follows, and every command runs. At the small size each driver takes half of the
// table, with TLS in every other cell.
func TestAClientHarmsOnlyItself(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	for d, loop := range []string{"epoll", "net"} {
		t.Run(loop, func(t *testing.T) {
			t.Parallel()
			shard := startOverloadedShard(t, os.Args[0], loop)
			for o, load := range overloads {
				for e, end := range []ending{stays, halfCloses, closes, resets} {
					for s, encrypted := range []bool{false, true} {
						if isChosen := (o+e)%2 == d && (o+e/2)%2 == s; isChosen || longtest.Enabled() {
							c := overloadCase{load, end, encrypted}
							t.Run(c.String(), func(t *testing.T) { c.check(t, shard, loop) })
						}
					}
				}
			}
		})
	}
}

type overloadCase struct {
	overload
	ending    ending
	encrypted bool
}

func (c overloadCase) String() string {
	return fmt.Sprintf("%s/%s/TLS=%t", c.name, c.ending, c.encrypted)
}

// check fails if the law is broken, or if the other client waits clearly longer than with -release.
func (c overloadCase) check(t *testing.T, shard *overloadedShard, loop string) {
	wait, err := c.run(t, shard)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the longest wait is %v", wait)
	if *release == "" {
		return
	}
	before, err := c.run(t, startOverloadedShard(t, *release, loop))
	t.Logf("in the release it is %v (%v)", before, err)
	isWorse := func(wait time.Duration) bool { return wait > 2*before+200*time.Millisecond }
	if err != nil || !isWorse(wait) {
		return
	}
	// One long wait may be the machine's.
	if again, err := c.run(t, shard); err != nil || isWorse(again) {
		t.Errorf("another client waits for %v and for %v (%v), but in the release only for %v", wait, again, err, before)
	}
}

// run returns the longest wait of another client, and how the law was broken.
func (c overloadCase) run(t *testing.T, shard *overloadedShard) (wait time.Duration, err error) {
	primary, replica := shard.roles(t)
	other := &bystander{Client: primary.dial(t)}
	epoch := other.InfoField("replication", "ember_shard_epoch")
	if c.flooded != nil {
		err = c.flood(t, other, primary, replica)
	} else {
		err = c.pipeline(t, other, primary.connect(t, c.encrypted))
	}
	if now := other.InfoField("replication", "ember_shard_epoch"); now != epoch {
		err = errors.Join(err, fmt.Errorf("epoch %s has become %s", epoch, now))
	}
	return other.longestWait, err
}

// bystander is the other client.
type bystander struct {
	*servertest.Client
	longestWait time.Duration
}

// countDone returns how many of the pipeline's commands have run. It finds that out with a write.
func (b *bystander) countDone() (int, error) {
	began := time.Now()
	b.Send("MULTI\r\nINCR bystander\r\nINCRBY done 0\r\nEXEC\r\n")
	var reply string
	for range 4 {
		value, err := b.Reply()
		if err != nil {
			return 0, fmt.Errorf("the other client: %w", err)
		}
		reply = servertest.FormatReply(value)
	}
	b.longestWait = max(b.longestWait, time.Since(began))
	_, done, _ := strings.Cut(reply, " ")
	count, err := strconv.Atoi(done)
	if err != nil {
		return 0, fmt.Errorf("the other client got %q", reply)
	}
	return count, nil
}

// giveUpAfter is the time without progress after which commands count as dropped.
const giveUpAfter = 15 * time.Second

func (c overloadCase) pipeline(t *testing.T, other *bystander, conn net.Conn) error {
	other.Expect("OK", "MSET", "done", "0", "large", strings.Repeat("v", 256<<10))
	sent := make(chan error, 1)
	go func() { sent <- c.send(conn) }()
	progressAt, longestRun := time.Now(), 0
	for done, poll := 0, time.Tick(time.Millisecond); done < c.count; <-poll {
		now, err := other.countDone()
		if err != nil {
			return err
		}
		if now > done {
			progressAt = time.Now()
		} else if time.Since(progressAt) > giveUpAfter {
			return fmt.Errorf("only %d of %d commands have run", done, c.count)
		}
		longestRun = max(longestRun, now-done)
		done = now
	}
	// On an idle machine it is one. On a busy one the other client is sometimes late itself.
	if c.isSlow && longestRun > c.count/2 {
		return fmt.Errorf("%d of %d slow commands have run while the other client waited", longestRun, c.count)
	}
	return <-sent
}

// send writes the pipeline and ends. Only then does it read the replies, if it still can.
func (c overloadCase) send(conn net.Conn) error {
	if _, err := io.WriteString(conn, strings.Repeat(c.command+"INCR done\r\n", c.count)); err != nil {
		return err
	}
	if err := errors.Join(awaitDelivery(conn), c.ending.apply(conn)); err != nil || c.ending == closes || c.ending == resets {
		return err
	}
	replies := respclient.Client{Conn: conn}
	for last := ""; last != strconv.Itoa(c.count); {
		value, err := replies.Next()
		if err != nil {
			return fmt.Errorf("after the reply %.20q: %w", last, err)
		}
		last = servertest.FormatReply(value)
	}
	if c.ending == halfCloses {
		if _, err := replies.Next(); !errors.Is(err, io.EOF) {
			return fmt.Errorf("after the last reply: %w, want an orderly close", err)
		}
	}
	return nil
}

func socketOf(conn net.Conn) *net.TCPConn {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	return conn.(*net.TCPConn)
}

// awaitDelivery waits until the peer's system has acknowledged all output, which a reset would discard.
func awaitDelivery(conn net.Conn) error {
	raw, err := socketOf(conn).SyscallConn()
	for unsent, poll := 1, time.Tick(time.Millisecond); err == nil && unsent > 0; <-poll {
		var ioctlErr error
		err = raw.Control(func(fd uintptr) { unsent, ioctlErr = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
		err = cmp.Or(err, ioctlErr)
	}
	return err
}

func (e ending) apply(conn net.Conn) error {
	switch e {
	case halfCloses:
		return conn.(interface{ CloseWrite() error }).CloseWrite()
	case closes:
		return conn.Close()
	case resets:
		return errors.Join(socketOf(conn).SetLinger(0), socketOf(conn).Close())
	case stays:
	}
	return nil
}

const (
	// openFileLimit is that of the nodes. A flood has that many connections to each port.
	openFileLimit = 400
	// spareFiles must stay free, because a node also needs some for a moment, as when it dials a peer.
	spareFiles = 32
)

// flood checks that the nodes can still write and open files during a flood.
func (c overloadCase) flood(t *testing.T, other *bystander, nodes ...*overloadedNode) error {
	var operators []*servertest.Client
	for _, n := range nodes {
		operators = append(operators, n.dial(t))
	}
	var flood []net.Conn
	defer func() {
		for _, conn := range flood {
			_ = resets.apply(conn) // it may have ended
		}
	}()
	for _, n := range nodes {
		for _, kind := range c.flooded {
			for range openFileLimit {
				conn, err := net.Dial("tcp", n.address(kind, c.encrypted))
				if errors.Is(err, unix.ECONNRESET) {
					continue
				} else if err != nil {
					return err
				}
				flood = append(flood, conn)
				if c.encrypted {
					_, _ = io.WriteString(conn, "\x16\x03\x01") // a handshake begins, unless the node has closed
				}
			}
		}
	}
	for _, conn := range flood {
		_ = c.ending.apply(conn) // the node may have closed it
	}
	for _, operator := range operators {
		if _, err := other.countDone(); err != nil {
			return err
		}
		// Setting a certificate reads its file. SAVE would wait for the next second.
		_, certificate, _ := strings.Cut(operator.Call("CONFIG", "GET", "tls-cert-file"), " ")
		if reply := operator.Call("CONFIG", "SET", "tls-cert-file", certificate); reply != "OK" {
			return fmt.Errorf("the node cannot open a file: %s", reply)
		}
		open, err := os.ReadDir("/proc/" + operator.InfoField("server", "process_id") + "/fd")
		if err != nil {
			return err
		}
		if free := openFileLimit - len(open); free < spareFiles {
			return fmt.Errorf("the node can open only %d more files", free)
		}
	}
	return nil
}

// portKind is the index of a port in overloadedNode.ports. That of its TLS variant follows it.
type portKind int

const (
	clientPort  portKind = 0
	primaryPort portKind = 2
	httpPort    portKind = 4
	portsOfNode          = 5
	clusterPort portKind = -1
)

type overloadedNode struct{ ports []int }

func (n *overloadedNode) address(kind portKind, encrypted bool) string {
	switch {
	case kind == clusterPort:
		return fmt.Sprint("127.0.0.1:", n.ports[clientPort]+config.BusPortOffset)
	case encrypted && kind != httpPort:
		kind++
	}
	return fmt.Sprint("127.0.0.1:", n.ports[kind])
}

// info returns a section of INFO, or "" if the node does not listen yet or has no room for a client.
func (n *overloadedNode) info(section string) string {
	conn, err := net.Dial("tcp", n.address(clientPort, false))
	if err != nil {
		return ""
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, "INFO "+section+"\r\n") // an error shows in the reply
	value, _ := (&respclient.Client{Conn: conn}).Next()
	return string(value.Str)
}

// dial connects once the last flood has gone.
func (n *overloadedNode) dial(t *testing.T) *servertest.Client {
	servertest.Await(t, "the node has room for clients", func() bool {
		count, err := strconv.Atoi(respclient.InfoField(n.info("clients"), "connected_clients"))
		return err == nil && count < 10
	})
	return servertest.Dial(t, n.address(clientPort, false))
}

// overloadedShard is three nodes in standalone mode, with every kind of port.
type overloadedShard struct {
	nodes []*overloadedNode
}

func startOverloadedShard(t *testing.T, program, loop string) *overloadedShard {
	s, authority, ports := &overloadedShard{}, servertest.NewAuthority(t), servertest.FreePorts(t, 3*portsOfNode)
	var seeds []string
	for i := range 3 {
		n := &overloadedNode{ports[i*portsOfNode:]}
		s.nodes = append(s.nodes, n)
		seeds = append(seeds, n.address(clientPort, false))
	}
	for _, n := range s.nodes {
		command := exec.Command("sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$@"`, openFileLimit), "sh", program,
			"--standalone", "--bind", "127.0.0.1", "--dir", t.TempDir(), "--loop", loop, "--seed-peers", strings.Join(seeds, ","),
			"--port", fmt.Sprint(n.ports[clientPort]), "--http-address", n.address(httpPort, false), "--tls-auth-clients", "no",
			"--primary-port", fmt.Sprint(n.ports[primaryPort]), "--tls-primary-port", fmt.Sprint(n.ports[primaryPort+1]),
			"--enable-debug-command", "yes")
		command.Args = append(command.Args, authority.Flags(n.ports[clientPort+1])...)
		command.Env = append(os.Environ(), nodetest.AsCommand+"=1")
		nodetest.Launch(t, command)
	}
	return s
}

// roles waits until both replicas are in sync, and returns the primary and one of them.
func (s *overloadedShard) roles(t *testing.T) (primary, replica *overloadedNode) {
	servertest.Await(t, "both replicas are in sync", func() bool {
		for i, n := range s.nodes {
			info := n.info("replication")
			if respclient.InfoField(info, "role") == "master" && respclient.InfoField(info, "ember_in_sync_replicas") == "2" {
				primary, replica = s.nodes[i], s.nodes[(i+1)%len(s.nodes)]
			}
		}
		return primary != nil
	})
	return primary, replica
}

// connect returns a connection for the pipeline.
func (n *overloadedNode) connect(t *testing.T, encrypted bool) net.Conn {
	conn := servertest.Dial(t, n.address(clientPort, encrypted)).Conn
	if !encrypted {
		return conn
	}
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
}
