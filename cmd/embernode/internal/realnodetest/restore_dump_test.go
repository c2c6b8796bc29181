//go:build unix

package realnodetest

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func writeFile(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o666); err != nil {
		t.Fatal(err)
	}
}

func copyOf(t *testing.T, dir string) string {
	t.Helper()
	target := t.TempDir()
	if err := os.CopyFS(target, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return target
}

// expectFiles checks the number of files in dir that match a pattern, and returns them.
func expectFiles(t *testing.T, dir, pattern string, want int) []string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, pattern))
	if len(files) != want {
		t.Fatalf("want %d of %s, got %q", want, pattern, files)
	}
	return files
}

// stoppedAfterBackup returns the directory of a stopped node in which k is "new", and an earlier
// dump in which it is "old".
func stoppedAfterBackup(t *testing.T, signal syscall.Signal, args ...string) (dir, dump string, backup []byte) {
	t.Helper()
	p, c := startAndDial(t, t.TempDir(), args...)
	dump = filepath.Join(p.Dir, "dump.rdb")
	callAll(t, c, "SET k old", "SAVE")
	backup = readFile(t, dump)
	callAll(t, c, "FLUSHALL", "SET k new", "SAVE")
	p.Stop(signal)
	return p.Dir, dump, backup
}

var likeRedis = []string{"redis-server", "--save", "3600 1"}

func TestDumpThatIsPutBackIsRestored(t *testing.T) {
	t.Parallel()
	dir, dump, backup := stoppedAfterBackup(t, syscall.SIGTERM, likeRedis...)
	writeFile(t, dump, backup[:len(backup)-3])
	expectError(t, lastLine(nodetest.StartFails(t, dir, likeRedis...)), "cannot load "+dump, "Nothing was changed")
	expectFiles(t, dir, "old-log-*", 0)

	writeFile(t, dump, backup)
	p, c := startAndDial(t, dir, likeRedis...)
	c.Expect("old", "GET", "k")
	c.Expect("OK", "SET", "later", "1")
	p.Stop(syscall.SIGTERM)
	if !bytes.Equal(readFile(t, expectFiles(t, dir, "dump.rdb.*", 1)[0]), backup) {
		t.Error("the backup is not kept")
	}
	_, c = startAndDial(t, dir, likeRedis...)
	c.Expect("old 1", "MGET", "k", "later")

	other := t.TempDir()
	subcommandOutput(t, "export-rdb", "--dir", expectFiles(t, dir, "old-log-*", 1)[0], filepath.Join(other, "dump.rdb"))
	_, c = startAndDial(t, other, "--standalone")
	c.Expect("new", "GET", "k")
}

// Where the intent is not certain, the node refuses to start, and changes nothing.
func TestDumpThatIsPutBackAndNotLoadedStopsTheStart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		signal syscall.Signal
		args   []string
		before func(dir string)
	}{
		"crash":          {signal: syscall.SIGKILL, args: likeRedis},
		"appendonly yes": {signal: syscall.SIGTERM, args: []string{"redis-server", "--save", "3600 1", "--appendonly", "yes"}},
		"cluster":        {signal: syscall.SIGTERM, args: []string{"--cluster-init", "--save", "3600 1"}},
		"no record":      {syscall.SIGTERM, likeRedis, func(dir string) { os.Remove(filepath.Join(dir, wal.DumpRecord)) }},
		"outdated record": {syscall.SIGTERM, likeRedis, func(dir string) { // as after a boot of an earlier release
			record := readFile(t, filepath.Join(dir, wal.DumpRecord))
			p, _ := startAndDial(t, dir, likeRedis...)
			p.Stop(syscall.SIGTERM)
			writeFile(t, filepath.Join(dir, wal.DumpRecord), record)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, dump, backup := stoppedAfterBackup(t, c.signal, c.args...)
			if c.before != nil {
				c.before(dir)
			}
			writeFile(t, dump, backup)
			for range 2 {
				expectError(t, lastLine(nodetest.StartFails(t, dir, c.args...)), "Move the file out", "restore-cluster --flush FILE")
			}
			moved := filepath.Join(t.TempDir(), "dump.rdb")
			writeFile(t, moved, readFile(t, dump))
			os.Remove(dump)
			p, client := startAndDial(t, dir, c.args...)
			client.Expect("new", "GET", "k")
			subcommandOutput(t, "restore-cluster", "--flush", moved, p.Address())
			client.Expect("old", "GET", "k")
		})
	}
}

