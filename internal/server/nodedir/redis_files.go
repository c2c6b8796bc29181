package nodedir

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"

	"github.com/ember-cluster/ember/internal/server/aof"
	"github.com/ember-cluster/ember/internal/server/config"
)

// redisFiles keeps the way back open for a node that runs in a directory of Redis. Redis cannot
// read the data log, and would start on its old files without a word:
//
//	                    the dump                     the AOF, if there was one
//	while the node runs as of the last save          one that Redis refuses
//	after a clean stop  has all keys                 a link to the dump
//
// What Redis wrote is renamed, never deleted. A standalone node adopts the files when it begins to
// serve, and so does one that has taken over from nodes.conf. Any other may have only some of their
// keys, so it waits for its first save. No node adopts the files of a Redis that it finds running.
//
// The fields belong to the loop.
type redisFiles struct {
	aof aof.Location
	log *slog.Logger
	// adopted is set once this boot keeps the files current.
	adopted bool
}

// redisMarker names the file that shows a later boot that the directory comes from Redis. It also
// has the ID of the dump that Redis left, which stays in place until the first save.
const (
	redisMarker     = "from-redis"
	redisMarkerText = "Ember saves a dump at each stop, so that Redis can use this directory again.\n" +
		"To end that, stop the node, and remove this file and the AOF.\n"
)

// redisInfix comes between the name of a dump of Redis and the time at which the node has renamed
// it.
const redisInfix = ".redis-"

// redisDumpID identifies a dump by its first bytes, which have the time, and by its checksum. It
// returns "" unless Redis or Valkey has written the file.
func redisDumpID(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	header := readRedisHeader(file)
	if header == nil {
		return ""
	}
	var checksum [8]byte
	if info, err := file.Stat(); err == nil {
		_, _ = file.ReadAt(checksum[:], info.Size()-int64(len(checksum)))
	}
	return fmt.Sprintf("%08x-%x", crc32.ChecksumIEEE(header), checksum)
}

// readRedisHeader returns the first bytes of a dump, or nil if they lack an auxiliary field that
// Redis writes and Ember does not.
func readRedisHeader(file io.Reader) []byte {
	header, _ := io.ReadAll(io.LimitReader(file, 256)) // loading reports an unreadable file
	if !bytes.Contains(header, []byte("\xfa\x08used-mem")) {
		return nil
	}
	return header
}

// redisSaveTime returns when Redis or Valkey saved a dump, in Unix seconds, or 0 for any other
// file.
func redisSaveTime(path string) (seconds int64) {
	file, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer file.Close()
	_, value, _ := bytes.Cut(readRedisHeader(file), []byte("\xfa\x05ctime"))
	switch {
	case len(value) > 4 && value[0] == 0xc2: // a 32-bit integer
		seconds = int64(binary.LittleEndian.Uint32(value[1:]))
	case len(value) > 10 && value[0] == 10: // ten digits, from 2038 on
		seconds, _ = strconv.ParseInt(string(value[1:11]), 10, 64) // 0 if malformed
	}
	return seconds
}

// IsDumpOfRedis reports whether Redis or Valkey has written a file.
func IsDumpOfRedis(path string) bool { return redisDumpID(path) != "" }

// CameFromRedis reports whether a node has adopted files of Redis here.
func (d *Directory) CameFromRedis() bool { return d.redis.isMarked() }

func (r *redisFiles) marker() string { return filepath.Join(r.aof.Dir, redisMarker) }

func (r *redisFiles) isMarked() bool {
	_, err := os.Stat(r.marker())
	return err == nil
}

// inUse reports whether a running Redis may use the dump or the AOF. Several servers can share a
// directory under different file names, so the node's own files do not count.
func (r *redisFiles) inUse(dump string) bool {
	hasFilesOfRedis := IsDumpOfRedis(dump) || (r.aof.Find() != "" && !r.aof.IsOwn(dump))
	return hasFilesOfRedis && r.aof.InUse()
}

// adopt marks the directory and fences the AOF.
func (r *redisFiles) adopt(dump string) error {
	r.adopted = true
	if r.aof.Find() != "" {
		kept, err := r.aof.Fence(dump)
		if err != nil {
			return err
		}
		for _, path := range kept {
			r.log.Info("renamed the AOF of Redis, which is outdated from now on", "file", path)
		}
	}
	if r.isMarked() {
		return nil
	}
	r.log.Info("this directory comes from Redis: to go back, stop this node cleanly, which saves its keys for Redis")
	return r.mark(redisDumpID(dump))
}

// mark creates the marker atomically, because without the ID a later boot would take the dump for a
// new one. The caller syncs the directory.
func (r *redisFiles) mark(dumpID string) error {
	file, err := os.Create(r.marker() + ".saving")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, redisMarkerText+dumpID)
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), r.marker())
}

// isNewDump reports whether Redis has written the dump since the directory was marked.
func (r *redisFiles) isNewDump(dump string) bool {
	marker, err := os.ReadFile(r.marker())
	if err != nil {
		return false
	}
	id := redisDumpID(dump)
	return id != "" && !bytes.Contains(marker, []byte(id))
}

