package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// While the disk is full, reads succeed and writes are rejected. Writes resume without a restart
// when there is space again, and every acknowledged write survives a restart. The write that the
// log has rejected is not acknowledged before that.
func TestWritesResumeAfterFullDisk(t *testing.T) {
	for _, policy := range []string{"always", "everysec", "no"} {
		t.Run(policy, func(t *testing.T) {
			s, disk := openOnFaultyDisk(t, "--cluster-init", "--appendfsync", policy)
			s.loop.logs[core.DataLog].SetRetryDelay(10 * time.Millisecond)
			ended := make(chan error)
			go func() { ended <- s.Run(context.Background()) }()
			address := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), s.clientPort).String()
			c := servertest.Dial(t, address)
			servertest.Await(t, "the slots are served", func() bool { return c.Call("SET", "key", "value") == "OK" })
			for round, tries := 0, 0; round < 3; tries++ {
				disk.Fail(wal.DataLogName, syscall.ENOSPC)
				writer := servertest.Dial(t, address)
				// with always, the reply waits for space
				writer.Command("SET", fmt.Sprint("full ", round), "value")
				servertest.Await(t, "the failure is noticed", func() bool {
					connected(s) // waits until the loop has run its queued tasks
					_, works := s.loop.logs[core.DataLog].End()
					return !works
				})
				connected(s)
				c.Expect(servertest.DiskFull, "SET", "refused", "value")
				c.Expect("value", "GET", "key")
				disk.Fail(wal.DataLogName, nil)
				got := "closed"
				if reply, err := writer.Reply(); err == nil {
					got = servertest.FormatReply(reply)
				}
				servertest.Await(t, "writes are accepted", func() bool { return c.Call("SET", fmt.Sprint("room ", round), "value") == "OK" })
				switch {
				case got == "OK" && policy == "always", got == "closed" && policy != "always":
					round++
				// otherwise the node noticed the full disk first and rejected the write
				case got != servertest.DiskFull || tries > 20:
					t.Fatalf("a write on the full disk got %q", got)
				}
			}
			s.loop.stop()
			if err := <-ended; err != nil {
				t.Errorf("the server ended with %v", err)
			}
			_, address = serveInProcess(t, nil, "--dir", s.config.Dir)
			c = servertest.Dial(t, address)
			servertest.Await(t, "the keys are served", func() bool { return c.Call("GET", "key") == "value" })
			for round := range 3 {
				c.Expect("value", "GET", fmt.Sprint("full ", round))
				c.Expect("value", "GET", fmt.Sprint("room ", round))
			}
		})
	}
}

// An I/O error must not suggest `recover --damaged`, because the log may be intact.
func TestIOErrorIsNotReportedAsDamage(t *testing.T) {
	c := parse(t, "--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir())
	d := servertest.OpenFaultyDisk(t, c.Dir)
	defer d.Close()
	d.Fail(wal.DataLogName, syscall.EACCES)
	err := newServer(c, Options{Log: slog.New(slog.DiscardHandler)}).openOn(d)
	if err == nil || !strings.HasPrefix(err.Error(), "cannot load the keys in "+c.Dir+": ") || strings.Contains(err.Error(), "recover") {
		t.Errorf("the error is %v", err)
	}
}
