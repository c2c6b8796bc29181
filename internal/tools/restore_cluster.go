package tools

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

	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/slots"
)

// restoreClusterCommand is `embernode restore-cluster`, which writes the keys of a backup into a
// running cluster. It is an ordinary client, so the cluster can have any layout.
type restoreClusterCommand struct {
	Source   string `arg:"" name:"backup" help:"Directory written by embernode backup-cluster."`
	contacts `embed:""`
	Slots    *string       `name:"slots" placeholder:"RANGES" help:"Only these slots, such as \"0-99 200\", even of a lost shard."`
	Lost     lostNodes     `name:"lost" placeholder:"ID" help:"Failed nodes that are lost for good, if no new nodes have their names."`
	Foreign  bool          `name:"other-cluster" help:"With --slots, accept the backup of another cluster."`
	Check    bool          `name:"check" help:"Only verify the backup. No cluster is needed."`
	Flush    bool          `name:"flush" help:"First delete all keys and functions, or with --slots the keys of those slots."`
	Timeout  time.Duration `name:"timeout" default:"1m" placeholder:"DURATION" help:"How long to wait for a shard. Default: 1m."`
}

// RestoreCluster runs `embernode restore-cluster` and returns the exit status.
func RestoreCluster(args []string, stdout, stderr io.Writer) int {
	var c restoreClusterCommand
	return runSubcommand("restore-cluster", &c, args, stdout, stderr,
		"Verify a backup, and restore its keys and functions into a running, empty cluster with any number of nodes. "+
			"With --slots, restore a lost shard or some slots of a cluster, and leave the other slots as they are.")
}

// filesAtOnce is the number of files that are restored concurrently.
const filesAtOnce = 4

// clusterRestore is a restore in progress.
type clusterRestore struct {
	*restoreClusterCommand
	backup *manifest
	nodes  *connections
	out    io.Writer
	// wanted are the slots to restore.
	wanted slots.Set

	// mutex guards out and the remaining fields while files are restored.
	mutex sync.Mutex
	// keys counts the keys read, expired those of them whose time had passed, and kept the others
	// that the cluster had already.
	keys, expired, kept int
	// libraries has the function libraries of each file.
	libraries [][]string
	failure   error
}

