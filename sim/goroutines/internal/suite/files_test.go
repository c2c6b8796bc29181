//go:build linux && (amd64 || arm64)

package suite

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

var fileBugs = []program{
	{"killed-after-truncation", linearizability, killedAfterTruncation},
	{"rename-before-sync", linearizability, renameBeforeSync},
	{"unsynced-directory", linearizability, unsyncedDirectory},
	{"remove-before-rename", linearizability, removeBeforeRename},
	{"ignored-write-error", linearizability, ignoredWriteError},
	{"read-of-unsynced-write", linearizability, readOfUnsyncedWrite},
	{"index-before-data", linearizability, indexBeforeData},
	{"torn-record", linearizability, tornRecord},
	{"rewrite-during-recovery", linearizability, rewriteDuringRecovery},
	{"truncate-before-snapshot", linearizability, truncateBeforeSnapshot},
}

func syncPath(path string) {
	f := must(os.Open(path))
	check(f.Sync())
	f.Close()
}

func writeFile(path, text string) { check(os.WriteFile(path, []byte(text), 0o600)) }

// readFile returns "" for a missing file.
func readFile(path string) string {
	data, err := os.ReadFile(path)
	if !errors.Is(err, fs.ErrNotExist) {
		check(err)
	}
	return string(data)
}

// replaceFile replaces a file atomically and durably.
func replaceFile(path, text string) {
	writeFile(path+".new", text)
	syncPath(path + ".new")
	check(os.Rename(path+".new", path))
	syncPath(".")
}

// storage returns a host with a register, which it keeps with load and save.
func storage(name string, load func() string, save func(value string)) goroutines.Host {
	return host(name, func() handler {
		var mutex sync.Mutex
		syncPath(".") // the last process may have died before its own sync
		value := load()
		return func(words []string) string {
			mutex.Lock()
			defer mutex.Unlock()
			if words[0] == "put" {
				save(words[1])
				value = words[1]
			}
			return value
		}
	})
}

func loadValue() string { return readFile("value") }

func saveValue(value string) { replaceFile("value", value) }

// fileRegister returns a test of a register that has the given bug in saving its file.
func fileRegister(buggy bool, save func(value string)) goroutines.Test {
	if !buggy {
		save = saveValue
	}
	return register(storage("server", loadValue, save))
}

// The program promises to survive kills, but not power losses.
func killedAfterTruncation(_ *testing.T, buggy bool) goroutines.Test {
	test := fileRegister(buggy, func(value string) { writeFile("value", value) })
	test.Allow = func(f sim.Fault, _ []sim.Fault) bool {
		return !slices.Contains([]sim.FaultKind{sim.FaultCrash, sim.FaultDiskFull, sim.FaultDiskWriteError}, f.Kind)
	}
	return test
}

func renameBeforeSync(_ *testing.T, buggy bool) goroutines.Test {
	return fileRegister(buggy, func(value string) {
		writeFile("value.new", value)
		check(os.Rename("value.new", "value"))
		syncPath("value")
		syncPath(".")
	})
}

func unsyncedDirectory(_ *testing.T, buggy bool) goroutines.Test {
	return fileRegister(buggy, func(value string) {
		writeFile("value.new", value)
		syncPath("value.new")
		check(os.Rename("value.new", "value"))
	})
}

func removeBeforeRename(_ *testing.T, buggy bool) goroutines.Test {
	return fileRegister(buggy, func(value string) {
		writeFile("value.new", value)
		syncPath("value.new")
		check(os.RemoveAll("value"))
		check(os.Rename("value.new", "value"))
		syncPath(".")
	})
}

func ignoredWriteError(_ *testing.T, buggy bool) goroutines.Test {
	return fileRegister(buggy, func(value string) {
		f := must(os.Create("value.new"))
		defer f.Close()
		f.WriteString(value)
		check(f.Sync())
		check(os.Rename("value.new", "value"))
		syncPath(".")
	})
}

