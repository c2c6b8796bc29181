//go:build unix

package e2e

import (
	"archive/zip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// release describes testdata/COMMIT.zip: the directories of a cluster of that commit, whose nodes
// were all killed with SIGKILL. TestWriteOldDirectories writes the file.
//
//	node 0, replica 2    source of a running atomic migration, target of a half-migrated slot
//	node 1, replica 3    target of the former, source of the latter
type release struct {
	commit string
	// firstHost is the host of node 0. The hosts are fixed, because the directories hold addresses.
	firstHost int
	// hasData is false for a release without a data log, replicas and atomic migration. Its cluster
	// has two nodes and an open slot.
	hasData bool
	// hasBackups is set for a release with standalone mode and backup-cluster. Its nodes have a
	// function library, and it has two more archives:
	//
	//	COMMIT-backup.zip       a backup of the cluster, taken while both migrations ran
	//	COMMIT-standalone.zip   node/ is the directory of a single standalone node after SIGKILL,
	//	                        copy/ is from embernode backup, and backup/ from backup-cluster
	hasBackups bool
}

var releases = []release{
	{commit: "967e382", firstHost: 1000},
	{commit: "d261056", firstHost: 1010, hasData: true},
	{commit: "c3258e2", firstHost: 1020, hasData: true}, // the last commit without slot labels
	{commit: "995fe231", firstHost: 1030, hasData: true, hasBackups: true},
	// format level 4
	{commit: "12dbab18", firstHost: 1040, hasData: true, hasBackups: true},
	{commit: "d5a7040d", firstHost: 1050, hasData: true, hasBackups: true},
	{commit: "a69b798d", firstHost: 1060, hasData: true, hasBackups: true},
	{commit: "df218557", firstHost: 1070, hasData: true, hasBackups: true},
	{commit: "029bd9a8", firstHost: 1080, hasData: true, hasBackups: true},
	{commit: "a87aa0d9", firstHost: 1090, hasData: true, hasBackups: true},
	{commit: "99bddd8c", firstHost: 1100, hasData: true, hasBackups: true},
	{commit: "413fe458", firstHost: 1110, hasData: true, hasBackups: true},
}

// nodes returns the size of the release's cluster.
func (r release) nodes() int {
	if r.hasData {
		return 4
	}
	return 2
}

func (r release) archive(suffix string) string {
	return filepath.Join("testdata", r.commit+suffix+".zip")
}

// unzip returns a temporary directory with the files of an archive.
func unzip(t *testing.T, path string) string {
	t.Helper()
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir := t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	return dir
}

// digestFile is a file in each directory with what DEBUG DIGEST returned before the kill.
const digestFile = "digest"

// The hash tags of the keys in the directories.
const (
	firstTag    = "{b}" // slot 3300, on node 0
	secondTag   = "{a}" // slot 15495, on node 1
	migratedTag = "{c}" // slot 7365, which an atomic migration has moved from node 0 to node 1
	atomicTag   = "{f}" // slot 3168, in the running atomic migration
	openTag     = "{d}" // slot 11298, half-migrated
	farFuture   = "4102444800000"
	// Each tag has this many strings. Those of one slot fill more than a page of a migration.
	stringsPerTag = 100
)

var tags = []string{firstTag, secondTag, migratedTag, atomicTag, openTag}

func slotOf(tag string) int { return int(slots.Of([]byte(tag))) }

// fact is a write, and a read that shows that it was kept.
type fact struct{ write, read, want string }

// factsOf returns the writes to a tag's slot, before or after its migration began.
func factsOf(tag string, late bool) []fact {
	facts := []fact{
		{"SET @0 again", "GET @0", "again"},
		{"SET @99 again", "GET @99", "again"},
		{"DEL @1", "EXISTS @1", "0"},
		{"DEL @98", "EXISTS @98", "0"},
		{"SET @new v", "GET @new", "v"},
	}
	if !late {
		facts = []fact{
			{"SET @ttl v PXAT " + farFuture, "PEXPIRETIME @ttl", farFuture},
			{"HSET @hash f 1 g 2", "HMGET @hash f g", "[1 2]"},
			{"HPEXPIREAT @hash " + farFuture + " FIELDS 1 g", "HPEXPIRETIME @hash FIELDS 1 g", "[" + farFuture + "]"},
			{"RPUSH @list a b", "LRANGE @list 0 -1", "[a b]"},
			{"SADD @set a", "SMEMBERS @set", "[a]"},
			{"ZADD @zset 2 a 1 b", "ZRANGE @zset 0 -1", "[b a]"},
			{"XADD @stream 1-1 f v", "XRANGE @stream - +", "[[1-1 [f v]]]"},
		}
		for i := range stringsPerTag {
			value := strings.Repeat(fmt.Sprintf("%04d", i), 250)
			f := fact{fmt.Sprintf("SET @%d %s", i, value), fmt.Sprintf("GET @%d", i), value}
			if i < 2 || i >= stringsPerTag-2 { // the late writes change these
				f.read = ""
			}
			facts = append(facts, f)
		}
	}
	for i, f := range facts {
		facts[i].write, facts[i].read = strings.ReplaceAll(f.write, "@", tag), strings.ReplaceAll(f.read, "@", tag)
	}
	return facts
}

// keysPerTag is how many keys factsOf leaves in a slot.
const keysPerTag = stringsPerTag + 6 - 2 + 1

// The function library of a release with backups, a call of it, and the reply.
const (
	library      = "#!lua name=old\nredis.register_function('hello', function() return 'hello' end)"
	callLibrary  = "FCALL hello 1 " + firstTag
	libraryReply = "hello"
)

// databases gives the database of each tag's keys in standalone mode, after SWAPDB 1 15.
var databases = map[string]string{firstTag: "0", secondTag: "15", migratedTag: "1"}

// arguments splits a command for go-redis.
func arguments(command string) (args []any) {
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	return args
}
