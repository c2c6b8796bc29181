package nodedir

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// dumpRecord says which dumps are the node's own. Those are the only ones that it replaces. It is
// the content of wal.DumpRecord, a file that releases before 0.6.0 ignore.
//
// A record that is missing or outdated can only make the node keep a file too many. It could cause
// a restore only through Stop, which any later boot of any release invalidates.
//
// One goroutine uses it at a time: first the loader, then the loop when it finishes a take-over,
// then each save, and at last the stop.
type dumpRecord struct {
	// Own has the dump that the node last wrote or loaded under each value of dbfilename. While a
	// save replaces a dump, it has both.
	Own []ownDump `json:"own,omitempty"`
	// Stop describes the last clean stop, or is nil.
	Stop *cleanStop `json:"stop,omitempty"`
	// Diverged is set if the data log may have writes that a dump from a time without it lacks.
	Diverged bool `json:"diverged,omitempty"`
	// OldLog names the directory to which a restore moves the data log (old_log.go).
	OldLog string `json:"old_log,omitempty"`
	// TakeOver is nil unless the node comes from the nodes.conf of Redis (take_over.go).
	TakeOver *takeOverRecord `json:"take_over,omitempty"`

	directory storage.Directory
	// dir is the path of directory.
	dir string
}

type ownDump struct {
	Name string `json:"name"`
	ID   DumpID `json:"id"`
	// Loaded is set if the node did not write the file.
	Loaded bool `json:"loaded,omitempty"`
	// Logged is set if the data log continues from the dump's keys.
	Logged bool `json:"logged,omitempty"`
}

type cleanStop struct {
	// Node and Boot name the boot that has stopped.
	Node string `json:"node"`
	Boot uint64 `json:"boot"`
	// Name is the value of dbfilename, and ID identifies the file that had that name, if any did.
	Name string `json:"name"`
	ID   DumpID `json:"id,omitempty"`
	// Current is set if that file had all keys.
	Current bool `json:"current,omitempty"`
	// LogReplaced is set if that file also continues from the data log, which this boot had used
	// until CONFIG SET turned it off.
	LogReplaced bool `json:"log_replaced,omitempty"`
	// AOF identifies the AOF. It is "" if that is unknown, as after a stop of 0.6.0.
	AOF DumpID `json:"aof,omitempty"`
	// Keys is the number of keys that the node had, and Time is in Unix seconds.
	Keys int   `json:"keys,omitempty"`
	Time int64 `json:"time,omitempty"`
}

// mayBeAccident reports whether a dump that has appeared since the stop may be one that nobody
// wants restored. Redis cannot read the data log, so if it is started here by mistake, it lacks
// the keys, and saves that state at its own stop. keys is the number of keys in the dump.
func (stop *cleanStop) mayBeAccident(path string, keys int) bool {
	if keys >= stop.Keys {
		return false
	}
	return keys == 0 || (!stop.Current && redisSaveTime(path) > stop.Time)
}

// DumpID identifies a dump by its content, so that it survives a copy of the directory.
type DumpID string

// dumpSample is how many bytes of each end of a dump its ID covers. The first bytes have the time
// of the dump, and the last ones a checksum of the whole file.
const dumpSample = 4 << 10