func (c *restoreClusterCommand) run(out io.Writer) error {
	began := time.Now()
	backup, wanted, err := c.open()
	if err != nil {
		return err
	}
	if taken := backup.Started.Format(time.RFC3339); c.selectsSlots() {
		fmt.Fprintf(out, "The slots %s are intact in the backup of %s.\n", brief(wanted), taken)
	} else {
		fmt.Fprintf(out, "The backup of %s is intact: %v.\n", taken, backup)
	}
	if c.Check {
		return nil
	}
	nodes, err := c.findCluster()
	if err != nil {
		return err
	}
	defer nodes.close()
	if _, err := nodes.primaries(); err != nil { // learns the other addresses
		return err
	}
	r := &clusterRestore{restoreClusterCommand: c, backup: backup, nodes: nodes, out: out, wanted: wanted}
	r.libraries = make([][]string, len(backup.Files))
	if c.selectsSlots() {
		err = (&slotRestore{clusterRestore: r, taken: map[string]slots.Set{}}).run()
	} else {
		err = r.restoreAll()
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Restored %d keys in %.1f s.", r.keys-r.expired-r.kept, time.Since(began).Seconds())
	if r.kept > 0 {
		fmt.Fprintf(out, " Another %d existed already, and were left as they are.", r.kept)
	}
	if r.expired > 0 {
		fmt.Fprintf(out, " Another %d had expired.", r.expired)
	}
	fmt.Fprintln(out)
	return nil
}

func (c *restoreClusterCommand) selectsSlots() bool { return c.Slots != nil }

// open verifies the flags and the backup, and returns the slots to restore.
func (c *restoreClusterCommand) open() (backup *manifest, wanted slots.Set, err error) {
	wanted = slots.All()
	switch {
	case slices.ContainsFunc(c.Lost, func(id string) bool { return len(id) < shortID }):
		err = fmt.Errorf("--lost needs at least %d digits of each node ID", shortID)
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

// onPrimaries calls do for each primary, or under --slots for each owner of those slots. After an
// outage it starts over, so do must be repeatable.
func (r *clusterRestore) onPrimaries(do func(*member) error) error {
	for began := time.Now(); ; <-time.After(pollInterval) {
		primaries, err := r.nodes.primaries()
		missing := r.wanted
		for _, m := range primaries {
			missing = missing.Subtract(m.slots)
		}
		if err == nil && !missing.Empty() {
			err = fmt.Errorf("slots %s are not assigned to any node", brief(missing))
		}
		for _, m := range primaries {
			spared := m.failed && m.slots.Empty() || r.selectsSlots() && !m.slots.Overlaps(r.wanted)
			if err == nil && !spared {
				err = do(m)
			}
		}
		if err == nil || !isOutage(err) || time.Since(began) > r.Timeout {
			return err
		}
	}
}

// prepare makes sure that the cluster is empty.
func (r *clusterRestore) prepare() error {
	last := r.backup.lastDatabase()
	var occupied error
	err := r.onPrimaries(func(m *member) error {
		if _, err := r.nodes.call(m.address, "SELECT", strconv.Itoa(last)); err != nil {
			return fmt.Errorf("the backup has keys in database %d: %w", last, err)
		}
		// INFO also answers while the keys are still loading, but FUNCTION LIST does not.
		functions, err := r.nodes.call(m.address, "FUNCTION", "LIST")
		if err != nil {
			return err
		}
		info, err := r.nodes.call(m.address, "INFO", "keyspace")
		if strings.Contains(string(info.Str), ":keys=") || len(functions.Array) > 0 {
			occupied = fmt.Errorf("the cluster is not empty: %s has keys or functions. Nothing was changed; "+
				"--flush deletes them all first, on every shard. For a lost shard, use --slots instead", m)
		}
		return err
	})
	if err != nil || !r.Flush {
		return cmp.Or(err, occupied)
	}
	return r.onPrimaries(func(m *member) error {
		_, err := r.nodes.call(m.address, "FLUSHALL")
		if err == nil {
			_, err = r.nodes.call(m.address, "FUNCTION", "FLUSH")
		}
		return err
	})
}

// restore writes the keys and functions, and checks that the cluster has kept them.
func (r *clusterRestore) restore() error { return r.whileWatched(r.writeAll) }

// writeAll writes the keys and functions.
func (r *clusterRestore) writeAll() error {
	var workers sync.WaitGroup
	queue := make(chan int, len(r.backup.Files))
	for i, f := range r.backup.Files {
		if f.Part != targetPart && f.covered().Overlaps(r.wanted) {
			queue <- i
		}
	}
	close(queue)
	for range filesAtOnce {
		workers.Go(func() {
			w := newKeyWriter(r.nodes, r.Timeout)
			w.keepsExisting = r.selectsSlots()
			defer w.nodes.close()
			for i := range queue {
				if r.restoreFile(w, i, map[string]bool{}) != nil {
					return
				}
			}
		})
	}
	if workers.Wait(); r.failure != nil {
		return r.failure
	}
	return r.restoreLibraries()
}

// restoreFile restores a file without the keys in skip, and for the first part of an open slot also
// the second. It returns the first failure of any file.
func (r *clusterRestore) restoreFile(w *keyWriter, index int, skip map[string]bool) error {
	f, keys, expired := &r.backup.Files[index], 0, 0
	w.kept = 0
	file, err := os.OpenInRoot(r.Source, f.Name)
	if err == nil {
		defer file.Close()
		r.libraries[index], err = rdb.ReadEntries(file, f.Bytes, func(e *rdb.Entry) error {
			if !r.wanted.Contains(slots.Of(e.Key)) {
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
func (r *clusterRestore) report(f *backupFile, keys, expired, kept int, err error) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.keys, r.expired, r.kept = r.keys+keys, r.expired+expired, r.kept+kept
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
				err := r.onPrimaries(func(m *member) error { return r.loadLibrary(m, code) })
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
func (r *clusterRestore) loadLibrary(m *member, code string) error {
	if !r.selectsSlots() {
		_, err := r.nodes.call(m.address, "FUNCTION", "LOAD", "REPLACE", code)
		return err
	}
	if _, err := r.nodes.call(m.address, "FUNCTION", "LOAD", code); !alreadyExists(err) {
		return err
	}
	return nil
}

func alreadyExists(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), "already exists")
}
