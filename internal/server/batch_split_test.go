package server

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// A pipeline of slow commands is read in short pieces, so that other clients get their turns.
func TestReadSizeFollowsTheRequests(t *testing.T) {
	for _, test := range []struct {
		splitter batchSplitter
		want     clientio.ReadSize
	}{
		{batchSplitter{}, clientio.UsualRead},
		{batchSplitter{input: 16 << 10, took: 200 * time.Microsecond}, clientio.UsualRead},
		{batchSplitter{input: 16 << 10, took: time.Millisecond}, clientio.ShortRead},
		{batchSplitter{input: 16 << 10, took: time.Millisecond, largeRequests: true}, clientio.LongRead},
	} {
		if got := test.splitter.readSize(); got != test.want {
			t.Errorf("%+v: reads of %d bytes, want %d", test.splitter, got, test.want)
		}
	}
}

// A primary that answered its peers only after the whole batch would seem sick to them.
func TestBusIsReadBetweenTheStepsOfASlowBatch(t *testing.T) {
	dir, port := t.TempDir(), fmt.Sprint(servertest.FreePorts(t, 1)[0])
	c := parse(t, "--port", port, "--bind", "127.0.0.1", "--dir", dir, "--standalone")
	s := newServer(c, Options{Log: slog.New(slog.DiscardHandler)})
	if err := s.openOn(servertest.OpenFaultyDisk(t, dir)); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(context.Background()) })
	t.Cleanup(running.Wait)
	t.Cleanup(s.loop.stop)
	clients := []*servertest.Client{servertest.Dial(t, "127.0.0.1:"+port), servertest.Dial(t, "127.0.0.1:"+port)}
	for _, c := range clients {
		c.Expect("PONG", "PING")
	}

	l, order := s.loop, make(chan string, 4)
	runSlowly := func(event core.Event) bool {
		if _, isBatch := event.(*core.ClientBatch); isBatch {
			order <- "client"
			l.mail.post(func() { order <- "bus" })
			time.Sleep(2 * slowIteration) //nolint:forbidigo // it stands for a slow command
		}
		return true
	}
	// While the loop waits, both requests arrive. Each then gets a step, as after large replies.
	paused, sent := make(chan struct{}), make(chan struct{})
	l.mail.post(func() {
		l.splitter.perInput = stepReplyBytes
		l.beforeEffects = runSlowly
		close(paused)
		<-sent
	})
	<-paused
	for _, c := range clients {
		c.Command("PING")
	}
	close(sent)
	if got := []string{<-order, <-order, <-order}; !slices.Equal(got, []string{"client", "bus", "client"}) {
		t.Errorf("the loop handles %v", got)
	}
}
