package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// kills is how often a process is killed in all: go test ./cmd/embernode -run Killed -kills 200
var kills = flag.Int("kills", 6, "how often the tests of durability kill a node")

// silence is a log that go-redis cannot fill with the ends of the nodes that tests kill.
type silence struct{}

func (silence) Printf(context.Context, string, ...any) {}

// writers are clients that write while a node ends, each its own keys, in order.
type writers struct {
	t       *testing.T
	client  *redis.ClusterClient
	round   int
	stop    context.CancelFunc
	waiting sync.WaitGroup
	// acked is, by writer, how many of its keys were acknowledged.
	acked [8]atomic.Int64
}

// writeTo starts writers. The keys of a round are named by it.
func writeTo(t *testing.T, p *process, round int) *writers {
	t.Helper()
	redis.SetLogger(silence{})
	ctx, stop := context.WithCancel(t.Context())
	// A client that repeats what it has no answer to must not hide an error from the test.
	w := &writers{t: t, round: round, stop: stop, client: redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{p.address()}, MaxRedirects: -1, MaxRetries: -1})}
	for writer := range w.acked {
		w.waiting.Go(func() {
			for n := 0; ; n++ {
				if err := w.client.Set(ctx, w.key(writer, n), strconv.Itoa(n), 0).Err(); err != nil {
					return
				}
				w.acked[writer].Add(1)
			}
		})
	}
	w.await(1)
	return w
}

// await waits until each writer has had so many answers.
func (w *writers) await(answers int) {
	w.t.Helper()
	servertest.Await(w.t, "all write", func() bool { return slices.Min(w.sofar()) >= answers })
}

func (w *writers) key(writer, n int) string { return fmt.Sprintf("%d:%d:%d", w.round, writer, n) }

// end waits until the writers have seen the end of the node.
func (w *writers) end() {
	w.waiting.Wait()
	w.stop()
	w.client.Close()
}

// sofar returns how many keys of each writer have been acknowledged by now.
func (w *writers) sofar() []int {
	counts := make([]int, len(w.acked))
	for writer := range counts {
		counts[writer] = int(w.acked[writer].Load())
	}
	return counts
}

// check looks for the first keys of each writer, and returns how many they are.
func (w *writers) check(c *servertest.Client, counts []int) (all int) {
	w.t.Helper()
	for writer, count := range counts {
		var gets strings.Builder
		for n := range count {
			gets.WriteString(servertest.Encode("GET", w.key(writer, n)))
		}
		c.Send(gets.String())
		for n := range count {
			if got := c.Text(); got != strconv.Itoa(n) {
				w.t.Errorf("%s is %q; writer %d had %d answers", w.key(writer, n), got, writer, count)
			}
		}
		all += count
	}
	return all
}

