package server

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/aof"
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

// redisInfix comes between the name of a dump of Redis and the time at which the node has renamed it.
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

// redisSaveTime returns when Redis or Valkey saved a dump, in Unix seconds, or 0 for any other file.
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

func isDumpOfRedis(path string) bool { return redisDumpID(path) != "" }

func (r *redisFiles) marker() string { return filepath.Join(r.aof.Dir, redisMarker) }

func (r *redisFiles) isMarked() bool {
	_, err := os.Stat(r.marker())
	return err == nil
}

// inUse reports whether a running Redis may use the dump or the AOF. Several servers can share a
// directory under different file names, so the node's own files do not count.
func (r *redisFiles) inUse(dump string) bool {
	hasFilesOfRedis := isDumpOfRedis(dump) || (r.aof.Find() != "" && !r.aof.IsOwn(dump))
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
func (r *redisFiles) aofID() dumpID {
	path := cmp.Or(r.aof.FindAddition(), r.aof.Find())
	if path == "" {
		return noAOF
	}
	id, _ := identifyDump(path) // "" stands for an unknown file
	return id
}

const noAOF dumpID = "none"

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
func (s *Server) replacesRedisFiles() bool {
	r := &s.redis
	hadDump := bool(s.config.Standalone) && (r.isMarked() || isDumpOfRedis(s.dumpPath()))
	usedDump := (hadDump || s.keepsWayBackToCluster()) && !s.config.SavesNever()
	return s.settings.AppendOnly && (usedDump || r.aof.Find() != "")
}

// adoptsAtStart reports whether the node adopts the files without waiting for a save.
func (s *Server) adoptsAtStart() bool {
	return bool(s.config.Standalone) || s.keepsWayBackToCluster() || s.redis.isMarked()
}

// keepsWayBackToCluster reports whether the node has taken over from a nodes.conf that is still there.
func (s *Server) keepsWayBackToCluster() bool { return s.takeOver.applies && s.takeOver.layout != nil }

// applyRedisSavePoints gives Redis's default for save to a node that has Redis's name or is about
// to adopt its files.
func (s *Server) applyRedisSavePoints() {
	if !s.firstBoot || s.config.HasSavePointsGiven() || s.inMemory {
		return
	}
	adopts := s.adoptsAtStart() && s.replacesRedisFiles()
	if (adopts || s.config.TakesRedisSavePoints()) && !s.redis.inUse(s.dumpPath()) {
		s.settings.Save = settings.UsualSavePoints
	}
}

// adoptRedisFiles adopts the files, if the node replaces them. It runs before the first write, so
// this once the loop waits for the disk.
func (s *Server) adoptRedisFiles() {
	r := &s.redis
	if r.adopted || s.loop.node.State().AssignedSlots() == 0 || !s.replacesRedisFiles() {
		return
	}
	if r.inUse(s.dumpPath()) {
		s.log.Warn("another server still runs in this directory: this node leaves its files alone, and does not get its later writes",
			"dir", s.config.Dir)
		return
	}
	if err := cmp.Or(r.adopt(s.dumpPath()), s.directory.Sync()); err != nil {
		s.log.Error("cannot replace the files of Redis, which would start here with outdated keys", "error", err)
	}
}

// savesForRedis implements core.Options.SaveAtStop.
func (s *Server) savesForRedis() bool { return s.redis.adopted && s.settings.AppendOnly }

const wayBackAdvice = "before you go back to Redis, start this node again and stop it cleanly"

// returnRedisFiles gives Redis an AOF with all keys, after the loop has ended. It returns an error
// if Redis would not find the keys, unless the operator has asked for no dump.
func (s *Server) returnRedisFiles() error {
	if s.hasOtherSlotsThanLayout() {
		s.log.Warn("this node has other slots than the cluster file of Redis gives it, so Redis would lose keys: "+
			"before you go back, restore that layout. To stay with Ember, remove the file", "file", s.config.NodesFile)
		return nil // Redis refuses the AOF
	}
	if !s.savesForRedis() {
		return nil
	}
	if !s.savedAllKeys() {
		unwanted := s.loop.noSave || s.dumpPath() == ""
		// The writes of another member go on during this node's last save.
		overtaken := s.saveErr == nil && len(s.loop.node.State().Nodes()) > 1
		if unwanted || overtaken {
			s.log.Warn("stopping without a current dump: " + wayBackAdvice)
			return nil
		}
		return fmt.Errorf("the keys are in the data log, but not in the dump: %w. Remove that cause, and %s",
			cmp.Or(s.saveErr, errNoLastSave), wayBackAdvice)
	}
	r := &s.redis
	if r.aof.Find() == "" {
		return nil
	}
	if _, err := r.aof.Fence(s.saved); err != nil { // a Redis that has refused the fence has also moved it
		return fmt.Errorf("cannot replace the outdated AOF: %w. Remove that cause, and %s", err, wayBackAdvice)
	}
	if err := cmp.Or(r.aof.Link(s.saved), s.directory.Sync()); err != nil { // Redis refuses the fence
		s.log.Warn("cannot link the AOF to the dump: before you go back to Redis, replace the AOF with a copy of the dump", "error", err)
	}
	return nil
}

var errNoLastSave = errors.New("no save could begin, because a script was running or the data log had failed")
