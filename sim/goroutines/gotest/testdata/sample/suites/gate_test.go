package suites

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"
)

// go test and the seeds disagree about these tests.

var currency = "EUR"

func TestOverride(t *testing.T) { currency = "CHF" }

func TestDefault(t *testing.T) {
	if currency != "EUR" {
		fmt.Print("no newline")
		t.Run("inner", func(t *testing.T) { t.Error("the default has changed") })
	}
}

func TestNeedsOverride(t *testing.T) {
	if currency != "CHF" {
		t.Error("no override")
	}
	regress(t)
}

func TestYear(t *testing.T) {
	if time.Now().Year() < 2000 {
		t.Error("the clock is too early")
	}
}

// With -now=1990-01-01, these fail with every seed, and pass on the real machine.

func TestYearAfterStatistics(t *testing.T) {
	runtime.ReadMemStats(new(runtime.MemStats))
	TestYear(t)
}

func TestYearBesideProcess(t *testing.T) {
	t.Run("process", func(*testing.T) { exec.Command("true").Run() })
	t.Run("hangs", func(*testing.T) {
		if time.Now().Year() == 1990 {
			select {}
		}
	})
}

func TestYearAndOrder(t *testing.T) {
	sent := make(chan bool, 1)
	go func() { sent <- true }()
	if time.Now().Year() == 1990 && len(sent) > 0 {
		panic("overtaken")
	}
	TestYear(t)
}

// TestOnce fails in one plain run, unless SAMPLE breaks it.
func TestOnce(t *testing.T) {
	exec.Command("true").Run()
	regress(t)
	if os.Remove(os.Getenv("MARKER")) == nil {
		t.Error("once")
	}
}

func TestPanicsLater(t *testing.T) { time.AfterFunc(4*time.Second, func() { panic("later") }) }

func TestCrash(t *testing.T) {
	switch crash := func() { panic("crashed") }; {
	case currency == "EUR":
	case os.Getenv("SAMPLE") == "background":
		go crash()
		select {}
	default:
		crash()
	}
}

func TestAfterCrash(t *testing.T) {
	exec.Command("true").Run()
	t.Error("after the crash")
}

func TestQuery(t *testing.T) {
	t.Run("local", func(*testing.T) {})
	t.Run("remote", func(t *testing.T) {
		if _, err := net.Dial("tcp", os.Getenv("DATABASE")); err != nil {
			t.Skip("no database")
		}
		t.Error("the query is wrong")
	})
}

// TestRare is flaky, unless SAMPLE breaks it.
func TestRare(t *testing.T) {
	regress(t)
	if currency != "EUR" {
		t.Error("broken by another test")
	}
	if os.Getenv("SAMPLE") == "leak" || time.Now().Year() == 1990 && time.Now().Nanosecond() < 3e8 {
		go func() { make(chan bool) <- true }()
	}
	if time.Now().Year() == 1990 { // only in the simulator
		overtake(t)
	}
}

func TestIdleA(*testing.T) { go idle() }
func TestIdleB(*testing.T) { go idle() }
func TestIdleC(*testing.T) { go idle() }
func TestIdleD(*testing.T) { go idle() }

// Each of these would log less if only its failing subtest ran.

func TestLogOfSiblings(t *testing.T) {
	count := 0
	t.Run("prints", func(*testing.T) { fmt.Println("printed", count) })
	t.Run("counts", func(*testing.T) { count++ })
	t.Run("fails", func(t *testing.T) { t.Error("count", count) })
	t.Run("follows", func(t *testing.T) {
		if count == 1 {
			t.Error("follows")
		}
	})
}

func TestLogAfterProcess(t *testing.T) {
	t.Error("before")
	exec.Command("true").Run()
	t.Error("after")
}

// TestSurroundings shows what a plain run is called, and where it finds Go's tools.
func TestSurroundings(t *testing.T) {
	if currency != "EUR" {
		gofmt, _ := exec.LookPath("gofmt")
		t.Errorf("%s finds %s", os.Args[0], gofmt)
	}
}