func TestEmptyFileOfABackupJobStopsNoStart(t *testing.T) {
	t.Parallel()
	dir, dump, _ := stoppedAfterBackup(t, syscall.SIGKILL, likeRedis...)
	writeFile(t, dump, nil)
	_, client := startAndDial(t, dir, likeRedis...)
	client.Expect("new", "GET", "k")
}

// A job that writes the dump of a running node stops no start. The node keeps the file, and names a command that loads it.
func TestDumpOfABackupJobIsKeptAndNamed(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	for name, c := range map[string]struct {
		signal syscall.Signal
		args   []string
	}{
		"crash":   {syscall.SIGKILL, likeRedis},
		"stop":    {syscall.SIGTERM, []string{"redis-server", "--save", ""}},
		"cluster": {syscall.SIGKILL, []string{"--cluster-init", "--save", "3600 1"}},
	} {
		dir, dump, backup := stoppedAfterBackup(t, c.signal, c.args...)
		running, _ := startAndDial(t, dir, c.args...)
		seen := filepath.Join(dir, wal.SeenRecord)
		writeFile(t, dump, backup)
		head := fmt.Appendf(nil, "%x", sha256.Sum256(backup))
		servertest.Await(t, "the node has seen the dump", func() bool { return bytes.Contains(readFile(t, seen), head) })
		running.Stop(c.signal)
		c.args = append(slices.Clone(c.args), "--save", "3600 1")
		for _, warning := range []string{"not loading dump.rdb", "keeping a dump"} {
			p, client := startAndDial(t, dir, c.args...)
			client.Expect("new", "GET", "k")
			p.AwaitLog(warning)
			p.Stop(syscall.SIGTERM)
		}
		kept := expectFiles(t, dir, "dump.rdb.*", 1)[0]
		p, client := startAndDial(t, dir, c.args...)
		p.AwaitLog("keeping a dump")
		command := regexp.MustCompile(`embernode (restore-cluster .*:\d+)`).FindStringSubmatch(p.Log.String())
		status := strings.Join(strings.Fields(subcommandOutput(t, "status", p.Address())), " ")
		if command == nil || !strings.Contains(status, command[0]) {
			t.Fatalf("%s: the log and status do not name one command:\n%s%s", name, p.Log, status)
		}
		subcommandOutput(t, strings.Fields(command[1])...)
		client.Expect("old", "GET", "k")
		os.Remove(kept)
		servertest.Await(t, "the note ends", func() bool { return !strings.Contains(client.Call("INFO"), "unloaded_dump") })
	}
}

