package server

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// loader loads the keys at start-up. A goroutine reads the data log a few batches ahead of the
// loop, which applies the batches between its other work.
//
//	disk ─► reader: verifies, copies ─► batches ─► loop: node.Step(DataRecords)
//	              ▲                                  │
//	              └────────── free batches ◄─────────┘
//
// The loop calls begin, end, apply and fail. The reader goroutine calls readLog and its helpers.
type loader struct {
	loop *loop
	log  *slog.Logger
	// dir is the node's directory, for messages.
	dir string
	// appendOnly is the current value of the setting appendonly.
	appendOnly bool
	// turnedOn is set once CONFIG SET has turned appendonly on.
	turnedOn bool
	plan     *nodedir.Plan
	options  loadOptions
	// onDumpLoaded is called by the reader goroutine when it has read all of plan.File. id is that
	// of the dump, and logged says whether the keys went to the data log.
	onDumpLoaded func(id nodedir.DumpID, logged bool)
	// keepLog, if not nil, must succeed before the data log is overwritten.
	keepLog func() error
	// databases is the configured number of databases.
	databases int
	// joins is set if the node will join an existing cluster, and cannot found one.
	joins bool
	// dump is the path of the dump or AOF that this boot loads, or "".
	dump string
	// onlyDump is set if the keys are those of a dump that an earlier boot has loaded: the file is
	// there, the node's cluster has no slots, and the data log names no other cluster, as that of a
	// forgotten node does.
	onlyDump atomic.Bool
	// cluster is the node's cluster when loading began.
	cluster topology.ClusterID
	// mayFound is set if the node's cluster had no slots when it chose that file.
	mayFound bool
	// unlogged is set if the keys come from a dump and are not written to a log. appendonly cannot
	// be turned on until they are loaded.
	unlogged bool
	// done is set once all keys are loaded.
	done bool
	// opening is set while the log is being opened after CONFIG SET appendonly yes.
	opening bool
	// progress is called every ProgressInterval.
	progress func(read, size int64)

	free    chan *recordBatch
	stop    chan struct{}
	reading sync.WaitGroup
	began   time.Time
	// The fields below belong to the reader goroutine. filling is the current batch.
	filling *recordBatch
	// read is the number of bytes read so far, out of size.
	read, size   int64
	lastProgress time.Time
}

// recordBatch holds the records that the loop applies in one step.
type recordBatch struct {
	event core.DataRecords
	// bytes holds the records back to back, and ends the end offset of each.
	bytes []byte
	ends  []int
	// counters are set after the records have been applied.
	counters lfuCounters
}

const (
	// batchSize is the minimum size of any batch but the last. Applying it takes up to 4 ms.
	// With large values it takes a tenth of that, and smaller batches would mostly cost wake-ups.
	batchSize = 512 << 10
	// batchesAhead is the number of batches in circulation. Both the disk and the loop's page
	// faults cause pauses of some milliseconds, during which the other side should go on.
	batchesAhead = 16
	// ProgressInterval is how often the progress of loading is reported.
	ProgressInterval = 3 * time.Second
)

// errStopped aborts reading when the node stops.
var errStopped = errors.New("the node is stopping")

func newLoader(l *loop, dir string, appendOnly bool) *loader {
	return &loader{loop: l, log: l.log, dir: dir, appendOnly: appendOnly, stop: make(chan struct{}), progress: func(int64, int64) {}}
}

// begin starts loading the keys from the dump or the data log, if there is anything to load.
func (ld *loader) begin() {
	ld.began = time.Now()
	data := ld.loop.logs[core.DataLog]
	size, err := storage.LogSize(data.Directory, wal.DataLogName)
	if err != nil {
		ld.fail(err)
		return
	}
	switch dump := ld.findDump(); {
	case dump != nil:
		ld.startReading(dump.read)
		return
	case data.Storage != nil:
		ld.done = true
		ld.loop.startLog(core.DataLog)
		ld.loop.step(&core.DataRecords{First: 1, End: true, Last: data.Storage.Last()})
		return
	case !ld.appendOnly:
		ld.done = true
		ld.loop.step(&core.DataRecords{First: 1, End: true})
		return
	}
	ld.size = size
	state, hasFile := ld.loop.node.State(), ld.plan.Dump != "" || ld.plan.AOF != ""
	ld.cluster = state.Cluster
	ld.onlyDump.Store(hasFile && state.AssignedSlots() == 0)
	ld.startReading(ld.readLog)
}

// startReading runs read in the reader goroutine.
func (ld *loader) startReading(read func()) {
	ld.lastProgress = ld.began
	ld.free = make(chan *recordBatch, batchesAhead)
	for range batchesAhead - 1 {
		ld.free <- &recordBatch{}
	}
	ld.filling = &recordBatch{}
	ld.reading.Go(read)
}

// end stops the reader goroutine and waits for it.
func (ld *loader) end() {
	close(ld.stop)
	ld.reading.Wait()
}

