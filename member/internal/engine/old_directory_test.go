package engine_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
)

// TestFixtureOfAClusterIsWritten wrote testdata/df218557 in release 0.4.0. Members never raise the format
// level, so such a cluster must work at level 7. Its members have stored no weight.
func TestDirectoriesOfRelease040OpenWhole(t *testing.T) {
	fixture := filepath.Join("testdata", "df218557")
	want, err := os.ReadFile(filepath.Join(fixture, "view.txt"))
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(1, 3)
	uncopied := map[string]bool{"m1": true, "m2": true, "m3": true, "m4": true}
	c.configure = func(name string, _ *engine.Options) {
		if uncopied[name] {
			copyToDisk(t, c.Host(name), filepath.Join(fixture, name))
			delete(uncopied, name)
		}
	}
	c.await(t, "m1", "m2", "m3")
	if got := describeView(c.member("m1").View()); got != string(want) {
		t.Fatalf("the view is\n%s\nwant\n%s", got, want)
	}
	if weights := c.member("m1").Weights(); !slices.Equal(weights, []int{1, 1, 1, 1}) {
		t.Errorf("the weights are %v while m4 is down", weights)
	}

	c.addHost("m4")
	c.addHost("m5")
	c.await(t, c.names...)
	c.must(t, c.member("m4").Leave)
	c.await(t, "m1", "m2", "m3", "m5")
	view, owned := c.member("m5").View(), 0
	for _, m := range view.Members {
		for _, r := range view.SlotsOf(m.ID) {
			owned += r.Last - r.First + 1
		}
	}
	if level := c.member("m5").FormatLevel(); level != 7 || len(view.Members) != 4 || owned != engine.Slots {
		t.Errorf("after a join and a leave, the view at level %d is\n%s", level, describeView(view))
	}
}

// Below level 8 the configuration does not store all that replication relies on.
func TestReplicatedMemberRefusesAClusterOfRelease040(t *testing.T) {
	var log strings.Builder
	c := newCounters(1, 2, 0)
	c.options.Logger = newLogger(&log)
	c.addCopies(t, filepath.Join("testdata", "df218557"), "m1")
	c.Run(c.Now() + time.Second)
	expectError(t, errors.New(log.String()), "has the format level 7")
}

// Release 0.8.0 reads no later level.
func TestNewClusterHasLevel8(t *testing.T) {
	c := newCluster(1, 3)
	c.await(t, c.names...)
	if level := c.member("m1").FormatLevel(); level != 8 {
		t.Errorf("the level is %d", level)
	}
}

// The directories in testdata/a87aa0d9 are the disks of three stores of release 0.6.0, with Balance.
// They were copied during a move of the key "a" from m2 to m1, which m1 had imported and m2 had not
// committed.
func storesOfRelease060(t *testing.T) *stores {
	s := newStores(2, 0)
	for _, name := range []string{"m1", "m2", "m3"} {
		s.names = append(s.names, name)
		copied := false
		s.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			if !copied {
				copyToDisk(t, h, filepath.Join("testdata", "a87aa0d9", name))
				copied = true
			}
			return s.bootStore(h)
		}), sim.HostOptions{RestartDelay: 300 * time.Millisecond})
	}
	return s
}

func TestDirectoriesOfRelease060OpenWhole(t *testing.T) {
	expectDataOfRelease060(t, storesOfRelease060(t))
}

func TestMembersThatGetReplicasByMistakeKeepTheirData(t *testing.T) {
	s := storesOfRelease060(t)
	correct := s.options
	var log strings.Builder
	s.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
	s.options.Replicas, s.options.Lease = 2, 0
	s.Run(5 * time.Second)
	if !strings.Contains(log.String(), "does not replicate its state") {
		t.Errorf("the log does not name the mistake:\n%s", &log)
	}
	s.options = correct
	expectDataOfRelease060(t, s)
}

func expectDataOfRelease060(t *testing.T, s *stores) {
	want := map[string]struct {
		id    engine.ID
		slots int
		keys  string
	}{
		"m1": {"c8cb4bea0b76998e7576aa245caa31088865b519", 5461, "cgk"},
		"m2": {"ac731c34d10b6a6c905a04abd1feb1d3749006e5", 5461, "adehil"},
		"m3": {"ead1547b470934139e28a479edbf10963dd6c1d3", 5462, "bfj"},
	}
	s.await(t, s.names...)
	s.Run(s.Now() + 5*time.Second)
	s.settle(t) // m1 has dropped its copy of "a"
	for name, want := range want {
		view, stats := s.member(name).View(), s.member(name).Stats()
		if view.Self != want.id || view.Cluster != "a274931422f8ce95c4e7cd246b9e163f" ||
			stats.Slots != want.slots || stats.SlotsStartedEmpty > 0 {
			t.Errorf("%s is %s in cluster %s, with %+v", name, view.Self, view.Cluster, stats)
		}
		for _, letter := range want.keys {
			key := string(letter)
			if value, _ := s.store(name).read(key); value != "value of "+key || s.holderOf(key) != name {
				t.Errorf("%s has %q for the key %s, which %q holds", name, value, key, s.holderOf(key))
			}
		}
	}
}

// The directories in testdata/99bddd8c are the disks of six running members of release 0.7.0, with two
// replicas and Balance. They hold no state of the service, because that was in memory.
func TestReplicasOfRelease070KeepTheirShards(t *testing.T) {
	c := newCounters(2, 2, 0)
	c.loads, c.options.Balance = true, true
	shards := map[string][]string{"k0": {"m1", "m2", "m3"}, "k2": {"m4", "m5", "m6"}}
	c.addCopies(t, filepath.Join("testdata", "99bddd8c"), slices.Concat(shards["k0"], shards["k2"])...)
	c.until(t, "the shards' start", c.isWhole)
	c.until(t, "a write of each key", func() bool { return len(c.mayStartEmpty) == 0 })
	c.mustPass(t)
	for key, want := range shards {
		if got := slices.Sorted(slices.Values(c.shardOf(key))); !slices.Equal(got, want) {
			t.Errorf("the key %s is on %v, want %v", key, got, want)
		}
	}
	if view := c.member("m4").View(); view.Self != "73a8e9ecfe6300b41cfd215a51ad731cb595165b" || len(view.Members) != 6 {
		t.Errorf("m4 is %s, in a cluster of %d members", view.Self, len(view.Members))
	}
}

// addCopies adds hosts whose disks are copies of the directories that a fixture has under their names.
func (c *counters) addCopies(t *testing.T, fixture string, names ...string) {
	for _, name := range names {
		c.names = append(c.names, name)
		copied := false
		c.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			if !copied {
				copyToDisk(t, h, filepath.Join(fixture, name))
				copied = true
			}
			return c.boot(h)
		}), sim.HostOptions{})
	}
}

func copyToDisk(t *testing.T, h *sim.Host, dir string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		data, readErr := os.ReadFile(filepath.Join(dir, entry.Name()))
		file, createErr := h.Disk().Create(entry.Name())
		if err := errors.Join(readErr, createErr); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(file.Append(data), file.Sync(), file.Close(), h.Disk().Sync()); err != nil {
			t.Fatal(err)
		}
	}
}
