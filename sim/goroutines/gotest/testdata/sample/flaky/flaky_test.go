package flaky

import (
	"context"
	"net"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOrder(t *testing.T) {
	t.Run("two", func(t *testing.T) {
		var c Counter
		var both sync.WaitGroup
		both.Go(c.Add)
		both.Go(c.Add)
		if both.Wait(); c.Get() != 2 {
			t.Errorf("got %d, want 2", c.Get())
		}
	})
}

func TestLate(t *testing.T) {
	var done atomic.Bool
	go done.Store(true)
	if time.Sleep(1500 * time.Microsecond); !done.Load() {
		t.Error("not done")
	}
}

func TestVeryLate(t *testing.T) {
	done := make(chan bool, 1)
	go func() { done <- true }()
	select {
	case <-done:
	case <-time.After(90 * time.Millisecond):
		t.Error("timed out")
	}
}

func TestMapOrder(t *testing.T) {
	for key := range map[int]bool{1: true, 2: true} {
		if key == 2 {
			t.Error("2 came first")
		}
		break
	}
}

func TestPanic(t *testing.T) {
	results := make(chan int, 1)
	go func() { results <- 1 }()
	time.Sleep(time.Nanosecond)
	close(results)
}

func TestLeak(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	results := make(chan int)
	go func() { results <- 1 }()
	go cancel()
	select {
	case <-results:
	case <-ctx.Done():
	}
}

func TestLeftover(t *testing.T) { go tick(time.Second) }

func tick(period time.Duration) {
	for range time.Tick(period) {
	}
}

func TestHangBesideTicker(t *testing.T) {
	go tick(time.Millisecond)
	t.Run("inner", func(t *testing.T) {
		t.Log("waiting")
		<-make(chan bool)
	})
}

var never = make(chan bool)

func TestTimeout(t *testing.T) {
	go tick(time.Minute)
	<-never
}

func TestLockOrder(t *testing.T) {
	var a, b sync.Mutex
	lockBoth := func(first, second *sync.Mutex) {
		first.Lock()
		defer first.Unlock()
		second.Lock()
		defer second.Unlock()
	}
	var both sync.WaitGroup
	both.Go(func() { lockBoth(&a, &b) })
	both.Go(func() { lockBoth(&b, &a) })
	both.Wait()
}

func TestExit(t *testing.T) { os.Exit(3) }

func TestExitZero(t *testing.T) { os.Exit(0) }

func TestLatePanic(t *testing.T) { time.AfterFunc(time.Second, func() { panic("too late") }) }

func TestFailureBeforeProcess(t *testing.T) {
	t.Error("wrong")
	exec.Command("true").Run()
}

// Nothing listens on the real machine either.
func TestForgottenListener(t *testing.T) {
	if _, err := net.Dial("tcp", "127.0.0.1:1"); err != nil {
		t.Fatal(err)
	}
}

func TestLeakAfterLookup(t *testing.T) {
	net.LookupHost("db.invalid")
	go func() { make(chan bool) <- true }()
}

func TestRace(t *testing.T) {
	value := new(int)
	go func() { *value = 1 }()
	time.Sleep(time.Second)
	*value = 2
}

func TestTwoWays(t *testing.T) {
	order := make(chan string, 2)
	go func() { order <- "other" }()
	order <- "test"
	if <-order == "test" {
		os.Exit(3)
	}
	t.Error("overtaken")
}

func forgottenWorker(jobs chan int) { <-jobs }

func TestBubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { go forgottenWorker(make(chan int)) })
}
