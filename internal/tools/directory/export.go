package directory

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
	"github.com/ember-cluster/ember/storage"
)

// exportCommand is `embernode export-rdb`, which converts a node's data log to an RDB file. It
// reads only the disk, and the node may be running.
type exportCommand struct {
	File   string     `arg:"" name:"file" help:"File to write, such as dump.rdb. It must not exist yet."`
	Dir    string     `name:"dir" default:"./" placeholder:"PATH" help:"Directory of the node, which may be running. Default: the current directory."`
	Format rdb.Format `name:"format" default:"redis-7.0" enum:"redis-7.0,redis-7.4,valkey-9" placeholder:"FORMAT" help:"redis-7.0 (default), redis-7.4 or valkey-9, as for the setting rdb-format."`
}

// ExportRDB runs `embernode export-rdb` and returns the exit status.
func ExportRDB(args []string, stdout, stderr io.Writer) int {
	var c exportCommand
	return subcommand.Run("export-rdb", &c, args, stdout, stderr,
		"Export a node's keys from its directory to an RDB file that Redis can load. Needs enough memory to hold all keys.")
}

func (c *exportCommand) Run(out io.Writer) (err error) {
	directory, err := viewNode(c.Dir)
	if err != nil {
		return err
	}
	began := time.Now()
	space, wanted, err := c.readKeys(out, directory)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(c.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	defer func() {
		if err = cmp.Or(err, file.Close()); err != nil {
			_ = os.Remove(c.File) // do not leave a partial file
		}
	}()
	size := 0
	var piece []byte
	for s := c.Format.NewSnapshot(space, wanted, time.Now().UnixMilli(), command.Version); !s.Done(); {
		piece = s.Next(piece[:0], exportChunk)
		if _, err := file.Write(piece); err != nil {
			return err
		}
		size += len(piece)
	}
	if err := file.Sync(); err != nil {
		return err
	}
	fmt.Fprintf(out, "Exported %d keys from the node in %s to %s: %d bytes in %.1f s.\n", space.Visible(), c.Dir, c.File, size, time.Since(began).Seconds())
	return nil
}

// readKeys replays the data log. It returns the keys and their slots, without those that an
// atomic migration has only staged.
func (c *exportCommand) readKeys(out io.Writer, directory storage.Directory) (*keyspace.Space, slots.Set, error) {
	space := keyspace.New(rand.Uint64())
	replay := datalog.NewReplay(space)
	options := wal.DataLogOptions()
	options.Recover = replay.Read
	last, err := storage.ReadLiveLog(directory, options, copyPause)
	if err == nil && last == 0 {
		return nil, slots.Set{}, fmt.Errorf("the node in %s has no keys on disk. To export from a running node, use redis-cli --rdb", c.Dir)
	}
	var numbers datalog.Numbers
	if err == nil {
		numbers, err = replay.End(last)
	}
	if err != nil {
		return nil, slots.Set{}, wal.ExplainDataLogError(c.Dir, err)
	}
	if numbers.OldCopy {
		fmt.Fprintf(out, "The node in %s has not finished a full sync. These are the keys that it had before.\n", c.Dir)
	} else if numbers.Void {
		return nil, slots.Set{}, errKeysIncomplete
	}
	if numbers.Life.Void {
		return nil, slots.Set{}, fmt.Errorf("the node in %s has only a part of a full sync: export from another member of its shard", c.Dir)
	}
	staged := numbers.Tie.Staged // only until labels are enabled
	for r, label := range space.Labels().In(slots.Range{Last: slots.Count - 1}) {
		if label.State == keyspace.Staged {
			staged.AddRange(r)
		}
	}
	space.Hide(staged)
	return space, space.Occupied().Subtract(staged), nil
}

// exportChunk is the size of one write.
const exportChunk = 256 << 10
