package reshard

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// Resharding waits for a node that restarts and then loads its keys, however long that takes.
func TestMoverWaitsForALoadingNode(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for _, replies := range [][]string{nil, {"OK", "loading:1", "loading:0"}} {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			for _, reply := range replies {
				_, _ = conn.Read(make([]byte, 100)) // the mover reports any failure
				fmt.Fprintf(conn, "+%s\r\n", reply)
			}
			conn.Close()
		}
	}()
	m, node := newMover(&remote.Dialer{}), &member{Member: remote.Member{Address: listener.Addr().String()}}
	defer m.Close()
	var out strings.Builder
	if err := m.awaitLoaded(t.Context(), &out, node); err != nil || !strings.HasPrefix(out.String(), "Waiting, because ") {
		t.Errorf("error %v after %q", err, &out)
	}
	m.failingSince[node] = time.Now().Add(-2 * outageTimeout)
	if err := m.tolerate(node, respclient.ErrorReply("LOADING Redis is loading the dataset in memory")); err != nil {
		t.Errorf("a long load is not tolerated: %v", err)
	}
}

// A cache cannot evict the keys that are still arriving.
func TestMigrationsToACacheTakeHalfOfItAtMost(t *testing.T) {
	const limit = 80 << 20
	size := partBytes("maxmemory:83886080\r\nmaxmemory_policy:allkeys-lru\r\n")
	m, target := &mover{}, &member{}
	for range 100 {
		if move := (transfer{from: &member{}, to: target}); m.mayBegin(move) {
			m.underway = append(m.underway, move)
		}
	}
	if arriving := size * len(m.underway); arriving == 0 || arriving > limit/2 {
		t.Errorf("%d migrations of %d bytes run at once", len(m.underway), size)
	}
}
