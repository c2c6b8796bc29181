package server

import (
	"cmp"
	"errors"
	"os"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/dumplog"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/wal"
)

// This file loads the dump that package nodedir has chosen, whether from Redis, Valkey or SAVE. The
// dump is converted to records, which become the start of the data log and reach the node as if
// they had been read from it:
//
//	dump.rdb ─► rdb.FileReader ─► dumplog ───► records ─┬─► data log
//	                                                    └─► batches ─► node.Step(DataRecords)
//
// An AOF of Redis is first converted to a temporary dump (dump_from_aof.go).
//
// A marker file exists until the log is complete and durable. A node that finds the marker at
// start-up removes the partial log and starts over.

// dumpLoad converts a dump into data log records.
type dumpLoad struct {
	loader *loader
	// path is that of the dump or the AOF.
	path string
	// id is that of the file that is read.
	id        nodedir.DumpID
	converter dumplog.Converter
	// written is the log that receives the records, or nil with appendonly no.
	written *wal.Log
	// last is the position of the last record.
	last uint64
	// announced is the number of keys that the keyspace has been told to expect.
	announced int
	// converted is the number of keys in the conversion of an AOF, which does not announce them.
	converted int
	// counters wait for the records that create their keys. flushed is set once those are written.
	counters lfuCounters
	flushed  bool
}

// findDump returns the load of the file that the node should load, or nil if there is none.
func (ld *loader) findDump() *dumpLoad {
	node, path := ld.loop.node, ld.plan.File
	if path == "" {
		return nil
	}
	if ld.joins && node.State().SlotsOf(shardOf(node)).Empty() {
		ld.log.Warn("ignoring the dump, because this node joins an existing cluster (seed-peers): load it on the node that creates the cluster",
			"file", path)
		return nil
	}
	ld.dump, ld.mayFound = path, node.State().AssignedSlots() == 0
	d := &dumpLoad{loader: ld, path: path}
	d.converter = dumplog.Converter{State: node.State(), Node: node.ID(), Databases: ld.databases, Write: d.write}
	d.converter.Foreign = ld.plan.PredatesCluster
	if ld.unlogged = !ld.appendOnly; ld.appendOnly {
		d.written = ld.loop.logs[core.DataLog].Log
	}
	return d
}

// loadFile opens the dump, or the conversion of the AOF, and loads it.
func (d *dumpLoad) loadFile() (err error) {
	ld, path := d.loader, d.path
	if path == ld.plan.AOF {
		path, d.converted, err = ld.convertAOF()
		defer func() { _ = os.Remove(path) }() // a leftover file does no harm
		if err != nil {
			return err
		}
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if d.id, err = nodedir.IdentifyOpenDump(file, info.Size()); err != nil {
		return err
	}
	d.converter.Reader, ld.size = rdb.NewFileReader(file, info.Size()), info.Size()
	d.converter.Reader.OnModuleKey = ld.options.onModuleKey
	d.converter.Reader.OnFrequency = d.addCounter
	ld.log.Info("loading keys from a dump", "file", path, "bytes", info.Size(), "written", info.ModTime().Format(time.RFC3339))
	return d.load()
}

// namesOtherCluster reports whether a record of the data log ties its keys to another cluster.
func namesOtherCluster(data []byte, own topology.ClusterID) bool {
	record, err := datalog.DecodeRecord(data)
	if err != nil || record.Kind != datalog.KindOwnership {
		return false
	}
	ownership, err := datalog.DecodeOwnership(record.Body)
	return err == nil && ownership.Cluster != own && ownership.Cluster != topology.ClusterID{}
}

func shardOf(node *core.Node) topology.ShardID {
	own, _ := node.State().ShardOf(node.ID())
	return own.ID
}

// read runs in its own goroutine and passes all keys of the dump to the loop.
func (d *dumpLoad) read() {
	ld := d.loader
	switch err := d.loadFile(); {
	case err == nil:
		ld.loop.mail.post(d.logSummary)
		d.passCounters()
		last := ld.filling
		last.event.End, last.event.Last = true, d.last
		ld.submit()
	case errors.Is(err, errStopped):
	default:
		ld.loop.mail.post(func() {
			ld.loop.fatal = ld.plan.ExplainLoadError(err)
			ld.loop.stopping = true
		})
	}
}

// load converts the whole dump but leaves the last batch to read. On error it removes the log.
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
	if err := d.converter.Convert(time.Now().UnixMilli()); err != nil {
		return err
	}
	// Do not keep a log that the node would reject at its next start.
	if keys, err := d.loader.keysSoFar(); err != nil || keys != d.converter.Reader.Survey.Keys {
		return cmp.Or(err, errDuplicateKey)
	}
	if d.last, err = d.converter.End(); err != nil {
		return err
	}
	d.expectKeys(0)
	d.loader.onDumpLoaded(d.id, d.written != nil)
	if d.written == nil {
		return nil
	}
	if _, err := d.written.Storage.Sync(); err != nil {
		return err
	}
	d.written.SkipTo(d.last)
	return cmp.Or(d.written.Directory.Remove(wal.DumpMarker), d.written.Directory.Sync())
}

