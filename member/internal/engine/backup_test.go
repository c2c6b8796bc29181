package engine_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
)

func durableOptions(dir string, seed *tally) engine.Options {
	options := engine.Options{Address: "127.0.0.1:0", Dir: dir, Replicas: 1, Durable: true, Secret: strings.Repeat("s", 16)}
	if seed != nil {
		options.Seeds = []string{seed.options.Address}
	}
	return options
}

var tallyKeys = strings.Split("a b c d e f g h", " ")

// countOf reads a key at whichever member owns it.
func countOf(t *testing.T, key string, members ...*tally) (count uint64) {
	t.Helper()
	var err error
	end := time.Now().Add(time.Minute)
	for ; time.Now().Before(end); time.Sleep(10 * time.Millisecond) { //nolint:forbidigo // a real failover
		for _, s := range members {
			if err = s.Read(t.Context(), key, func() { count = s.counts[engine.SlotOf(key)] }); err == nil {
				return count
			}
		}
	}
	t.Fatal(err)
	return 0
}

func expectCounts(t *testing.T, want []uint64, members ...*tally) {
	t.Helper()
	for i, key := range tallyKeys {
		if count := countOf(t, key, members...); count != want[i] {
			t.Errorf("%s is %d, want %d", key, count, want[i])
		}
	}
}