// Redis cannot read the data log. What it saves when it is started here by mistake is no backup.
func TestDumpOfAStrayRedisIsNoRestore(t *testing.T) {
	t.Parallel()
	savedAt := func(from time.Duration, keys string) []byte {
		header := binary.LittleEndian.AppendUint32([]byte("REDIS0009\xfa\x05ctime\xc2"), uint32(time.Now().Add(from).Unix()))
		return append(header, "\xfa\x08used-mem\x011\xfe\x00"+keys+"\xff\x00\x00\x00\x00\x00\x00\x00\x00"...)
	}
	const k, other = "\x00\x01k\x04dump", "\x00\x01o\x01v"
	for _, c := range []struct {
		name, save string
		dump       []byte
		want       string // "" if the node refuses to start
	}{
		{"empty", "3600 1", savedAt(-time.Hour, ""), ""},
		{"saved without the keys", "", savedAt(time.Hour, k), ""},
		{"saved with the keys", "3600 1", savedAt(time.Hour, k), "dump"},
		{"no smaller", "", savedAt(time.Hour, k+other), "dump"},
		{"a backup", "", savedAt(-time.Hour, k), "dump"},
	} {
		p, client := startAndDial(t, t.TempDir(), "redis-server", "--save", c.save)
		callAll(t, client, "MSET k log o v")
		p.Stop(syscall.SIGTERM)
		writeFile(t, filepath.Join(p.Dir, "dump.rdb"), c.dump)
		if c.want == "" {
			expectError(t, lastLine(nodetest.StartFails(t, p.Dir, "redis-server", "--save", c.save)), "Move the file out")
			continue
		}
		_, client = startAndDial(t, p.Dir, "redis-server", "--save", c.save)
		if got := client.Call("GET", "k"); got != c.want {
			t.Errorf("%s: k is %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNodeSaysThatRemovingItsDumpLeavesItsKeys(t *testing.T) {
	t.Parallel()
	const warning = "the dump and the AOF are gone"
	p, c := startAndDial(t, t.TempDir(), "redis-server")
	callAll(t, c, "SET k v")
	p.Stop(syscall.SIGTERM)
	p, _ = startAndDial(t, p.Dir, "redis-server")
	p.Stop(syscall.SIGTERM)
	if strings.Contains(p.Log.String(), warning) {
		t.Errorf("the node warns although it has its dump:\n%s", p.Log)
	}
	if err := os.Remove(filepath.Join(p.Dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	p, c = startAndDial(t, p.Dir, "redis-server")
	c.Expect("v", "GET", "k")
	p.AwaitLog(warning)
}

// A copy of the directory has new inodes and times, but the dump is still the node's own.
func TestOwnDumpIsNoRestore(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "redis-server", "--save", "")
	callAll(t, c, "SET k old", "SAVE", "SET k new")
	p.Stop(syscall.SIGTERM)
	p, c = startAndDial(t, copyOf(t, p.Dir), "redis-server")
	c.Expect("new", "GET", "k")
	p.AwaitLog("To go back to the file")
	callAll(t, c, "SAVE", "CONFIG SET dbfilename other.rdb", "SAVE", "CONFIG SET dbfilename dump.rdb", "SAVE")
	expectFiles(t, p.Dir, "*.rdb.*", 0)
}

func TestDumpThatArrivesWhileRunningIsKept(t *testing.T) {
	t.Parallel()
	for _, appendOnly := range []string{"yes", "no"} {
		p, c := startAndDial(t, t.TempDir(), "--standalone", "--appendonly", appendOnly)
		callAll(t, c, "SAVE")
		brought := readFile(t, writeDump(t, p.Dir, 3))
		callAll(t, c, "SAVE", "SAVE")
		if !bytes.Equal(readFile(t, expectFiles(t, p.Dir, "dump.rdb.*", 1)[0]), brought) {
			t.Errorf("appendonly %s: the file is not kept", appendOnly)
		}
	}
}

func TestIdenticalDumpIsKeptOnce(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--standalone")
	dump := writeDump(t, p.Dir, 2000)
	seed := readFile(t, dump)
	changed := bytes.Clone(seed)
	changed[len(changed)/2]++ // both ends are the same
	for _, content := range [][]byte{seed, seed, changed, seed} {
		writeFile(t, dump, content)
		callAll(t, c, "SAVE")
	}
	expectFiles(t, p.Dir, "dump.rdb.kept-*", 2)
}

// While appendonly is no, only the dump gets the keys. The old data log must not displace it.
func TestDumpThatIsNewerThanTheLogSurvives(t *testing.T) {
	t.Parallel()
	args := []string{"--standalone", "--save", "3600 1"}
	dir, _, _ := stoppedAfterBackup(t, syscall.SIGTERM, args...)
	for _, step := range [][2]string{{"new", "newer"}, {"newer", "newest"}} {
		p, c := startAndDial(t, dir, append(args, "--appendonly", "no")...)
		c.Expect(step[0], "GETSET", "k", step[1])
		p.Stop(syscall.SIGTERM)
	}
	_, c := startAndDial(t, copyOf(t, dir), likeRedis...)
	c.Expect("newest", "GET", "k")

	p, c := startAndDial(t, dir, args...)
	c.Expect("new", "GET", "k")
	p.AwaitLog("not loading dump.rdb")
	p.Stop(syscall.SIGTERM)
	if !bytes.Contains(readFile(t, expectFiles(t, dir, "dump.rdb.*", 1)[0]), []byte("newest")) {
		t.Error("the newer dump is not kept")
	}
}

// A dump from a time with appendonly no does not displace a data log whose writes it lacks.
func TestDumpThatLacksTheLogsWritesIsNoRestore(t *testing.T) {
	longtest.Costly(t)
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "redis-server", "--save", "")
	callAll(t, c, "SET k logged")
	p.Stop(syscall.SIGTERM)
	for range 2 {
		p, c = startAndDial(t, p.Dir, append(likeRedis, "--appendonly", "no")...)
		callAll(t, c, "INCR visits")
		p.Stop(syscall.SIGTERM)
	}
	expectError(t, lastLine(nodetest.StartFails(t, p.Dir, "redis-server")), "writes that the other lacks", "move the dump away")
	os.Remove(filepath.Join(p.Dir, "dump.rdb"))
	_, c = startAndDial(t, p.Dir, "redis-server")
	c.Expect("logged", "GET", "k")

	for _, last := range []string{"CONFIG SET dbfilename other.rdb", "CONFIG SET appendonly no"} {
		p, c = startAndDial(t, t.TempDir(), "redis-server", "--appendonly", "no")
		callAll(t, c, "SET k saved", "SAVE", "CONFIG SET appendonly yes")
		servertest.Await(t, "the log has all keys", func() bool { return c.InfoField("persistence", "aof_rewrite_in_progress") == "0" })
		callAll(t, c, "SET k logged", "WAITAOF 1 0 0", last)
		p.Stop(syscall.SIGTERM)
		_, c = startAndDial(t, p.Dir, "redis-server")
		c.Expect("logged", "GET", "k")
	}
}

func TestDumpKeepsItsPermissions(t *testing.T) {
	t.Parallel()
	p, c := startAndDial(t, t.TempDir(), "--standalone")
	dump := filepath.Join(p.Dir, "dump.rdb")
	callAll(t, c, "SAVE")
	for _, mode := range []os.FileMode{0o600, 0o666, 0o440} {
		os.Chmod(dump, mode)
		callAll(t, c, "SAVE")
		if info, err := os.Stat(dump); err != nil || info.Mode() != mode {
			t.Errorf("want %v, got %v (%v)", mode, info.Mode(), err)
		}
	}
	if os.Chown(dump, 999, 999) == nil { // only root may
		callAll(t, c, "SAVE")
		if info, err := os.Stat(dump); err != nil || info.Sys().(*syscall.Stat_t).Uid != 999 {
			t.Errorf("the dump has lost its owner (%v)", err)
		}
	}
}

// An archive brings back the first segment as it was, and leaves the later ones.
func TestUnpackedArchiveIsNamedAsACause(t *testing.T) {
	t.Parallel()
	dir, _, _ := stoppedAfterBackup(t, syscall.SIGTERM, "--standalone")
	archive := copyOf(t, dir)
	p, c := startAndDial(t, dir, "--standalone")
	for range 34 {
		c.Expect("OK", "SET", "k", strings.Repeat("v", 1<<20))
	}
	p.Stop(syscall.SIGTERM)
	files, _ := filepath.Glob(filepath.Join(archive, "[^.]*"))
	for _, file := range files {
		writeFile(t, filepath.Join(p.Dir, filepath.Base(file)), readFile(t, file))
	}
	expectError(t, lastLine(nodetest.StartFails(t, p.Dir, "--standalone")), "archive was unpacked over newer files", "an empty directory")
}
