package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/tools/progress"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
)

// RestoreCommand is `embernode restore-cluster`, which writes the keys of a backup into a
// running cluster. It is an ordinary client, so the cluster can have any layout.
type RestoreCommand struct {
	Source          string `arg:"" name:"backup" help:"Directory written by embernode backup-cluster, or an RDB file."`
	remote.Contacts `embed:""`

	Slots   *string       `name:"slots" placeholder:"RANGES" help:"Only these slots, such as \"0-99 200\", even of a lost shard."`
	Match   *string       `name:"match" placeholder:"PATTERN" help:"Only the keys that match, as for KEYS. The cluster stays in use."`
	Replace bool          `name:"replace" help:"With --match, also replace the keys that exist."`
	Lost    lostNodes     `name:"lost" placeholder:"ID" help:"Failed nodes that are lost for good, if no new nodes have their names."`
	Foreign bool          `name:"other-cluster" help:"With --slots, accept the backup of another cluster."`
	Shared  bool          `name:"shared" help:"Also replace the shared users and settings with those of the backup."`
	Open    bool          `name:"without-password" help:"Restore into a cluster without a password, although the backup's had one."`
	Check   bool          `name:"check" help:"Only verify the backup. No cluster is needed."`
	Flush   bool          `name:"flush" help:"First delete all keys and functions, or with --slots the keys of those slots."`
	Timeout time.Duration `name:"timeout" default:"1m" placeholder:"DURATION" help:"How long to wait for a shard. Default: 1m."`
}

// Restore runs `embernode restore-cluster` and returns the exit status.
func Restore(args []string, stdout, stderr io.Writer) int {
	var c RestoreCommand
	return subcommand.Run("restore-cluster", &c, args, stdout, stderr,
		"Verify a backup, and restore its keys and functions into a running, empty cluster with any number of nodes. "+
			"With --slots, restore a lost shard or some slots of a cluster, and leave the other slots as they are. "+
			"With --match, restore only some keys.")
}

// filesAtOnce is the number of files that are restored concurrently.
const filesAtOnce = 4

// clusterRestore is a restore in progress.
type clusterRestore struct {
	*RestoreCommand
	backup *manifest
	nodes  *remote.Connections
	out    *progress.Output
	// wanted are the slots to restore.
	wanted slots.Set
	// resumes is set if the slots have keys of an interrupted run.
	resumes bool

	// mutex guards the remaining fields while files are restored.
	mutex sync.Mutex
	// keys counts the keys read, and expired those of them whose time had passed. kept are the
	// others that the cluster had already.
	keys, expired int
	kept          keptKeys
	// libraries has the function libraries of each file.
	libraries [][]string
	failure   error
}

// Run restores the backup.
func (c *RestoreCommand) Run(out io.Writer) error {
	began := time.Now()
	backup, wanted, err := c.open()
	if err != nil {
		return err
	}
	if taken := backup.Started.Format(time.RFC3339); c.selectsSlots() {
		fmt.Fprintf(out, "The slots %s are intact in the backup of %s.\n", remote.Brief(wanted), taken)
	} else {
		fmt.Fprintf(out, "The backup of %s is intact: %v.\n", taken, backup)
	}
	if c.Check {
		mentionShared(out, backup)
		return nil
	}
	nodes, err := c.FindCluster()
	if err != nil {
		return err
	}
	defer nodes.Close()
	if _, err := nodes.Primaries(); err != nil { // learns the other addresses
		return err
	}
	r := &clusterRestore{RestoreCommand: c, backup: backup, nodes: nodes, out: &progress.Output{Out: out}, wanted: wanted}
	r.libraries = make([][]string, len(backup.Files))
	if err := r.checkPassword(); err != nil {
		return err
	}
	switch {
	case c.Match != nil:
		err = r.restoreMatches()
	case c.selectsSlots():
		err = (&slotRestore{clusterRestore: r, taken: map[string]slots.Set{}}).run()
	default:
		err = r.restoreAll()
	}
	if err == nil {
		err = r.restoreShared()
	}
	if err != nil {
		return err
	}
	return r.summarize(time.Since(began))
}

// summarize prints the outcome. It returns an error if keys of the backup were passed over.
func (r *clusterRestore) summarize(took time.Duration) error {
	fmt.Fprintf(r.out, "Restored %d keys in %.1f s.", r.keys-r.expired-r.kept.count, took.Seconds())
	if r.kept.count > 0 {
		fmt.Fprintf(r.out, " Another %d existed already, and were left as they are.", r.kept.count)
	}
	if r.expired > 0 {
		fmt.Fprintf(r.out, " Another %d had expired.", r.expired)
	}
	fmt.Fprintln(r.out)
	switch {
	case r.kept.count == 0 || r.resumes:
		return nil
	case r.Match != nil:
		return fmt.Errorf("keys that exist are not restored: %v. --replace replaces them", &r.kept)
	}
	return fmt.Errorf("keys that clients have created meanwhile are not restored: %v. --match with --replace replaces them", &r.kept)
}

