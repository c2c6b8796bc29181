//go:build external && linux

package standalone

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// busiestReplica returns the replica that relays the most clients, and a function that asks the
// primary for their number.
func (s *server) busiestReplica(t *testing.T) (replica int, clients func() int) {
	address := s.primary(t)
	primary := redis.NewClient(&redis.Options{Addr: address})
	t.Cleanup(func() { primary.Close() })
	relayedBy := func(node int) int {
		list, err := primary.ClientList(t.Context()).Result()
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(list, " laddr="+s.primaryPorts[node]+" ")
	}
	replica = (slices.Index(s.addresses, address) + 1) % len(hosts)
	if other := (replica + 1) % len(hosts); relayedBy(other) > relayedBy(replica) {
		replica = other
	}
	return replica, func() int { return relayedBy(replica) }
}

// freezeReplica stops a replica's process until the primary has closed its clients.
func (s *server) freezeReplica(t *testing.T) {
	replica, clients := s.busiestReplica(t)
	t.Logf("freezing a replica with %d clients", clients())
	s.processes[replica].Signal(syscall.SIGSTOP)
	servertest.Await(t, "the end of the frozen replica's clients", func() bool { return clients() == 0 })
	s.processes[replica].Signal(syscall.SIGCONT)
	s.awaitReplicas(t)
}

// cutOffReplica drops all packets between a replica and the other nodes. It returns once a client
// has waited there in vain, and the replica refuses further ones.
func (s *server) cutOffReplica(t *testing.T) (heal func()) {
	replica, clients := s.busiestReplica(t)
	t.Logf("cutting off a replica with %d clients", clients())
	nft(t, fmt.Sprintf(`table ip partition { chain input { type filter hook input priority 0;
		ip saddr %[1]s ip daddr 127.0.1.0/24 drop; ip saddr 127.0.1.0/24 ip daddr %[1]s drop; }; }`, hosts[replica]))
	t.Cleanup(func() { nft(t, "table ip partition {}\ndelete table ip partition") }) // if the test fails before the heal
	servertest.Await(t, "the replica to refuse clients", func() bool {
		client, err := net.Dial("tcp", s.primaryPorts[replica])
		if err != nil {
			return errors.Is(err, syscall.ECONNREFUSED)
		}
		defer client.Close()
		_, _ = io.WriteString(client, "PING\r\n")
		if reply, _ := io.ReadAll(client); len(reply) > 0 {
			t.Fatalf("a replica that is cut off has replied %q", reply)
		}
		return false
	})
	return func() {
		nft(t, "delete table ip partition")
		s.awaitReplicas(t)
	}
}

func nft(t *testing.T, script string) {
	command := exec.Command("nft", "-f", "-")
	command.Stdin = strings.NewReader(script + "\n")
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("nft: %v\n%s", err, output)
	}
}
