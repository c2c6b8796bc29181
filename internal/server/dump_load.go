package server

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// A node without a log of keys begins with those of a dump.rdb, if its directory has one: from Redis or Valkey, or from a SAVE. What is read becomes
// the beginning of its log, and goes to the node as if it came from there:
//
//	dump.rdb ──► rdb.FileReader ──► effects ──► records ──┬──► log of the keys
//	                                                      └──► batches ──► loop: node.Step(DataRecords)
//
// A file says that this is under way until the log is whole and durable. A start that finds it removes what there is of the log, and begins anew.

// dumpLoad reads a dump into the log of the keys.
type dumpLoad struct {
	loading *loading
	file    *os.File
	reader  *rdb.FileReader
	// written takes the records when they are to be kept, nil otherwise.
	written *wal.Log
	log     shard.Log
	// pending is about how many bytes of effects have not been given out as a record.
	pending int
}

// findDump returns the dump with which the node is to begin, nil if there is none. Its log of keys has so many bytes.
func (g *loading) findDump(size int64) (*dumpLoad, error) {
	node := g.loop.node
	if g.dump == "" || g.keeps && (size > 0 || node.HasHadDataLog()) || !g.keeps && size > 0 && wal.HasKeys(g.loop.logs[core.DataLog].Directory) {
		return nil, nil
	}
	file, err := os.Open(g.dump)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if g.joins && node.State().SlotsOf(shardOf(node)).Empty() {
		g.log.Warn("the keys of a dump are not loaded: this node is to join a cluster (seed-peers), which has its own. Load them into the node that begins the cluster",
			"file", g.dump)
		return nil, file.Close()
	}
	info, err := file.Stat()
	if err != nil {
		return nil, cmp.Or(err, file.Close())
	}
	d := &dumpLoad{loading: g, file: file, reader: rdb.NewFileReader(file, info.Size())}
	d.reader.Wall, d.reader.Wanted = time.Now().UnixMilli(), slotsForKeys(node)
	if g.unkept = !g.keeps; g.keeps {
		d.written = g.loop.logs[core.DataLog].Log
	}
	g.size = info.Size()
	g.log.Info("loading the keys of a dump", "file", g.dump, "bytes", info.Size(), "written", info.ModTime().Format(time.RFC3339))
	return d, nil
}

func shardOf(node *core.Node) topology.ShardID {
	own, _ := node.State().ShardOf(node.ID())
	return own.ID
}

// slotsForKeys returns the slots of which the node may have keys: its own, and those that nobody has.
func slotsForKeys(node *core.Node) (wanted slots.Set) {
	own := shardOf(node)
	for slot := slots.Slot(0); slot.Valid(); slot++ {
		if owner, assigned := node.State().Owner(slot); !assigned || owner.ID == own {
			wanted.Add(slot)
		}
	}
	return wanted
}

// read reads the dump beside the loop, and has that told of all keys.
func (d *dumpLoad) read() {
	g := d.loading
	err := d.load()
	_ = d.file.Close() // it was read only
	switch err {
	case nil:
		g.loop.mail.post(d.tell)
		last := g.filling
		last.event.End, last.event.Last = true, d.log.Last()
		g.handOver()
	case errStopped:
	default:
		g.loop.mail.post(func() {
			g.loop.refusal = fmt.Errorf("%s cannot be loaded: %w. Nothing was changed; to start without its keys, move it away", g.dump, err)
			g.loop.stopping = true
		})
	}
}

// load does what read does but for the last batch. After an error there is no log.
func (d *dumpLoad) load() (err error) {
	if d.written != nil {
		if err := d.begin(); err != nil {
			return err
		}
		defer func() {
			if err != nil {
				err = cmp.Or(err, d.written.Close(), wal.ClearUnfinishedDump(d.written.Directory))
				d.written.Storage = nil
			}
		}()
	}
	d.log.Open(0, shard.Numbers{})
	d.log.Add(shard.RoundBegins, 1, func(dst []byte) []byte { return wire.AppendBool(dst, false) })
	if err := d.reader.Read(d.take); err != nil {
		return err
	}
	if err := d.giveOut(); err != nil {
		return err
	}
	// The log must not be kept if the node would refuse it.
	if keys, err := d.loading.keysSoFar(); err != nil || keys != d.reader.Survey.Keys {
		return cmp.Or(err, errKeyTwice)
	}
	d.log.Add(shard.RoundEnds, 1, func(dst []byte) []byte { return wire.AppendUvarint(dst, uint64(d.reader.Survey.Keys)) })
	if err := d.giveOut(); err != nil || d.written == nil {
		return err
	}
	if _, err := d.written.Storage.Sync(); err != nil {
		return err
	}
	d.written.SkipTo(d.log.Last())
	return cmp.Or(d.written.Directory.Remove(wal.DumpMarker), d.written.Directory.Sync())
}

// errKeyTwice is what is wrong with a file that no server has written.
var errKeyTwice = errors.New("it has a key more than once")

// begin opens the log, which is empty, having noted that it is not whole.
func (d *dumpLoad) begin() error {
	directory := d.written.Directory
	mark, err := directory.Create(wal.DumpMarker)
	if err != nil {
		return err
	}
	if err := cmp.Or(mark.Close(), directory.Sync()); err != nil {
		return err
	}
	return d.written.Open(nil)
}

// take takes an effect, and gives out a record when there is enough for one.
func (d *dumpLoad) take(e *keyspace.Effect) error {
	d.log.Write(e)
	if d.pending += len(e.Key) + len(e.Value); d.pending < batchSize {
		return nil
	}
	return d.giveOut()
}

// giveOut ends the record, and gives it to the log and to the loop.
func (d *dumpLoad) giveOut() error {
	d.pending = 0
	d.log.Seal()
	for {
		position, record, ok := d.log.Next()
		if !ok {
			return nil
		}
		if d.written != nil {
			if _, err := d.written.Storage.Append(record); err != nil {
				return err
			}
		}
		if err := d.loading.take(position, record); err != nil {
			return err
		}
		d.loading.read = d.reader.Offset()
		d.log.Persisted(position)
	}
}

// tell says what the dump had that the node does not have.
func (d *dumpLoad) tell() {
	survey, log := &d.reader.Survey, d.loading.log
	log.Info("the dump is read", "file", d.loading.dump, "writer", survey.Writer, "keys", survey.Keys, "expired", survey.Expired, "libraries", survey.Functions)
	if survey.Elsewhere > 0 {
		log.Warn("keys of a dump are not loaded, as their slots belong to other nodes, which can load them from the same file", "keys", survey.Elsewhere)
	}
}

// dumpPath returns where the dump of a node is, empty if it has none.
func (s *Server) dumpPath() string {
	if s.settings.DumpFile == "" {
		return ""
	}
	return filepath.Join(s.config.Dir, s.settings.DumpFile)
}

// dumpToLoad returns where the dump is with which the node may begin, empty if there is none.
func (s *Server) dumpToLoad() string {
	path := s.dumpPath()
	if _, err := os.Stat(path); path == "" || errors.Is(err, fs.ErrNotExist) || wal.IsReservedName(filepath.Base(path)) {
		return ""
	}
	return path
}