// addEach adds to each key at a primary, as often as its place in tallyKeys plus one.
func addEach(t *testing.T, s *tally) (counts []uint64) {
	t.Helper()
	for i, key := range tallyKeys {
		counts = append(counts, 0)
		for range i + 1 {
			var err error
			if counts[i], err = s.add(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
	}
	return counts
}

func closeAll(t *testing.T, members ...*tally) {
	t.Helper()
	for _, s := range members {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// restartAll starts members that have stopped, together, because each waits for a majority.
func restartAll(t *testing.T, stopped ...*tally) []*tally {
	started := make([]*tally, len(stopped))
	done := make(chan struct{})
	for i, s := range stopped {
		go func() {
			defer func() { done <- struct{}{} }()
			started[i] = startTallyWith(t, s.options, 0)
		}()
	}
	for range stopped {
		<-done
	}
	if slices.Contains(started, nil) {
		t.FailNow()
	}
	return started
}

func restoreAndStart(t *testing.T, from ...string) *tally {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "new")
	if err := engine.Restore(t.Context(), dir, from...); err != nil {
		t.Fatal(err)
	}
	return startTallyWith(t, durableOptions(dir, nil), 0)
}

func TestRaceRewritesBackupsAndARestartOfAll(t *testing.T) {
	t.Parallel()
	a := startTallyWith(t, durableOptions(t.TempDir(), nil), 0)
	a.SetRewriteSize(2000)
	stop := keepWriting(t, a, tallyKeys...)
	b := startTallyWith(t, durableOptions(t.TempDir(), a), 0)
	b.SetRewriteSize(2000)
	awaitInSync(t, b)
	before := countOf(t, "a", a)
	backup := filepath.Join(t.TempDir(), "backup")
	err := b.Backup(t.Context(), backup)
	counts := stop()
	if err != nil {
		t.Fatal(err)
	}
	expectError(t, a.Backup(t.Context(), backup), "the directory is not empty")
	closeAll(t, b, a)
	expectCounts(t, counts, restartAll(t, a, b)...)
	if count := countOf(t, "a", restoreAndStart(t, backup)); count < before || count > counts[0] {
		t.Errorf("the backup has %d writes, want from %d to %d", count, before, counts[0])
	}
}

func TestRestoreTakesEachSlotFromItsLatestCopy(t *testing.T) {
	t.Parallel()
	a := startTallyWith(t, durableOptions(t.TempDir(), nil), 0)
	addEach(t, a)
	early := t.TempDir()
	if err := a.Backup(t.Context(), early); err != nil {
		t.Fatal(err)
	}
	counts, all := addEach(t, a), []*tally{a}
	for range 3 {
		all = append(all, startTallyWith(t, durableOptions(t.TempDir(), a), 0))
	}
	for view := range a.Watch(t.Context()) {
		if shards := view.Shards(); len(shards) == 2 && a.Stats().Slots <= engine.Slots*52/100 {
			break
		}
	}
	awaitInSync(t, all...)
	var dirs []string
	for _, s := range all {
		dirs = append(dirs, s.options.Dir)
		for i, key := range tallyKeys {
			if count, err := s.add(t.Context(), key); err == nil {
				counts[i] = count
			}
		}
	}
	backup := t.TempDir()
	if err := all[3].Backup(t.Context(), backup); err != nil {
		t.Fatal(err)
	}
	closeAll(t, all...)
	expectCounts(t, counts, restoreAndStart(t, early, backup))

	restored := restoreAndStart(t, append(dirs, early)...)
	replica := startTallyWith(t, durableOptions(t.TempDir(), restored), 0)
	awaitInSync(t, replica)
	closeAll(t, restored, replica)
	expectCounts(t, counts, restartAll(t, restored, replica)...)
	if empty := restored.Stats().SlotsStartedEmpty; empty > 0 {
		t.Errorf("%d slots have started empty", empty)
	}

	partial := t.TempDir()
	lost, _ := filepath.Glob(filepath.Join(backup, "member-backup2*"))
	for _, name := range lost {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	checked := &tally{}
	service := &engine.State{Apply: checked.apply, Import: checked.load, Drop: checked.drop}
	if err := engine.CheckBackup(t.Context(), backup, service); !errors.Is(err, engine.ErrMissingSlots) {
		t.Errorf("the check of a backup without one part gives %v", err)
	}
	if err := engine.Restore(t.Context(), partial, backup); !errors.Is(err, engine.ErrMissingSlots) {
		t.Fatalf("a restore of one shard gives %v", err)
	}
	s, kept := startTallyWith(t, durableOptions(partial, nil), 0), 0
	for i, key := range tallyKeys {
		if count := countOf(t, key, s); count == counts[i] {
			kept++
		} else if count != 0 {
			t.Errorf("%s is %d, want 0 or %d", key, count, counts[i])
		}
	}
	if kept == 0 || kept == len(tallyKeys) {
		t.Errorf("one of two shards has %d of %d keys", kept, len(tallyKeys))
	}
}

func TestMistakesWithBackupsLoseNothing(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	a, other := startTallyWith(t, durableOptions(t.TempDir(), nil), 0), startTallyWith(t, durableOptions(t.TempDir(), nil), 0)
	counts, backup, foreign := addEach(t, a), t.TempDir(), t.TempDir()
	addEach(t, other)
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	expectError(t, a.Backup(cancelled, backup), "context canceled")
	expectError(t, engine.Restore(ctx, t.TempDir(), backup), "it has no complete backup")
	expectError(t, a.Backup(ctx, other.options.Dir), "in use by another process")
	if err := errors.Join(a.Backup(ctx, backup), other.Backup(ctx, foreign)); err != nil {
		t.Fatal(err)
	}
	expectError(t, engine.Restore(ctx, t.TempDir(), backup, foreign), "are from different clusters")
	expectError(t, engine.Restore(ctx, t.TempDir(), backup+"x"), "no such file")
	expectError(t, engine.Restore(ctx, t.TempDir()), "no source has the state")
	expectError(t, engine.Restore(ctx, foreign, backup), "the directory is not empty")

	start := func(options engine.Options) error {
		s := &tally{}
		options.State = &engine.State{Apply: s.apply, Export: s.export, Import: s.load, Drop: s.drop}
		m, err := engine.Start(ctx, options)
		if err == nil {
			m.Close()
		}
		return err
	}
	expectError(t, start(durableOptions(backup, nil)), "to form a cluster from it, call Restore")
	restored := t.TempDir()
	if err := engine.Restore(ctx, restored, backup); err != nil {
		t.Fatal(err)
	}
	expectError(t, start(durableOptions(restored, other)), "start it before the others, and without seeds")
	expectCounts(t, counts, startTallyWith(t, durableOptions(restored, nil), 0))
}

// An interruption is a context that is cancelled once a directory has a data log. It then adds files
// to that directory, as another program might.
type interruption struct {
	context.Context
	dir   string
	files fs.FS
	once  sync.Once
	err   error
}

func (i *interruption) Err() error {
	if logs, _ := filepath.Glob(filepath.Join(i.dir, "member-*-000001.wal")); len(logs) > 0 {
		i.once.Do(func() { i.err = errors.Join(context.Canceled, os.CopyFS(i.dir, i.files)) })
	}
	return i.err
}

func TestFailedBackupOrRestoreRemovesOnlyItsOwnFiles(t *testing.T) {
	t.Parallel()
	a, backup := startTallyWith(t, durableOptions(t.TempDir(), nil), 0), t.TempDir()
	for _, key := range tallyKeys { // several batches, each of several parts
		if _, err := a.Write(t.Context(), "blob"+key, []byte(strings.Repeat("x", 400_000))); err != nil {
			t.Fatal(err)
		}
	}
	if err := a.Backup(t.Context(), backup); err != nil {
		t.Fatal(err)
	}
	want := []string{"member-data-000001.wal.gz", "member-data-old.wal", "member-data.tar", "member-database.new", "notes.txt"}
	foreign := fstest.MapFS{}
	for _, name := range want {
		foreign[name] = &fstest.MapFile{}
	}
	for name, fill := range map[string]func(context.Context, string) error{
		"Backup":  a.Backup,
		"Restore": func(ctx context.Context, dir string) error { return engine.Restore(ctx, dir, backup) },
	} {
		dir := t.TempDir()
		err := fill(&interruption{Context: context.Background(), dir: dir, files: foreign}, dir)
		expectError(t, err, "context canceled")
		left, err := fs.Glob(os.DirFS(dir), "[^.]*") // without the lock file
		if err != nil || !slices.Equal(left, want) {
			t.Errorf("%s leaves %q, want %q; %v", name, left, want, err)
		}
	}
}

func TestCopiesOfAllDirectoriesRestoreTheSameCluster(t *testing.T) {
	t.Parallel()
	a := startTallyWith(t, durableOptions(t.TempDir(), nil), 0)
	b := startTallyWith(t, durableOptions(t.TempDir(), a), 0)
	awaitInSync(t, b)
	counts := addEach(t, a)
	closeAll(t, b, a)
	copies := []*tally{{options: a.options}, {options: b.options}}
	for _, s := range copies {
		original := s.options.Dir
		s.options.Dir = t.TempDir()
		if err := os.CopyFS(s.options.Dir, os.DirFS(original)); err != nil {
			t.Fatal(err)
		}
	}
	later := restartAll(t, a, b)
	addEach(t, later[0])
	closeAll(t, later[1], later[0])
	expectCounts(t, counts, restartAll(t, copies...)...)
}
