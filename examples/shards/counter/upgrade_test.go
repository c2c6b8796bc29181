package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// lastRelease is the commit of Ember 0.8.0.
const lastRelease = "413fe458"

// buildLastRelease builds this program as it was in that release.
func buildLastRelease(t *testing.T) string {
	if exec.Command("git", "cat-file", "-e", lastRelease+"^{commit}").Run() != nil && os.Getenv("EMBER_NO_SKIP") == "" {
		t.Skip("it needs git and the history of Ember's repository") //nolint:forbidigo // an example cannot import longtest
	}
	dir := t.TempDir()
	const script = `git -C ../../.. archive "$0" | tar -x -C "$1" && go build -C "$1/examples/shards" -trimpath -o "$1/counter" ./counter`
	if output, err := exec.Command("sh", "-c", script, lastRelease, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return filepath.Join(dir, "counter")
}

// A cluster of the last release is upgraded under load. While both releases run, each process is killed
// once, so either release takes over from the other. The cluster then rolls back.
func TestUpgrade(t *testing.T) {
	t.Setenv("COUNTER_SERVE", "1")
	old := buildLastRelease(t)
	t.Run("volatile", func(t *testing.T) { upgrade(t, old, false) })
	t.Run("durable", func(t *testing.T) { upgrade(t, old, true) })
}

func upgrade(t *testing.T, old string, durable bool) {
	d := &demo{program: old, dir: t.TempDir(), durable: durable}
	d.ctx, d.fail = context.WithCancelCause(t.Context())
	all := d.plan(3)
	programs := []string{old, old, old}
	restart := func(i int, signal syscall.Signal, down time.Duration) {
		d.stop(signal, all[i])
		d.sleep(down)
		d.program = programs[i]
		d.start(all[i])
	}
	var finished atomic.Bool
	var clients sync.WaitGroup
	d.start(all...)
	for i := range demoClients {
		clients.Go(func() { d.runClient(fmt.Sprint("key-", i), &finished) })
	}
	d.report(io.Discard, "the start", true)
	for upgraded := range all {
		programs[upgraded] = os.Args[0]
		restart(upgraded, syscall.SIGTERM, 0)
		d.report(t.Output(), fmt.Sprint(upgraded+1, " upgraded"), true)
		for i := 0; i < len(all) && upgraded < 2; i++ {
			restart(i, syscall.SIGKILL, 3*time.Second)
			d.record(func() {
				if d.longestPause > 8*time.Second {
					d.fail(fmt.Errorf("writes have paused for %v", d.longestPause))
				}
			})
			d.report(t.Output(), fmt.Sprint("member ", i, " killed"), false)
		}
	}
	for i := range all {
		programs[i] = old
		restart(i, syscall.SIGTERM, 0)
		d.report(t.Output(), fmt.Sprint(i+1, " rolled back"), true)
	}
	finished.Store(true)
	clients.Wait()
	if err := context.Cause(d.ctx); err != nil {
		t.Error(err)
	}
	d.fail(nil)
	for _, p := range all {
		if p.command != nil {
			_ = p.command.Wait() // it has been killed
		}
	}
}