// identifyDump returns the ID of a regular file, or "" and an error.
func identifyDump(path string) (DumpID, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() { // opening a pipe would block
		return "", fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	return IdentifyOpenDump(file, info.Size())
}

// IdentifyOpenDump returns the ID of a dump of the given size.
func IdentifyOpenDump(file io.ReaderAt, size int64) (DumpID, error) {
	hash := sha256.New()
	for _, offset := range []int64{0, max(size-dumpSample, 0)} {
		if _, err := io.Copy(hash, io.NewSectionReader(file, offset, dumpSample)); err != nil {
			return "", err
		}
	}
	return DumpID(fmt.Sprintf("%d-%x", size, hash.Sum(nil)[:16])), nil
}

// readDumpRecord returns an empty record if the file is missing or malformed.
func readDumpRecord(directory storage.Directory, dir string) (dumpRecord, error) {
	empty := dumpRecord{directory: directory, dir: dir}
	file, err := directory.Open(wal.DumpRecord)
	if errors.Is(err, fs.ErrNotExist) {
		return empty, nil
	}
	if err != nil {
		return empty, wal.DescribeError(dir, err)
	}
	text, err := io.ReadAll(io.NewSectionReader(file, 0, math.MaxInt32))
	if err := cmp.Or(err, file.Close()); err != nil {
		return empty, wal.DescribeError(dir, err)
	}
	record := empty
	if json.Unmarshal(text, &record) != nil || (record.OldLog != "" && !filepath.IsLocal(record.OldLog)) {
		return empty, nil
	}
	return record, nil
}

func (r *dumpRecord) write() error {
	return replaceFile(r.directory, wal.DumpRecord, func(string) ([]byte, error) { return json.Marshal(r) })
}

// replaceFile replaces a file with one line, atomically and durably. line gets the name of the new file.
func replaceFile(directory storage.Directory, name string, line func(temporary string) ([]byte, error)) error {
	temporary := name + ".saving"
	if err := directory.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := directory.Create(temporary)
	if err != nil {
		return err
	}
	text, err := line(temporary)
	if err := cmp.Or(err, file.Append(append(text, '\n')), file.Sync(), file.Close()); err != nil {
		return err
	}
	return cmp.Or(directory.Rename(temporary, name), directory.Sync())
}

// dropOutdatedStop clears Stop unless it is about the last boot in the node log.
func (r *dumpRecord) dropOutdatedStop(recovered core.Recovered) {
	last := LastRecord(recovered)
	if r.Stop != nil && (r.Stop.Node != last.Node.String() || r.Stop.Boot != last.Boot) {
		r.Stop = nil
	}
}

func (r *dumpRecord) find(name string, id DumpID) (own ownDump, found bool) {
	for _, own := range r.Own {
		if own.Name == name && own.ID == id {
			return own, true
		}
	}
	return ownDump{}, false
}

// knows reports whether the node has written or loaded a dump of that name, or saw one at its stop.
func (r *dumpRecord) knows(name string) bool {
	seenAtStop := r.Stop != nil && r.Stop.Name == name && r.Stop.ID != ""
	return seenAtStop || slices.ContainsFunc(r.Own, func(own ownDump) bool { return own.Name == name })
}

// forget disowns the dumps of one name, and those that no longer exist.
func (r *dumpRecord) forget(name string) {
	r.Own = slices.DeleteFunc(r.Own, func(own ownDump) bool {
		_, err := os.Lstat(filepath.Join(r.dir, own.Name))
		return own.Name == name || errors.Is(err, fs.ErrNotExist)
	})
}

// stateOf classifies a file that exists. Its ID is "" if it cannot be read. hasAppeared is what the
// seenRecord says, which a clean stop knows better.
func (r *dumpRecord) stateOf(name string, id DumpID, hasAppeared bool) dumpState {
	own, isOwn := r.find(name, id)
	seenAtStop := r.Stop != nil && r.Stop.Name == name
	switch {
	case id == "":
		return dumpUnknown
	case isOwn && !own.Logged && seenAtStop && !r.Diverged:
		return dumpAhead
	case isOwn && !own.Logged && seenAtStop:
		return dumpDiverged
	case isOwn && !own.Logged:
		return dumpUnlogged
	case isOwn && seenAtStop && r.Stop.ID == id && r.Stop.Current:
		return dumpCurrent
	case isOwn:
		return dumpCopy
	case seenAtStop && r.Stop.ID != id, !seenAtStop && hasAppeared:
		return dumpPlaced
	}
	return dumpUnknown
}

// recordDump makes a dump the only one of its name that is the node's own.
func (d *Directory) recordDump(own ownDump) {
	d.dumps.forget(own.Name)
	d.dumps.Own = append(d.dumps.Own, own)
	d.writeDumpRecord()
}

// writeDumpRecord only warns of a failure, which loses no file.
func (d *Directory) writeDumpRecord() {
	if err := d.dumps.write(); err != nil {
		d.log.Warn("cannot record which dump is this node's own, so the next start may keep it as a user's", "error", err)
	}
}

// Stop is the state in which a boot has stopped cleanly.
type Stop struct {
	Node wire.NodeID
	Boot uint64
	Keys int
	// LogOutdated is core.Node.Outdated.
	LogOutdated bool
	// LogTurnedOn is set if CONFIG SET has turned appendonly on in this boot.
	LogTurnedOn bool
	// SavedAll is set if the stop has left a dump with all keys.
	SavedAll bool
}

// RecordStop runs after the loop has ended and the logs are synced.
func (d *Directory) RecordStop(stop Stop) {
	name := d.settings.DumpFile
	id, err := identifyDump(d.DumpPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return // the next start must not take the file for a new one
	}
	for i := range d.dumps.Own {
		if own := &d.dumps.Own[i]; own.Name == name {
			own.Logged = own.Logged || (d.settings.AppendOnly && !stop.LogOutdated)
		}
	}
	// A copy of the log that is no longer in place is the user's if it returns. Any other dump
	// stays the node's own, because it still has the latest keys.
	d.dumps.Own = slices.DeleteFunc(d.dumps.Own, func(own ownDump) bool { return own.Name == name && own.ID != id && own.Logged })
	if stop.LogTurnedOn && !stop.SavedAll {
		d.dumps.Diverged = true
	}
	d.dumps.OldLog = ""
	d.dumps.Stop = &cleanStop{
		Node: stop.Node.String(), Boot: stop.Boot, Name: name, ID: id, Current: stop.SavedAll,
		LogReplaced: d.Plan.facts.appendOnly && !d.settings.AppendOnly && stop.SavedAll,
		AOF:         d.redis.aofID(), Keys: stop.Keys, Time: time.Now().Unix(),
	}
	d.writeDumpRecord()
}

// RecordLoadedDump is called once the loader has read all of Plan.File. logged says whether the
// keys went to the data log. An AOF of Redis also stands for its dump.
func (d *Directory) RecordLoadedDump(id DumpID, logged bool) {
	p := &d.Plan
	if p.action == loadAOF {
		if !IsDumpOfRedis(p.Dump) {
			return
		}
		id = p.dumpID
	}
	wrote := p.wroteDump && id == p.dumpID
	d.recordDump(ownDump{Name: filepath.Base(p.Dump), ID: id, Loaded: !wrote, Logged: logged})
}