// errDuplicateKey reports a malformed dump. No server writes a key twice.
var errDuplicateKey = errors.New("it contains a duplicate key")

// begin creates the marker file and then opens the empty log.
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

// write passes a record to the data log and the loop.
func (d *dumpLoad) write(position uint64, record []byte) error {
	reader := d.converter.Reader
	if keys := cmp.Or(reader.AnnouncedKeys(), d.converted); keys != d.announced {
		d.expectKeys(keys)
	}
	if d.written != nil {
		if _, err := d.written.Storage.Append(record); err != nil {
			return err
		}
	}
	err := d.loader.add(position, record)
	d.loader.read = reader.Offset()
	d.flushed = true
	return err
}

// addCounter takes the LFU counter of the next key.
func (d *dumpLoad) addCounter(slot slots.Slot, key []byte, counter uint8) {
	if d.flushed {
		d.passCounters()
	}
	d.counters = d.counters.with(slot, key, counter)
}

// passCounters moves the waiting counters to the current batch.
func (d *dumpLoad) passCounters() {
	batch := d.loader.filling
	batch.counters = append(batch.counters, d.counters...)
	d.counters, d.flushed = d.counters[:0], false
}

// expectKeys passes a size hint to the keyspace, ahead of the next batch.
func (d *dumpLoad) expectKeys(keys int) {
	d.announced = keys
	loop := d.loader.loop
	loop.mail.post(func() { loop.node.Space().ExpectKeys(keys) })
}

// logSummary logs what was loaded and what was skipped.
func (d *dumpLoad) logSummary() {
	survey, log := &d.converter.Reader.Survey, d.loader.log
	details := []any{"file", d.path, "writer", survey.Writer, "keys", survey.Keys, "expired", survey.Expired, "libraries", survey.Functions}
	if at := d.converter.Position; d.converter.Own {
		details = append(details, "epoch", at.Epoch, "offset", at.Number)
	}
	log.Info("dump loaded", details...)
	if survey.Elsewhere > 0 {
		log.Warn("skipped keys of the dump whose slots belong to other nodes: those nodes can load the same file", "keys", survey.Elsewhere)
	}
}

// warnIfDumpUnused warns if a node that has loaded a dump in order to found a cluster has joined
// one instead. It is called when the node begins to serve.
func (s *Server) warnIfDumpUnused() {
	ld, node := s.loop.loader, s.loop.node
	own, _ := node.State().ShardOf(node.ID())
	ownsSlots := own.Primary == node.ID() && !node.State().SlotsOf(own.ID).Empty()
	if ld.dump != "" && ld.mayFound && node.State().AssignedSlots() > 0 && !ownsSlots {
		s.log.Warn("not using the keys of the dump, because this node has joined a cluster whose slots belong to other nodes: "+
			"load the file into a new cluster", "file", ld.dump)
	}
}
