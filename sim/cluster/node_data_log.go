package cluster

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// Values of Config.AppendFsync: those of appendfsync, and FsyncOff for nodes that could keep a log of their data and do not (appendonly no).
// Without a value nodes have no such log at all, and those that own slots do not go down (Config.Bears).
const (
	FsyncAlways      = settings.FsyncAlways
	FsyncEverySecond = settings.FsyncEverySecond
	FsyncNever       = settings.FsyncNever
	FsyncOff         = "off"
)

var fsyncPolicies = []string{"", FsyncAlways, FsyncEverySecond, FsyncNever, FsyncOff}

// keepsData reports whether a node with this policy writes the changes of its data to a log.
func keepsData(policy string) bool { return policy != "" && policy != FsyncOff }

// dataLog is the log of the changes of a node's data, on the host's disk beside the node's own. What is appended is written at once, so that
// only a loss of power can take it.
type dataLog struct {
	log *storage.Log // nil where there is none
	logSync
	disk   *slowDisk
	policy string
	// powerLosses is how often the host had lost power when the log was opened.
	powerLosses int
	draws       *random.Moments
	// failure is what has ended the log, if anything has, until it is open again.
	failure error
	// due says that a sync or a word about what is written is on its way, wanted that the node wants one whatever the policy says.
	due, wanted bool
	// asked is the last record that the node has wanted written, persisted the last one that it was told of.
	asked, persisted uint64
	// unsynced is how many bytes were appended since the last sync began.
	unsynced int64
	// unloaded are records that the node has still to be handed, of which the first is at the position first; read and size count bytes.
	unloaded   [][]byte
	first      uint64
	read, size int64
	// loading is set until the node has them all.
	loading bool
	lent    []lentRecord
}

// lentRecord is a record whose memory the node must leave as it is until it is told that the record is persisted.
type lentRecord struct {
	position uint64
	bytes    []byte
	sum      uint32
}

func (r *lentRecord) changed() bool { return crc32.ChecksumIEEE(r.bytes) != r.sum }

// dataTimer does what is due for the data log.
func (d *driver) dataTimer(token uint64) {
	switch token {
	case tokenLoad:
		d.load()
	case tokenDataDue:
		if d.data.due && !d.data.syncing { // else the node has wanted one before
			d.beginDataSync()
		}
	case tokenDataWritten:
		d.dataWritten()
	case tokenDataSyncBegins:
		d.dataSyncBegins()
	case tokenDataSync:
		d.dataSynced()
	case tokenDataReopen:
		d.reopenData()
	case tokenDataBegin:
		d.beginData()
	default:
		panic(fmt.Sprintf("cluster: unknown timer %d", token))
	}
}

// openData opens the log of the data, if the node keeps one, and reads what it holds.
func (d *driver) openData() error {
	l := &d.data
	*l = dataLog{policy: d.cluster.configOf(d.host).AppendFsync, first: 1, powerLosses: d.host.PowerLosses()}
	if l.policy == "" {
		return nil
	}
	l.draws, l.loading = d.host.Moments("data"), true
	if !keepsData(l.policy) {
		return nil
	}
	salt := d.host.Moments("data salt").At(d.cluster.World.Now()).Uint64()
	l.disk = &slowDisk{Directory: d.host.Disk()}
	log, err := openDataLog(l.disk, d.cluster.configOf(d.host).LogSegment, salt, func(position uint64, record []byte) {
		if len(l.unloaded) == 0 {
			l.first = position
		}
		l.unloaded, l.size = append(l.unloaded, record), l.size+int64(len(record))
	})
	if err != nil {
		return fmt.Errorf("data: %w", err)
	}
	l.log, l.asked, l.persisted = log, log.Last(), log.Last()
	d.cluster.outlived(d)
	return nil
}

