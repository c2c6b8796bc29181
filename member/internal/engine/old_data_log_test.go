package engine_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// TestFixtureOfTheDataLogIsWritten writes a fixture: the directory of a member that has rewritten its log,
// a backup, and the disks of a simulated shard that has lost its power.
func TestFixtureOfTheDataLogIsWritten(t *testing.T) {
	dir := cmp.Or(*writeFixture, t.TempDir())
	writeSimulatedDisks(t, dir)
	s := startTallyWith(t, durableOptions(filepath.Join(dir, "member"), nil), 0)
	addEach(t, s)
	if _, err := s.Write(t.Context(), "blob", []byte(strings.Repeat("x", 70_000))); err != nil {
		t.Fatal(err)
	}
	s.SetRewriteSize(60_000)
	for s.IsRewriting() {
		time.Sleep(time.Millisecond) //nolint:forbidigo // a real rewrite
	}
	addEach(t, s)
	if err := errors.Join(s.Backup(t.Context(), filepath.Join(dir, "backup")), s.Close()); err != nil {
		t.Fatal(err)
	}
	expectFixture(t, dir)
}

// TestFixtureOfTheDataLogIsWritten wrote testdata/413fe458 in that release, and testdata/0.8.0 in a build shortly before it.
func TestDataLogsOfRelease080OpenWhole(t *testing.T) {
	t.Parallel()
	expectFixture(t, filepath.Join("testdata", "0.8.0"))
	expectFixture(t, filepath.Join("testdata", "413fe458"))
}

// writeSimulatedDisks also writes the least and the most that each key may be.
func writeSimulatedDisks(t *testing.T, dir string) {
	c := runningDurable(t, 2, 3)
	c.pause = time.Millisecond
	c.until(t, "a rewrite at a replica with a pending entry", func() bool {
		return c.inPhase("rewrite: writing") != "" && engine.HasPendingRecord(c.Host(c.shardOf("k0")[1]).SimulatedDisk())
	})
	c.fault(t, sim.FaultCrash, 0, c.names...)
	files := fstest.MapFS{}
	c.readDisks(t, files)
	var bounds []byte
	for _, key := range counterKeys {
		bounds = fmt.Appendln(bounds, key, c.acknowledged[key], c.acknowledged[key]+c.unanswered[key])
	}
	files["counts.txt"] = &fstest.MapFile{Data: bounds}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
}

func expectSimulatedDisks(t *testing.T, fixture string) {
	c := newDurableCounters(2, 2, 0)
	c.quiet, c.wasWhole, c.mayStartEmpty = true, true, nil
	c.addCopies(t, fixture, "m1", "m2", "m3")
	c.until(t, "the shard's start", c.isWhole)
	c.Run(c.Now() + time.Second)
	bounds, err := os.ReadFile(filepath.Join(fixture, "counts.txt"))
	if err != nil || c.Failure() != nil {
		t.Fatal(err, c.Failure())
	}
	in := bytes.NewReader(bounds)
	for range counterKeys {
		var key string
		var least, most int
		_, err := fmt.Fscan(in, &key, &least, &most)
		for _, name := range c.names {
			if count := c.counter(name).values[key]; err != nil || count < least || count > most {
				t.Errorf("%s has %d for %s, want from %d to %d; %v", name, count, key, least, most, err)
			}
		}
	}
}

func expectFixture(t *testing.T, fixture string) {
	expectSimulatedDisks(t, fixture)
	dir := filepath.Join(t.TempDir(), "member")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(fixture, "member"))); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*tally{startTallyWith(t, durableOptions(dir, nil), 0), restoreAndStart(t, filepath.Join(fixture, "backup"))} {
		expectCounts(t, []uint64{2, 4, 6, 8, 10, 12, 14, 16}, s)
		var blob string
		err := s.Read(t.Context(), "blob", func() { blob = string(s.blobs[engine.SlotOf("blob")]) })
		if err != nil || blob != strings.Repeat("x", 70_000) || s.Stats().Failures > 0 {
			t.Errorf("the blob has %d bytes, with %v and %+v", len(blob), err, s.Stats())
		}
	}
}
