package server

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// loading brings the keys back from their log: a goroutine reads it, a few batches ahead of the loop, which gives them to the node between
// the other things that it does.
//
//	disk ──► read: checks, copies ──► batch, batch, batch ──► loop: node.Step(DataRecords)
//	                   ▲                                                   │
//	                   └────────────────── free batches ◄──────────────────┘
//
// All methods but read are the loop's.
type loading struct {
	loop *loop
	log  *slog.Logger
	// dir is the node's directory, for messages.
	dir string
	// keeps says that the node has its keys on disk (appendonly).
	keeps bool
	// dump is the path of the dump with which a node without keys begins, and joins says that it is to join a cluster.
	dump  string
	joins bool
	// unkept says that the keys are those of a dump and go to no log, so that there cannot be one before they are all there.
	unkept bool
	// done says that the node has all its keys.
	done bool
	// opening says that the log is being opened behind the start, since CONFIG SET has asked for it.
	opening bool
	// progress is called now and then with the part that has been read.
	progress func(read, size int64)

	free    chan *recordBatch
	stop    chan struct{}
	reading sync.WaitGroup
	began   time.Time
	// filling is the batch that is being read, read how many bytes have been read and size how many there are. They are the goroutine's.
	filling    *recordBatch
	read, size int64
	told       time.Time
}

// recordBatch is what the loop takes at a time.
type recordBatch struct {
	event core.DataRecords
	// bytes are those of all records, ends where each one ends.
	bytes []byte
	ends  []int
}

const (
	// batchSize is how many bytes a batch has at least, unless it is the last: the node applies it within a millisecond or so.
	batchSize = 128 << 10
	// batchesAhead is how many of them there are.
	batchesAhead = 4
	// ProgressInterval is how often the log is told how far the loading has come.
	ProgressInterval = 3 * time.Second
)

// errStopped ends the reading of a log that nobody waits for any more.
var errStopped = errors.New("the node stops")

func newLoading(l *loop, dir string, keeps bool) *loading {
	return &loading{loop: l, log: l.log, dir: dir, keeps: keeps, stop: make(chan struct{}), progress: func(int64, int64) {}}
}

// begin loads the keys, if the node keeps them on disk.
func (g *loading) begin() {
	g.began = time.Now()
	data := g.loop.logs[core.DataLog]
	size, err := storage.LogSize(data.Directory, wal.DataLogName)
	if err != nil {
		g.fail(err)
		return
	}
	dump, err := g.findDump(size)
	switch {
	case err != nil:
		g.fail(err)
		return
	case dump != nil:
		g.startReading(dump.read)
		return
	case data.Storage != nil:
		g.done = true
		g.loop.startLog(core.DataLog)
		g.loop.step(&core.DataRecords{First: 1, End: true, Last: data.Storage.Last()})
		return
	case !g.keeps:
		if size > 0 && wal.HasKeys(data.Directory) {
			g.log.Warn("there are keys in the directory, which are not loaded, as appendonly is no: with appendonly yes they come back as they were",
				"dir", g.dir, "bytes", size)
		}
		g.done = true
		g.loop.step(&core.DataRecords{First: 1, End: true})
		return
	}
	g.size = size
	g.startReading(g.readLog)
}

// startReading has a function read the keys beside the loop.
func (g *loading) startReading(read func()) {
	g.told = g.began
	g.free = make(chan *recordBatch, batchesAhead)
	for range batchesAhead - 1 {
		g.free <- &recordBatch{}
	}
	g.filling = &recordBatch{}
	g.reading.Go(read)
}

// end stops the reading, if it is under way.
func (g *loading) end() {
	close(g.stop)
	g.reading.Wait()
}

// readLog opens the log and has the loop told of all that it holds.
func (g *loading) readLog() {
	journal := g.loop.logs[core.DataLog].Log
	err := journal.Open(g.takeFromLog)
	if err != nil {
		if err != errStopped {
			g.loop.mail.post(func() { g.fail(err) })
		}
		return
	}
	if torn := journal.Storage.Torn(); torn > 0 {
		g.log.Warn("the last writes before the node ended are not whole, and were cut off", "bytes", torn)
	}
	last := g.filling
	last.event.End, last.event.Last = true, journal.Storage.Last()
	g.handOver()
}

