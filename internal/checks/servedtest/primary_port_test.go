package servedtest

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const primaryPort = ":7001"

// standaloneHosts returns three nodes in standalone mode that run a version of the command. The
// last has the net driver, and the others epoll.
func standaloneHosts(pkg string) (*cluster, []goroutines.Host) {
	c := newCluster("node", 1, 2, map[string]string{
		"standalone": "yes", "primary-port": primaryPort[1:], "appendfsync": "always",
		"cluster-secret": "a-secret-that-only-this-test-uses",
	})
	hosts := c.commandHosts(pkg)
	hosts[2].Args = append(hosts[2].Args, "--loop", "net")
	return c, hosts
}

func dial(address string, timeout time.Duration) (*respclient.Client, error) {
	conn, err := net.DialTimeout("tcp", address, 200*time.Millisecond)
	return &respclient.Client{Conn: conn, Timeout: timeout}, err
}

// The marks of sessionWorkload.
const (
	markMoved      = "a connection kept its state on another primary"
	markHalfClosed = "a client that had half-closed got its reply"
)

// sessionWorkload sends the commands of workload to the primary ports, on connections that have a
// database, a name and transactions. If one lost its database, the history would show that.
type sessionWorkload struct {
	*workload
	t *testing.T
	// oldNodes is set if some nodes reply CLUSTERDOWN when they reach no primary.
	oldNodes bool
	// tls, unless nil, makes the clients connect to tlsPrimaryPort.
	tls *tls.Config
}

// sessionClient is one client of a sessionWorkload.
type sessionClient struct {
	*sessionWorkload
	// conn is nil until the client has connected, and after an error.
	conn *respclient.Client
	name string
	// primary is the run ID of the node that last served conn.
	primary string
}

func (w *sessionWorkload) test(hosts []goroutines.Host) goroutines.Test {
	return goroutines.Test{
		Hosts: hosts, Duration: 12 * time.Second, Clients: 6, Every: 25 * time.Millisecond,
		Input: w.draw, Client: w.send, Recovered: w.recovered,
	}
}

// draw returns a way to send a command, the node for a new connection, and the command.
func (w *sessionWorkload) draw(r *random.Stream, n int) []string {
	node, key := w.cluster.names[r.IntN(len(w.cluster.names))], r.IntN(len(counters))
	switch choice := r.IntN(100); {
	case choice < 3:
		return []string{"admin", node, "CLUSTER", "FAILOVER"}
	case choice < 7:
		return []string{"half-close", node, "INCR", counters[key]}
	case choice < 25:
		return []string{"check", node}
	case choice < 40:
		return []string{"multi", node, "INCR", counters[key]}
	case choice < 60:
		return []string{"plain", node, "GET", keys[r.IntN(len(keys))]}
	}
	return []string{"plain", node, "GETSET", registers[key], fmt.Sprint(n)}
}

func (w *sessionWorkload) send(inputs <-chan []string) {
	c, admin := &sessionClient{sessionWorkload: w}, newClient(nil)
	for in := range inputs {
		switch way, node, command := in[0], in[1], in[2:]; {
		case len(inputs) > maxBacklog:
		case way == "admin":
			admin.sendTo(node+port, command...)
		default:
			c.perform(way, node, command...)
		}
	}
}

// perform sends a command, and drops the connection after an error.
func (c *sessionClient) perform(way, node string, command ...string) error {
	if c.conn != nil && (way == "half-close" || isClosed(c.conn.Conn)) {
		c.disconnect()
	}
	var err error
	if c.conn == nil {
		err = c.connect(node)
	}
	switch {
	case err != nil:
	case way == "check":
		err = c.checkSession()
	case way == "multi":
		err = c.transact(command)
	case way == "half-close":
		err = c.record(command, c.callAndHalfClose)
	default:
		err = c.record(command, c.conn.Call)
	}
	reply, replied := errors.AsType[respclient.ErrorReply](err)
	// A single server gives these replies too.
	cannotStore := strings.Contains(string(reply), "MISCONF") || strings.Contains(string(reply), "NOREPLICAS")
	if replied && !cannotStore && !c.oldNodes {
		c.t.Errorf("the primary port has replied %q, which clients of a single server do not expect", reply)
	}
	if err != nil || way == "half-close" {
		c.disconnect()
	}
	return err
}

