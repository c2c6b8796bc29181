package realnodetest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// forward proxies TCP, and optionally UDP, from one address to another, like a container's
// published port. The target sees the proxy's address as the source.
func forward(t *testing.T, from, to string, datagrams bool) {
	t.Helper()
	listener, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			outside, err := listener.Accept()
			if err != nil {
				return
			}
			inside, err := net.Dial("tcp", to)
			if err != nil {
				outside.Close()
				continue
			}
			pipe := func(to, from net.Conn) {
				_, _ = io.Copy(to, from) // the endpoints report any error
				to.Close()
			}
			go pipe(inside, outside)
			go pipe(outside, inside)
		}
	}()
	if datagrams {
		forwardDatagrams(t, from, to, func(data []byte) [][]byte { return [][]byte{data} })
	}
}

// forwardDatagrams proxies UDP, with one socket per sender so that replies find their way back. The
// target receives the datagrams that tamper returns.
func forwardDatagrams(t *testing.T, from, to string, tamper func([]byte) [][]byte) {
	t.Helper()
	outside, err := net.ListenPacket("udp", from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { outside.Close() })
	go func() {
		inside := map[string]net.Conn{}
		buffer := make([]byte, 2000)
		for {
			n, sender, err := outside.ReadFrom(buffer)
			if err != nil {
				break
			}
			socket := inside[sender.String()]
			if socket == nil {
				if socket, err = net.Dial("udp", to); err != nil {
					continue
				}
				inside[sender.String()] = socket
				go sendBack(outside, sender, socket)
			}
			for _, datagram := range tamper(buffer[:n]) {
				_, _ = socket.Write(datagram) // datagrams may be lost
			}
		}
		for _, socket := range inside {
			socket.Close()
		}
	}()
}

func sendBack(outside net.PacketConn, sender net.Addr, inside net.Conn) {
	buffer := make([]byte, 2000)
	for {
		n, err := inside.Read(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue // the target is not listening yet
		}
		_, _ = outside.WriteTo(buffer[:n], sender)
	}
}

// Nodes that are reachable only through port forwarding form a cluster.
func TestJoinBehindForwarders(t *testing.T) {
	t.Parallel()
	ports := servertest.FreePorts(t, 6)
	bound, outside := ports[:3], ports[3:]
	var clients []*servertest.Client
	for i, port := range outside {
		forward(t, fmt.Sprintf("127.0.0.2:%d", port), fmt.Sprintf("127.0.0.1:%d", bound[i]), false)
		forward(t, fmt.Sprintf("127.0.0.2:%d", port+config.BusPortOffset), fmt.Sprintf("127.0.0.1:%d", bound[i]+config.BusPortOffset), true)
		args := []string{"--port", fmt.Sprint(bound[i]), "--cluster-node-timeout", "600", "--cluster-secret", oldSecret,
			"--cluster-announce-ip", "127.0.0.2", "--cluster-announce-port", fmt.Sprint(port),
			"--cluster-announce-bus-port", fmt.Sprint(port + config.BusPortOffset)}
		if i == 0 {
			args = append(args, "--cluster-init")
		} else {
			args = append(args, "--seed-peers", fmt.Sprintf("127.0.0.2:%d", outside[i-1]))
		}
		clients = append(clients, servertest.Dial(t, nodetest.Start(t, t.TempDir(), args...).Address()))
	}
	for i, c := range clients {
		servertest.Await(t, fmt.Sprintf("node %d is in the cluster", i), func() bool {
			info := c.Call("CLUSTER", "INFO")
			return strings.Contains(info, "cluster_known_nodes:3\r") && strings.Contains(info, "cluster_state:ok")
		})
		nodetest.AwaitPeers(c)
		nodes := c.Call("CLUSTER", "NODES")
		for _, port := range outside {
			if !strings.Contains(nodes, fmt.Sprintf(" 127.0.0.2:%d@%d ", port, port+config.BusPortOffset)) {
				t.Errorf("node %d knows no peer at port %d:\n%s", i, port, nodes)
			}
		}
	}
	clients[2].Expect(fmt.Sprintf("MOVED 12182 127.0.0.2:%d", outside[0]), "GET", "foo")
}