// take adds a record to the batch that is being read.
func (g *loading) take(position uint64, record []byte) error {
	b := g.filling
	if len(b.ends) == 0 {
		b.event.First = position
	}
	b.bytes = append(b.bytes, record...)
	b.ends = append(b.ends, len(b.bytes))
	g.read += int64(len(record)) + wal.RecordOverhead
	if len(b.bytes) < batchSize {
		return nil
	}
	return g.nextBatch()
}

// takeFromLog is take for a record of the data log. A large one is not copied: it goes to the node
// as a batch of its own.
func (g *loading) takeFromLog(position uint64, record []byte) error {
	if len(record) <= storage.LargeRecord {
		return g.take(position, record)
	}
	if err := g.nextBatch(); err != nil {
		return err
	}
	b := g.filling
	b.event.First, b.event.Kept, b.bytes, b.ends = position, true, record, append(b.ends, len(record))
	g.read += int64(len(record)) + wal.RecordOverhead
	return g.nextBatch()
}

// nextBatch gives the loop the batch that is being read, and waits for a free one.
func (g *loading) nextBatch() error {
	g.handOver()
	select {
	case g.filling = <-g.free:
	case <-g.stop:
		return errStopped
	}
	return nil
}

// skip passes over a record that nobody needs.
func (g *loading) skip(uint64, []byte) error {
	select {
	case <-g.stop:
		return errStopped
	default:
		return nil
	}
}

// handOver gives a batch to the loop.
func (g *loading) handOver() {
	b := g.filling
	b.event.Records = b.event.Records[:0]
	start := 0
	for _, end := range b.ends {
		b.event.Records = append(b.event.Records, b.bytes[start:end:end])
		start = end
	}
	b.event.Read, b.event.Size = min(g.read, g.size), g.size
	if now := time.Now(); now.Sub(g.told) >= ProgressInterval {
		g.told = now
		g.log.Info("loading the keys", "read_bytes", b.event.Read, "bytes", b.event.Size, "seconds", roundSeconds(now.Sub(g.began)))
		g.progress(b.event.Read, b.event.Size)
	}
	g.loop.mail.post(func() { g.apply(b) })
}

// keysSoFar returns how many keys the node has when it has been given all that was read.
func (g *loading) keysSoFar() (keys int, err error) {
	if err := g.nextBatch(); err != nil {
		return 0, err
	}
	answer := make(chan int, 1)
	g.loop.mail.post(func() { answer <- g.loop.node.Space().Len() })
	select {
	case keys = <-answer:
		return keys, nil
	case <-g.stop:
		return 0, errStopped
	}
}

// apply gives a batch to the node.
func (g *loading) apply(b *recordBatch) {
	if g.loop.stopping {
		return
	}
	if b.event.End && !g.unkept {
		g.loop.startLog(core.DataLog)
	}
	g.done = b.event.End
	g.loop.step(&b.event)
	if b.event.End && !g.loop.stopping {
		g.log.Info("keys loaded", "keys", g.loop.node.Space().Len(), "bytes", g.size, "seconds", roundSeconds(time.Since(g.began)))
		return
	}
	if b.event.Kept {
		*b = recordBatch{}
	}
	b.bytes, b.ends = b.bytes[:0], b.ends[:0]
	g.free <- b
}

// fail ends the node: it must not serve a part of its keys as if that were all.
func (g *loading) fail(err error) {
	g.loop.refusal = g.explain(err)
	g.loop.stopping = true
}

// explain says in one line what is wrong with the keys in the directory, and what to do about it.
func (g *loading) explain(err error) error { return wal.ExplainDataLogError(g.dir, err) }

// roundSeconds is a duration as a number with as many digits as mean something.
func roundSeconds(d time.Duration) float64 {
	return float64(d.Round(10*time.Millisecond)) / float64(time.Second)
}