func (c *sessionClient) connect(node string) error {
	address := node + primaryPort
	if c.tls != nil {
		address = node + tlsPrimaryPort
	}
	conn, err := dial(address, 3*time.Second)
	if err != nil {
		return err
	}
	if c.tls != nil {
		conn.Conn = tls.Client(conn.Conn, c.tls)
	}
	c.conn, c.name, c.primary = conn, conn.Conn.LocalAddr().String(), ""
	if _, err := conn.Call("SELECT", "3"); err != nil {
		return err
	}
	_, err = conn.Call("CLIENT", "SETNAME", c.name)
	return err
}

func (c *sessionClient) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// record adds a command to the history.
func (c *sessionClient) record(command []string, call func(...string) (resp.Value, error)) error {
	operation := c.history.Call(command)
	value, err := call(command...)
	if _, replied := errors.AsType[respclient.ErrorReply](err); replied {
		operation.Refuse()
	} else if err == nil {
		reply := convert(&value)
		operation.Return(&reply)
		goroutines.Mark(markWritten)
	} else {
		goroutines.Mark(markUnknown)
	}
	return err
}

// transact leaves a transaction open for a while, so that handovers meet it.
func (c *sessionClient) transact(command []string) error {
	for _, words := range [][]string{{"MULTI"}, command} {
		if _, err := c.conn.Call(words...); err != nil {
			return err
		}
	}
	<-time.After(100 * time.Millisecond)
	return c.record(command, func(...string) (resp.Value, error) {
		replies, err := c.conn.Call("EXEC")
		if err != nil {
			return replies, err
		}
		if len(replies.Array) != 1 {
			c.t.Fatalf("EXEC has %d replies for one command", len(replies.Array))
		}
		return replies.Array[0], nil
	})
}

func (c *sessionClient) callAndHalfClose(command ...string) (resp.Value, error) {
	if err := c.conn.Send(fmt.Appendf(nil, "%s %s\r\n", command[0], command[1])); err != nil {
		return resp.Value{}, err
	}
	if err := c.conn.Conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		return resp.Value{}, err
	}
	reply, err := c.conn.Receive()
	if err == nil {
		goroutines.Mark(markHalfClosed)
	}
	return reply, err
}

func (c *sessionClient) checkSession() error {
	info, err := c.conn.Do("INFO", "server", "replication")
	if err != nil {
		return err
	}
	name, err := c.conn.Do("CLIENT", "GETNAME")
	if err != nil {
		return err
	}
	if role := respclient.InfoField(info, "role"); name != c.name || role != "master" {
		c.t.Errorf("the connection %s has the name %q, on a node with the role %s", c.name, name, role)
	}
	primary := respclient.InfoField(info, "run_id")
	if !slices.Contains([]string{"", primary}, c.primary) {
		goroutines.Mark(markMoved)
	}
	c.primary = primary
	return nil
}

// recovered writes every key once more through each node.
func (w *sessionWorkload) recovered() error {
	for _, node := range w.cluster.names {
		c := &sessionClient{sessionWorkload: w}
		for _, key := range keys {
			if err := c.perform("plain", node, "INCR", key); err != nil {
				return fmt.Errorf("INCR %s through %s: %w", key, node, err)
			}
		}
		c.disconnect()
	}
	return nil
}

// A client of the primary port keeps its state or is closed. It gets no error reply unless a disk
// fails or too few members are in sync, and each of its commands takes effect at most once.
func TestSimulatedPrimaryPort(t *testing.T) {
	c, hosts := standaloneHosts(command)
	w := &sessionWorkload{workload: newWorkload(c), t: t}
	simulate(t, w.test(hosts), 16, markWritten, markUnknown, markMoved, markHalfClosed)
}

// The relay of the last release works with this one, on the client's node and on the primary.
func TestSimulatedRelayUpgrade(t *testing.T) {
	needLargeSize(t)
	c, hosts := standaloneHosts(filepath.Join(checkOut(t, lastRelease), "cmd", "embernode"))
	for i := range hosts {
		hosts[i].Upgrade = command
	}
	w := &sessionWorkload{workload: newWorkload(c), t: t, oldNodes: true}
	simulate(t, w.test(hosts), 6, markWritten, markMoved)
}
