package server

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// faultyMember is a member of a shard whose disk a test controls.
type faultyMember struct {
	*servertest.Client
	disk *servertest.FaultyDisk
}

// startFaultyShard starts a primary and two replicas, and waits until they are in sync.
func startFaultyShard(t *testing.T, args ...string) []faultyMember {
	t.Helper()
	ports := servertest.FreePorts(t, 3)
	nodes, dirs := make([]topology.Node, len(ports)), make([]string, len(ports))
	for i, port := range ports {
		nodes[i] = topology.Node{Host: "127.0.0.1", ClientPort: uint16(port), BusPort: uint16(port + config.BusPortOffset)}
		dirs[i] = t.TempDir()
	}
	if err := bootstrap.CreateCluster(nodes, dirs, 2); err != nil {
		t.Fatal(err)
	}
	var members []faultyMember
	for i, port := range ports {
		own := []string{"--port", fmt.Sprint(port), "--bind", "127.0.0.1", "--dir", dirs[i], "--shutdown-timeout", "0"}
		c := parse(t, append(own, args...)...)
		s, disk := newServer(c, Options{Log: slog.New(slog.DiscardHandler)}), servertest.OpenFaultyDisk(t, dirs[i])
		if err := s.openOn(disk); err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		// A disk may still be failed at the end.
		running.Go(func() { _ = s.Run(context.Background()) })
		t.Cleanup(running.Wait)
		t.Cleanup(s.loop.stop)
		members = append(members, faultyMember{servertest.Dial(t, fmt.Sprint("127.0.0.1:", port)), disk})
	}
	servertest.Await(t, "the replicas are in sync", func() bool { return members[0].inSyncReplicas() == "2" })
	servertest.Await(t, "the shard serves", func() bool { return members[0].Call("SET", "key", "before") == "OK" })
	return members
}

func (m faultyMember) inSyncReplicas() string {
	return m.InfoField("replication", "ember_in_sync_replicas")
}

// block stalls an operation of a disk until the test ends.
func block(t *testing.T, operation *sync.RWMutex) {
	operation.Lock()
	t.Cleanup(operation.Unlock)
}

// These are the cases of "A disk stalls" in docs/store/recovery.md. A busy signal would outlast the
// test.
func TestStalledDisk(t *testing.T) {
	t.Parallel()
	run := func(name, policy string, test func(t *testing.T, primary, replica, other faultyMember)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			members := startFaultyShard(t, "--cluster-node-timeout", "600000", "--appendfsync", policy)
			for _, m := range members {
				_ = m.Conn.SetDeadline(time.Now().Add(time.Minute))
			}
			test(t, members[0], members[1], members[2])
		})
	}
	run("writes of a replica", "everysec", func(t *testing.T, primary, replica, _ faultyMember) {
		block(t, &replica.disk.Writes)
		primary.Expect("OK", "SET", "key", "after")
	})
	run("syncs of a replica", "always", func(t *testing.T, primary, replica, _ faultyMember) {
		block(t, &replica.disk.Syncs)
		primary.Expect("OK", "SET", "key", "after")
	})
	run("writes of the primary", "everysec", func(t *testing.T, primary, replica, other faultyMember) {
		block(t, &primary.disk.Writes)
		primary.Command("SET", "stalled", "value")
		servertest.Await(t, "a replica has taken over", func() bool {
			return replica.Call("GET", "key") == "before" || other.Call("GET", "key") == "before"
		})
	})
	run("syncs of the primary", "always", func(t *testing.T, primary, replica, other faultyMember) {
		block(t, &primary.disk.Syncs)
		servertest.Dial(t, primary.Conn.RemoteAddr().String()).Command("SET", "stalled", "value")
		servertest.Await(t, "a replica serves", func() bool {
			replica, other = other, replica
			return replica.InfoField("replication", "role") == "master" && replica.Call("SET", "other", "value") == "OK"
		})
		replica.Expect("before", "GET", "key")
	})
}

// startFaultyNode starts a single node, and returns two of its clients and its disk.
func startFaultyNode(t *testing.T, loop string) (writer, observer *servertest.Client, disk *servertest.FaultyDisk) {
	t.Helper()
	dir, port := t.TempDir(), fmt.Sprint(servertest.FreePorts(t, 1)[0])
	c := parse(t, "--port", port, "--bind", "127.0.0.1", "--dir", dir, "--standalone", "--loop", loop)
	s := newServer(c, Options{Log: slog.New(slog.DiscardHandler), Host: Host{QueueLimit: 1 << 20}})
	disk = servertest.OpenFaultyDisk(t, dir)
	if err := s.openOn(disk); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(context.Background()) })
	t.Cleanup(running.Wait)
	t.Cleanup(s.loop.stop)
	writer, observer = servertest.Dial(t, "127.0.0.1:"+port), servertest.Dial(t, "127.0.0.1:"+port)
	servertest.Await(t, "the node serves", func() bool { return writer.Call("SET", "key", "before") == "OK" })
	return writer, observer, disk
}

// A client that does not wait for its replies must not fill the memory while its writes wait. The
// node still drops the writes of one that hangs up, because they could overwrite its later ones.
func TestInputOfWaitingWritesStaysUnread(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		const count = 200
		writer, observer, disk := startFaultyNode(t, loop)

		disk.Syncs.Lock()
		input := strings.Repeat(servertest.Encode("SET", "key", strings.Repeat("x", 100_000)), count)
		var sent, read int
		func() {
			defer disk.Syncs.Unlock()
			servertest.Await(t, "writes wait", func() bool { // on a busy machine, one attempt may send too little
				writer.Conn.SetWriteDeadline(time.Now().Add(300 * time.Millisecond))
				n, _ := io.WriteString(writer.Conn, input[sent:])
				sent += n
				return observer.InfoField("clients", "blocked_clients") == "1"
			})
			read, _ = strconv.Atoi(observer.InfoField("stats", "total_net_input_bytes"))
			abandonWrites(t, observer, 1)
			if loop == "epoll" { // only it can see the end of input that it has not read
				abandonWrites(t, observer, 2)
			}
		}()
		if read > len(input)/4 {
			t.Errorf("the node has read %d of %d bytes", read, len(input))
		}
		writer.Conn.SetWriteDeadline(time.Now().Add(time.Minute))
		writer.Send(input[sent:])
		for range count {
			if reply := writer.Text(); reply != "OK" {
				t.Fatal(reply)
			}
		}
		if got := observer.Call("TYPE", "abandoned"); got != "none" {
			t.Errorf("an abandoned write has created a %s", got)
		}
	})
}

// abandonWrites sends large writes, hangs up, and waits until the node has closed the connection.
func abandonWrites(t *testing.T, observer *servertest.Client, count int) {
	t.Helper()
	client := servertest.Dial(t, observer.Conn.RemoteAddr().String())
	// The node stops reading after 32 KiB, so the end of a longer request could stay unread.
	const framing = len("*3\r\n$3\r\nSET\r\n$9\r\nabandoned\r\n$32730\r\n\r\n")
	request := servertest.Encode("SET", "abandoned", strings.Repeat("x", 32<<10-framing))
	for i := range count {
		client.Send(request)
		buffered := fmt.Sprintf(" qbuf=%d ", (i+1)*len(request))
		servertest.Await(t, "the write waits", func() bool { return strings.Contains(observer.Call("CLIENT", "LIST"), buffered) })
	}
	client.Conn.Close()
	servertest.Await(t, "the client is closed", func() bool { return observer.InfoField("clients", "connected_clients") == "2" })
}
