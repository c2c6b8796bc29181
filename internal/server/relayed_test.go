package server

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// checkHalfClose sends a write and closes the sending side, as nc -N does.
func checkHalfClose(t *testing.T, clients []*servertest.Client) {
	for i, c := range clients {
		c.Command("INCR", fmt.Sprint("half", i))
		if err := c.Conn.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if reply, err := c.Reply(); err != nil || reply.Int != 1 {
			t.Errorf("way %d: INCR got %q, %v", i, servertest.FormatReply(reply), err)
		}
		c.ExpectEOF()
	}
}

// checkUnreadPipelines hands over while the clients have more replies waiting, and more commands to
// write, than their sockets hold. large is the value of the key "large", of some megabytes.
func checkUnreadPipelines(t *testing.T, nodes []*primaryPortNode, clients []*servertest.Client, large string) {
	const gets, lookups = 4, 200
	for _, c := range clients {
		c.Send(servertest.Encode("CLIENT", "SETNAME", "unread") + strings.Repeat(servertest.Encode("GET", "large"), gets))
	}
	servertest.Await(t, "the pipelines have begun", func() bool {
		return strings.Count(nodes[0].ask("CLIENT", "LIST"), "name=unread") == len(clients)
	})
	handOver(t, nodes)
	rest := strings.Repeat(servertest.Encode("EXISTS", strings.Repeat("k", 64<<10)), lookups)
	want := append([]string{"OK"}, strings.Fields(strings.Repeat(large+" ", gets)+strings.Repeat("0 ", lookups))...)
	var finishing sync.WaitGroup
	for i, c := range clients {
		finishing.Go(func() {
			_, _ = io.WriteString(c.Conn, rest) // reading fails too
			for n := range want {
				if reply, err := c.Reply(); err != nil || servertest.FormatReply(reply) != want[n] {
					t.Errorf("way %d: reply %d is wrong (%v)", i, n, err)
					return
				}
			}
		})
	}
	finishing.Wait()
}

func openDescriptors(t *testing.T) int {
	directory, err := os.Open("/dev/fd")
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	names, err := directory.Readdirnames(0)
	if err != nil {
		t.Fatal(err)
	}
	return len(names)
}

// The test is not parallel, because it counts the descriptors of the process.
func TestLimitsOfRelayedClients(t *testing.T) {
	nodes := startWithPrimaryPorts(t, servertest.NewAuthority(t).Flags(0)...)
	admin := nodes[0].admin()

	t.Log("they count toward maxclients, and take no descriptor of the primary")
	const limit = 100
	admin.Expect("OK", "CONFIG", "SET", "maxclients", fmt.Sprint(limit))
	before := openDescriptors(t)
	var clients []*servertest.Client
	for reply := "PONG"; reply == "PONG" && len(clients) <= limit; {
		clients = append(clients, nodes[1].dial())
		if reply = clients[len(clients)-1].Call("PING"); reply != "PONG" && reply != "ERR max number of clients reached" {
			t.Fatalf("PING got %q", reply)
		}
	}
	// Each has one descriptor in the test, and one in its node.
	if added := openDescriptors(t) - before; len(clients) < limit-10 || len(clients) > limit || added > limit*5/2 {
		t.Errorf("client %d is refused, and %d descriptors were opened", len(clients), added)
	}

	t.Log("one that does not read is closed at its output limit")
	admin.Expect("OK", "CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0")
	clients[0].Expect("subscribe news 1", "SUBSCRIBE", "news")
	message := strings.Repeat("x", 200_000)
	servertest.Await(t, "the subscriber is closed", func() bool { return admin.Call("PUBLISH", "news", message) == "0" })

	t.Log("idle ones time out")
	admin.Expect("OK", "CONFIG", "SET", "timeout", "1")
	clients[1].ExpectEOF()
}