// hasNewAOF reports whether Redis has added to the AOF since the directory was marked.
func (r *redisFiles) hasNewAOF() bool { return r.isMarked() && r.aof.FindAddition() != "" }

// aofID identifies the AOF by the file that Redis writes last. It is noAOF if there is none.
func (r *redisFiles) aofID() DumpID {
	path := cmp.Or(r.aof.FindAddition(), r.aof.Find())
	if path == "" {
		return noAOF
	}
	id, _ := identifyDump(path) // "" stands for an unknown file
	return id
}

const noAOF DumpID = "none"

// isPlacedAOF reports whether an AOF with new content has appeared since a stop.
func (r *redisFiles) isPlacedAOF(stop *cleanStop, dump string) bool {
	hasContent := r.aof.Find() != "" && !r.aof.IsOwn(dump) && !r.aof.IsOnlyMoved()
	return hasContent && stop.AOF != "" && stop.AOF != r.aofID()
}

// movingOwnLogs says how to make a lone node a new one.
const movingOwnLogs = "move data-0*, data.end, ember-0* and ember.end out of the directory"

// refusal is the error for logs that lack what Redis has written since. Only the operator can
// choose, because Redis may in turn have started without the logs' keys.
func (r *redisFiles) refusal(dump string, tookOver, placedAOF bool) error {
	remedy := movingOwnLogs
	if tookOver {
		remedy = movingLogs + " on every node"
	}
	written, obstacle := cmp.Or(r.aof.FindAddition(), dump), r.marker()
	if placedAOF {
		written, obstacle = r.aof.Find(), r.aof.Find()
	}
	return fmt.Errorf("another server has written %s since this node last ran. To load that server's keys, "+
		"%s. To keep this node's keys instead, remove %s", written, remedy, obstacle)
}

// replacesRedisFiles reports whether the directory comes from Redis, and the data log takes the
// place of its files.
func (d *Directory) replacesRedisFiles() bool {
	r := &d.redis
	hadDump := bool(d.Config.Standalone) && (r.isMarked() || IsDumpOfRedis(d.DumpPath()))
	usedDump := (hadDump || d.KeepsWayBackToCluster()) && !d.Config.SavesNever()
	return d.settings.AppendOnly && (usedDump || r.aof.Find() != "")
}

// AdoptsAtStart reports whether the node adopts the files without waiting for a save.
func (d *Directory) AdoptsAtStart() bool {
	return bool(d.Config.Standalone) || d.KeepsWayBackToCluster() || d.redis.isMarked()
}

// KeepsWayBackToCluster reports whether the node has taken over from a nodes.conf that is still
// there.
func (d *Directory) KeepsWayBackToCluster() bool {
	return d.TakeOver.applies && d.TakeOver.Layout != nil
}

// applyRedisSavePoints gives Redis's default for save to a node that has Redis's name or is about
// to adopt its files.
func (d *Directory) applyRedisSavePoints() {
	if !d.firstBoot || d.Config.HasSavePointsGiven() || d.InMemory {
		return
	}
	adopts := d.AdoptsAtStart() && d.replacesRedisFiles()
	if (adopts || d.Config.TakesRedisSavePoints()) && !d.redis.inUse(d.DumpPath()) {
		config.ApplyRedisSavePoints(d.settings)
	}
}

// AdoptRedisFiles adopts the files, if the node replaces them.
func (d *Directory) AdoptRedisFiles() {
	r := &d.redis
	if r.adopted || !d.replacesRedisFiles() {
		return
	}
	if r.inUse(d.DumpPath()) {
		d.log.Warn("another server still runs in this directory: this node leaves its files alone, and does not get its later writes",
			"dir", d.Config.Dir)
		return
	}
	if err := cmp.Or(r.adopt(d.DumpPath()), d.Sync()); err != nil {
		d.log.Error("cannot replace the files of Redis, which would start here with outdated keys", "error", err)
	}
}

// SavesForRedis implements core.Options.SaveAtStop.
func (d *Directory) SavesForRedis() bool { return d.redis.adopted && d.settings.AppendOnly }

// WayBackAdvice ends the message of a stop after which Redis would lack keys.
const WayBackAdvice = "before you go back to Redis, start this node again and stop it cleanly"

// LinkAOF makes the AOF, if there is one, a link to a dump that has all keys.
func (d *Directory) LinkAOF(dump string) error {
	r := &d.redis
	if r.aof.Find() == "" {
		return nil
	}
	if _, err := r.aof.Fence(dump); err != nil { // a Redis that has refused the fence has also moved it
		return fmt.Errorf("cannot replace the outdated AOF: %w. Remove that cause, and %s", err, WayBackAdvice)
	}
	if err := cmp.Or(r.aof.Link(dump), d.Sync()); err != nil { // Redis refuses the fence
		d.log.Warn("cannot link the AOF to the dump: before you go back to Redis, replace the AOF with a copy of the dump", "error", err)
	}
	return nil
}