// configureData follows a change of appendonly and appendfsync, which comes into force behind this.
func (d *driver) configureData(changed *settings.Settings) error {
	l := &d.data
	had := keepsData(l.policy)
	switch {
	case l.policy == "":
		return nil
	case changed.AppendOnly:
		l.policy = changed.AppendFsync
	default:
		l.policy = FsyncOff
	}
	if had && !keepsData(l.policy) {
		d.ledger.off(len(d.ledger.bytes))
	}
	switch {
	case l.loading || !keepsData(l.policy):
	case !had:
		d.host.After(0, tokenDataBegin)
	case l.failure == nil: // what waits is synced at once
		l.due = true
		d.beginDataSync()
	}
	return nil
}

// beginData has the node go on in the log of its data, which it has been without. What that holds is out of date: the node writes all keys anew.
func (d *driver) beginData() {
	l := &d.data
	if !keepsData(l.policy) || l.log == nil || l.failure != nil { // if it has failed, the node is told when it is open again
		return
	}
	d.ledger.begin(l.log.Last())
	d.step(&core.LogReopened{Log: core.DataLog, Position: l.log.Last()})
}

// openDataLog opens the log of a node's data, and hands over what it holds.
func openDataLog(disk storage.Directory, segment int64, salt uint64, found func(position uint64, record []byte)) (*storage.Log, error) {
	return storage.OpenLog(disk, storage.LogOptions{
		Name: "data", Unguarded: true, Salt: salt, SegmentSize: segment,
		Recover: func(position uint64, record []byte) error {
			found(position, append([]byte(nil), record...))
			return nil
		},
	})
}

// load hands the node some more of the records that its log holds. How many is drawn.
func (d *driver) load() {
	l, draw := &d.data, d.data.draws.At(d.cluster.World.Now())
	count := len(l.unloaded)
	if count > 1 && draw.Chance(800_000) {
		count = 1 + draw.IntN(count)
	}
	event := &core.DataRecords{Records: l.unloaded[:count], First: l.first, Size: l.size, End: count == len(l.unloaded)}
	for _, record := range event.Records {
		l.read += int64(len(record))
	}
	event.Read = l.read
	if event.End {
		event.Last, l.loading = l.persisted, false
	}
	l.unloaded, l.first = l.unloaded[count:], l.first+uint64(count)
	d.step(event)
	if !event.End {
		d.host.After(draw.Exponential(loadPause), tokenLoad)
	}
}

// loadPause is the mean time between two parts of the data that a node loads.
const loadPause = 5 * time.Millisecond

// appendData writes a record of the data log and sees to what the policy asks for.
func (d *driver) appendData(effect *core.Effect) {
	l := &d.data
	l.asked = max(l.asked, effect.Position)
	if l.loading || l.log == nil {
		d.cluster.World.Fail(sim.Violation, "data log", fmt.Sprintf("%s appends record %d to a log that is not there yet", d.host.Name(), effect.Position))
		return
	}
	if l.failure != nil {
		return
	}
	position, err := l.log.Append(effect.Bytes)
	if err != nil {
		l.failure = err
		return
	}
	if position != effect.Position {
		panic(fmt.Sprintf("cluster: the data log numbers a record %d that the node calls %d", position, effect.Position))
	}
	d.ledger.wrote(position, shard.Ends(effect.Bytes))
	l.unsynced += int64(len(effect.Bytes))
	if !d.cluster.Config.Unchecked {
		l.lent = append(l.lent, lentRecord{position, effect.Bytes, crc32.ChecksumIEEE(effect.Bytes)})
	}
	if !l.due {
		d.dueData()
	}
}

// releaseData drops records that the node does not need any more, once those are durable by which they are needless.
func (d *driver) releaseData(before uint64) {
	l := &d.data
	if l.release = before; before == 0 || l.failure != nil || l.busy() {
		return
	}
	l.release = 0
	d.ledger.whole(l.asked)
	if l.policy == FsyncNever {
		var durable uint64
		if durable, l.failure = l.log.Sync(); l.failure != nil {
			return
		}
		d.cluster.promised(d, durable)
	}
	l.failure = l.log.Release(before)
}

// dueData sees to it that what was appended is persisted as the policy asks.
func (d *driver) dueData() {
	l := &d.data
	l.due = true
	switch {
	case l.policy == settings.FsyncEverySecond && !l.wanted:
		d.host.After(time.Second, tokenDataDue)
	case l.policy == settings.FsyncNever && !l.wanted && l.unsynced < cmp.Or(d.cluster.configOf(d.host).LogSegment, storage.DefaultSegmentSize):
		d.host.After(0, tokenDataWritten)
	default:
		d.beginDataSync()
	}
}

