package realnodetest

import (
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

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// kills is the total number of kills: go test -run Killed -kills 200
var kills = flag.Int("kills", 6, "how many times the durability tests kill a node")

// writers are clients that write until the node stops. Each writes its own keys in order.
type writers struct {
	t       *testing.T
	round   int
	waiting sync.WaitGroup
	// acked counts the acknowledged writes of each writer.
	acked [8]atomic.Int64
}

// startWriters starts the writers. Their keys begin with the round number.
func startWriters(t *testing.T, p *nodetest.Process, round int) *writers {
	t.Helper()
	w := &writers{t: t, round: round}
	for writer := range w.acked {
		c := respclient.Client{Conn: servertest.Dial(t, p.Address()).Conn}
		w.waiting.Go(func() {
			defer c.Close()
			for n := 0; ; n++ {
				if _, err := c.Do("SET", w.key(writer, n), strconv.Itoa(n)); err != nil {
					return
				}
				w.acked[writer].Add(1)
			}
		})
	}
	w.await(1)
	return w
}

// await waits until each writer has received that many replies.
func (w *writers) await(replies int) {
	w.t.Helper()
	servertest.Await(w.t, "every writer makes progress", func() bool { return slices.Min(w.counts()) >= replies })
}

func (w *writers) key(writer, n int) string { return fmt.Sprintf("%d:%d:%d", w.round, writer, n) }

// end waits until every writer has seen the node stop.
func (w *writers) end() {
	w.waiting.Wait()
}

// counts returns the number of acknowledged writes of each writer.
func (w *writers) counts() []int {
	acked := make([]int, len(w.acked))
	for writer := range acked {
		acked[writer] = int(w.acked[writer].Load())
	}
	return acked
}

// check verifies the first counts[i] keys of each writer i, and returns their total.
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
				w.t.Errorf("%s is %q; writer %d had %d replies", w.key(writer, n), got, writer, count)
			}
		}
		all += count
	}
	return all
}

// dirWithKey returns the directory of a stopped node that has one key.
func dirWithKey(t *testing.T, args ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	p, c := startAndDial(t, dir, append(args, "--cluster-init")...)
	c.Expect("OK", "SET", "key", "value")
	p.Stop(syscall.SIGTERM)
	return dir
}

// A node is repeatedly killed under load and restarted. With every appendfsync policy the write
// reaches the operating system before the reply, so only a machine failure could lose it.
func TestKilledNodeKeepsAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	for policy := range logdriver.Policies {
		t.Run(policy, func(t *testing.T) {
			dir := t.TempDir()
			args := []string{"--cluster-init", "--appendfsync", policy}
			p, _ := startAndDial(t, dir, args...)
			acked := 0
			for round := range max(1, *kills/len(logdriver.Policies)) {
				w := startWriters(t, p, round)
				w.await(5 + round%10)
				p.Kill()
				w.end()
				var c *servertest.Client
				p, c = startAndDial(t, dir, args...)
				acked += w.check(c, w.counts())
				c.Close()
			}
			t.Logf("%d writes were acknowledged", acked)
			p.Stop(syscall.SIGTERM)
		})
	}
}

// No form of clean shutdown loses a write under load, even with appendfsync no.
func TestCleanShutdownLosesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := []string{"--cluster-init", "--appendfsync", "no"}
	p, _ := startAndDial(t, dir, args...)
	for round, end := range []func(){
		func() { p.Stop(syscall.SIGTERM) },
		func() { servertest.Dial(t, p.Address()).Command("SHUTDOWN"); p.Wait() },
		func() { servertest.Dial(t, p.Address()).Command("SHUTDOWN", "NOSAVE"); p.Wait() },
	} {
		w := startWriters(t, p, round)
		w.await(10)
		end()
		w.end()
		if code := p.Command.ProcessState.ExitCode(); code != 0 {
			t.Errorf("exit status %d:\n%s", code, p.Log)
		}
		var c *servertest.Client
		p, c = startAndDial(t, dir, args...)
		w.check(c, w.counts())
		if strings.Contains(p.Log.String(), "truncated incomplete writes") {
			t.Errorf("the log was not complete:\n%s", p.Log)
		}
	}
}

// With appendonly no, a node warns about an existing data log and leaves it intact.
func TestKeysInMemoryOnly(t *testing.T) {
	t.Parallel()
	dir := dirWithKey(t)
	p, c := startAndDial(t, dir, "--appendonly", "no")
	if !strings.Contains(p.Log.String(), keysNotLoaded) {
		t.Errorf("no warning:\n%s", p.Log)
	}
	c.Expect("0", "DBSIZE")
	c.Expect("OK", "SET", "lost", "value")
	p.Stop(syscall.SIGTERM)

	_, c = startAndDial(t, dir)
	c.Expect("value", "GET", "key")
	c.Expect("1", "DBSIZE")
}

const keysNotLoaded = "ignoring the keys in the data log, because appendonly is no"

// The preallocated but empty data log of a killed node causes no warning about keys.
func TestEmptyDataLogCausesNoWarning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, _ := startAndDial(t, dir, "--cluster-init", "--appendfsync", "always")
	servertest.Await(t, "the log is preallocated", func() bool {
		info, err := os.Stat(filepath.Join(dir, "data-000001.wal"))
		return err == nil && info.Size() >= wal.DataReserve
	})
	p.Kill()
	if p, _ = startAndDial(t, dir, "--appendonly", "no"); strings.Contains(p.Log.String(), keysNotLoaded) {
		t.Errorf("unexpected warning about keys:\n%s", p.Log)
	}
}

// Turning appendonly on at run time logs the keys that were written while it was off.
func TestRaceAppendOnlyIsTurnedOnAndOff(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, c := startAndDial(t, dir, "--cluster-init", "--appendonly", "no")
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
	p.Stop(syscall.SIGTERM)
	_, c = startAndDial(t, dir)
	for _, key := range []string{"early", "on 0", "off 0", "on 1", "off 1", "on 2"} {
		c.Expect("value", "GET", key)
	}
}

// SAVE and WAITAOF sync the log even with appendfsync no.
func TestSaveAndWaitAOFSyncTheLog(t *testing.T) {
	t.Parallel()
	_, c := startAndDial(t, t.TempDir(), "--cluster-init", "--appendfsync", "no")
	for _, words := range [][]string{{"OK", "SAVE"}, {"1 0", "WAITAOF", "1", "0", "0"}} {
		c.Expect("OK", "SET", "key", words[1])
		if got := c.InfoField("persistence", "aof_unsynced_bytes"); got == "0" {
			t.Error("the write was synced despite appendfsync no")
		}
		c.Expect(words[0], words[1:]...)
		if got := c.InfoField("persistence", "aof_unsynced_bytes"); got != "0" {
			t.Errorf("%s bytes are not synced after %s", got, words[1])
		}
	}
}