func (c *RestoreCommand) selectsSlots() bool { return c.Slots != nil }

// selects reports whether a key is to be restored.
func (r *clusterRestore) selects(key []byte) bool {
	return r.wanted.Contains(slots.Of(key)) && (r.Match == nil || command.MatchesPattern(*r.Match, key))
}

// open verifies the flags and the backup, and returns the slots to restore.
func (c *RestoreCommand) open() (backup *manifest, wanted slots.Set, err error) {
	wanted = slots.All()
	switch {
	case slices.ContainsFunc(c.Lost, func(id string) bool { return len(id) < shortID }):
		err = fmt.Errorf("--lost needs at least %d digits of each node ID", shortID)
	case c.Match != nil && (c.Flush || len(c.Lost) > 0):
		err = errors.New("--match restores single keys, so it goes with neither --flush nor --lost")
	case c.Match == nil && c.Replace:
		err = errors.New("--replace needs --match")
	case c.selectsSlots():
		wanted, err = parseSlotsFlag(*c.Slots)
	case len(c.Lost) > 0:
		err = errors.New("--lost needs --slots")
	}
	if err != nil {
		return nil, wanted, err
	}
	if backup, err = openBackup(c.Source, wanted); err != nil {
		return nil, wanted, err
	}
	switch lacking := wanted.Subtract(backup.covered()); {
	case c.Shared && backup.Shared == nil:
		err = fmt.Errorf("the backup in %s has no shared users or settings", c.Source)
	case c.selectsSlots() && !lacking.Empty():
		err = fmt.Errorf("the backup in %s lacks the slots %s", c.Source, lacking)
	case !c.selectsSlots() && backup.Format == partialFormat:
		err = fmt.Errorf("the backup in %s is partial: it lacks the slots %s. To use the others, add --slots %q",
			c.Source, lacking, backup.Slots)
	}
	return backup, wanted.Intersect(backup.covered()), err
}

// restoreAll restores the backup into a cluster that is empty or may be flushed.
func (r *clusterRestore) restoreAll() error {
	if err := r.prepare(); err != nil {
		return err
	}
	if err := r.whileMarked(r.restore); err != nil {
		return fmt.Errorf("%w. The cluster has only a part of the backup: run the command again with --flush", err)
	}
	return nil
}

// restoreMatches restores the keys of --match into a cluster that is in use. Each appears whole.
func (r *clusterRestore) restoreMatches() error {
	if err := r.writeKeys(); err != nil {
		return err
	}
	if r.keys == 0 {
		return fmt.Errorf("no key of the backup matches %q", *r.Match)
	}
	return nil
}

// onPrimaries calls do for each primary, or under --slots for each owner of those slots. After an
// outage it starts over, so do must be repeatable.
func (r *clusterRestore) onPrimaries(do func(*remote.Member) error) error {
	for began := time.Now(); ; <-time.After(remote.PollInterval) {
		primaries, err := r.nodes.Primaries()
		missing := r.wanted
		for _, m := range primaries {
			missing = missing.Subtract(m.Slots)
		}
		if err == nil && !missing.Empty() {
			err = fmt.Errorf("slots %s are not assigned to any node", remote.Brief(missing))
		}
		for _, m := range primaries {
			spared := m.Failed && m.Slots.Empty() || r.selectsSlots() && !m.Slots.Overlaps(r.wanted)
			if err == nil && !spared {
				err = do(m)
			}
		}
		if err == nil || !remote.IsOutage(err) || time.Since(began) > r.Timeout {
			return err
		}
	}
}

// prepare makes sure that the cluster is empty.
func (r *clusterRestore) prepare() error {
	last := r.backup.lastDatabase()
	var occupied error
	err := r.onPrimaries(func(m *remote.Member) error {
		if _, err := r.nodes.Call(m.Address, "SELECT", strconv.Itoa(last)); err != nil {
			return fmt.Errorf("the backup has keys in database %d: %w", last, err)
		}
		// INFO also answers while the keys are still loading, but FUNCTION LIST does not.
		functions, err := r.nodes.Call(m.Address, "FUNCTION", "LIST")
		if err != nil {
			return err
		}
		info, err := r.nodes.Call(m.Address, "INFO", "keyspace")
		if strings.Contains(string(info.Str), ":keys=") || len(functions.Array) > 0 {
			occupied = fmt.Errorf("the cluster is not empty: %s has keys or functions. Nothing was changed; "+
				"--flush deletes them all first, on every shard. For a lost shard, use --slots instead", m)
		}
		return err
	})
	if err != nil || !r.Flush {
		return cmp.Or(err, occupied)
	}
	return r.onPrimaries(func(m *remote.Member) error {
		_, err := r.nodes.Call(m.Address, "FLUSHALL")
		if err == nil {
			_, err = r.nodes.Call(m.Address, "FUNCTION", "FLUSH")
		}
		return err
	})
}