// loaded starts a node again and returns a client of it.
func loaded(t *testing.T, dir string, args ...string) (*process, *servertest.Client) {
	t.Helper()
	p := start(t, dir, args...)
	c := servertest.Dial(t, p.address())
	servertest.Await(t, "the slots are served", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
	return p, c
}

// keyLeftIn returns the directory of a node that has stopped, and has a key.
func keyLeftIn(t *testing.T, args ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	p, c := loaded(t, dir, append(args, "--cluster-init")...)
	c.Expect("OK", "SET", "key", "value")
	p.stop(syscall.SIGTERM)
	return dir
}

// TestKilledNodesKeepWhatWasAcknowledged kills a node under load again and again, always on the same directory. Whatever the policy, an answer
// means that the system has the write: only a failure of the machine could cost some of them.
func TestKilledNodesKeepWhatWasAcknowledged(t *testing.T) {
	t.Parallel()
	for policy := range wal.SyncPolicies {
		t.Run(policy, func(t *testing.T) {
			dir := t.TempDir()
			args := []string{"--cluster-init", "--appendfsync", policy}
			p, _ := loaded(t, dir, args...)
			acked := 0
			for round := range max(1, *kills/len(wal.SyncPolicies)) {
				w := writeTo(t, p, round)
				w.await(5 + round%10)
				p.kill()
				w.end()
				var c *servertest.Client
				p, c = loaded(t, dir, args...)
				acked += w.check(c, w.sofar())
				c.Close()
			}
			t.Logf("%d writes were acknowledged", acked)
			p.stop(syscall.SIGTERM)
		})
	}
}

// TestOrderlyEndsLoseNothing stops a node under load in all ways that there are, with the policy that syncs the least.
func TestOrderlyEndsLoseNothing(t *testing.T) {
	dir := t.TempDir()
	args := []string{"--cluster-init", "--appendfsync", "no"}
	p, _ := loaded(t, dir, args...)
	for round, end := range []func(){
		func() { p.stop(syscall.SIGTERM) },
		func() { servertest.Dial(t, p.address()).Command("SHUTDOWN"); <-p.ended },
		func() { servertest.Dial(t, p.address()).Command("SHUTDOWN", "NOSAVE"); <-p.ended },
	} {
		w := writeTo(t, p, round)
		w.await(10)
		end()
		w.end()
		if code := p.command.ProcessState.ExitCode(); code != 0 {
			t.Errorf("exit status %d:\n%s", code, p.log)
		}
		var c *servertest.Client
		p, c = loaded(t, dir, args...)
		w.check(c, w.sofar())
		if strings.Contains(p.log.String(), "cut off") {
			t.Errorf("the log was not complete:\n%s", p.log)
		}
	}
}

// TestKeysInMemoryOnly has a node keep nothing on disk, tells of keys that lie there, and gives them back.
func TestKeysInMemoryOnly(t *testing.T) {
	dir := keyLeftIn(t)
	p, c := loaded(t, dir, "--appendonly", "no")
	if !strings.Contains(p.log.String(), keysNotLoaded) {
		t.Errorf("no warning:\n%s", p.log)
	}
	c.Expect("0", "DBSIZE")
	c.Expect("OK", "SET", "lost", "value")
	p.stop(syscall.SIGTERM)

	_, c = loaded(t, dir)
	c.Expect("value", "GET", "key")
	c.Expect("1", "DBSIZE")
}

const keysNotLoaded = "there are keys in the directory, which are not loaded, as appendonly is no"

// TestNoKeysAreMissed does not tell of keys where there never were any, though a node that was killed has left a long file.
func TestNoKeysAreMissed(t *testing.T) {
	dir := t.TempDir()
	p, _ := loaded(t, dir, "--cluster-init", "--appendfsync", "always")
	servertest.Await(t, "room is reserved", func() bool {
		info, err := os.Stat(filepath.Join(dir, "data-000001.wal"))
		return err == nil && info.Size() >= wal.DataReserve
	})
	p.kill()
	if p, _ = loaded(t, dir, "--appendonly", "no"); strings.Contains(p.log.String(), keysNotLoaded) {
		t.Errorf("there never was a key:\n%s", p.log)
	}
}

// TestAppendOnlyIsTurnedOnAndOff changes the setting while a node serves. What was written without a log is in it from then on.
func TestAppendOnlyIsTurnedOnAndOff(t *testing.T) {
	dir := t.TempDir()
	p, c := loaded(t, dir, "--cluster-init", "--appendonly", "no")
	c.Expect("OK", "SET", "early", "value")
	for i := range 3 {
		c.Expect("OK", "CONFIG", "SET", "appendonly", "yes")
		servertest.Await(t, "the log holds all keys", func() bool {
			return c.InfoField("persistence", "aof_enabled") == "1" && c.InfoField("persistence", "aof_rewrite_in_progress") == "0"
		})
		c.Expect("OK", "SET", fmt.Sprint("on ", i), "value")
		if i < 2 {
			c.Expect("OK", "CONFIG", "SET", "appendonly", "no")
			c.Expect("OK", "SET", fmt.Sprint("off ", i), "value")
		}
	}
	p.stop(syscall.SIGTERM)
	_, c = loaded(t, dir)
	for _, key := range []string{"early", "on 0", "off 0", "on 1", "off 1", "on 2"} {
		c.Expect("value", "GET", key)
	}
}

// TestAnEndWaitsForTheFirstKeys ends a node that has been told a moment ago to keep its keys on disk: the next start has them, not those from before.
func TestAnEndWaitsForTheFirstKeys(t *testing.T) {
	dir := t.TempDir()
	p, c := loaded(t, dir, "--cluster-init")
	c.Expect("OK", "SET", "key", "old")
	c.Expect("OK", "CONFIG", "SET", "appendonly", "no")
	c.Expect("OK", "SET", "key", "new")
	for i := range 100 {
		c.Expect("OK", "SET", fmt.Sprint(i), strings.Repeat("v", 100_000))
	}
	c.Expect("OK", "CONFIG", "SET", "appendonly", "yes")
	if code := p.stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit status %d:\n%s", code, p.log)
	}
	_, c = loaded(t, dir)
	c.Expect("new", "GET", "key")
	c.Expect("101", "DBSIZE")
}

// TestSavingWithoutAPolicy has SAVE and WAITAOF sync the log that is left to the operating system otherwise.
func TestSavingWithoutAPolicy(t *testing.T) {
	_, c := loaded(t, t.TempDir(), "--cluster-init", "--appendfsync", "no")
	for _, words := range [][]string{{"OK", "SAVE"}, {"1 0", "WAITAOF", "1", "0", "0"}} {
		c.Expect("OK", "SET", "key", words[1])
		if got := c.InfoField("persistence", "aof_unsynced_bytes"); got == "0" {
			t.Error("a write is synced that the system was to write when it likes")
		}
		c.Expect(words[0], words[1:]...)
		if got := c.InfoField("persistence", "aof_unsynced_bytes"); got != "0" {
			t.Errorf("%s bytes are not synced behind %s", got, words[1])
		}
	}
}

// TestKeysInMemoryAreSaved has a node without a log save its keys as Redis does: when enough has changed, and when it ends.
func TestKeysInMemoryAreSaved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := []string{"--cluster-init", "--appendonly", "no", "--save", "1", "1", "--save", "3600", "5"}
	p, c := loaded(t, dir, args...)
	c.Expect("save 1 1 3600 5", "CONFIG", "GET", "save")
	c.Expect("OK", "SET", "a", "1")
	servertest.Await(t, "the keys are saved", func() bool { return c.InfoField("persistence", "rdb_saves") == "1" })
	p.kill()

	p, c = loaded(t, dir, args...)
	c.Expect("1", "GET", "a")
	c.Expect("OK", "CONFIG", "SET", "save", "3600 1")
	c.Expect("OK", "SET", "b", "2")
	p.stop(syscall.SIGTERM)

	_, c = loaded(t, dir, args...)
	c.Expect("2", "GET", "b")
}