// Readers see a value while it is still being synced.
func readOfUnsyncedWrite(_ *testing.T, buggy bool) goroutines.Test {
	if !buggy {
		return fileRegister(false, nil)
	}
	return register(host("server", func() handler {
		var writing, reading sync.Mutex
		syncPath(".")
		value := loadValue()
		return func(words []string) string {
			if words[0] == "put" {
				writing.Lock()
				defer writing.Unlock()
				defer saveValue(words[1])
			}
			reading.Lock()
			defer reading.Unlock()
			if words[0] == "put" {
				value = words[1]
			}
			return value
		}
	}))
}

// An index is durable before the file that it names.
func indexBeforeData(_ *testing.T, buggy bool) goroutines.Test {
	load := func() string { return readFile("data-" + readFile("index")) }
	return register(storage("server", load, func(value string) {
		if buggy {
			replaceFile("index", value)
		}
		replaceFile("data-"+value, value)
		if !buggy {
			replaceFile("index", value)
		}
	}))
}

// A wal is a write-ahead log. Its record is a line with a value and a checksum.
type wal struct {
	file   *os.File
	values []string
}

func record(value string) string {
	return fmt.Sprintf("%s %08x\n", value, crc32.ChecksumIEEE([]byte(value)))
}

// openLog reads the valid records, and removes what follows them.
func openLog() *wal {
	w := &wal{file: must(os.OpenFile("log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))}
	size := 0
	for line := range strings.Lines(readFile("log")) {
		value, _, _ := strings.Cut(line, " ")
		if line != record(value) {
			break
		}
		w.values, size = append(w.values, value), size+len(line)
	}
	w.truncate(size)
	syncPath(".")
	return w
}

func (w *wal) truncate(size int) {
	check(w.file.Truncate(int64(size)))
	check(w.file.Sync())
}

func (w *wal) add(value string) {
	must(w.file.WriteString(record(value)))
	check(w.file.Sync())
	w.values = append(w.values, value)
}

// logService returns a test of a log. The server calls added after each record.
func logService(open func() *wal, added func(w *wal)) goroutines.Test {
	test := goroutines.Test{Hosts: []goroutines.Host{host("server", func() handler {
		var mutex sync.Mutex
		w := open()
		return func(words []string) string {
			mutex.Lock()
			defer mutex.Unlock()
			if words[0] == "read" {
				return strings.Join(w.values, " ")
			}
			w.add(words[1])
			added(w)
			return "ok"
		}
	})}}
	test.UseLog(sender("add"), func() ([]string, error) {
		reply, err := call("server", "read")
		return strings.Fields(reply), err
	})
	return test
}

// Recovery skips a torn record but leaves it there, so the next record is glued to it.
func tornRecord(_ *testing.T, buggy bool) goroutines.Test {
	return logService(func() *wal {
		if !buggy {
			return openLog()
		}
		w := &wal{file: must(os.OpenFile("log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))}
		check(w.file.Sync())
		syncPath(".")
		for line := range strings.Lines(readFile("log")) {
			if value, _, _ := strings.Cut(line, " "); line == record(value) {
				w.values = append(w.values, value)
			}
		}
		return w
	}, func(*wal) {})
}

// Recovery writes the log again in place, so a second crash loses it.
func rewriteDuringRecovery(_ *testing.T, buggy bool) goroutines.Test {
	return logService(func() *wal {
		w := openLog()
		if buggy {
			records := readFile("log")
			w.truncate(0)
			must(w.file.WriteString(records))
			check(w.file.Sync())
		}
		return w
	}, func(*wal) {})
}

// Compaction empties the log before the snapshot is durable.
func truncateBeforeSnapshot(_ *testing.T, buggy bool) goroutines.Test {
	return logService(func() *wal {
		w := openLog()
		saved := strings.Fields(readFile("snapshot"))
		w.values = append(saved, slices.DeleteFunc(w.values, func(value string) bool { return slices.Contains(saved, value) })...)
		return w
	}, func(w *wal) {
		if len(w.values)%8 != 0 {
			return
		}
		if buggy {
			w.truncate(0)
		}
		replaceFile("snapshot", strings.Join(w.values, " "))
		w.truncate(0)
	})
}