// Peers and clients reach nodes behind port forwarding at their announced addresses, with and
// without a cluster secret.
func TestNodesBehindForwarders(t *testing.T) {
	t.Parallel()
	for _, secret := range []string{"", oldSecret} {
		t.Run(fmt.Sprintf("sealed=%v", secret != ""), func(t *testing.T) {
			ports := servertest.FreePorts(t, 4)
			bound, outside := ports[:2], ports[2:]
			nodes := make([]topology.Node, len(bound))
			for i, port := range outside {
				nodes[i] = topology.Node{
					Host: "127.0.0.2", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset), Hostname: fmt.Sprintf("node-%d.example", i),
				}
				forward(t, fmt.Sprintf("127.0.0.2:%d", port), fmt.Sprintf("127.0.0.1:%d", bound[i]), false)
				forward(t, fmt.Sprintf("127.0.0.2:%d", port+config.BusPortOffset), fmt.Sprintf("127.0.0.1:%d", bound[i]+config.BusPortOffset), true)
			}
			dirs := nodetest.CreateClusterAt(t, nodes)
			var clients []*servertest.Client
			for i, dir := range dirs {
				p := nodetest.Start(t, dir, "--port", fmt.Sprint(bound[i]), "--cluster-node-timeout", "600", "--cluster-secret", secret,
					"--cluster-announce-ip", "127.0.0.2", "--cluster-announce-port", fmt.Sprint(outside[i]),
					"--cluster-announce-bus-port", fmt.Sprint(outside[i]+config.BusPortOffset), "--cluster-announce-hostname", nodes[i].Hostname)
				if strings.Contains(p.Log.String(), "another address") {
					t.Errorf("the announced address differs from the configuration:\n%s", p.Log)
				}
				clients = append(clients, servertest.Dial(t, p.Address()))
			}
			for _, c := range clients {
				nodetest.AwaitPeers(c)
				nodetest.AwaitServed(t, c)
			}
			slot := fmt.Sprint("MOVED 12182 127.0.0.2:", outside[1])
			clients[0].Expect(slot, "GET", "foo")
			c := servertest.NewClusterClient(t, clients[0].Conn.RemoteAddr().String())
			if _, err := c.Call("SET", "foo", "bar"); err != nil {
				t.Error(err)
			}
			clients[1].Expect("bar", "GET", "foo")
			if table := clients[0].Call("CLUSTER", "SLOTS"); !strings.Contains(table, fmt.Sprint("16383 127.0.0.2 ", outside[1])) {
				t.Errorf("CLUSTER SLOTS lacks the announced address: %s", table)
			}

			clients[0].Expect("OK", "CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname")
			clients[0].Expect(fmt.Sprint("MOVED 12182 node-1.example:", outside[1]), "GET", "foo")
			clients[0].Expect("OK", "CONFIG", "SET", "cluster-preferred-endpoint-type", "unknown-endpoint")
			clients[0].Expect(fmt.Sprint("MOVED 12182 :", outside[1]), "GET", "foo")
			clients[0].Expect("OK", "CONFIG", "SET", "cluster-preferred-endpoint-type", "ip")
			clients[0].Expect(slot, "GET", "foo")
		})
	}
}

// Nodes talk to each other over IPv6 and serve clients over both IPv4 and IPv6.
func TestClusterOverIPv6(t *testing.T) {
	t.Parallel()
	needIPv6(t)
	ports := servertest.FreePorts(t, 2)
	nodes := make([]topology.Node, len(ports))
	for i, port := range ports {
		nodes[i] = topology.Node{Host: "::1", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset)}
	}
	for _, bind := range []string{"::1 127.0.0.1", "127.0.0.1 -::1 -192.0.2.1", "* -::*"} {
		t.Run(bind, func(t *testing.T) {
			var clients []*servertest.Client
			for i, dir := range nodetest.CreateClusterAt(t, nodes) {
				args := append([]string{"--bind"}, strings.Fields(bind)...)
				p := nodetest.Start(t, dir, append(args, "--port", fmt.Sprint(ports[i]), "--cluster-node-timeout", "600",
					"--cluster-announce-ip", "::1", "--cluster-secret", oldSecret)...)
				clients = append(clients, servertest.Dial(t, netip.AddrPortFrom(netip.IPv6Loopback(), uint16(ports[i])).String()),
					servertest.Dial(t, p.Address()))
			}
			for _, c := range clients {
				nodetest.AwaitPeers(c)
				nodetest.AwaitServed(t, c)
			}
			clients[0].Expect(fmt.Sprint("MOVED 12182 ::1:", ports[1]), "GET", "foo")
			c := servertest.NewClusterClient(t, clients[0].Conn.RemoteAddr().String())
			if _, err := c.Call("SET", "foo", "bar"); err != nil {
				t.Error(err)
			}
			clients[2].Expect("bar", "GET", "foo")
		})
	}
}

// A node that listens on all interfaces joins over IPv6 and learns its own address from its peer.
func TestJoinOverIPv6(t *testing.T) {
	t.Parallel()
	needIPv6(t)
	ports := servertest.FreePorts(t, 2)
	first := nodetest.Start(t, t.TempDir(), "--port", fmt.Sprint(ports[0]), "--bind", "::1", "127.0.0.1", "--cluster-init",
		"--cluster-secret", oldSecret)
	second := nodetest.Start(t, t.TempDir(), "--port", fmt.Sprint(ports[1]), "--bind", "*", "-::*",
		"--seed-peers", fmt.Sprintf("[::1]:%d", ports[0]), "--cluster-secret", oldSecret)
	for _, p := range []*nodetest.Process{first, second} {
		c := servertest.Dial(t, p.Address())
		servertest.Await(t, "both nodes are known by IPv6", func() bool {
			nodes := c.Call("CLUSTER", "NODES")
			return strings.Contains(nodes, fmt.Sprintf(" ::1:%d@", ports[0])) && strings.Contains(nodes, fmt.Sprintf(" ::1:%d@", ports[1]))
		})
		nodetest.AwaitPeers(c)
	}
	second.AwaitLog("msg=serving")
	servertest.Dial(t, second.Address()).Expect(fmt.Sprintf("MOVED 12182 ::1:%d", ports[0]), "GET", "foo")
}

// needIPv6 skips the test unless ::1 is available.
func needIPv6(t *testing.T) {
	t.Helper()
	listener, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		longtest.Skip(t, "this host has no IPv6: %v", err)
	}
	listener.Close()
}
