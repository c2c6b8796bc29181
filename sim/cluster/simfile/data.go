package simfile

import (
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/sim/cluster"
)

// The default rates in bytes per second were measured with a shard of 40 million keys, on two shared cores of an
// Intel Xeon at 2 GHz.
const (
	largeShard    = 4_100_000_000 // bytes, in all slots
	loadRate      = largeShard / 90
	syncRate      = largeShard / 113
	migrationRate = largeShard / 16 * 2 / 15 // 1,024 slots in 7.5 s
)

// parseData parses "data 10GB sync=100MB/s".
func (f *File) parseData(words []string) (err error) {
	if len(words) == 0 {
		return errors.New("the size of the data must come first, as in: data 10GB")
	}
	d := cluster.Data{LoadRate: loadRate, SyncRate: syncRate, MigrationRate: migrationRate}
	if d.Bytes, err = parseSize(words[0]); err != nil {
		return err
	}
	err = parseOptions(words[1:], []option{
		{"load", into(&d.LoadRate, f.parseBandwidth)},
		{"sync", into(&d.SyncRate, f.parseBandwidth)},
		{"migration", into(&d.MigrationRate, f.parseBandwidth)},
	}, nil, nil)
	if err != nil {
		return err
	}
	if d.Bytes < 1<<20 {
		return errors.New("the size must be at least 1MB")
	}
	shardBytes := d.Bytes / int64(max(f.shape.shards, 1))
	longest := min(maxTransfer, maxNodeTime/time.Duration(max(len(f.config.Nodes), 1)))
	if shardBytes/min(d.LoadRate, d.SyncRate, d.MigrationRate) > int64(longest/time.Second) {
		return fmt.Errorf("the data of a shard would take too long to transfer: the limit is %v", longest.Round(time.Minute))
	}
	if f.config.MaxMemory > 0 {
		f.warn(f.line, "these data do not count toward maxmemory, because only their time is modelled")
	}
	f.config.Data = d
	return nil
}