// readLog opens the data log and passes all its records to the loop.
func (ld *loader) readLog() {
	dataLog := ld.loop.logs[core.DataLog].Log
	err := dataLog.Open(wal.WithLookahead(dataLog.Directory, ld.addFromLog))
	if err != nil {
		if err != errStopped {
			ld.loop.mail.post(func() { ld.fail(err) })
		}
		return
	}
	if torn := dataLog.Storage.Torn(); torn > 0 {
		ld.log.Warn("truncated incomplete writes at the end of the data log", "bytes", torn)
	}
	if ld.readCounters() != nil {
		return
	}
	last := ld.filling
	last.event.End, last.event.Last = true, dataLog.Storage.Last()
	ld.submit()
}

// add appends a record to the current batch.
func (ld *loader) add(position uint64, record []byte) error {
	b := ld.filling
	if len(b.ends) == 0 {
		b.event.First = position
	}
	b.bytes = append(b.bytes, record...)
	b.ends = append(b.ends, len(b.bytes))
	ld.read += int64(len(record)) + wal.RecordOverhead
	if len(b.bytes) < batchSize {
		return nil
	}
	return ld.nextBatch()
}

// addFromLog is add for a record of the data log. A large record is not copied, but sent to the
// node as a batch of its own.
func (ld *loader) addFromLog(position uint64, record []byte) error {
	if ld.onlyDump.Load() && namesOtherCluster(record, ld.cluster) {
		ld.onlyDump.Store(false)
	}
	if len(record) <= storage.LargeRecord {
		return ld.add(position, record)
	}
	if err := ld.nextBatch(); err != nil {
		return err
	}
	b := ld.filling
	b.event.First, b.event.Kept, b.bytes, b.ends = position, true, record, append(b.ends, len(record))
	ld.read += int64(len(record)) + wal.RecordOverhead
	return ld.nextBatch()
}

// nextBatch submits the current batch and waits for a free one.
func (ld *loader) nextBatch() error {
	ld.submit()
	select {
	case ld.filling = <-ld.free:
	case <-ld.stop:
		return errStopped
	}
	return nil
}

// skip ignores a record, but lets end abort the reading.
func (ld *loader) skip(uint64, []byte) error {
	select {
	case <-ld.stop:
		return errStopped
	default:
		return nil
	}
}

// submit passes the current batch to the loop.
func (ld *loader) submit() {
	b := ld.filling
	b.event.Records = b.event.Records[:0]
	start := 0
	for _, end := range b.ends {
		b.event.Records = append(b.event.Records, b.bytes[start:end:end])
		start = end
	}
	b.event.Read, b.event.Size = min(ld.read, ld.size), ld.size
	ld.reportProgress(b.event.Read, b.event.Size)
	ld.loop.mail.post(func() { ld.apply(b) })
}

// reportProgress logs the progress, at most once in ProgressInterval.
func (ld *loader) reportProgress(read, size int64) {
	if now := time.Now(); now.Sub(ld.lastProgress) >= ProgressInterval {
		ld.lastProgress = now
		ld.log.Info("loading keys", "read_bytes", read, "bytes", size, "seconds", roundSeconds(now.Sub(ld.began)))
		ld.progress(read, size)
	}
}

// keysSoFar returns the number of keys after the node has applied everything read so far.
func (ld *loader) keysSoFar() (keys int, err error) {
	if err := ld.nextBatch(); err != nil {
		return 0, err
	}
	answer := make(chan int, 1)
	ld.loop.mail.post(func() { answer <- ld.loop.node.Space().Len() })
	select {
	case keys = <-answer:
		return keys, nil
	case <-ld.stop:
		return 0, errStopped
	}
}

// apply gives a batch to the node.
func (ld *loader) apply(b *recordBatch) {
	if ld.loop.stopping {
		return
	}
	if b.event.End && !ld.unlogged {
		ld.loop.startLog(core.DataLog)
	}
	ld.done = b.event.End
	ld.loop.step(&b.event)
	b.counters.apply(ld.loop.node.Space())
	b.counters = nil
	if b.event.End && !ld.loop.stopping {
		ld.log.Info("keys loaded", "keys", ld.loop.node.Space().Len(), "bytes", ld.size, "seconds", roundSeconds(time.Since(ld.began)))
		for range len(ld.free) {
			<-ld.free // so that its memory can be collected
		}
		return
	}
	if b.event.Kept {
		*b = recordBatch{}
	}
	b.bytes, b.ends = b.bytes[:0], b.ends[:0]
	ld.free <- b
}

// fail stops the node, because it must not serve an incomplete dataset.
func (ld *loader) fail(err error) {
	ld.loop.fatal = ld.explain(err)
	ld.loop.stopping = true
}

// explain turns a loading error into one line that tells the operator what to do.
func (ld *loader) explain(err error) error { return wal.ExplainDataLogError(ld.dir, err) }

// roundSeconds returns d in seconds, rounded to two decimals.
func roundSeconds(d time.Duration) float64 {
	return float64(d.Round(10*time.Millisecond)) / float64(time.Second)
}
