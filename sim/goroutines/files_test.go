//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"golang.org/x/sys/unix"
)

// useFiles describes what package os does in the directory d.
func useFiles(d string) string {
	var log transcript
	log.add(os.MkdirAll(d+"/a/b", 0o700), os.Mkdir(d+"/a", 0o700), os.Mkdir(d+"/x/y", 0o700))
	log.add(os.WriteFile(d+"/a/f", []byte("hello"), 0o600), os.Mkdir(d+"/a/f/g", 0o700))
	f := must(os.OpenFile(d+"/a/f", os.O_RDWR, 0))
	g := must(os.OpenFile(d+"/a/f", os.O_WRONLY|os.O_APPEND, 0))
	log.add(f.WriteAt([]byte("E"), 1))
	log.add(f.WriteAt([]byte("far"), 8))
	log.add(g.WriteString("!"))
	log.add(f.Truncate(14), f.Sync(), unix.Fallocate(int(f.Fd()), 0, 0, 16))
	log.add(f.Seek(-5, io.SeekEnd))
	log.add(io.ReadAll(f))
	log.add(g.Read(make([]byte, 1)))
	log.add(f.ReadAt(make([]byte, 9), 9))

	memory := must(unix.Mmap(int(f.Fd()), 0, 16, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
	memory[0] = 'M'
	log.add(f.WriteAt([]byte("w"), 2))
	log.add(memory, unix.Msync(memory, unix.MS_SYNC))
	memory[3] = 'U'
	log.add(unix.Munmap(memory))

	lock := func(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
	log.add(lock(f), lock(g), f.Close(), lock(g), f.Close())
	_, err := os.OpenFile(d+"/a/f", os.O_CREATE|os.O_EXCL, 0o600)
	log.add(err, os.Remove(d+"/a"), os.Rename(d+"/a", d+"/c"), os.Rename(d+"/c/f", d+"/c/b"), os.Rename(d+"/c", d+"/c/b/c"))
	log.add(os.ReadFile(d + "/c/b/../f"))
	log.add(os.ReadFile(d + "/c"))
	log.add(os.CopyFS(d+"/copy", os.DirFS(d+"/c")))
	log.add(os.ReadFile(d + "/copy/f"))

	log.add(os.Link(d+"/c/f", d+"/hard"), os.Symlink("c/b", d+"/soft"), os.Symlink("loop", d+"/loop"), os.Link(d+"/c", d+"/e"))
	log.add(os.Readlink(d + "/soft"))
	log.add(os.ReadFile(d + "/loop"))
	log.add(os.Chmod(d+"/hard", 0o640), os.Chtimes(d+"/hard", time.Time{}, time.Unix(1e9, 5)))
	info := must(os.Stat(d + "/soft/../f"))
	log.add(info.Size(), info.Mode(), info.ModTime().UnixNano(), info.Sys().(*syscall.Stat_t).Nlink)
	log.add(must(os.Lstat(d + "/soft")).Mode())

	log.add(os.RemoveAll(d+"/c"), os.Truncate(d+"/hard", 2))
	log.add(g.WriteString("after the removal"))
	log.add(os.ReadFile(d + "/hard"))
	log.add(os.ReadDir(d))

	log.add(os.ReadFile(d + "/hard/"))
	log.add(os.WriteFile(d+"/"+strings.Repeat("n", 256), nil, 0o600), os.Mkdir(d+"/removed/", 0o700))
	removed := must(os.OpenRoot(d + "/removed"))
	log.add(os.Remove(d+"/removed"), removed.Mkdir("x", 0o700))
	defer unix.Umask(unix.Umask(0o077))
	f = must(os.Create(d + "/private"))
	log.add(os.Remove(f.Name()), must(f.Stat()).Mode(), must(f.Stat()).Sys().(*syscall.Stat_t).Nlink)
	return strings.ReplaceAll(log.String(), d, "")
}

func TestFilesBehaveLikeRealOnes(t *testing.T) {
	want := useFiles(t.TempDir())
	once(t, func() {
		if got := useFiles("/tmp"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	})
}

func TestRealFilesAreOutOfReach(t *testing.T) {
	directory := must(os.Getwd())
	once(t, func() {
		check(os.MkdirAll(directory, 0o700))
		check(os.WriteFile(directory+"/simulated", nil, 0o600))
		if _, err := os.Stat(directory + "/doc.go"); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("a real file: %v", err)
		}
	})
	if os.Remove("simulated") == nil {
		t.Error("a simulated host has written a real file")
	}
}

// The path must also be the same in each run, or the two runs of the seed would differ.
func TestHostsHaveACopyOfTheTemporaryFiles(t *testing.T) {
	path := t.TempDir() + "/config"
	check(os.WriteFile(path, []byte("text"), 0o600))
	program := func() {
		if text := string(must(os.ReadFile(path))); text != "text" {
			t.Errorf("got %q", text)
		}
		check(os.WriteFile(path, []byte(path), 0o600))
	}
	once(t, program, program)
}

func TestFilesOfTheProcess(t *testing.T) {
	once(t, func() {
		check(os.WriteFile("/dev/stderr", []byte(must(os.Executable())), 0))
		if _, err := os.OpenFile("/tmp", os.O_RDWR|unix.O_TMPFILE, 0o600); !errors.Is(err, errors.ErrUnsupported) {
			t.Error(err)
		}
	})
}

func TestWhatSurvivesAFault(t *testing.T) {
	text := strings.Repeat("x", 2000)
	for _, c := range []struct {
		name                    string
		fault                   sim.FaultKind
		syncFile, syncDir, mmap bool
		outcomes                []string
	}{
		{name: "kill", fault: sim.FaultKill, outcomes: []string{"whole"}},
		{name: "kill-mapping", fault: sim.FaultKill, mmap: true, outcomes: []string{"whole"}},
		{name: "synced", fault: sim.FaultCrash, syncFile: true, syncDir: true, outcomes: []string{"whole"}},
		{name: "synced-file", fault: sim.FaultCrash, syncFile: true, outcomes: []string{"missing", "whole"}},
		{name: "synced-directory", fault: sim.FaultCrash, syncDir: true, outcomes: []string{"damaged", "whole"}},
		{name: "wipe", fault: sim.FaultWipe, syncFile: true, syncDir: true, outcomes: []string{"missing"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			written := false
			write := func() {
				f := must(os.Create("/new"))
				if c.mmap {
					check(f.Truncate(int64(len(text))))
					copy(must(unix.Mmap(int(f.Fd()), 0, len(text), unix.PROT_WRITE, unix.MAP_SHARED)), text)
				} else {
					must(f.WriteString(text))
				}
				if c.syncFile {
					check(f.Sync())
				}
				check(os.Rename("/new", "/f"))
				if c.syncDir {
					check(must(os.Open("/")).Sync())
				}
				written = true
			}
			read := func() {
				outcome := "whole"
				if data, err := os.ReadFile("/f"); err != nil {
					outcome = "missing"
				} else if string(data) != text {
					outcome = "damaged"
				}
				if goroutines.Mark(outcome); !strings.Contains(strings.Join(c.outcomes, " "), outcome) {
					t.Errorf("the file is %s", outcome)
				}
			}
			goroutines.Run(t, goroutines.Test{
				Hosts: hosts(func() {
					if written {
						read()
					} else {
						write()
					}
				}),
				Faults: often(c.fault, 0), Options: seeds(t, uint64(8*len(c.outcomes)-5), c.outcomes...),
			})
		})
	}
}

func TestDiskFaultsReachTheProgram(t *testing.T) {
	for kind, want := range map[sim.FaultKind]syscall.Errno{
		sim.FaultDiskFull: syscall.ENOSPC, sim.FaultDiskWriteError: syscall.EIO,
		sim.FaultDiskSyncError: syscall.EIO, sim.FaultDiskReadError: syscall.EIO,
	} {
		t.Run(kind.String(), func(t *testing.T) {
			amount := int64(0)
			if kind.Chance() {
				amount = 1e6
			}
			goroutines.Run(t, goroutines.Test{
				Hosts: hosts(func() {
					f := must(os.Create("/f"))
					for range time.Tick(100 * time.Millisecond) {
						_, writeErr := f.WriteString("x")
						_, readErr := f.ReadAt(make([]byte, 1), 0)
						if errors.Is(errors.Join(writeErr, readErr, f.Sync()), want) {
							goroutines.Mark("failed")
						}
					}
				}),
				Faults: often(kind, amount), Options: seeds(t, 1, "failed"),
			})
		})
	}
}

func TestAtomicSectors(t *testing.T) {
	before, after := strings.Repeat("a", 512), strings.Repeat("b", 512)
	program := func() {
		data, _ := os.ReadFile("/f")
		for sector := range slices.Chunk(data, 512) {
			if string(sector) != before && string(sector) != after {
				t.Errorf("a sector holds %q", sector)
			}
		}
		if strings.Contains(string(data), before) && strings.Contains(string(data), after) {
			goroutines.Mark("torn")
		}
		f := must(os.OpenFile("/f", os.O_CREATE|os.O_WRONLY, 0o600))
		must(f.WriteString(strings.Repeat(before, 8)))
		check(errors.Join(f.Sync(), must(os.Open("/")).Sync()))
		must(f.WriteAt([]byte(strings.Repeat(after, 8)), 0))
	}
	test := goroutines.Test{Hosts: hosts(program), Faults: often(sim.FaultCrash, 0), Options: seeds(t, 3, "torn")}
	test.Hosts[0].Options.AtomicSectors = true
	goroutines.Run(t, test)
}

// The program creates numbered files, and syncs the content of the third. It syncs no directory.
func TestOrderedDirectories(t *testing.T) {
	for name, ordered := range map[string]bool{"ordered": true, "posix": false} {
		t.Run(name, func(t *testing.T) {
			synced := false
			program := func() {
				exists := ""
				for i := range 6 {
					_, err := os.Stat(fmt.Sprint("/tmp/", i))
					exists += map[bool]string{true: "+", false: "-"}[err == nil]
				}
				inOrder := strings.HasPrefix(exists, "+++") && !strings.Contains(exists, "-+")
				switch {
				case synced && ordered && !inOrder:
					t.Errorf("these files exist: %s", exists)
				case synced && ordered == inOrder && strings.Contains(exists, "-"):
					goroutines.Mark("lost")
				}
				if synced {
					return
				}
				for i := range 6 {
					if f := must(os.Create(fmt.Sprint("/tmp/", i))); i == 2 {
						check(f.Sync())
					}
				}
				synced = true
			}
			test := goroutines.Test{Hosts: hosts(program), Faults: often(sim.FaultCrash, 0), Options: seeds(t, 12, "lost")}
			test.Hosts[0].OrderedDirectories, test.Duration = ordered, 5*time.Second
			goroutines.Run(t, test)
		})
	}
}

// A write that is made during a sync may or may not be covered by it.
func TestSyncTakesEffectDuringItsDuration(t *testing.T) {
	synced := false
	program := func() {
		if synced {
			goroutines.Mark(string(must(os.ReadFile("/f"))))
			return
		}
		f := must(os.Create("/f"))
		check(must(os.Open("/")).Sync())
		must(f.WriteString("before"))
		time.AfterFunc(500*time.Microsecond, func() { must(f.WriteString(" during")) })
		check(f.Sync())
		synced = true
	}
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(program), Faults: often(sim.FaultCrash, 0), Options: seeds(t, 30, "before", "before during"),
	})
}

func TestFilesOfAHostReplaceSystemFiles(t *testing.T) {
	test := goroutines.Test{Faults: noFaults, Options: seeds(t, 1, "end of 0"), Hosts: hosts(func() {
		if got := textOf("/etc/passwd") + textOf("/etc/hostname") + textOf("/sys"); got != "own a\nfile" {
			t.Errorf("got %q", got)
		}
		if err := os.WriteFile("/etc/hostname", nil, 0o600); !errors.Is(err, syscall.EROFS) {
			t.Errorf("writing a system file: %v", err)
		}
	})}
	test.Hosts[0].Files = map[string]string{"/etc/passwd": "own ", "/sys": "file"}
	goroutines.Run(t, test)
}