// restore writes the keys and functions, and checks that the cluster has kept them.
func (r *clusterRestore) restore() error { return r.whileWatched(r.writeAll) }

// writeAll writes the keys and functions.
func (r *clusterRestore) writeAll() error {
	if err := r.writeKeys(); err != nil {
		return err
	}
	return r.restoreLibraries()
}

// newWriter returns a writer for this kind of restore. The caller must close its connections.
func (r *clusterRestore) newWriter() *keyWriter {
	w := newKeyWriter(r.nodes, r.Timeout)
	w.sharesCluster = r.selectsSlots() || r.Match != nil
	w.replaces = r.Replace
	w.passesLocks = r.selectsSlots() && r.Match == nil
	return w
}

func (r *clusterRestore) writeKeys() error {
	var workers sync.WaitGroup
	queue := make(chan int, len(r.backup.Files))
	var keys int64
	for i, f := range r.backup.Files {
		if !f.covered().Overlaps(r.wanted) {
			continue
		}
		keys += int64(f.Keys)
		if f.Part != targetPart {
			queue <- i
		}
	}
	close(queue)
	r.out.Begin("keys", keys)
	defer r.out.End()
	for range filesAtOnce {
		workers.Go(func() {
			w := r.newWriter()
			defer w.nodes.Close()
			for i := range queue {
				if r.restoreFile(w, i, map[string]bool{}) != nil {
					return
				}
			}
		})
	}
	workers.Wait()
	return r.failure
}

// restoreFile restores a file without the keys in skip, and for the first part of an open slot also
// the second. It returns the first failure of any file.
func (r *clusterRestore) restoreFile(w *keyWriter, index int, skip map[string]bool) error {
	f, keys, expired := &r.backup.Files[index], 0, 0
	w.kept = keptKeys{}
	file, err := os.OpenInRoot(r.backup.dir, f.Name)
	if err == nil {
		defer file.Close()
		r.libraries[index], err = rdb.ReadEntries(file, f.Bytes, func(e *rdb.Entry) error {
			r.out.Add(1)
			if !r.selects(e.Key) {
				return nil
			}
			if f.Part == sourcePart {
				skip[string(e.Key)] = true
			} else if skip[string(e.Key)] {
				return nil
			}
			if keys++; hasExpired(e) {
				expired++ // but the node's clock decides
			}
			return w.write(e)
		})
	}
	if err == nil {
		err = w.flush()
	}
	if err := r.report(f, keys, expired, w.kept, err); err != nil || f.Part != sourcePart {
		return err
	}
	return r.restoreFile(w, index+1, skip)
}

// report records the outcome for a file, and returns the first failure of any file.
func (r *clusterRestore) report(f *backupFile, keys, expired int, kept keptKeys, err error) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.keys += keys
	r.expired += expired
	r.kept.merge(kept)
	if err != nil {
		r.failure = cmp.Or(r.failure, fmt.Errorf("%s: %w", f.Name, err))
	} else {
		fmt.Fprintf(r.out, "%s: %d keys\n", f.Name, keys)
	}
	return r.failure
}

// restoreLibraries loads each function library on every primary. Shards can have libraries that
// exclude each other, and then the first one wins.
func (r *clusterRestore) restoreLibraries() error {
	var seen, names []string
	for i, libraries := range r.libraries {
		for _, code := range libraries {
			if slices.Contains(seen, code) {
				continue
			}
			name := rdb.LibraryName(code)
			conflict := slices.Contains(names, name)
			if seen, names = append(seen, code), append(names, name); !conflict {
				err := r.onPrimaries(func(m *remote.Member) error { return r.loadLibrary(m, code) })
				if conflict = alreadyExists(err); err != nil && !conflict {
					return err
				}
			}
			if conflict {
				fmt.Fprintf(r.out, "Warning: library %s of %s is not restored, because it conflicts with one of another shard.\n", name, r.backup.Files[i].Name)
			}
		}
	}
	return nil
}

// loadLibrary loads a library on a primary. Under --slots it keeps the one that the primary has.
func (r *clusterRestore) loadLibrary(m *remote.Member, code string) error {
	if !r.selectsSlots() {
		_, err := r.nodes.Call(m.Address, "FUNCTION", "LOAD", "REPLACE", code)
		return err
	}
	if _, err := r.nodes.Call(m.Address, "FUNCTION", "LOAD", code); !alreadyExists(err) {
		return err
	}
	return nil
}

func alreadyExists(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), "already exists")
}
