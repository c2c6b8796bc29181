package tools

import (
	"cmp"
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
	"github.com/ember-cluster/ember/internal/respclient"
)

// restoreClusterCommand is `embernode restore-cluster`, which writes the keys of a backup into a
// running cluster. It is an ordinary client, so the cluster can have any layout.
type restoreClusterCommand struct {
	Source  string `arg:"" name:"backup" help:"Directory written by embernode backup-cluster."`
	remote  `embed:""`
	Check   bool          `name:"check" help:"Only verify the backup. No cluster is needed."`
	Flush   bool          `name:"flush" help:"Delete all keys and functions of the cluster first. Without it, the cluster must have none."`
	Timeout time.Duration `name:"timeout" default:"1m" placeholder:"DURATION" help:"How long to wait for a shard that is unavailable. Default: 1m."`
}

// RestoreCluster runs `embernode restore-cluster` and returns the exit status.
func RestoreCluster(args []string, stdout, stderr io.Writer) int {
	var c restoreClusterCommand
	return runSubcommand("restore-cluster", &c, args, stdout, stderr,
		"Verify a backup, and restore its keys and functions into a running, empty cluster with any number of nodes.")
}

// filesAtOnce is the number of files that are restored concurrently.
const filesAtOnce = 4

// clusterRestore is a restore in progress.
type clusterRestore struct {
	*restoreClusterCommand
	backup *manifest
	nodes  *connections
	out    io.Writer

	// mutex guards out and the remaining fields while files are restored.
	mutex sync.Mutex
	// keys counts the keys written, and expired those of them whose time had passed.
	keys, expired int
	// libraries has the function libraries of each file.
	libraries [][]string
	failure   error
}

func (c *restoreClusterCommand) run(out io.Writer) error {
	began := time.Now()
	backup, err := openBackup(c.Source)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "The backup of %s is intact: %v.\n", backup.Started.Format(time.RFC3339), backup)
	if c.Check {
		return nil
	}
	r := &clusterRestore{restoreClusterCommand: c, backup: backup, nodes: newConnections(&c.remote), out: out}
	r.libraries = make([][]string, len(backup.Files))
	defer r.nodes.close()
	if _, err := r.nodes.primaries(); err != nil { // a wrong address is not an outage
		return err
	}
	evicted, err := r.prepare()
	if err != nil {
		return err
	}
	if err := r.restore(evicted); err != nil {
		return fmt.Errorf("%w. The cluster has only a part of the backup: run the command again with --flush", err)
	}
	fmt.Fprintf(out, "Restored %d keys in %.1f s.", r.keys-r.expired, time.Since(began).Seconds())
	if r.expired > 0 {
		fmt.Fprintf(out, " Another %d had expired.", r.expired)
	}
	fmt.Fprintln(out)
	return nil
}

// onPrimaries calls do for each primary. After an outage it starts over, so do must be repeatable.
func (r *clusterRestore) onPrimaries(do func(*member) error) error {
	for began := time.Now(); ; <-time.After(pollInterval) {
		primaries, err := r.nodes.primaries()
		missing, _ := slots.ParseSet(r.backup.Slots) // openBackup has parsed it
		for _, m := range primaries {
			missing = missing.Subtract(m.slots)
		}
		if err == nil && !missing.Empty() {
			err = fmt.Errorf("slots %s are not assigned to any node", brief(missing))
		}
		for _, m := range primaries {
			if err == nil && !(m.failed && m.slots.Empty()) {
				err = do(m)
			}
		}
		if err == nil || !isOutage(err) || time.Since(began) > r.Timeout {
			return err
		}
	}
}

// prepare makes sure that the cluster is empty. It returns how many keys each primary has evicted.
func (r *clusterRestore) prepare() (evicted map[string]string, err error) {
	last := slices.MaxFunc(r.backup.Files, func(a, b backupFile) int { return a.LastDatabase - b.LastDatabase }).LastDatabase
	evicted = map[string]string{}
	var occupied error
	err = r.onPrimaries(func(m *member) error {
		if _, err := r.nodes.call(m.address, "SELECT", strconv.Itoa(last)); err != nil {
			return fmt.Errorf("the backup has keys in database %d: %w", last, err)
		}
		// INFO also answers while the keys are still loading, but FUNCTION LIST does not.
		functions, err := r.nodes.call(m.address, "FUNCTION", "LIST")
		if err != nil {
			return err
		}
		info, err := r.nodes.call(m.address, "INFO", "keyspace", "stats")
		evicted[m.id] = respclient.InfoField(string(info.Str), "evicted_keys")
		if strings.Contains(string(info.Str), ":keys=") || len(functions.Array) > 0 {
			occupied = fmt.Errorf("the cluster is not empty: %s has keys or functions. Nothing was changed; --flush deletes them all first", m)
		}
		return err
	})
	if err != nil || !r.Flush {
		return evicted, cmp.Or(err, occupied)
	}
	return evicted, r.onPrimaries(func(m *member) error {
		_, err := r.nodes.call(m.address, "FLUSHALL")
		if err == nil {
			_, err = r.nodes.call(m.address, "FUNCTION", "FLUSH")
		}
		return err
	})
}

// restore writes the keys and functions, and checks that the cluster has kept them.
func (r *clusterRestore) restore(evicted map[string]string) error {
	var workers sync.WaitGroup
	queue := make(chan int, len(r.backup.Files))
	for i, f := range r.backup.Files {
		if f.Part != targetPart {
			queue <- i
		}
	}
	close(queue)
	for range filesAtOnce {
		workers.Go(func() {
			w := newKeyWriter(r.nodes, r.Timeout)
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
	if err := r.restoreLibraries(); err != nil {
		return err
	}
	var lost error
	err := r.onPrimaries(func(m *member) error {
		info, err := r.nodes.call(m.address, "INFO", "stats")
		if now := respclient.InfoField(string(info.Str), "evicted_keys"); err == nil && now != "0" && now != evicted[m.id] {
			lost = fmt.Errorf("%s has evicted keys, because its maxmemory is too low", m)
		}
		return err
	})
	return cmp.Or(err, lost)
}

// restoreFile restores a file without the keys in skip, and for the first part of an open slot also
// the second. It returns the first failure of any file.
func (r *clusterRestore) restoreFile(w *keyWriter, index int, skip map[string]bool) error {
	f, keys, expired := &r.backup.Files[index], 0, 0
	file, err := os.OpenInRoot(r.Source, f.Name)
	if err == nil {
		defer file.Close()
		r.libraries[index], err = rdb.ReadEntries(file, f.Bytes, func(e *rdb.Entry) error {
			if f.Part == sourcePart {
				skip[string(e.Key)] = true
			} else if skip[string(e.Key)] {
				return nil
			}
			if keys++; e.ExpireAt != 0 && e.ExpireAt <= time.Now().UnixMilli() {
				expired++ // but the node's clock decides
			}
			return w.write(e)
		})
	}
	if err == nil {
		err = w.flush()
	}
	if err := r.report(f, keys, expired, err); err != nil || f.Part != sourcePart {
		return err
	}
	return r.restoreFile(w, index+1, skip)
}

// report records the outcome for a file, and returns the first failure of any file.
func (r *clusterRestore) report(f *backupFile, keys, expired int, err error) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.keys, r.expired = r.keys+keys, r.expired+expired; err != nil {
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
				err := r.onPrimaries(func(m *member) error {
					_, err := r.nodes.call(m.address, "FUNCTION", "LOAD", "REPLACE", code)
					return err
				})
				if conflict = err != nil && strings.HasSuffix(err.Error(), "already exists"); err != nil && !conflict {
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
