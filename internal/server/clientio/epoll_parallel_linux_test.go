package clientio

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core"
)

// Many TLS clients and a plain one get their own bytes back, in order, while workers share the
// reads and writes. One client leaves without reading, and half of the sockets accept only a part
// of a write.
func TestRaceWorkersShareTLSClients(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(5))
	h := newDriverHarness(t, "epoll")
	h.options.MaxClients = 100
	h.Configure(h.options)
	plain, _ := h.connect()
	connections := []io.ReadWriteCloser{plain.Conn}
	for range 3 * minShare / callCost {
		c := h.connectTLS(tls.VersionTLS13, "")
		c.socket.passes = true
		connections = append(connections, c)
	}
	d := h.Driver.(*epollDriver)
	for _, c := range d.connections[len(connections)/2:] {
		if err := syscall.SetsockoptInt(c.socket, syscall.SOL_SOCKET, syscall.SO_SNDBUF, 8<<10); err != nil {
			t.Fatal(err)
		}
	}

	var clients sync.WaitGroup
	var left atomic.Int64
	for i, c := range connections {
		sent := make([]byte, 300_000+i)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(sent)
		check(c.Write(sent[:1000])) // so that all are ready in the first iteration
		if i == 1 {
			c.Close()
			continue
		}
		left.Add(1)
		clients.Go(func() { _, _ = c.Write(sent[1000:]) }) // an error shows up in the comparison
		clients.Go(func() {
			got := make([]byte, len(sent))
			if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, sent) {
				t.Errorf("client %d gets other bytes, or %v", i, err)
			}
			left.Add(-1)
			h.Wake()
		})
	}
	sharedReads, sharedWrites := false, false
	for left.Load() > 0 {
		d.helpers = nil
		r := h.Wait(core.Never)
		sharedReads = sharedReads || d.helpers != nil
		for _, in := range r.Batch.Inputs {
			h.Send(in.Client, in.Bytes, false)
		}
		d.helpers = nil
		h.Flush()
		sharedWrites = sharedWrites || d.helpers != nil
	}
	clients.Wait()
	if !sharedReads || !sharedWrites {
		t.Errorf("reads were shared: %t, and writes: %t", sharedReads, sharedWrites)
	}
}