// syncData has the log synced behind what is on its way.
func (d *driver) syncData() {
	switch l := &d.data; {
	case !l.due:
		l.wanted = true
		d.dueData()
	case l.policy == settings.FsyncEverySecond && !l.syncing:
		d.beginDataSync()
	default:
		l.wanted = true
	}
}

func (d *driver) beginDataSync() {
	if d.data.syncing {
		return // what comes meanwhile has another one behind it
	}
	d.data.syncing, d.data.wanted = true, false
	d.host.After(0, tokenDataSyncBegins)
	d.host.After(d.syncTime(), tokenDataSync)
}

func (d *driver) dataSyncBegins() {
	if l := &d.data; l.failure == nil {
		l.unsynced = 0
		l.begins(l.log, l.disk, l.draws.At(d.cluster.World.Now()))
	}
}

// dataWritten tells the node that all is written, which is all that the policy asks for.
func (d *driver) dataWritten() {
	d.data.due = false
	if d.data.failure == nil {
		d.persistedData(d.data.log.Last(), true)
	}
}

// dataSynced tells the node what is durable, and sees to what was appended meanwhile.
func (d *driver) dataSynced() {
	l := &d.data
	l.due = false
	position, err := l.ends(l.log)
	if l.failure != nil {
		return
	}
	if err != nil {
		d.failData(err)
		return
	}
	d.cluster.promised(d, position)
	if d.releaseData(l.release); l.failure != nil {
		d.tellDataFailed()
		return
	}
	d.persistedData(position, false)
}

// persistedData tells the node up to where its records are as durable as it wants them, or at least written.
func (d *driver) persistedData(position uint64, written bool) {
	l := &d.data
	for len(l.lent) > 0 && l.lent[0].position <= position {
		if l.lent[0].changed() {
			d.cluster.World.Fail(sim.Violation, "lent record", fmt.Sprintf("%s has changed record %d of its data log before it was persisted", d.host.Name(), l.lent[0].position))
			return
		}
		l.lent = l.lent[1:]
	}
	l.persisted = max(l.persisted, position)
	if l.policy == settings.FsyncAlways {
		d.ledger.commit(position)
	}
	d.step(&core.Persisted{Log: core.DataLog, Position: position, Written: written})
	if l.failure == nil && !l.due && (l.wanted || l.log.Last() > position) {
		d.dueData()
	}
}

// failData tells the node that its data log has ended, and has it opened again later: a file whose sync has failed is not synced again.
func (d *driver) failData(err error) {
	d.data.failure = err
	d.tellDataFailed()
}

func (d *driver) tellDataFailed() {
	d.data.knowsFailure = true
	d.step(&core.LogFailed{Log: core.DataLog, Reason: d.data.failure.Error()})
	d.host.After(reopenAfter, tokenDataReopen)
}

// reopenData opens the data log again that has failed, as soon as the disk lets it. If the disk has lost what it had promised to keep, it stays
// as it is.
func (d *driver) reopenData() {
	l := &d.data
	l.finish()
	err := l.log.Reopen(0)
	if isDamage(err) {
		return
	}
	if err != nil {
		d.host.After(reopenAfter, tokenDataReopen)
		return
	}
	l.failure, l.knowsFailure, l.syncing, l.release, l.due, l.wanted = nil, false, false, 0, false, false
	l.lent, l.unsynced, l.persisted = nil, 0, l.log.Last()
	if l.persisted < l.asked {
		d.ledger.begin(l.persisted)
	}
	if err := d.cluster.checkPromised(d, l.persisted); err != nil {
		d.cluster.World.Fail(sim.Violation, "durable data", err.Error())
		return
	}
	d.cluster.promised(d, l.persisted)
	d.ledger.commit(l.persisted)
	d.step(&core.LogReopened{Log: core.DataLog, Position: l.persisted})
}
