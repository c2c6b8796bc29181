package sound

import (
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var (
	word     = flag.String("word", "", "a flag of the test binary")
	prepared bool
)

func TestMain(m *testing.M) {
	prepared = true
	go func() { select {} }() // no test has leaked it
	m.Run()
	go func() { select {} }() // nor this one
}

func TestSetup(t *testing.T) {
	if !prepared {
		t.Error("TestMain has not run")
	}
	if info, err := os.Stdout.Stat(); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		t.Error("the output is no pipe:", info, err)
	}
	t.Log("short:", testing.Short(), "word:", *word, "variable:", os.Getenv("SAMPLE"), "year:", time.Now().Year())
}

func TestFiles(t *testing.T) {
	if text, err := os.ReadFile("testdata/greeting.txt"); string(text) != "hello\n" {
		t.Fatal(string(text), err)
	}
	if _, err := os.Stat("../go.mod"); err != nil {
		t.Error(err)
	}
	// The next seed, and the real module, must still have the file.
	if err := os.Rename("testdata/greeting.txt", filepath.Join(t.TempDir(), "moved")); err != nil {
		t.Error(err)
	}
}

func TestLoopback(t *testing.T) {
	listener, err := net.Listen("tcp", "localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		c, _ := listener.Accept()
		time.Sleep(5 * time.Minute)
		io.WriteString(c, "at last")
		c.Close()
	}()
	c, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(c); string(text) != "at last" {
		t.Error(string(text), err)
	}
}

func TestParallel(t *testing.T) {
	meeting := make(chan bool)
	t.Run("sender", func(t *testing.T) { t.Parallel(); meeting <- true })
	t.Run("receiver", func(t *testing.T) { t.Parallel(); <-meeting })
	t.Run("skipped", func(t *testing.T) { t.Skip("not here") })
}

func TestSkip(t *testing.T) { t.Skip("not today") }

func TestSynctest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ran atomic.Bool
		go ran.Store(true)
		if synctest.Wait(); !ran.Load() {
			t.Error("Wait has returned too early")
		}
		start := time.Now()
		if time.Sleep(24 * time.Hour); time.Since(start) != 24*time.Hour {
			t.Error("the bubble has slept for", time.Since(start))
		}
	})
}

func TestPolling(t *testing.T) {
	var set atomic.Bool
	for time.AfterFunc(time.Millisecond, func() { set.Store(true) }); !set.Load(); {
	}
}

func TestPoolIsEmptied(t *testing.T) {
	var pool sync.Pool
	collected := make(chan bool)
	value := new([100]byte)
	runtime.AddCleanup(value, func(c chan bool) { close(c) }, collected)
	pool.Put(value)
	runtime.GC()
	runtime.GC()
	<-collected
	runtime.KeepAlive(&pool)
}

// The finalizer ends the goroutine, so that is no leak.
func TestFinalizer(t *testing.T) {
	type cache struct{ stop chan bool }
	stop := make(chan bool)
	go func() { <-stop }()
	runtime.SetFinalizer(&cache{stop}, func(c any) { close(c.(*cache).stop) })
}

func ExampleSign() {
	fmt.Println(Sign(5))
	// Output: 1
}
